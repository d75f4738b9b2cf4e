/** A member without a leader holds a pre-vote before the real one, so that terms do not rise in vain. */
import { type Answer, type Question, QuestionKind, Verdict } from '../device/witness-types.ts'
import { reached } from './quorum.ts'
import type { RaftState } from './raft-state.ts'
import { RaftKind } from './raft-types.ts'

export class Candidate {
  readonly role = 'candidate'
  readonly leader = null
  /** Whether this is the real vote, not the pre-vote. */
  readonly isReal: boolean
  private readonly self: RaftState
  private readonly answers = new Map<bigint, boolean>()
  /** Whether the quorum device may be asked. True only after asking the other members has failed. */
  private readonly mayAskDevice: boolean
  private asked: Question | null = null
  /** The voters for which the quorum device has said yes. With the device, half of a group is enough. */
  private helped: readonly bigint[] = []

  constructor(self: RaftState, isReal: boolean, mayAskDevice: boolean) {
    this.self = self
    this.isReal = isReal
    this.mayAskDevice = mayAskDevice
    this.answers.set(self.id, true)
  }

  ask(isTransfer: boolean): void {
    const { id, membership, outbox, term } = this.self
    const { voters, leaving } = membership.latest.members
    const ask = this.self.ask(isTransfer)
    for (const to of new Set([...voters, ...leaving])) {
      if (to === id) continue
      // Voters rely on our log and on our own vote, so both must be durable first.
      if (this.isReal) this.self.sendAfterFlush(to, { kind: RaftKind.RAFT_VOTE, vote: ask })
      else outbox.send({ from: id, to, term: term + 1, body: { kind: RaftKind.RAFT_PRE_VOTE, preVote: ask } })
    }
  }

  count(from: bigint, isYes: boolean): void {
    this.answers.set(from, isYes)
    this.askDevice()
  }

  /** Asks the quorum device once half of the voters have said yes. */
  askDevice(): void {
    const { id, membership, outbox, term } = this.self
    const { witness } = membership.latest.members
    const votes = [...this.answers].flatMap(([voter, isYes]) => (isYes ? [voter] : []))
    if (witness === null || !this.mayAskDevice || this.asked !== null) return
    if (this.hasWon || !this.hasQuorumOf(this.yes, votes)) return
    const last = { term: this.self.ask(false).lastTerm, subterm: witness.since }
    const vote = { term: this.isReal ? term : term + 1, candidate: id, last, votes, isTrial: !this.isReal }
    this.asked = { kind: QuestionKind.VOTE, vote }
    outbox.askDevice(this.asked)
  }

  onDeviceAnswer(question: Question, answer: Answer | null): void {
    if (question !== this.asked || question.kind !== QuestionKind.VOTE) return
    if (answer?.verdict === Verdict.YES) this.helped = question.vote.votes
  }

  /** The members that form a majority together with the quorum device; null if there is a majority without it. */
  get deviceQuorum(): readonly bigint[] | null {
    return this.hasQuorumOf(this.yes, []) ? null : this.helped
  }

  private readonly yes = (id: bigint): number => (this.answers.get(id) === true ? 1 : 0)

  get hasWon(): boolean {
    return this.hasQuorumOf(this.yes)
  }

  get hasLost(): boolean {
    return !this.hasQuorumOf(id => (this.answers.get(id) === false ? 0 : 1), [])
  }

  private hasQuorumOf(measure: (id: bigint) => number, helped = this.helped): boolean {
    const { voters, leaving } = this.self.membership.latest.members
    return reached(voters, leaving, measure, id => helped.includes(id)) >= 1
  }
}
