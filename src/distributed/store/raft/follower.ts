/** A follower makes its log match the leader's, and reports how much of it is durable. */
import { assert } from '../../../stack/base/errors.ts'
import { checkDurable } from './checks.ts'
import { readMembers } from './members.ts'
import { lastOfTerm, type RaftState } from './raft-state.ts'
import { type Append, type Entry, RaftKind } from './raft-types.ts'

export class Follower {
  readonly role = 'follower'
  /** Null until this member learns of a leader in this term. */
  readonly leader: bigint | null
  private readonly self: RaftState
  /** Index up to which the log matches the leader's. */
  private matched = 0
  /** The latest round received, and the latest answered. */
  private round = 0
  private ackedRound = 0
  private isReplyDue = false

  constructor(self: RaftState, leader: bigint | null) {
    this.self = self
    this.leader = leader
  }

  accept(append: Append): void {
    const { previousIndex, entries, commit, round } = append
    this.round = Math.max(this.round, round)
    if (!this.matchesLog(append)) return this.refuse(append)
    this.store(previousIndex + 1, entries)
    const last = previousIndex + entries.length
    assert(last <= this.self.log.lastIndex, 'the log has each entry that was accepted')
    this.matched = Math.max(this.matched, last)
    this.self.commitUpTo(Math.min(commit, last))
    // A message that only updates the commit index needs no answer.
    this.isReplyDue ||= entries.length > 0 || round > this.ackedRound
  }

  /** Entries up to this index are the same on all members. */
  private get settledIndex(): number {
    return Math.max(this.self.commitIndex, this.self.log.baseIndex)
  }

  private matchesLog({ previousIndex, previousTerm }: Append): boolean {
    return previousIndex <= this.settledIndex || this.self.log.termAt(previousIndex) === previousTerm
  }

  private refuse({ previousIndex, previousTerm, round }: Append): void {
    const { log } = this.self
    const last = Math.min(log.lastIndex, previousIndex - 1)
    const index = lastOfTerm(log, this.settledIndex, last, previousTerm)
    this.ackedRound = Math.max(this.ackedRound, round)
    this.reply(false, index)
  }

  private store(first: number, entries: readonly Entry[]): void {
    const { log, membership } = this.self
    let at = 0
    // A message may be duplicated or late, so keep the entries that already match.
    while (at < entries.length && first + at <= log.lastIndex && this.has(first + at, entries[at]!)) at++
    if (at === entries.length) return
    if (first + at <= log.lastIndex) {
      assert(first + at > this.settledIndex, 'a committed entry never changes')
      log.truncate(first + at)
      membership.truncate(first + at)
      checkDurable(log)
    }
    for (; at < entries.length; at++) {
      const { term, data } = entries[at]!
      const index = log.append(term, data)
      assert(index === first + at, 'an entry has the same index on all members')
      const members = readMembers(data)
      if (members !== null) membership.add({ index, members }, log.baseIndex)
    }
  }

  private has(index: number, { term }: Entry): boolean {
    return index <= this.settledIndex || this.self.log.termAt(index) === term
  }

  /** Sends one reply for all messages received in a turn. */
  sendPending(): void {
    if (!this.isReplyDue) return
    this.isReplyDue = false
    const durable = Math.min(this.matched, this.self.log.durableIndex)
    // Answer a new heartbeat round at once: confirming leadership need not wait for the disk.
    if (durable === this.matched || this.round > this.ackedRound) this.reply(true, durable)
    this.ackedRound = this.round
    if (durable < this.matched) this.reply(true, this.matched, true)
  }

  private reply(isAccepted: boolean, index: number, isAfterFlush = false): void {
    const { self, round } = this
    const term = isAccepted ? 0 : (self.log.termAt(index) ?? 0)
    const appended = { isAccepted, index, term, round, forgot: self.lossId }
    const body = { kind: RaftKind.RAFT_APPENDED, appended }
    if (isAfterFlush) self.sendAfterFlush(this.leader!, body)
    else self.send(this.leader!, body)
  }
}
