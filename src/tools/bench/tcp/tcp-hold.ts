/** A million connections at once: the memory that each takes when idle, and an echo on every one. */

import { setTimeout as delay } from 'node:timers/promises'
import { PORT_ECHO } from '../end/services.ts'
import type { Arm } from '../harness/harness.ts'
import { residentBytes } from '../harness/heap.ts'
import { atEnd, FAR, type PeerSite, TUN } from '../harness/peers.ts'
import { PeerProcess } from '../harness/processes.ts'
import type { BenchSite } from '../harness/site.ts'
import { makeNode, NODE } from './tcp-arms.ts'
import { enablePortReuse } from './tcp-many.ts'

export const HELD = 1_000_000
/** Connections held per load process, to stay below its descriptor limit (20,000 in many containers). */
const HELD_PER_PROCESS = 15_625
/** Source addresses, one per process, since one address has too few ports. */
const SOURCES = Array.from({ length: HELD / HELD_PER_PROCESS }, (_, i) => `10.77.1.${10 + i}`)
/** Time in ms after which TCP has reclaimed the records of a connection that was active. */
const IDLE_MS = 2_500
/** Longest lifetime of a load process, in seconds. */
const LIFETIME_SECONDS = 900

interface Echoes {
  readonly open: number
  readonly echoes: number
  readonly worstMs: number
}

/** A load process. `start` opens its connections, `ask` has each echo a byte, and `stop` resets them. */
class Holder extends PeerProcess {
  constructor(peerSite: PeerSite, source: string) {
    const options = [
      `--connections=${HELD_PER_PROCESS}`,
      `--source=${source}`,
      `--seconds=${LIFETIME_SECONDS}`,
    ]
    super(atEnd(peerSite, 'near'), 'tcp-load', ['hold', FAR, String(PORT_ECHO), ...options])
  }
}

export function holdArm(site: BenchSite): Arm {
  const { node, peerSite } = makeNode(site, 'hold', true, { connectionsMax: HELD })
  enablePortReuse(peerSite)
  const holders = SOURCES.map(source => new Holder(peerSite, source))
  const measure: Arm['run'] = async ({ signal }) => {
    // The processes take turns, or together they would overrun the queue of the device.
    const sequentially = async <T>(step: (holder: Holder) => Promise<T>): Promise<[T[], seconds: number]> => {
      const startedAt = performance.now()
      const results: T[] = []
      for (const holder of holders) {
        signal?.throwIfAborted()
        results.push(await step(holder))
      }
      return [results, (performance.now() - startedAt) / 1_000]
    }
    const empty = await node.heap('collected')
    const [, openSeconds] = await sequentially(holder => holder.start())
    const [reports, echoSeconds] = await sequentially(holder => holder.requestReport<Echoes>())
    await delay(IDLE_MS)
    const full = await node.heap('collected')
    const sum = (name: keyof Echoes): number => reports.reduce((all, each) => all + each[name], 0)
    return {
      held: sum('open'),
      'opened/s': sum('open') / openSeconds,
      'bytes a connection': (full.usedBytes - empty.usedBytes) / sum('open'),
      'resident MB': residentBytes(node.pid) * 1e-6,
      'echoes/s': sum('echoes') / echoSeconds,
      unanswered: HELD - sum('echoes'),
      'worst echo ms': Math.max(...reports.map(({ worstMs }) => worstMs)),
    }
  }
  return {
    ...NODE,
    parts: [node],
    run: async (times, round) => {
      site.control(peerSite.namespace, control => {
        // If the node of the last round had to be killed, its guard has kept the device.
        const existing = control.addresses(TUN)
        for (const prefix of SOURCES.map(source => `${source}/24`))
          if (!existing.includes(prefix)) control.addAddress(TUN, prefix)
      })
      try {
        return await measure(times, round)
      } finally {
        for (const holder of holders) await holder.stop()
      }
    },
  }
}
