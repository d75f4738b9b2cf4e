/** The times in which a node may have sent or received packets that the timeline lacks. */

/** Most periods that are kept apart. With more, the oldest ones count as one. */
const PERIODS_MAX = 256

export class BlindTimes {
  /** Beginnings and ends in µs, by their ends. */
  private readonly periods: [from: number, until: number][] = []
  private sinceUs: number | null = null
  private reportedUs = Number.NEGATIVE_INFINITY

  /** Begins a period that lasts until the node's next report. */
  begin(us: number): void {
    this.sinceUs ??= us
  }

  /** Notes an entry of the node. */
  report(us: number): void {
    if (this.sinceUs !== null) this.add(this.sinceUs, us)
    this.sinceUs = null
    this.reportedUs = us
  }

  /** Notes that the node has left out events since its last report, or in the `spanUs` before the gap. */
  noteGap(us: number, spanUs: number): void {
    this.add(Math.min(us - spanUs, this.reportedUs), us)
    this.report(us)
  }

  add(fromUs: number, untilUs: number): void {
    const { periods } = this
    let [from, until] = [fromUs, untilUs]
    while (periods.length > 0 && periods.at(-1)![1] >= from) {
      const last = periods.pop()!
      from = Math.min(from, last[0])
      until = Math.max(until, last[1])
    }
    if (periods.push([from, until]) > PERIODS_MAX) periods.splice(0, 2, [periods[0]![0], periods[1]![1]])
  }

  overlaps(fromUs: number, untilUs: number): boolean {
    if (this.sinceUs !== null && this.sinceUs <= untilUs) return true
    const period = this.periods.findLast(([from]) => from <= untilUs)
    return period !== undefined && period[1] >= fromUs
  }
}
