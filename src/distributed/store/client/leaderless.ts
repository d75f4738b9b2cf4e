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

export const OUT_OF_REACH =
  'a member leads, but this client cannot reach it, and no other member relays its calls'
export const REACH_LEADER =
  'repair the network between this client and the leader, which "putnext cluster members" names; members that run 0.7.0 cannot relay'

/** How long an answer without a leader counts, and how long a new term does, in ms. */
const ANSWER_MS = 4_000
const TERM_MS = 30_000
/** New terms without a working leader that one failover does not explain. */
const VAIN_TERMS = 2

export class Leaderless {
  /** When a member last answered that it knows no leader; null if any member has named a leader after that. */
  private answeredAt: Instant | null = null
  private term: number | null = null
  private termAt = 0 as Instant
  /** How often the term has risen since a leader last worked. */
  private rises = 0

  note({ stage, members, term }: MembersReply, now: Instant): void {
    if (stage === MemberStage.ALONE) return
    this.answeredAt = stage === MemberStage.WAITING || members.some(one => one.leads) ? null : now
    if (stage === MemberStage.WAITING) return
    if (this.term !== null && term > this.term) {
      this.rises++
      this.termAt = now
    }
    this.term = Math.max(this.term ?? 0, term)
    if (stage === MemberStage.LEADING && term === this.term) this.rises = 0
  }

  /** @returns null if the store may have a leader */
  reasonAt(now: Instant): LeaderlessReason | null {
    if (this.rises >= VAIN_TERMS && now < after(this.termAt, milliseconds(TERM_MS))) return 'too-slow'
    return this.answeredAt !== null && now < after(this.answeredAt, milliseconds(ANSWER_MS))
      ? 'no-majority'
      : null
  }
}
