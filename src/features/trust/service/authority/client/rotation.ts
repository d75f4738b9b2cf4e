/**
 * Decides when a node orders its next certificate, and when it begins to present it. The node knows two clocks, its own
 * and its authority's. Either may be wrong, and its peers' clocks may be near either.
 * It presents a new certificate after that has been valid for a ninth to a sixth of its lifetime, or just before the
 * old one expires.
 */
import { BACKDATE_MS } from '../../../../../distributed/trust/certificates/issue.ts'

/** Start and end of a certificate's validity, in ms since 1970. */
export interface Validity {
  readonly fromMs: number
  readonly untilMs: number
}

/** Times of day, in ms since 1970. */
export interface Clocks {
  readonly ownMs: number
  /** Equal to `ownMs` while the authority has not reported its time. */
  readonly authorityMs: number
}

/** Longest pause between two decisions, in ms. A clock may be set at any time, and timers stop while a machine sleeps. */
const REVIEW_MS_MAX = 30_000
const REVIEW_MS_MIN = 100
/** Most reviews between two orders that bring no good certificate. */
const REVIEWS_PER_ORDER = 20

const issuedMsOf = ({ fromMs }: Validity): number => fromMs + BACKDATE_MS
const lifetimeMsOf = (one: Validity): number => Math.max(0, one.untilMs - issuedMsOf(one))
const isValid = ({ fromMs, untilMs }: Validity, atMs: number): boolean => fromMs <= atMs && atMs <= untilMs

export class CertificateRotation {
  private readonly share: number

  /** @param share - part of a certificate's lifetime after which it is renewed */
  constructor(share: number) {
    this.share = share
  }

  /** Time until the next decision, in ms. */
  reviewMs(current: Validity, next: Validity | null): number {
    const lifetimeMs = Math.min(lifetimeMsOf(current), lifetimeMsOf(next ?? current))
    return Math.max(REVIEW_MS_MIN, Math.min(REVIEW_MS_MAX, lifetimeMs / 40))
  }

  /**
   * Pause after an order that brought no good certificate, in ms. It prevents a flood of orders. It is shortest around
   * the end of the current certificate, since the authority's clock may have been corrected unseen.
   */
  orderPauseMs(current: Validity, next: Validity, { ownMs }: Clocks): number {
    return Math.min(REVIEWS_PER_ORDER * this.reviewMs(current, next), Math.abs(current.untilMs - ownMs) / 2)
  }

  /** A certificate from the authority's future was issued by a clock that has been set back since. */
  isDue(current: Validity, { ownMs, authorityMs }: Clocks): boolean {
    return this.isAged(current, Math.max(ownMs, authorityMs)) || authorityMs < current.fromMs
  }

  private isAged(one: Validity, atMs: number): boolean {
    return atMs >= issuedMsOf(one) + lifetimeMsOf(one) * this.share
  }

  /** False for a certificate from a clock so far behind that it would only bring the end nearer. */
  private extendsValidity(current: Validity, next: Validity, ownMs: number): boolean {
    return next.untilMs > current.untilMs || !this.isAged(next, ownMs)
  }

  /** Whether `next` only has to wait. If not, another order may bring a better one. */
  isGood(current: Validity, next: Validity, { ownMs }: Clocks): boolean {
    return isValid(next, ownMs) && this.extendsValidity(current, next, ownMs)
  }

  /** Whether a certificate that waits should be kept in place of one that was ordered later. */
  isSooner(current: Validity, next: Validity, later: Validity, { ownMs }: Clocks): boolean {
    return next.fromMs <= later.fromMs && ownMs < next.untilMs && this.extendsValidity(current, next, ownMs)
  }

  /** Whether the node should present `next` from now on. */
  isReady(current: Validity, next: Validity, { ownMs, authorityMs }: Clocks): boolean {
    const lasts = (atMs: number): boolean =>
      isValid(current, atMs) && atMs + 2 * this.reviewMs(current, next) <= current.untilMs
    const isRescue = (atMs: number): boolean => isValid(next, atMs) && !lasts(atMs)
    if (isRescue(ownMs)) return true
    if (!isValid(next, ownMs)) return !isValid(current, ownMs) && isRescue(authorityMs)
    if (!this.extendsValidity(current, next, ownMs)) return false
    if (isRescue(authorityMs)) return ownMs >= issuedMsOf(next)
    // A third of the time in which both clocks accept both certificates is left to peers whose clocks are behind.
    const overlapMs = current.untilMs - issuedMsOf(next) - Math.abs(ownMs - authorityMs)
    const marginMs = Math.max(0, Math.min(overlapMs / 3, lifetimeMsOf(next) / 6))
    return Math.min(ownMs, authorityMs) >= issuedMsOf(next) + marginMs
  }
}
