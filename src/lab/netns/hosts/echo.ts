/** Echo requests of a kernel host, sent by the machine's ping(8). */
import { once } from 'node:events'
import { isIP } from 'node:net'
import { text } from 'node:stream/consumers'
import { LATE_MS_MAX } from '../../../node/network/late-replies.ts'
import type { EchoRequest, EchoResult } from '../../../node/network/network.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import { spawnWithView } from '../namespace-view.ts'
import { spawnInside } from '../node-process.ts'
import type { RunningLab } from '../running-lab.ts'

/** Time for which ping(8) waits for a late reply, in ms; twice the slowest reply if that is more. */
const LINGER_MS = 10_000
/** Most processes that may wait for a late reply. */
const LINGERING_MAX = 256
/** Time that is allowed for starting ping(8), in ms. */
const START_MS = 200

type Echo = (request: EchoRequest) => Promise<EchoResult>

/** Gives `onLate` its effect. The request's signal ends the wait. */
function withLateReplies(echo: Echo): Echo {
  let [lingering, slowestMs] = [0, 0]
  return request => {
    const { onLate, sequence, timeoutMs } = request
    if (onLate === undefined || lingering >= LINGERING_MAX) return echo(request)
    lingering++
    const lingerMs = Math.max(timeoutMs, Math.min(LATE_MS_MAX, Math.max(LINGER_MS, 2 * slowestMs)))
    return new Promise((resolve, reject) => {
      let isFinished = false
      const timer = setTimeout(() => {
        isFinished = true
        resolve({ kind: 'timeout', sequence })
      }, timeoutMs + START_MS)
      const recordResult = (result: EchoResult): void => {
        if (result.kind === 'reply') slowestMs = Math.max(slowestMs, result.milliseconds)
        const isLate = result.kind === 'reply' && (isFinished || result.milliseconds > timeoutMs)
        if (isLate) onLate(result.milliseconds)
        resolve(isLate ? { kind: 'timeout', sequence } : result)
      }
      void echo({ ...request, timeoutMs: lingerMs })
        .then(recordResult, reject)
        .finally(() => {
          lingering--
          clearTimeout(timer)
        })
    })
  }
}

/** @throws StackError `ERR_NOT_FOUND` without ping(8) */
export function hostEcho(lab: RunningLab, name: string): Echo {
  const { context } = lab
  const ping = findProgram(['ping'])
  if (ping === null)
    throw new StackError('ERR_NOT_FOUND', 'a kernel host needs the program ping', {
      hint: 'install iputils-ping',
    })
  return withLateReplies(async ({ address, sequence, bytes, timeoutMs, ttl, signal }) => {
    const words = [
      '-nc1',
      `-s${bytes}`,
      `-W${timeoutMs / 1_000}`,
      ...(ttl ? [`-t${ttl}`] : []),
      '--',
      address,
    ]
    const options = { env: { LC_ALL: 'C' }, signal }
    const startMs = performance.now()
    const child = isIP(address)
      ? spawnInside(context, name, ping, words, options)
      : spawnWithView(context, lab.node(name), [ping, ...words], options)
    const ended = once(child, 'exit').catch(() => {})
    const [output, errors] = await Promise.all([text(child.stdout!), text(child.stderr!), ended])
    const [, from, hops, time] = /bytes from (\S+): .*ttl=(\d+)(?: time=([\d.]+))?/.exec(output) ?? []
    // A request of under 16 bytes has no room for ping's timestamp.
    const milliseconds = Number(time ?? performance.now() - startMs)
    if (from !== undefined) return { kind: 'reply', sequence, from, bytes, ttl: Number(hops), milliseconds }
    const reason =
      /^From .*/m.exec(output)?.[0].replace(' icmp_seq=1', ':') ?? errors.replace(/^\S*ping: /, '').trim()
    return reason === '' ? { kind: 'timeout', sequence } : { kind: 'error', sequence, reason }
  })
}
