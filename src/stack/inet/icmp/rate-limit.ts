/**
 * Rate limit for outgoing ICMP errors (RFC 1812 §4.3.2.8, RFC 4443 §2.4 f). There is one token bucket for the stack and
 * one for each of {@link BUCKETS} destination groups, so that no destination can use up the whole budget.
 */
import type { Random } from '../../base/prng.ts'
import type { Instant } from '../../base/time.ts'

/** Limits on the rate at which a stack sends ICMP errors. */
export interface RateLimitOptions {
  /** Errors per second for the whole stack. 0 disables errors. */
  readonly perSecond: number
  /** Burst size for the whole stack. */
  readonly burst: number
  /** Errors per second to one group of destinations. */
  readonly perDestinationPerSecond: number
  readonly perDestinationBurst: number
}

export const RATE_LIMIT_DEFAULTS: RateLimitOptions = {
  perSecond: 1_000,
  burst: 50,
  perDestinationPerSecond: 100,
  perDestinationBurst: 10,
}

/** Number of destination groups. Each group has a separate token bucket. */
export const BUCKETS = 256
const SECOND_US = 1_000_000
/**
 * A bucket for the errors "too big" that the others refuse. Linux does not limit these errors at all, because TCP
 * stalls without them. RFC 4443 §2.4 f asks for some limit.
 */
const TOO_BIG = BUCKETS + 1
const TOO_BIG_PER_SECOND = 100_000
const TOO_BIG_BURST = 16_384

/**
 * Limits the rate of outgoing ICMP errors with token buckets. The stack has one bucket, and so does each group of
 * destinations, so that one destination cannot use up the whole budget.
 */
export class RateLimit {
  private limits: RateLimitOptions
  /** False once a user has set the limits, which then hold for all errors. @internal */
  isDefault = true
  private readonly random: Random
  private readonly seed: number
  /** Token count and last refill time per bucket. The stack-wide bucket follows those of the groups. */
  private readonly tokens = new Float64Array(TOO_BIG + 1)
  private readonly refilledAt = new Float64Array(TOO_BIG + 1)

  constructor(limits: RateLimitOptions, random: Random) {
    this.limits = limits
    this.random = random
    this.seed = random.int32()
    this.refill()
  }

  get options(): RateLimitOptions {
    return this.limits
  }

  configure(limits: RateLimitOptions): void {
    this.limits = limits
    this.isDefault = false
    this.refill()
  }

  private refill(): void {
    this.tokens.fill(this.limits.perDestinationBurst)
    this.tokens[BUCKETS] = this.limits.burst
    this.tokens[TOO_BIG] = TOO_BIG_BURST
  }

  /**
   * Whether one more error may leave, and if so counts it.
   * @param destination - any word that distinguishes destinations
   */
  allow(destination: number, now: Instant): boolean {
    const { perSecond, burst, perDestinationPerSecond, perDestinationBurst } = this.limits
    const hash = Math.imul(destination ^ this.seed, 0x9e3779b1)
    const group = (hash ^ (hash >>> 15)) & (BUCKETS - 1)
    this.refillBucket(group, perDestinationPerSecond, perDestinationBurst, now)
    this.refillBucket(BUCKETS, perSecond, burst, now)
    if (this.tokens[group]! < 1 || this.tokens[BUCKETS]! < 1) return false
    this.tokens[group]!--
    // Randomize the cost of each error: a measurable shared limit reveals which ports are open (CVE-2020-25705).
    this.tokens[BUCKETS]! -= 1 + 0.5 * this.random.unit()
    return true
  }

  /** Whether an error "too big" may leave although {@link allow} has refused it, and if so counts it. @internal */
  allowTooBig(now: Instant): boolean {
    this.refillBucket(TOO_BIG, TOO_BIG_PER_SECOND, TOO_BIG_BURST, now)
    if (!this.isDefault || this.tokens[TOO_BIG]! < 1) return false
    this.tokens[TOO_BIG]!--
    return true
  }

  private refillBucket(bucket: number, perSecond: number, burst: number, now: Instant): void {
    const gained = ((now - this.refilledAt[bucket]!) * perSecond) / SECOND_US
    this.tokens[bucket] = Math.min(burst, this.tokens[bucket]! + gained)
    this.refilledAt[bucket] = now
  }
}
