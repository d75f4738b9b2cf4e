/** Marks of a member's elections. Both sides of a message can compute the name of the mark that sent it. */
import type { MarkKind, MarkTarget } from '../../../stack/base/mark.ts'
import type { Duration } from '../../../stack/base/time.ts'
import { candidacyName, deviceVoteName, formatVerdict } from '../device/marks.ts'
import { type Answer, type Question, QuestionKind, Verdict } from '../device/witness-types.ts'
import type { Raft } from './core.ts'
import type { Ballot, ElectionObserver, Role } from './core-types.ts'
import { mayVote } from './members.ts'

/** Most pre-votes that are kept to recognize their repeats. */
const PRE_VOTES_MAX = 64

export interface MemberMarksOptions {
  readonly target: MarkTarget
  /** Names the role on the timeline, since a node may be a member of several groups. Default: `store`. */
  readonly part?: string
  /** @returns null for a member that is neither in the log nor has called */
  readonly addressOf: (member: bigint) => string | null
}

export const leadName = (leader: bigint, term: number): string => `${leader} leads ${term}`
const voteReplyName = (voter: bigint, candidate: bigint, isReal: boolean, yesInTerm: number | null): string =>
  `${voter} answers ${candidacyName(candidate, yesInTerm ?? 0, isReal)}`
const handOverName = (to: bigint, term: number): string => `${to} gets ${term}`
const voteNoun = (isReal: boolean): string => (isReal ? 'vote' : 'pre-vote')
const toMs = (time: Duration): number => Math.round(time / 1_000)

export class ElectionMarks implements ElectionObserver {
  private readonly core: Raft
  private readonly target: MarkTarget
  private readonly part: string
  private readonly addressOf: MemberMarksOptions['addressOf']
  /** Name of the latest mark that left this member without a leader. */
  private readonly leaderless: string
  /** Names of the marks that let the candidate take its next step: its request, or the votes for it. */
  private support: string[] = []
  private isTimeoutMarked = false
  private hasRole = false
  /** Name of the request for pre-votes, if that was the member's latest step. */
  private preVoteRequest: string | null = null
  /** The latest words about the pre-vote of each other member: this one's answer to it, or its answer. */
  private readonly preVotes = new Map<string, string>()
  /** True until the member takes part in an election, or follows a leader. */
  private isNew = true

  constructor(core: Raft, { target, part = 'store', addressOf }: MemberMarksOptions) {
    this.core = core
    this.target = target
    this.part = part
    this.addressOf = addressOf
    this.leaderless = `${core.id} has no leader`
    core.observe(this)
    if (core.role === 'leader') this.onElected()
    else if (core.members.all.length > 0)
      this.markRole(
        'member',
        'follower',
        `opens its log in term ${core.term}, and knows no leader`,
        this.leaderless,
      )
  }

  private nameOf(member: bigint): string {
    return this.addressOf(member) ?? 'an unknown member'
  }

  private markTransition(role: Role, text: string, name: string, because: readonly string[] = []): void {
    this.isNew = false
    this.markRole('election', role, text, name, because)
  }

  private markRole(
    kind: MarkKind,
    role: Role,
    text: string,
    name: string,
    because: readonly string[] = [],
  ): void {
    this.hasRole = true
    this.preVoteRequest = null
    this.preVotes.clear()
    const term = role === 'leader' && { term: this.core.term }
    this.target.markRole({ kind, text, name, because, role: [this.part, role], ...term })
  }

  /** A pre-vote that goes as the last one did is a mere call, as is the repeated request for it. */
  private kindOf(isReal: boolean, exchange: string, text: string): MarkKind {
    if (isReal) return 'vote'
    const isRepeat = this.preVotes.get(exchange) === text
    if (this.preVotes.size >= PRE_VOTES_MAX) this.preVotes.clear()
    this.preVotes.set(exchange, text)
    return isRepeat ? 'call' : 'vote'
  }

  onLeaderTimeout(leader: bigint, elapsed: Duration, isDown: boolean): void {
    this.target.watcher?.mark({
      kind: 'election',
      text: `has not heard from ${this.nameOf(leader)} for ${toMs(elapsed)} ms${isDown ? ', and finds no program at its address' : ''}`,
      name: this.leaderless,
      misses: this.nameOf(leader),
    })
  }

  onQuorumLost(elapsed: Duration, isUnresponsive: (member: bigint) => boolean): void {
    const { watcher } = this.target
    this.isTimeoutMarked = true
    if (watcher === null) return
    const unresponsive = this.core.members.voters.filter(isUnresponsive).map(id => this.nameOf(id))
    const text = `has not heard from ${unresponsive.join(' and ') || 'a majority'} for ${toMs(elapsed)} ms`
    watcher.mark({
      kind: 'election',
      text,
      name: this.leaderless,
      ...(unresponsive[0] && { misses: unresponsive[0] }),
    })
  }

  onCampaign(isReal: boolean, isTransfer: boolean): void {
    const { id, term } = this.core
    const name = candidacyName(id, isReal ? term : term + 1, isReal)
    if (isTransfer)
      this.markTransition('candidate', `asks for votes in term ${term}, to take over`, name, [
        handOverName(id, term - 1),
      ])
    else if (isReal) this.markTransition('candidate', `asks for votes in term ${term}`, name, this.support)
    else this.markPreVote(name, `if the others would elect it in term ${term + 1} (pre-vote)`)
    this.support = []
  }

  /** A member that is cut off asks several times a second. Its repeats are mere calls, or they would bury the election. */
  private markPreVote(name: string, requestText: string): void {
    const because = [this.leaderless]
    if (name !== this.preVoteRequest) this.markTransition('candidate', `asks ${requestText}`, name, because)
    else this.target.watcher?.mark({ kind: 'call', text: `asks again ${requestText}`, name, because })
    this.preVoteRequest = name
  }

  onVoteRequest(candidate: bigint, term: number, isReal: boolean, ballot: Ballot): void {
    const { watcher } = this.target
    if (isReal) this.isNew = false
    if (watcher === null) return
    const whom = `${this.nameOf(candidate)} in term ${term}`
    const yes = isReal ? `votes for ${whom}` : `would vote for ${whom} (pre-vote)`
    const text =
      ballot === 'yes'
        ? yes
        : `refuses its ${voteNoun(isReal)} to ${whom}: ${this.refusalReason(ballot, isReal)}`
    watcher.mark({
      kind: this.kindOf(isReal, `to ${candidate}`, text),
      text,
      name: voteReplyName(this.core.id, candidate, isReal, ballot === 'yes' ? term : null),
      because: [candidacyName(candidate, term, isReal)],
    })
  }

  private refusalReason(ballot: Exclude<Ballot, 'yes'>, isReal: boolean): string {
    const { role, leader, term } = this.core
    if (ballot === 'old-term') return `it is in term ${term} already`
    if (ballot === 'old-log') return "the candidate's log lacks entries"
    if (ballot === 'taken') return isReal ? 'it has given its vote already' : 'it is a candidate itself'
    if (role === 'leader') return 'it leads itself'
    return leader === null
      ? 'it may have had a leader a moment ago'
      : `it still hears from ${this.nameOf(leader)}`
  }

  onVoteReply(voter: bigint, term: number, isReal: boolean, isYes: boolean): void {
    if (this.target.watcher === null) return
    const cause = voteReplyName(voter, this.core.id, isReal, isYes ? term : null)
    const text = `${isYes ? 'has' : 'is refused'} the ${voteNoun(isReal)} of ${this.nameOf(voter)}`
    this.markReceived(this.kindOf(isReal, `from ${voter}`, text), text, cause, isYes)
  }

  onDeviceReply(request: Question, reply: Answer | null): void {
    if (this.target.watcher === null || request.kind === QuestionKind.LOOK) return
    const isYes = reply?.verdict === Verdict.YES
    const isReal = request.kind !== QuestionKind.VOTE || !request.vote.isTrial
    const label = request.kind === QuestionKind.VOTE ? voteNoun(isReal) : 'consent'
    const reason = reply === null ? 'it does not answer' : formatVerdict(reply)
    const text = `${isYes ? 'has' : 'lacks'} the ${label} of the quorum device${isYes ? '' : `: ${reason}`}`
    // A folder reports no marks.
    const isNode = reply !== null && this.core.members.witness?.place.startsWith('/') === false
    const kind = this.kindOf(isReal, 'from the device', text)
    this.markReceived(
      kind,
      text,
      isNode ? deviceVoteName(request) : null,
      isYes && this.core.role === 'candidate',
    )
  }

  private markReceived(kind: MarkKind, text: string, cause: string | null, isSupport: boolean): void {
    const name = `${this.core.id} got ${cause ?? 'device'}`
    if (isSupport && !this.support.includes(name)) this.support.push(name)
    this.target.watcher?.mark({ kind, text, name, because: cause === null ? [] : [cause] })
  }

  onElected(): void {
    const { id, term, members } = this.core
    const text = `leads in term ${term}${members.voters.length === 1 ? ', as the only voter' : ''}`
    this.markTransition('leader', text, leadName(id, term), this.support)
    this.support = []
    this.isTimeoutMarked = false
  }

  onFollow(term: number, leader: bigint | null, sender: bigint | null): void {
    const { core, leaderless } = this
    const first = core.role === 'leader' ? `steps down in term ${core.term}` : 'withdraws as a candidate'
    if (leader !== null) {
      const text = `${core.role === 'leader' ? 'steps down, and ' : ''}follows ${this.nameOf(leader)} in term ${term}`
      // A member that joins or returns finds a leader without an election.
      this.markRole(this.isNew ? 'member' : 'election', 'follower', text, `${core.id} follows`, [
        leadName(leader, term),
      ])
      this.isNew = false
    } else if (term > core.term) {
      const source = sender === null ? 'the quorum device' : this.nameOf(sender)
      const text = `${core.role === 'follower' ? `leaves term ${core.term}` : first}: ${source} is in term ${term}`
      this.markRole(this.isNew ? 'member' : 'election', 'follower', text, leaderless)
    } else if (sender !== null)
      this.markTransition('follower', `${first}, in favour of ${this.nameOf(sender)}`, `${core.id} follows`)
    else if (core.role !== 'leader') return
    else if (this.isTimeoutMarked && mayVote(core.members, core.id))
      this.markTransition('follower', `${first}: it reaches no majority`, leaderless, [leaderless])
    else this.markTransition('follower', `${first}: it has no vote any more`, leaderless)
  }

  onTransfer(to: bigint): void {
    this.target.watcher?.mark({
      kind: 'election',
      text: `hands the lead over to ${this.nameOf(to)}`,
      name: handOverName(to, this.core.term),
    })
  }

  onClose(): void {
    if (this.hasRole)
      this.target.markRole({ kind: 'member', text: 'closes its log', role: [this.part, null] })
  }
}
