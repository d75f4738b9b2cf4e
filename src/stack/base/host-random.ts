/** Unpredictable random numbers from the host, different in every run. Fetched about a thousand at a time. */
import type { Random } from './prng.ts'

/** Unpredictable random numbers from the host's cryptographic generator. They differ in every run. */
export class HostRandom implements Random {
  private readonly pool = new Int32Array(1_024)
  private next = this.pool.length

  /** Returns a uniform signed 32-bit integer. */
  int32(): number {
    if (this.next === this.pool.length) {
      crypto.getRandomValues(this.pool)
      this.next = 0
    }
    return this.pool[this.next++]!
  }

  /** Returns a uniform integer from 0 to `bound - 1`. */
  below(bound: number): number {
    return Math.floor(this.unit() * bound)
  }

  /** Returns a uniform number from 0 up to, but not including, 1. */
  unit(): number {
    return (this.int32() >>> 0) / 4_294_967_296
  }
}
