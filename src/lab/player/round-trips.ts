/** The round-trip times of repeated requests. */

/** Times of the answered requests, in ms; all null if there is none. */
export interface RoundTripFigures {
  readonly minMs: number | null
  readonly meanMs: number | null
  readonly p50Ms: number | null
  readonly p90Ms: number | null
  readonly p99Ms: number | null
  readonly maxMs: number | null
}

/** Significant digits of a percentile. Times that agree in them share a counter, which bounds the memory. */
const DIGITS = 4

export class AnswerTimes {
  count = 0
  private sumMs = 0
  private minMs = Number.POSITIVE_INFINITY
  private maxMs = 0
  private readonly counts = new Map<number, number>()

  add(ms: number, times = 1): void {
    this.count += times
    this.sumMs += ms * times
    this.minMs = Math.min(this.minMs, ms)
    this.maxMs = Math.max(this.maxMs, ms)
    const rounded = Number(ms.toPrecision(DIGITS))
    this.counts.set(rounded, (this.counts.get(rounded) ?? 0) + times)
  }

  get figures(): RoundTripFigures {
    const { count, minMs, maxMs } = this
    if (count === 0) return { minMs: null, meanMs: null, p50Ms: null, p90Ms: null, p99Ms: null, maxMs: null }
    const [p50Ms, p90Ms, p99Ms] = [this.percentile(50), this.percentile(90), this.percentile(99)]
    return { minMs, meanMs: this.sumMs / count, p50Ms, p90Ms, p99Ms, maxMs }
  }

  /** The shortest time that at least `percent` of the requests did not exceed: the nearest rank. */
  private percentile(percent: number): number {
    let missing = Math.ceil((this.count * percent) / 100)
    for (const [ms, count] of [...this.counts].sort(([a], [b]) => a - b)) {
      missing -= count
      if (missing <= 0) return Math.min(this.maxMs, Math.max(this.minMs, ms))
    }
    return this.maxMs
  }
}
