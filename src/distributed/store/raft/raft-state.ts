/** The state of a member that is independent of its role. */

import { assert } from '../../../stack/base/errors.ts'
import type { ElectionObserver, RaftSettings } from './core-types.ts'
import type { MemberHistory } from './members.ts'
import { RaftOutbox } from './outbox.ts'
import type { AskVote, RaftBody } from './raft-types.ts'
import type { RaftLog } from './recent-log.ts'

/** Placeholder candidate for a member that may have forgotten how it voted. No member has this id. */
export const VOTE_LOST = 0x7fffffffffffffffn
/**
 * Flag added to the incarnation number of a member that has lost entries but knows which. Its votes count, but its log
 * does not.
 */
const ENTRIES_LOST = 2 ** 31

/** Whether a member that reported this value still has its vote. */
export const hasVote = (lossId: number): boolean => lossId === 0 || lossId >= ENTRIES_LOST

export class RaftState {
  readonly id: bigint
  readonly log: RaftLog
  readonly settings: RaftSettings
  readonly membership: MemberHistory
  /** Incarnation number, which distinguishes this start from earlier ones while the member may have lost data. */
  readonly incarnation: number
  readonly outbox = new RaftOutbox()
  /** Changed only by {@link commitUpTo}. */
  commitIndex: number
  observer: ElectionObserver | null = null

  constructor(
    known: Pick<RaftState, 'id' | 'log' | 'settings' | 'membership' | 'incarnation' | 'commitIndex'>,
  ) {
    this.id = known.id
    this.log = known.log
    this.settings = known.settings
    this.membership = known.membership
    this.incarnation = known.incarnation
    this.commitIndex = known.commitIndex
  }

  get term(): number {
    return this.log.vote.term
  }

  /** Advances the commit index. Does nothing if `index` is already committed. */
  commitUpTo(index: number): void {
    if (index <= this.commitIndex) return
    assert(index <= this.log.lastIndex, 'the log has each committed entry')
    this.commitIndex = index
  }

  get hasLostVote(): boolean {
    return this.log.vote.candidate === VOTE_LOST
  }

  /** Whether the member knows which entries it had, and its disk has lost some. */
  get lacksEntries(): boolean {
    return this.log.lost != null
  }

  /**
   * The value that reports this member's data loss to a leader: its incarnation, plus `ENTRIES_LOST` if it kept its vote. 0 for
   * no loss.
   */
  get lossId(): number {
    if (this.hasLostVote) return this.incarnation
    return this.lacksEntries || this.log.isCut === true ? this.incarnation + ENTRIES_LOST : 0
  }

  private get lastTerm(): number {
    return this.log.termAt(this.log.lastIndex) ?? 0
  }

  /** The facts about this member's log that a voter needs. */
  voteRequest(isTransfer: boolean): AskVote {
    return { lastIndex: this.log.lastIndex, lastTerm: this.lastTerm, isTransfer }
  }

  /** Whether a candidate's log has all entries that may be committed, as far as this member knows. */
  isUpToDate({ lastIndex, lastTerm }: AskVote): boolean {
    const { index, term } = this.log.lost ?? { index: this.log.lastIndex, term: this.lastTerm }
    return lastTerm > term || (lastTerm === term && lastIndex >= index)
  }

  isSameLog({ lastIndex, lastTerm }: AskVote): boolean {
    return lastTerm === this.lastTerm && lastIndex === this.log.lastIndex
  }

  /** Enters a later term. If the member may have forgotten its votes, its vote stays `VOTE_LOST`. */
  enterTerm(term: number, candidate = 0n): void {
    assert(term >= this.term, 'terms only grow')
    assert(term > this.term || this.log.vote.candidate === 0n, 'a vote is never taken back')
    this.log.keepVote({ term, candidate: this.hasLostVote ? VOTE_LOST : candidate })
  }

  /** Sends a message in this term: immediately if the term is durable, otherwise after the flush. */
  send(to: bigint, body: RaftBody): void {
    const message = { from: this.id, to, term: this.term, body }
    if (this.log.durableTerm === this.term) this.outbox.send(message)
    else this.outbox.sendAfterFlush(message)
  }

  /** Sends a message once the current log is durable. */
  sendAfterFlush(to: bigint, body: RaftBody): void {
    this.outbox.sendAfterFlush({ from: this.id, to, term: this.term, body })
  }
}

/**
 * Finds the last entry up to `index` whose term is at most `term`. Terms never decrease in a log.
 * @param floor - the result if no later entry qualifies
 */
export function lastOfTerm(log: RaftLog, floor: number, index: number, term: number): number {
  let [low, high] = [floor, index]
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    if (log.termAt(middle)! <= term) low = middle
    else high = middle - 1
  }
  return low
}
