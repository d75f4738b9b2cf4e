/**
 * Heartbeat rounds, which prove that a member still leads. Its messages carry a round number, and each reply carries
 * the latest round received. The number is the leader's clock time at the round's start. So replies from a majority
 * prove that no other leader had been elected by that time.
 */
import type { Instant } from '../../../stack/base/time.ts'

export class Rounds {
  /** The latest round whose messages were sent. */
  sent = 0
  /** A majority has answered this round, or a later one. Infinite if no other member has a vote. */
  confirmed = 0
  /** The next round, if one was requested. */
  private requested: number | null = null

  /** Returns a round that starts after this call. Messages already sent do not count. */
  begin(now: Instant): number {
    this.requested ??= Math.max(this.sent + 1, now)
    return this.requested
  }

  /** Returns the round that confirms a read. A sole voter needs no new round. */
  beginForRead(now: Instant): number {
    return this.confirmed === Number.POSITIVE_INFINITY ? this.sent : this.begin(now)
  }

  /**
   * Starts the requested round. It waits until the previous round is confirmed, so that many reads share one round,
   * unless a heartbeat is due.
   */
  markSent(isHeartbeat: boolean): void {
    if (this.requested === null || (this.confirmed < this.sent && !isHeartbeat)) return
    this.sent = this.requested
    this.requested = null
  }
}
