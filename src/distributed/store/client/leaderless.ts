/** What a client can tell from the members' answers about why its store has no leader. */
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { MemberStage, type MembersReply } from '../protocol/store-types.ts'

/**
 * - `no-majority`: the members that answer know no leader.
 * - `too-slow`: one election follows another. A term begins only after a majority has answered a pre-vote, so the
 *   members reach each other, but not within their election timeout.
 * - `out-of-reach`: the members have a leader, which does not answer this client.
 */
export type LeaderlessReason = 'no-majority' | 'too-slow' | 'out-of-reach'

export const LEADER_UNREACHABLE =
  'a member leads, but this client cannot reach it, and no other member relays its calls'
export const REACH_LEADER_HINT =
  'repair the network between this client and the leader, which "putnext cluster members" names; members that run 0.7.0 cannot relay'

/** How long an answer without a leader counts, and how long a new term does, in ms. */
const REPLY_VALID_MS = 4_000
const TERM_MS = 30_000
/** New terms without a working leader that one failover does not explain. */
const FAILED_TERMS = 2

export class LeaderlessTracker {
  /** When a member last answered that it knows no leader; null if any member has named a leader after that. */
  private repliedAt: Instant | null = null
  private term: number | null = null
  private termAt = 0 as Instant
  /** How often the term has risen since a leader last worked. */
  private termChanges = 0

  record({ stage, members, term }: MembersReply, now: Instant): void {
    if (stage === MemberStage.ALONE) return
    this.repliedAt = stage === MemberStage.WAITING || members.some(one => one.leads) ? null : now
    if (stage === MemberStage.WAITING) return
    if (this.term !== null && term > this.term) {
      this.termChanges++
      this.termAt = now
    }
    this.term = Math.max(this.term ?? 0, term)
    if (stage === MemberStage.LEADING && term === this.term) this.termChanges = 0
  }

  /** @returns null if the store may have a leader */
  reasonAt(now: Instant): LeaderlessReason | null {
    if (this.termChanges >= FAILED_TERMS && now < after(this.termAt, milliseconds(TERM_MS))) return 'too-slow'
    return this.repliedAt !== null && now < after(this.repliedAt, milliseconds(REPLY_VALID_MS))
      ? 'no-majority'
      : null
  }
}
