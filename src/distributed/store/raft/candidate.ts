/** A member without a leader holds a pre-vote before the real one, so that terms do not rise in vain. */
import { type Answer, type Question, QuestionKind, Verdict } from '../device/witness-types.ts'
import { quorumValue } from './quorum.ts'
import type { RaftState } from './raft-state.ts'
import { RaftKind } from './raft-types.ts'

export class Candidate {
  readonly role = 'candidate'
  readonly leader = null
  /** Whether this is the real vote, not the pre-vote. */
  readonly isReal: boolean
  private readonly self: RaftState
  private readonly votes = new Map<bigint, boolean>()
  /** Whether the quorum device may be asked. True only after asking the other members has failed. */
  private readonly canUseDevice: boolean
  private deviceRequest: Question | null = null
  /** The voters for which the quorum device has granted its vote. With the device, half of a group is enough. */
  private deviceBacked: readonly bigint[] = []

  constructor(self: RaftState, isReal: boolean, canUseDevice: boolean) {
    this.self = self
    this.isReal = isReal
    this.canUseDevice = canUseDevice
    this.votes.set(self.id, true)
  }

  requestVotes(isTransfer: boolean): void {
    const { id, membership, outbox, term } = this.self
    const { voters, leaving } = membership.latest.members
    const request = this.self.voteRequest(isTransfer)
    for (const to of new Set([...voters, ...leaving])) {
      if (to === id) continue
      // Voters rely on our log and on our own vote, so both must be durable first.
      if (this.isReal) this.self.sendAfterFlush(to, { kind: RaftKind.RAFT_VOTE, vote: request })
      else
        outbox.send({
          from: id,
          to,
          term: term + 1,
          body: { kind: RaftKind.RAFT_PRE_VOTE, preVote: request },
        })
    }
  }

  countVote(from: bigint, isYes: boolean): void {
    this.votes.set(from, isYes)
    this.requestDeviceVote()
  }

  /** Asks the quorum device once half of the voters have granted their votes. */
  requestDeviceVote(): void {
    const { id, membership, outbox, term } = this.self
    const { witness } = membership.latest.members
    const votes = [...this.votes].flatMap(([voter, isYes]) => (isYes ? [voter] : []))
    if (witness === null || !this.canUseDevice || this.deviceRequest !== null) return
    if (this.hasWon || !this.hasQuorumOf(this.voteOf, votes)) return
    const last = { term: this.self.voteRequest(false).lastTerm, subterm: witness.since }
    const vote = { term: this.isReal ? term : term + 1, candidate: id, last, votes, isTrial: !this.isReal }
    this.deviceRequest = { kind: QuestionKind.VOTE, vote }
    outbox.queryDevice(this.deviceRequest)
  }

  onDeviceReply(request: Question, reply: Answer | null): void {
    if (request !== this.deviceRequest || request.kind !== QuestionKind.VOTE) return
    if (reply?.verdict === Verdict.YES) this.deviceBacked = request.vote.votes
  }

  /** The members that form a majority together with the quorum device; null if there is a majority without it. */
  get deviceQuorum(): readonly bigint[] | null {
    return this.hasQuorumOf(this.voteOf, []) ? null : this.deviceBacked
  }

  private readonly voteOf = (id: bigint): number => (this.votes.get(id) === true ? 1 : 0)

  get hasWon(): boolean {
    return this.hasQuorumOf(this.voteOf)
  }

  get hasLost(): boolean {
    return !this.hasQuorumOf(id => (this.votes.get(id) === false ? 0 : 1), [])
  }

  private hasQuorumOf(measure: (id: bigint) => number, helped = this.deviceBacked): boolean {
    const { voters, leaving } = this.self.membership.latest.members
    return quorumValue(voters, leaving, measure, id => helped.includes(id)) >= 1
  }
}
