/**
 * Proof that a member still leads. Its messages carry the number of a round, and each answer carries the latest round
 * received. A round's number is the leader's time at its beginning, so a majority's answers also show since when no
 * other member can have been elected.
 */
import type { Instant } from '../../base/time.ts'

export class Rounds {
  /** The latest round whose messages were sent. */
  reported = 0
  /** A majority has answered this round, or a later one. Infinite if no other member has a vote. */
  confirmed = 0
  /** The next round, if one was requested. */
  private wanted: number | null = null

  /** Returns a round that starts after this call. Messages already sent do not count. */
  begin(now: Instant): number {
    this.wanted ??= Math.max(this.reported + 1, now)
    return this.wanted
  }

  /** A sole voter needs no new round. */
  beginForRead(now: Instant): number {
    return this.confirmed === Number.POSITIVE_INFINITY ? this.reported : this.begin(now)
  }

  /**
   * Starts the wanted round. Only one is in flight, so that many reads share it; but a heartbeat never waits for
   * replies.
   */
  leave(isSignOfLife: boolean): void {
    if (this.wanted === null || (this.confirmed < this.reported && !isSignOfLife)) return
    this.reported = this.wanted
    this.wanted = null
  }
}
