/** A token bucket, as the statement `limit` has. */

export interface RateLimiterOptions {
  /** Packets or bytes in each period. */
  readonly rate: number
  /** Length of the period. */
  readonly seconds: number
  /** Packets or bytes that the bucket holds. */
  readonly burst: number
  /** Matches the packets that exceed the rate, instead of the others. */
  readonly isInverted?: boolean
  readonly isBytes?: boolean
  readonly text?: string
}

export class RateLimiter {
  readonly text: string
  readonly isBytes: boolean
  private readonly isOver: boolean
  /** Time in which one packet or byte is earned, in µs. */
  private readonly costUs: number
  private readonly burst: number
  private bucket: Float64Array = Float64Array.of(Number.NEGATIVE_INFINITY, 0)

  constructor({ rate, seconds, burst, isInverted = false, isBytes = false, text = '' }: RateLimiterOptions) {
    this.text = text
    this.isOver = isInverted
    this.isBytes = isBytes
    this.costUs = (seconds * 1_000_000) / rate
    this.burst = burst
  }

  get isShared(): boolean {
    return this.bucket.buffer instanceof SharedArrayBuffer
  }

  /**
   * Takes its tokens from a bucket that other threads use too. There is no lock, so two packets of the same moment may
   * pay only one token.
   */
  share(bucket: Float64Array): void {
    bucket.set(this.bucket)
    this.bucket = bucket
  }

  /**
   * @param now - holds the time in µs; a number as an argument would be allocated
   * @param buckets - two numbers from `at` on: when the bucket was last full, and the tokens taken since then.
   * -Infinity and 0 for a new bucket
   */
  matches(now: Float64Array, bytes: number, buckets: Float64Array = this.bucket, at = 0): boolean {
    let earned = (now[0]! - buckets[at]!) / this.costUs
    if (earned >= buckets[at + 1]!) {
      buckets[at] = now[0]!
      buckets[at + 1] = 0
      earned = 0
    }
    const taken = buckets[at + 1]! + (this.isBytes ? bytes : 1)
    if (taken - earned > this.burst) return this.isOver
    buckets[at + 1] = taken
    return !this.isOver
  }
}
