/**
 * Finds out whether the limit of a simulated sender held a flow back. A flow that writes at its limit may only be
 * filling a buffer or a queue, so the acknowledgments have to keep that pace too. Pure.
 */

import type { PendingBytes } from '../services/iperf/bulk.ts'

/** Longest period over which the pace is taken, in µs. */
const PERIOD_US = 100_000
/** Share of the limit from which a period counts as held back. */
const RATE_SHARE = 0.9
/** Share of a flow's time from which such periods matter. */
const TIME_SHARE = 0.02

export class CapWatch {
  private readonly bitsPerSecond: number
  private readonly forUs: number
  private sinceUs: number
  private written = 0
  private acked = 0
  private heldUs = 0
  private readonly periodUs: number

  constructor(bitsPerSecond: number, nowUs: number, forUs: number) {
    this.bitsPerSecond = bitsPerSecond
    this.sinceUs = nowUs
    this.forUs = forUs
    this.periodUs = Math.min(PERIOD_US, forUs / 4)
  }

  isDue(nowUs: number): boolean {
    return nowUs - this.sinceUs >= this.periodUs
  }

  /** Ends a period. @param pending - null if the transport does not count them */
  endPeriod(nowUs: number, written: number, pending: PendingBytes | null): void {
    const acked = written - (pending === null ? 0 : pending.unsent + pending.unacked)
    const least = (RATE_SHARE * this.bitsPerSecond * (nowUs - this.sinceUs)) / 8e6
    // After a recovery, one acknowledgment covers much data. The flow then has a full buffer, or soon will.
    const hasBacklog = pending !== null && pending.unsent > least / 4
    if (written - this.written >= least && acked - this.acked >= least && !hasBacklog)
      this.heldUs += nowUs - this.sinceUs
    this.sinceUs = nowUs
    this.written = written
    this.acked = acked
  }

  /** One period alone may be chance. */
  get isCapped(): boolean {
    return this.heldUs > Math.max(TIME_SHARE * this.forUs, 1.5 * this.periodUs)
  }
}
