/** The counts and the plumbing that nodes report from time to time. The older they are, the fewer are kept. */

import type { CountsEntry, PlumbingEntry } from '../../node/watch/entries.ts'
import { countDrops } from '../../node/watch/module-drops.ts'
import type { PlumbingReply, Rates } from './api-types.ts'

const RATE_US = 1_000_000
/** Samples that all interfaces share, and pictures of the plumbing that all nodes share. */
const COUNTS_MAX = 400_000
const PLUMBINGS_MAX = 512
/** Samples that each interface and each node may keep in any case. */
const RESERVED_COUNTS = 32
const RESERVED_PLUMBINGS = 4
const INTERFACES_MAX = 20_000

export class Series<Sample extends { readonly us: number }> {
  samples: Sample[] = []
  /** Time up to which samples have been dropped. */
  thinnedUntilUs = Number.NEGATIVE_INFINITY

  add(sample: Sample, most: number): void {
    if (this.samples.push(sample) > most) this.thin()
  }

  /** Drops every second sample of the older half. */
  thin(): void {
    const half = this.samples.length >> 1
    this.thinnedUntilUs = Math.max(this.thinnedUntilUs, this.samples[half]!.us)
    this.samples = this.samples.filter((_, at) => at >= half || at % 2 === 0)
  }

  between(fromUs: number, untilUs: number): Sample[] {
    return this.samples.slice(this.lastUntil(fromUs - 1) + 1, this.lastUntil(untilUs) + 1)
  }

  /** The index of the last sample that is not later than `us`; -1 for none. */
  lastUntil(us: number): number {
    let [low, high] = [0, this.samples.length]
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.samples[middle]!.us <= us) low = middle + 1
      else high = middle
    }
    return low - 1
  }
}

type Totals = Pick<CountsEntry, 'us' | 'packets' | 'bytes' | 'lost' | 'queued'>
type Total = 'packets' | 'bytes' | 'lost'
type RateSums = { -readonly [Name in keyof Rates]: number }

/** The totals of one interface since its first report. They never fall. */
class InterfaceCounts {
  private readonly series = new Series<Totals>()
  private reported: CountsEntry | null = null

  add(entry: CountsEntry, most: number): void {
    const before = this.reported ?? entry
    const last = this.series.samples.at(-1)
    // A node that starts again counts from 0, and so does the module that loses packets when it is pushed again.
    const total = (
      name: Total,
      isAnew = entry.packets < before.packets || entry[name] < before[name],
    ): number => (last?.[name] ?? 0) + entry[name] - (isAnew ? 0 : before[name])
    const { us, queued } = entry
    this.series.add(
      { us, packets: total('packets'), bytes: total('bytes'), lost: total('lost'), queued },
      most,
    )
    this.reported = entry
  }

  addRatesTo(sums: RateSums, us: number): void {
    const { series } = this
    const [now, before] = [series.lastUntil(us), series.lastUntil(us - RATE_US)]
    if (now < 0) return
    const grown = (name: Total): number =>
      this.totalAt(name, now, us) - this.totalAt(name, before, us - RATE_US)
    sums.packetsPerSecond += grown('packets')
    sums.bitsPerSecond += grown('bytes') * 8
    sums.lostPerSecond += grown('lost')
    sums.queuedBytes += series.samples[now]!.queued
  }

  /** Counts are reported when they change. Only where samples were dropped is their growth spread evenly. */
  private totalAt(name: Total, index: number, us: number): number {
    if (index < 0) return 0
    const { samples, thinnedUntilUs } = this.series
    const [sample, next] = [samples[index]!, samples[index + 1]]
    if (next === undefined || us >= thinnedUntilUs || next.us <= sample.us) return sample[name]
    return sample[name] + Math.round(((next[name] - sample[name]) * (us - sample.us)) / (next.us - sample.us))
  }
}

/** A module of a link, with the number of packets that it dropped between two pictures of the plumbing. */
export interface DroppingModule {
  readonly node: string
  readonly stream: string
  readonly module: string
  readonly count: number
}

export class Samples {
  /** By node, then by interface. */
  private readonly counts = new Map<string, Map<string, InterfaceCounts>>()
  private interfaceCount = 0
  private readonly plumbings = new Map<string, Series<PlumbingEntry>>()

  /** @param entry - of a node of the outline */
  addCounts(entry: CountsEntry): void {
    const interfaces = this.counts.get(entry.node) ?? new Map<string, InterfaceCounts>()
    this.counts.set(entry.node, interfaces)
    if (!interfaces.has(entry.link) && this.interfaceCount < INTERFACES_MAX) {
      interfaces.set(entry.link, new InterfaceCounts())
      this.interfaceCount++
    }
    interfaces.get(entry.link)?.add(entry, Math.max(RESERVED_COUNTS, COUNTS_MAX / this.interfaceCount))
  }

  /** @param entry - of a node of the outline */
  addPlumbing(entry: PlumbingEntry): void {
    const series = this.plumbings.get(entry.node) ?? new Series()
    this.plumbings.set(entry.node, series)
    series.add(entry, Math.max(RESERVED_PLUMBINGS, PLUMBINGS_MAX / this.plumbings.size))
  }

  plumbingAt(node: string, us: number): PlumbingReply {
    const series = this.plumbings.get(node)
    const index = series?.lastUntil(us) ?? -1
    const now = series?.samples[index] ?? null
    // The page asks ten times a second. Over so short a time, slow traffic would flicker.
    const earlier = now === null ? -1 : Math.min(index - 1, Math.max(0, series!.lastUntil(now.us - RATE_US)))
    return { now, before: series?.samples[earlier] ?? null }
  }

  /** The modules of a node's links whose drops grew between the pictures around a period. */
  droppingModules(node: string, fromUs: number, untilUs: number): DroppingModule[] {
    const series = this.plumbings.get(node)
    if (series === undefined) return []
    const before = series.samples[series.lastUntil(fromUs - 1)]
    const after = series.samples[series.lastUntil(untilUs) + 1] ?? series.samples.at(-1)!
    if (after.us < fromUs) return []
    return after.streams.flatMap(({ name: stream, over, instances }) => {
      const former = before?.streams.find(({ name }) => name === stream)?.instances
      return instances.flatMap(now => {
        const then = former?.find(({ label }) => label === now.label)
        const count = countDrops(now) - (then === undefined ? 0 : countDrops(then))
        return over == null && now.kind === 'module' && count > 0
          ? { node, stream, module: now.module, count }
          : []
      })
    })
  }

  /** @param names - all interfaces of the node by default */
  ratesAt(us: number, node: string, names?: readonly string[]): Rates {
    const sums = { packetsPerSecond: 0, bitsPerSecond: 0, lostPerSecond: 0, queuedBytes: 0 }
    const interfaces = this.counts.get(node)
    for (const name of names ?? interfaces?.keys() ?? []) interfaces?.get(name)?.addRatesTo(sums, us)
    return sums
  }
}
