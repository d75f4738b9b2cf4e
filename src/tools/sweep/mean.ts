/** A mean with its 95 % confidence interval, from samples that are not kept. */

/** Student's t for a two-sided 95 %, for 1 to 9 degrees of freedom. */
const T_95 = [12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262]

/** Beyond the table, the series of Abramowitz and Stegun, 26.7.5, is as exact. */
export const studentT = (degrees: number): number =>
  T_95[degrees - 1] ?? 1.95996 + 2.37227 / degrees + 2.8225 / degrees ** 2 + 2.55585 / degrees ** 3

/** Welford's method. */
export class RunningMean {
  count = 0
  mean = 0
  private squares = 0

  add(sample: number): void {
    const distance = sample - this.mean
    this.mean += distance / ++this.count
    this.squares += distance * (sample - this.mean)
  }

  /** Half the width of the interval; null for a single sample. */
  get margin(): number | null {
    const degrees = this.count - 1
    return degrees < 1 ? null : studentT(degrees) * Math.sqrt(this.squares / degrees / this.count)
  }
}
