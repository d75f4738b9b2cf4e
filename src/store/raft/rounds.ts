/**
 * Proof that a member still leads. Its messages carry the number of a round, and each answer carries the latest round
 * received. A round's number is the leader's time at its beginning, so a majority's answers also show since when no
 * other member can have been elected.
 */
import type { Instant } from '../../base/time.ts'

export class Rounds {
  /** The latest whose messages have left. */
  reported = 0
  /** A majority has answered this round, or a later one. Infinite if no other member has a vote. */
  confirmed = 0
  /** The next round, if one was requested. */
  private wanted: number | null = null

  /** For something that happened before: messages that have left already do not count. */
  begin(now: Instant): number {
    this.wanted ??= Math.max(this.reported + 1, now)
    return this.wanted
  }

  /** A sole voter needs no new round. */
  beginForRead(now: Instant): number {
    return this.confirmed === Number.POSITIVE_INFINITY ? this.reported : this.begin(now)
  }

  /** One leaves at a time, so that many reads share it; but a sign of life never waits for answers. */
  leave(isSignOfLife: boolean): void {
    if (this.wanted === null || (this.confirmed < this.reported && !isSignOfLife)) return
    this.reported = this.wanted
    this.wanted = null
  }
}
