/** Rates and sums of instances, from the plumbing at two moments. */
import type { PlumbingEntry } from '../../../node/watch/entries.ts'
import { countDrops } from '../../../node/watch/module-drops.ts'
import { bytesText } from '../format.ts'
import { type KeyedInstance, withKeys } from './layout.ts'

export type QueueSide = 'read' | 'write'
type Copies = Readonly<Record<string, number>>

export const sumOf = (copies: Copies): number => Object.values(copies).reduce((sum, bytes) => sum + bytes, 0)

/** "edge 12 KiB, stack 40 B" */
export const copiesText = (copies: Copies): string =>
  Object.entries(copies)
    .flatMap(([place, bytes]) => (bytes > 0 ? `${place} ${bytesText(bytes)}` : []))
    .join(', ')

export function copiesOf(instances: readonly KeyedInstance[]): Copies {
  const sums = new Map<string, number>()
  for (const [place, bytes] of instances.flatMap(({ copied }) => Object.entries(copied)))
    sums.set(place, (sums.get(place) ?? 0) + bytes)
  return Object.fromEntries(sums)
}

export const queueOf = (
  instances: readonly KeyedInstance[],
  side: QueueSide,
): { bytes: number; full: boolean } => ({
  bytes: instances.reduce((sum, one) => sum + one[side].bytes, 0),
  full: instances.some(one => one[side].full),
})

export class PlumbingMeter {
  private readonly before: ReadonlyMap<string, KeyedInstance>
  private readonly seconds: number

  constructor(now: PlumbingEntry, before: PlumbingEntry | null) {
    this.before = new Map(
      withKeys(before?.streams ?? []).flatMap(({ instances }) => instances.map(one => [one.key, one])),
    )
    this.seconds = (now.us - (before ?? now).us) / 1e6
  }

  /** Growth per second of one of an instance's counters. */
  counted({ key, counters }: KeyedInstance, name: string): number {
    const grown = (counters[name] ?? 0) - (this.before.get(key)?.counters[name] ?? 0)
    return this.seconds > 0 ? Math.max(0, grown) / this.seconds : 0
  }

  /** Packets per second that an instance dropped. */
  drops(now: KeyedInstance): number {
    const before = this.before.get(now.key)
    return this.seconds > 0
      ? Math.max(0, countDrops(now) - (before ? countDrops(before) : 0)) / this.seconds
      : 0
  }

  /** Messages per second that the instances' queues of one side got. */
  messages(instances: readonly KeyedInstance[], side: QueueSide): number {
    if (this.seconds <= 0) return 0
    // A new instance counts from 0, and so does one whose node has started again.
    const grown = (one: KeyedInstance): number =>
      Math.max(0, one[side].messages - (this.before.get(one.key)?.[side].messages ?? 0))
    return instances.reduce((sum, one) => sum + grown(one), 0) / this.seconds
  }
}
