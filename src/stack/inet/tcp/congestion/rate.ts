/** Delivery rate samples (draft-ietf-ccwg-bbr, "Delivery Rate Samples"), for controls that have `ack` or `lost`. */
import type { AckSample } from '../../../transport/congestion/control.ts'
import type { AckResult } from '../recover/ack-result.ts'

/** Passed in place of the time, which as an argument would be allocated. */
type Now = { readonly clockUs: number }

/** A stamp: the sender's state when a record of the scoreboard was last sent. */
const SENT_US = 0
const FIRST_SENT_US = 1
const DELIVERED_US = 2
const DELIVERED = 3
const LOST = 4
const IN_FLIGHT = 5
const APP_LIMITED = 6
const STRIDE = 7

const NO_STAMPS = new Float64Array(0)

export class RateSampler {
  delivered = 0
  lost = 0
  /** Samples are limited by the program until `delivered` exceeds this; 0 if they are not. */
  appLimitedUntil = 0
  /** The control may write to it, so nothing is read from it. */
  readonly sample: { -readonly [Key in keyof AckSample]: AckSample[Key] } = {
    newlyAcked: 0,
    newlyLost: 0,
    newlyMarked: 0,
    deliveryRate: 0,
    delivered: 0,
    priorDelivered: 0,
    intervalUs: 0,
    txInFlight: 0,
    lost: 0,
    rttUs: -1,
    oneWayUs: 0,
    isAppLimited: false,
    isRoundStart: false,
  }
  /** By slot of the scoreboard. */
  private stamps = NO_STAMPS
  /** A copy of the newest stamp that was delivered, since its slot may be reused before the ACK is done. */
  private readonly newest = new Float64Array(STRIDE)
  private hasNewest = false
  private deliveredUs = 0
  private firstSentUs = 0
  private roundEnd = 0
  /** Records that were sent before this much was delivered give no rate. */
  private reliableFrom = 0
  private firstOneWayMs: number | null = null

  /** @param inFlight - with this record @param isFirst - nothing else is unacknowledged */
  onSent(now: Now, slot: number, inFlight: number, isFirst: boolean): void {
    if (isFirst) this.firstSentUs = this.deliveredUs = now.clockUs
    const at = this.indexOf(slot)
    const { stamps } = this
    stamps[at + SENT_US] = now.clockUs
    stamps[at + FIRST_SENT_US] = this.firstSentUs
    stamps[at + DELIVERED_US] = this.deliveredUs
    stamps[at + DELIVERED] = this.delivered
    stamps[at + LOST] = this.lost
    stamps[at + IN_FLIGHT] = inFlight
    stamps[at + APP_LIMITED] = this.appLimitedUntil
  }

  split(first: number, second: number): void {
    const to = this.indexOf(second)
    this.stamps.copyWithin(to, first * STRIDE, (first + 1) * STRIDE)
  }

  /** Notes that the current ACK delivers a record, or part of it. */
  onDelivered(slot: number): void {
    const { stamps, newest } = this
    const at = slot * STRIDE
    if (this.hasNewest && stamps[at + SENT_US]! < newest[SENT_US]!) return
    this.hasNewest = true
    for (let i = 0; i < STRIDE; i++) newest[i] = stamps[at + i]!
  }

  sampleLoss(slot: number, bytes: number): void {
    this.lost += bytes
    this.fillSample(this.stamps, slot * STRIDE, bytes)
  }

  /**
   * A duplicate ACK without SACK names no record: it repeats the last one, and gives no rate.
   * @param isJump - the ACK covers data that arrived at an unknown time
   */
  sampleAck(now: Now, minRttUs: number, isJump: boolean, result: AckResult): void {
    const { sample, newest, hasNewest } = this
    this.hasNewest = false
    this.delivered += result.delivered
    this.deliveredUs = now.clockUs
    if (isJump) this.reliableFrom = this.delivered
    if (this.delivered > this.appLimitedUntil) this.appLimitedUntil = 0
    if (hasNewest) this.firstSentUs = newest[SENT_US]!
    const isRoundStart = hasNewest && newest[DELIVERED]! >= this.roundEnd
    if (isRoundStart) this.roundEnd = this.delivered
    const delivered = this.delivered - newest[DELIVERED]!
    // The longer of the two, because ACKs that come in a bunch would suggest more than was ever sent.
    const us = Math.max(newest[SENT_US]! - newest[FIRST_SENT_US]!, now.clockUs - newest[DELIVERED_US]!, 1)
    this.fillSample(newest, 0, result.lost)
    sample.newlyAcked = result.delivered
    sample.newlyMarked = result.ece ? result.delivered : 0
    sample.delivered = delivered
    sample.intervalUs = us
    const isReliable = hasNewest && us >= minRttUs && newest[DELIVERED]! >= this.reliableFrom
    sample.deliveryRate = isReliable ? (delivered * 1e6) / us : 0
    sample.rttUs = result.newestUs === 0 ? 1 : result.newestUs
    sample.isRoundStart = isRoundStart
    // Beyond a gap, the peer echoes the timestamp of an earlier segment (RFC 7323 §4.3).
    if (!result.hasTimestamps || result.advanced === 0) return
    const oneWayMs = (result.tsValue - result.tsEcho) | 0
    this.firstOneWayMs ??= oneWayMs
    sample.oneWayUs = ((oneWayMs - this.firstOneWayMs) | 0) * 1_000
  }

  /** Frees the stamps of an idle connection. */
  freeStamps(): void {
    this.stamps = NO_STAMPS
  }

  private fillSample(stamps: Float64Array, at: number, newlyLost: number): void {
    const { sample } = this
    sample.newlyLost = newlyLost
    sample.txInFlight = stamps[at + IN_FLIGHT]!
    sample.lost = this.lost - stamps[at + LOST]!
    sample.priorDelivered = stamps[at + DELIVERED]!
    sample.isAppLimited = stamps[at + APP_LIMITED] !== 0
  }

  private indexOf(slot: number): number {
    const at = slot * STRIDE
    if (at < this.stamps.length) return at
    const stamps = new Float64Array(2 * at + STRIDE)
    stamps.set(this.stamps)
    this.stamps = stamps
    return at
  }
}
