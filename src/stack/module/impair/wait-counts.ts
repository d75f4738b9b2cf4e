/** Counts waiting times in logarithmic steps, so that a packet costs no allocation and the memory is bounded. */

/** Steps in each doubling of the time. The times in one step differ by at most 0.14 %. */
const STEPS = 512
/** Shortest wait in µs. Shorter ones are rounding errors of the clock's numbers, and count as 0. */
const MIN_US = 0.01

export interface WaitHistogram {
  /** These three are exact. */
  readonly sumUs: number
  readonly minUs: number
  readonly maxUs: number
  /** The steps that have packets, each with its mean time. */
  readonly steps: readonly (readonly [us: number, packets: number])[]
}

export class WaitCounts {
  private sumUs = 0
  private minUs = Number.MAX_SAFE_INTEGER
  private maxUs = 0
  private zeros = 0
  /** One row for each doubling that has occurred: the packets of its steps, and then their sums of time. */
  private readonly rows: (Float64Array | undefined)[] = []

  add(us: number): void {
    if (us < MIN_US) {
      this.zeros++
      this.minUs = 0
      return
    }
    this.sumUs += us
    if (us < this.minUs) this.minUs = us
    if (us > this.maxUs) this.maxUs = us
    const step = Math.floor(STEPS * Math.log2(us / MIN_US))
    const doubling = Math.floor(step / STEPS)
    this.rows[doubling] ??= new Float64Array(2 * STEPS)
    const row = this.rows[doubling]
    row[step % STEPS]!++
    row[STEPS + (step % STEPS)]! += us
  }

  read(): WaitHistogram {
    const { sumUs, minUs, maxUs, zeros } = this
    const steps: [number, number][] = zeros > 0 ? [[0, zeros]] : []
    for (const row of this.rows)
      for (let step = 0; row !== undefined && step < STEPS; step++)
        if (row[step]! > 0) steps.push([row[STEPS + step]! / row[step]!, row[step]!])
    return { sumUs, minUs, maxUs, steps }
  }
}
