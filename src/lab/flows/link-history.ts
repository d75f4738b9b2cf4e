/** Reads the lab's links while long flows run, so that their diagnosis knows the queues on their ways. */

import { ThinnedSeries } from '../../node/flows/thinned-series.ts'
import type { RateQueueEntry } from '../../node/watch/entries.ts'
import type { LinkReport } from './link-reports.ts'
import type { FlowStage } from './play.ts'

/** The gap between readings if the flows' duration is not known, and the least gap, in µs. */
const [GAP_US, GAP_US_MIN] = [2 ** 17, 2 ** 14]
/** Fewest readings in a known duration, and most that are kept. */
const [READINGS_MIN, READINGS_MAX] = [8, 64]

/** The totals of one direction of a link, since its measurement began. */
interface LinkTotals {
  readonly us: number
  /** With those of the other members, if it shares a segment's rate. */
  readonly bytes: number
  readonly capacityBytes: number
  readonly packets: number
  readonly dropped: number
  readonly waitedUs: number
}

export interface LinksReading {
  readonly us: number
  readonly links: readonly LinkReport[]
}

export class LinkReader {
  private readonly stage: Pick<FlowStage, 'at' | 'nowUs'>
  private readonly readLinks: () => Promise<readonly LinkReport[]>
  /** Workloads that run together read at the same times, and share the readings. */
  private last: { readonly dueUs: number; readonly links: Promise<readonly LinkReport[]> } | null = null

  constructor(stage: Pick<FlowStage, 'at' | 'nowUs'>, readLinks: () => Promise<readonly LinkReport[]>) {
    this.stage = stage
    this.readLinks = readLinks
  }

  /** @param forUs - null if it is not known @returns a function that ends the readings, and gives them */
  follow(fromUs: number, forUs: number | null): () => LinksReading[] {
    const gapUs = forUs === null ? GAP_US : 2 ** Math.floor(Math.log2(forUs / READINGS_MIN))
    const series = new ThinnedSeries<LinksReading>(Math.max(GAP_US_MIN, gapUs), READINGS_MAX)
    let isStopped = false
    let cancel = (): void => {}
    const readAt = (dueUs: number): void => {
      cancel = this.stage.at(dueUs, async () => {
        if (this.last?.dueUs !== dueUs) this.last = { dueUs, links: this.readLinks() }
        series.add({ us: this.stage.nowUs(), links: await this.last.links })
        const nowUs = Math.max(dueUs, this.stage.nowUs())
        if (!isStopped) readAt((Math.floor(nowUs / series.gapUs) + 1) * series.gapUs)
      })
    }
    readAt(fromUs)
    return () => {
      isStopped = true
      cancel()
      return series.readings
    }
  }
}

function totalsOf(us: number, report: LinkReport): LinkTotals {
  const { seconds, bitsPerSecond, usePercent, segmentUsePercent, packets, drops, marks, queueDelay } = report
  const ownBytes = (bitsPerSecond * seconds) / 8
  const capacityBytes = (100 * ownBytes) / (usePercent || 1)
  const bytes = segmentUsePercent === undefined ? ownBytes : (capacityBytes * segmentUsePercent) / 100
  const waitedUs = 1_000 * (queueDelay.meanMs ?? 0) * packets
  return { us, bytes, capacityBytes, packets, dropped: drops + marks, waitedUs }
}

/** One direction of a link over time. */
export class QueueHistory {
  readonly link: string
  readonly node: string
  private totals: LinkTotals[] = []
  private sharesRate = false

  private constructor(link: string, node: string) {
    this.link = link
    this.node = node
  }

  static allIn(readings: readonly LinksReading[]): QueueHistory[] {
    const queues = new Map<string, QueueHistory>()
    for (const { us, links } of readings)
      for (const report of links) {
        const key = `${report.name} ${report.from}`
        const queue = queues.getOrInsertComputed(key, () => new QueueHistory(report.name, report.from))
        const totals = totalsOf(us, report)
        // A later warm-up begins the measurement anew.
        if (totals.packets < (queue.totals.at(-1)?.packets ?? 0)) queue.totals = []
        queue.totals.push(totals)
        queue.sharesRate = report.segmentUsePercent !== undefined
      }
    return [...queues.values()]
  }

  /** True for the same queue, and for those of two members that share a segment's rate. */
  competesWith(other: QueueHistory): boolean {
    return other === this || (other.link === this.link && other.sharesRate && this.sharesRate)
  }

  /** Interpolates the queue's samples at the given times. @returns none if it has too few readings among them */
  at(times: readonly number[]): RateQueueEntry[] {
    const { totals, link, node } = this
    if (totals.filter(({ us }) => us >= times[0]! && us <= times.at(-1)!).length < 2) return []
    return times.flatMap(us => {
      const next = totals.findIndex(one => one.us > us)
      if (next < 1) return []
      const [from, to] = [totals[next - 1]!, totals[next]!]
      const grown = (total: keyof LinkTotals): number => to[total] - from[total]
      const now = (total: keyof LinkTotals): number =>
        from[total] + (grown(total) * (us - from.us)) / grown('us')
      const bytesPerUs = Math.max(0, grown('capacityBytes')) / grown('us')
      // By Little's law. A burst that waits on an idle link counts only for the time in which it does.
      const queued = ((grown('waitedUs') / Math.max(1, grown('packets'))) * grown('bytes')) / grown('us')
      const entry = { rate: 8e6 * bytesPerUs, queued, bytes: now('bytes'), dropped: now('dropped') }
      return { type: 'queue' as const, node, link, us, ...entry }
    })
  }
}
