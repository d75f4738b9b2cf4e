/**
 * Infers a queue that a lab in namespaces does not sample, such as one of `tc`, from a connection's round trips. The
 * evidence is a round trip that has grown by a quarter, less the time that jitter, reordering, a changed delay and the
 * sampled queues can explain. If a link loses packets at random, the round trip must have doubled, and the queue must
 * hold four of the flow's segments.
 */

import { parseTime } from '../../stack/base/text/units.ts'
import { FULL_LOAD, type QueueLoad, timeWeightedMean } from './bottleneck.ts'
import type { ConnectionEntry, FaultEntry, Outline } from './entries.ts'

/** A `long` queue makes up most of the round trip. A `short` one explains losses, but not a full window. */
export type UnsampledQueue = 'long' | 'short' | null

/** Longest time for which `reorder` holds a packet, in µs. */
const REORDER_US = 50_000

/** A bare number means ms. */
const parseDelayUs = (time: string): number => parseTime(time, 1) || Number(time) * 1_000 || 0

/**
 * @param rate - the flow's throughput, in bit/s
 * @param sampled - the queues on its way there and back
 */
export function inferUnsampledQueue(
  sender: readonly ConnectionEntry[],
  rate: number,
  sampled: readonly QueueLoad[],
  faults: readonly Pick<FaultEntry, 'action' | 'options'>[],
  outline: Outline | undefined,
): UnsampledQueue {
  if (outline?.mode !== 'netns' || sender.length < 2) return null
  if (sampled.some(({ load, dropsUs }) => load >= FULL_LOAD || dropsUs.length > 0)) return null
  const changes = faults.flatMap(({ action, options }) =>
    action === 'impair' ? Object.entries(options) : [],
  )
  const settings = [...outline.links.flatMap(({ impair }) => Object.entries(impair ?? {})), ...changes]
  const sumUs = (entries: typeof settings, key: RegExp): number =>
    entries.reduce((sum, [name, value]) => sum + (key.test(name) ? parseDelayUs(value) : 0), 0)
  const isSet = (key: RegExp): boolean =>
    settings.some(([name, value]) => key.test(name) && Number.parseFloat(value) !== 0)
  // In each direction, jitter lowers the least delay and raises the usual one.
  const explainedUs =
    sampled.reduce((sum, one) => sum + one.waitUs, 0) +
    4 * sumUs(settings, /jitter$/) +
    2 * sumUs(changes, /delay$/) +
    (isSet(/reorder$/) ? REORDER_US : 0)
  // Delayed ACKs lengthen the round trips of a small window too, but hold back hardly any data.
  const holds = (share: number, segments: number): boolean =>
    timeWeightedMean(sender, ({ rttUs, minRttUs, mss }) => {
      const waitUs = rttUs - minRttUs - explainedUs
      return waitUs > share * minRttUs + 3_000 && (rate * waitUs) / 8e6 >= segments * mss
    }) > 0.6
  if (holds(1, 4)) return 'long'
  return holds(0.25, 1.5) && !isSet(/(loss|gemodel|corrupt)$/) ? 'short' : null
}
