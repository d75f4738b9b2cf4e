/** The queues in front of the rates of `impair`. */
import type { Impair } from '../../stack/module/impair/impair.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import type { RateQueueEntry } from './entries.ts'
import { flowsAt } from './flow-tally.ts'

export type RateQueue = Required<Pick<RateQueueEntry, 'rate' | 'queued' | 'bytes' | 'dropped' | 'marked'>> &
  Pick<RateQueueEntry, 'flows'>

/** Follows an interface's name for the queue of the packets that it receives. */
export const INBOUND = ' (in)'

const DROPS = ['dropped-limit', 'dropped-codel', 'dropped-early', 'dropped-queue-fault']

/** @param described - the result of `describe` of an `impair` @returns null if that side has no rate */
export function readRateQueue(
  described: unknown,
  counters: Readonly<Record<string, number>>,
  side: 'in' | 'out',
): RateQueue | null {
  const { bottleneck } = described as { bottleneck?: Record<typeof side, { bytes: number; rate: number }> }
  const { rate = 0, bytes: queued = 0 } = bottleneck?.[side] ?? {}
  if (rate === 0 && queued === 0) return null
  const count = (name: string): number => counters[`${side}-${name}`] ?? 0
  const marked = count('marked')
  const dropped = DROPS.reduce((sum, name) => sum + count(name), marked)
  return { rate, queued, bytes: count('bytes'), dropped, marked }
}

export function readRateQueues(
  links: ReadonlyMap<string, { readonly stream: Stream }>,
): Map<string, RateQueue> {
  const queues = new Map<string, RateQueue>()
  for (const [link, { stream }] of links)
    for (const { info, state } of stream.isClosed ? [] : stream.instances().map(({ queue }) => queue))
      for (const side of info.name === 'impair' ? (['in', 'out'] as const) : []) {
        const queue = readRateQueue(info.describe!(state), info.counters!(state), side)
        if (queue === null) continue
        const flows = flowsAt((state as Impair)[side], stream.runtime.clock.now())
        queues.set(side === 'in' ? link + INBOUND : link, { ...queue, flows })
      }
  return queues
}

/** Turns a node's queues into entries when they change. One that is gone is reported as empty. */
export class QueueReports {
  private reported: ReadonlyMap<string, RateQueue> = new Map()

  take(node: string, us: number, queues: ReadonlyMap<string, RateQueue>): RateQueueEntry[] {
    const { reported } = this
    this.reported = queues
    return [...new Set([...reported.keys(), ...queues.keys()])].flatMap((link): RateQueueEntry[] => {
      const last = reported.get(link)
      const now = queues.get(link) ?? { ...last!, rate: 0, queued: 0 }
      return now.bytes === last?.bytes && now.queued === last.queued
        ? []
        : [{ type: 'queue', node, us, link, ...now }]
    })
  }
}
