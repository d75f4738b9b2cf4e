/** The results of a simulated lab's programs, as lines for people. */

import type { AttackReport } from '../../distributed/parts/lecture/lab-attacks.ts'
import type { BeliefReport } from '../../distributed/parts/lecture/lab-fallacies.ts'
import type { CommitReport } from '../../distributed/parts/store/lab-commits.ts'
import type { CountReport } from '../../distributed/parts/store/lab-groups.ts'
import { counted } from '../../stack/base/counted.ts'
import type { IperfReport } from './lab-iperf.ts'
import type { TrafficReport } from './lab-traffic.ts'

export interface ResultLine {
  readonly text: string
  readonly isProblem: boolean
  /** The key of a store that it concerns. */
  readonly key?: string
}

export function trafficLine({ kind, from, to, sent, answered, meanMs, maxMs }: TrafficReport): ResultLine {
  const times = answered === 0 ? '' : `, ${meanMs.toFixed(3)} ms on average, ${maxMs.toFixed(3)} ms at most`
  const text = `${kind} ${from} -> ${to}: ${answered} of ${sent} answered${times}`
  return { text, isProblem: answered < sent }
}

export function iperfLine({ from, to, bitsPerSecond, retransmits, failed }: IperfReport): ResultLine {
  const result = failed ?? `${(bitsPerSecond / 1e6).toFixed(1)} Mbit/s, ${retransmits} sent again`
  return { text: `iperf ${from} -> ${to}: ${result}`, isProblem: failed !== null }
}

export function commitLine({ number, protocol, done, undone, unknown }: CommitReport): ResultLine {
  const parts = [
    ...(done.length > 0 ? [`done on ${done.join(', ')}`] : []),
    ...(undone.length > 0 ? [`not on ${undone.join(', ')}`] : []),
    ...(unknown.length > 0 ? [`outcome unknown on ${unknown.join(', ')}`] : []),
  ]
  const isProblem = done.length > 0 && undone.length > 0
  const text = `commit ${number} by ${protocol}: ${parts.join('; ')}${isProblem ? ' (half done!)' : ''}`
  return { text, isProblem }
}

export function countLine({ by, stores, counted: numbers, twice }: CountReport): ResultLine {
  const isProblem = twice.length > 0
  const wrong = isProblem ? `${twice.length} of them twice: ${twice.join(', ')}` : 'none of them twice'
  return {
    text: `${by.join(', ')} counted in ${stores.join(', ')}: ${counted(numbers, 'number')}, ${wrong}`,
    isProblem,
  }
}

export function beliefLine({ sentence, naive, ours }: BeliefReport): ResultLine {
  const verdict = (isOk: boolean | undefined): string => (isOk === true ? 'did its work' : 'broke')
  return {
    text: `${sentence}? The naive program ${verdict(naive?.isWell)}, ours ${verdict(ours?.isWell)}.`,
    isProblem: naive?.isWell !== true || ours?.isWell !== true,
  }
}

export function attackLine({ target, outcome }: AttackReport): ResultLine {
  const result =
    outcome === null
      ? 'could not be played'
      : `${outcome.succeeded ? 'succeeded' : 'failed'}: ${outcome.text}`
  return { text: `the attack on ${target} ${result}`, isProblem: outcome?.succeeded !== false }
}
