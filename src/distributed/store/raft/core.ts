/**
 * The core of Raft: one member of a replicated log. It calls its log synchronously, is notified later when entries are
 * durable, and outputs the messages to send. After any calls, {@link Raft.take} returns the work to do.
 */
import { assert, unreachable } from '../../../stack/base/errors.ts'
import { between, type Instant } from '../../../stack/base/time.ts'
import { type Answer, type Question, Verdict } from '../device/witness-types.ts'
import { Candidate } from './candidate.ts'
import {
  checkChange,
  checkCommand,
  checkDurable,
  checkEntries,
  checkId,
  checkIndex,
  checkMessage,
  checkNow,
  checkRaftOptions,
  checkSnapshot,
  misuse,
} from './checks.ts'
import type {
  Ballot,
  ElectionObserver,
  MembersAt,
  MembersChange,
  RaftOptions,
  RaftOutput,
  RaftProposal,
  ReadPoint,
  Role,
} from './core-types.ts'
import { ElectionClock } from './election-clock.ts'
import { Follower } from './follower.ts'
import { Leader } from './leader.ts'
import { loggedMembers } from './logged-members.ts'
import { MemberHistory } from './members.ts'
import { RaftState, VOTE_LOST } from './raft-state.ts'
import {
  type Append,
  type AskVote,
  type Entry,
  type Members,
  RaftKind,
  type RaftMessage,
} from './raft-types.ts'

const INCARNATIONS = 0x7fff_ffff

/**
 * The Raft state machine of one member of a replicated log. The caller supplies the log storage and delivers the
 * messages. After calling its methods, call {@link Raft.take} to get the work that results, such as messages to send.
 *
 * The caller has these duties, which the core cannot check in full:
 *
 * - Send `messagesAfterFlush` only when the log and the vote are durable. Then call {@link Raft.flushed}.
 * - Apply the entries up to `commitIndex` for which {@link isCommand} is true.
 * - Acknowledge a command only when {@link Raft.outcomeOf} says `committed`.
 * - Save {@link Raft.membersAsOf} with each snapshot. Pass it to the constructor, or to {@link Raft.restored}.
 * @example
 * ```js
 * import { instant, milliseconds } from 'putnext'
 * import { isCommand, Raft } from 'putnext/raft'
 *
 * class MemoryLog {
 *   all = []
 *   baseIndex = 0
 *   vote = { term: 0, candidate: 0n }
 *   get lastIndex() { return this.all.length }
 *   get durableIndex() { return this.all.length }
 *   get durableTerm() { return this.vote.term }
 *   termAt(index) { return index === 0 ? 0 : (this.all[index - 1]?.term ?? null) }
 *   append(term, data) { return this.all.push({ term, data }) }
 *   truncate(index) { this.all.length = index - 1 }
 *   keepVote(vote) { this.vote = vote }
 *   entries(first) { return this.all.slice(first - 1) }
 * }
 * const random = { int32: () => 0, below: bound => Math.floor(Math.random() * bound), unit: Math.random }
 * const settings = { electionTimeout: milliseconds(100), heartbeat: milliseconds(25) }
 * const voters = [1n, 2n, 3n]
 * const all = voters.map(id => ({ id, name: `m${id}`, address: '', port: 0 }))
 * const members = { index: 0, members: { all, voters, leaving: [], removed: [], witness: null, level: 0 } }
 * const group = voters.map(id => {
 *   const log = new MemoryLog()
 *   return { log, raft: new Raft({ id, log, members, settings, random, now: instant(0) }) }
 * })
 * let proposer, proposal
 * for (let now = instant(0); now < 2_000_000; now = instant(now + 1_000))
 *   for (const { raft } of group) {
 *     if (now >= raft.pollAt) raft.tick(now)
 *     raft.flushed(now)
 *     if (!proposal && raft.role === 'leader') {
 *       proposer = raft
 *       proposal = raft.submit(new TextEncoder().encode('hello'))
 *     }
 *     const { messages, messagesAfterFlush } = raft.take()
 *     for (const message of [...messages, ...messagesAfterFlush])
 *       group.find(other => other.raft.id === message.to)?.raft.receive(message, now)
 *   }
 * if (proposer && proposal) console.log(proposer.outcomeOf(proposal))
 * for (const { log, raft } of group) {
 *   const committed = log.all.slice(0, raft.commitIndex).filter(({ data }) => isCommand(data))
 *   console.log(committed.map(({ data }) => new TextDecoder().decode(data)))
 * }
 * ```
 * Output:
 * ```text
 * committed
 * [ 'hello' ]
 * [ 'hello' ]
 * [ 'hello' ]
 * ```
 */
export class Raft {
  /**
   * Number of messages refused from a second leader in one term. Only a faulty member, or two members with the same ID,
   * can cause them.
   * @internal
   */
  splitBrainMessages = 0
  private readonly self: RaftState
  private readonly clock: ElectionClock
  private roleState: Follower | Candidate | Leader

  /**
   * Starts a member on its log, in which it finds the changes of members since `options.members`.
   * @throws StackError `ERR_BAD_ARGUMENT` if an option is wrong, or does not fit the log
   */
  constructor(options: RaftOptions) {
    checkRaftOptions(options)
    const { id, log, members, changes, settings, random, now, mayHaveForgotten } = options
    const membership = new MemberHistory(members, loggedMembers(log, members, changes))
    // `incarnation` starts at 1, since it is reported as `forgot`, where 0 means that nothing was lost.
    this.self = new RaftState({
      id,
      log,
      settings,
      membership,
      incarnation: 1 + random.below(INCARNATIONS),
      commitIndex: members.index,
    })
    if (mayHaveForgotten === true) log.keepVote({ term: log.vote.term, candidate: VOTE_LOST })
    this.clock = new ElectionClock(settings, random, now)
    this.roleState = new Follower(this.self, null)
    if (membership.isSoleVoter(id)) this.startPreVote(now)
  }

  /** @internal */
  observe(observer: ElectionObserver): void {
    this.self.observer = observer
  }

  /** This member's ID. */
  get id(): bigint {
    return this.self.id
  }

  /** This member's role in the current term. */
  get role(): Role {
    return this.roleState.role
  }

  /** The latest term that this member has seen. */
  get term(): number {
    return this.self.term
  }

  /** The leader of this term, as far as this member knows. */
  get leader(): bigint | null {
    return this.roleState.leader
  }

  /** True if this member knows no leader, or its leader is silent. */
  get missesLeader(): boolean {
    return this.role !== 'leader' && (this.leader === null || this.clock.isProbing)
  }

  /** Entries up to this index never change. Entries that are not commands ({@link isCommand}) are not applied. */
  get commitIndex(): number {
    return this.self.commitIndex
  }

  /** The latest membership in the log, even if its entry is not committed yet. */
  get members(): Members {
    return this.self.membership.latest.members
  }

  /** Index of the entry that holds `members`. A change is done when that entry is committed and `leaving` is empty. */
  get membersIndex(): number {
    return this.self.membership.latest.index
  }

  /** Returns the index up to which a member is known to have the log; 0 if this member is not the leader. */
  matchOf(member: bigint): number {
    checkId(member)
    return this.roleState.role === 'leader' ? this.roleState.matchOf(member) : 0
  }

  /** Whether a member is unresponsive. Always false unless this member is the leader. */
  isSilent(member: bigint, now: Instant): boolean {
    checkId(member)
    return this.roleState.role === 'leader' && this.roleState.isUnresponsive(member, now)
  }

  /** @internal */
  get isDeviceSilent(): boolean {
    return this.roleState.role === 'leader' && this.roleState.isDeviceUnresponsive
  }

  /** True while this member leads, and its quorum device cannot vote yet. @internal */
  get awaitsDevice(): boolean {
    return this.roleState.role === 'leader' && !this.roleState.isDeviceReady
  }

  /**
   * The members to record in a snapshot that ends with this entry.
   * @throws StackError `ERR_BAD_ARGUMENT` if the entry is so old that its members are forgotten
   */
  membersAsOf(index: number): Members {
    checkIndex(index, 'the index of an entry')
    if (index < this.self.membership.firstIndex)
      throw misuse(`the members as of entry ${index} are no longer known`, 'ask before you compact the log')
    return this.self.membership.asOf(index)
  }

  /** Whether this member has lost entries, and perhaps votes, and no leader has brought it up to date yet. */
  get hasLost(): boolean {
    return this.hasForgotten || this.self.lacksEntries
  }

  private get hasForgotten(): boolean {
    return this.self.hasLostVote
  }

  /** When to call {@link tick}. */
  get pollAt(): Instant {
    if (this.roleState.role === 'leader') return this.roleState.pollAt
    const { electionAt, probeAt } = this.clock
    return this.leader === null ? electionAt : (Math.min(electionAt, probeAt) as Instant)
  }

  /**
   * Until this time the leader may answer reads without asking other members; 0 for never. This requires that its state
   * machine has applied `commitIndex`, and that no two clocks drift apart by more than 1 %. Read the clock after the
   * read, not before.
   */
  get mayServeUntil(): Instant {
    return this.roleState.role === 'leader' ? this.roleState.mayServeUntil : (0 as Instant)
  }

  /**
   * Handles a message. Ignores stale messages and those for another member.
   * @throws StackError `ERR_BAD_ARGUMENT` if the transport has changed its types, as JSON does
   */
  receive(message: RaftMessage, now: Instant): void {
    checkMessage(message)
    checkNow(now)
    const { from, to, term, body } = message
    // Reject the reserved sender IDs too: 0 means "no vote", and FORGOTTEN a forgotten vote.
    if (to !== this.id || from === to || from === 0n || from === VOTE_LOST) return
    switch (body.kind) {
      case RaftKind.RAFT_APPEND:
        return this.append(from, term, body.append, now)
      case RaftKind.RAFT_APPENDED:
        if (term > this.term) this.becomeFollower(term, null, now, from)
        else if (term === this.term && this.roleState.role === 'leader')
          this.roleState.onAppended(from, body.appended, now)
        return this.endLeadership(now)
      case RaftKind.RAFT_PRE_VOTE:
        return this.preVote(from, term, body.preVote, now)
      case RaftKind.RAFT_PRE_VOTED:
        return this.countVote(from, body.preVoted, term, false, now)
      case RaftKind.RAFT_VOTE:
        return this.vote(from, term, body.vote, now)
      case RaftKind.RAFT_VOTED:
        return this.countVote(from, body.voted, term, true, now)
      case RaftKind.RAFT_TIMEOUT_NOW:
        if (this.isFromLeader(from, term) && this.mayLead) this.campaign(now, true)
        return
      case RaftKind.RAFT_RECOVERED:
        if (this.isFromLeader(from, term) && body.forgot === this.self.lossId) this.clearDataLoss(term, from)
        return
      default:
        unreachable(body)
    }
  }

  /**
   * Clears the data-loss state, once the leader confirms that this member again has all entries that others may rely
   * on.
   */
  private clearDataLoss(term: number, leader: bigint): void {
    const { log } = this.self
    if (this.hasForgotten) log.keepVote({ term, candidate: leader })
    else log.healed?.()
  }

  private isFromLeader(from: bigint, term: number): boolean {
    return term === this.term && from === this.leader
  }

  private append(from: bigint, term: number, append: Append, now: Instant): void {
    const { baseIndex } = this.self.log
    // The snapshot may hold changes of members, which this member would never learn.
    if (baseIndex > this.commitIndex)
      throw misuse(
        `the log is compacted up to entry ${baseIndex}, but only ${this.commitIndex} is known to be committed`,
        "call restored() right after a leader's snapshot has replaced the log; compact only up to commitIndex",
      )
    if (!this.acceptLeader(from, term, append.round, now)) this.refuse(from)
    else if (this.roleState.role === 'follower') this.roleState.accept(append)
  }

  /** Follows the sender, unless its term is stale. */
  private acceptLeader(from: bigint, term: number, round: number | null, now: Instant): boolean {
    if (term < this.term) return false
    if (!this.isFromLeader(from, term)) {
      if (term === this.term && this.leader !== null) {
        this.splitBrainMessages++
        return false
      }
      this.becomeFollower(term, from, now)
      this.clock.newLeader()
    }
    this.clock.onLeaderMessage(now, round)
    return true
  }

  private becomeFollower(term: number, leader: bigint | null, now: Instant, sender = leader): void {
    this.self.observer?.onFollow(term, leader, sender)
    if (this.roleState.role === 'leader') this.clock.reset(now)
    if (term > this.term) {
      this.self.enterTerm(term)
      this.clock.newElection()
    }
    this.roleState = new Follower(this.self, leader)
  }

  /** Rejects a stale leader's message, so that the sender steps down. */
  private refuse(from: bigint): void {
    const appended = { isAccepted: false, index: 0, term: 0, round: 0, forgot: 0 }
    this.self.send(from, { kind: RaftKind.RAFT_APPENDED, appended })
  }

  private preVote(from: bigint, term: number, request: AskVote, now: Instant): void {
    if (this.abstains(term - 1, request)) return
    const isYes =
      term > this.term &&
      !this.isInLeaderLease(now) &&
      this.self.isUpToDate(request) &&
      !this.winsTieBreak(from, request)
    this.self.observer?.onVoteRequest(
      from,
      term,
      false,
      isYes ? 'yes' : this.voteRefusal(term - 1, request, now),
    )
    // A pre-vote promises nothing, so nothing has to be durable.
    const body = { kind: RaftKind.RAFT_PRE_VOTED, preVoted: isYes }
    this.self.outbox.send({ from: this.id, to: from, term: isYes ? term : this.term, body })
    if (!isYes || this.role !== 'candidate') return
    this.becomeFollower(this.term, null, now, from)
    this.clock.lost(now)
  }

  /** @param term - the candidate's term */
  private voteRefusal(term: number, request: AskVote, now: Instant): Ballot {
    if (term < this.term) return 'old-term'
    if (!request.isTransfer && this.isInLeaderLease(now)) return 'has-leader'
    return this.self.isUpToDate(request) ? 'taken' : 'old-log'
  }

  /**
   * Whether to leave a vote request unanswered, so that the quorum device can stand in for this member; a refusal would
   * prevent that. Applies if this member may have forgotten its votes, or has lost entries that the candidate lacks too
   * (the device knows whether they matter). A member that knows a later term always answers.
   * @param term - the candidate's term
   */
  private abstains(term: number, request: AskVote): boolean {
    const shouldAbstain = this.hasForgotten || (this.self.lacksEntries && !this.self.isUpToDate(request))
    return shouldAbstain && term >= this.term
  }

  /**
   * Tie-break between two candidates with the same log that ask each other at the same time. The winner alternates by
   * term.
   */
  private winsTieBreak(from: bigint, request: AskVote): boolean {
    return (
      this.role === 'candidate' && this.self.isSameLog(request) && from > this.id === (this.term % 2 === 0)
    )
  }

  private isInLeaderLease(now: Instant): boolean {
    return this.role === 'leader' || this.clock.isInLeaderLease(now)
  }

  private vote(from: bigint, term: number, request: AskVote, now: Instant): void {
    const isFree = request.isTransfer || !this.isInLeaderLease(now)
    if (isFree && term > this.term) this.becomeFollower(term, null, now, from)
    if (this.abstains(term, request)) return
    const { candidate } = this.self.log.vote
    const isYes =
      isFree &&
      term === this.term &&
      (candidate === 0n || candidate === from) &&
      this.self.isUpToDate(request)
    this.self.observer?.onVoteRequest(from, term, true, isYes ? 'yes' : this.voteRefusal(term, request, now))
    const body = { kind: RaftKind.RAFT_VOTED, voted: isYes }
    if (!isYes) return this.self.outbox.send({ from: this.id, to: from, term: this.term, body })
    if (candidate === 0n) this.self.enterTerm(term, from)
    assert(this.self.log.vote.candidate === from, 'a member has one vote in a term')
    this.clock.reset(now)
    this.self.sendAfterFlush(from, body)
  }

  /** @param term - the requested term if the answer is yes; otherwise the sender's term */
  private countVote(from: bigint, isYes: boolean, term: number, isReal: boolean, now: Instant): void {
    if (!isYes && term > this.term) this.becomeFollower(term, null, now, from)
    const { roleState: part } = this
    if (part.role !== 'candidate' || part.isReal !== isReal) return
    if (isYes && term !== (isReal ? this.term : this.term + 1)) return
    if (isYes && isReal && this.self.log.durableTerm < term)
      throw misuse(
        `member ${from} has voted in term ${term}, which is not durable here: a crash could then lose committed entries`,
        'send messagesAfterFlush only when the log and its vote are durable, and log.durableTerm says so',
      )
    this.self.observer?.onVoteReply(from, term, isReal, isYes)
    part.countVote(from, isYes)
    if (part.hasLost) this.clock.lost(now)
    else this.endCampaign(part, now)
  }

  private endCampaign(candidate: Candidate, now: Instant): void {
    if (!candidate.hasWon) return
    if (candidate.isReal) this.becomeLeader(candidate, now)
    else this.campaign(now, false, candidate.deviceQuorum !== null)
  }

  /**
   * Handles the quorum device's answer to a request from `toDevice`. Must be called for every request.
   * @param answer - null on timeout
   */
  deviceSaid(question: Question, answer: Answer | null, now: Instant): void {
    const { roleState: part } = this
    this.self.observer?.onDeviceReply(question, answer)
    if (answer?.verdict === Verdict.OLD_TERM && answer.term > this.term)
      return this.becomeFollower(answer.term, null, now)
    if (part.role === 'leader') part.onDeviceReply(question, answer, now)
    if (part.role !== 'candidate' || part.hasLost) return
    part.onDeviceReply(question, answer)
    this.endCampaign(part, now)
  }

  private get mayLead(): boolean {
    const { id, log, membership, commitIndex } = this.self
    // Never stand for election without voters, or if the term cannot be incremented. Only a faulty member can cause
    // either.
    if (this.members.voters.length === 0 || this.term >= Number.MAX_SAFE_INTEGER) return false
    // Between receiving a snapshot and `restored()`, the membership is unknown.
    return !this.hasLost && log.baseIndex <= commitIndex && membership.mayLead(id, commitIndex)
  }

  /** Starts a pre-vote: asks the others whether they would elect this member. */
  private startPreVote(now: Instant): void {
    const { leader, clock } = this
    if (leader !== null)
      this.self.observer?.onLeaderTimeout(leader, between(clock.leaderContactAt, now), clock.isLeaderDown)
    this.clock.onVotesRequested(now)
    if (!this.mayLead) return this.forgetLeader(now)
    // If the last attempt was not rejected but got too few votes, members may be down: allow asking the quorum device.
    const isRetry = this.roleState.role === 'candidate' && !this.roleState.hasLost
    this.becomeCandidate(new Candidate(this.self, false, isRetry), false, now)
  }

  /**
   * Forgets the silent leader, so that clients learn that this member is cut off even though it cannot start an
   * election.
   */
  private forgetLeader(now: Instant): void {
    if (this.leader !== null && this.members.all.length > 0) this.becomeFollower(this.term, null, now)
  }

  private campaign(now: Instant, isTransfer: boolean, canUseDevice = false): void {
    this.clock.newElection()
    this.clock.reset(now)
    this.self.enterTerm(this.term + 1, this.id)
    this.becomeCandidate(new Candidate(this.self, true, canUseDevice), isTransfer, now)
  }

  private becomeCandidate(candidate: Candidate, isTransfer: boolean, now: Instant): void {
    this.roleState = candidate
    this.self.observer?.onCampaign(candidate.isReal, isTransfer)
    candidate.requestVotes(isTransfer)
    candidate.requestDeviceVote()
    this.endCampaign(candidate, now)
  }

  private becomeLeader(candidate: Candidate, now: Instant): void {
    assert(this.self.log.vote.candidate === this.id, 'a leader has voted for itself')
    // An elected member has all committed entries.
    this.self.log.healed?.()
    this.clock.newLeader()
    const index = this.self.log.lastIndex + 1
    this.roleState = new Leader(this.self, now, candidate.deviceQuorum)
    if (this.roleState.firstIndex !== index)
      throw misuse(
        `log.append() returned ${this.roleState.firstIndex} for entry ${index}`,
        'it returns the index of the new entry at once, and makes the entry durable later',
      )
    this.self.observer?.onElected()
  }

  private endLeadership(now: Instant): void {
    if (this.roleState.role === 'leader' && this.roleState.mustStepDown)
      this.becomeFollower(this.term, null, now)
  }

  /**
   * Call before {@link take} when there are new entries. They then carry the next heartbeat, if it is nearly due.
   * @internal
   */
  heartbeatEarly(now: Instant): void {
    if (this.roleState.role === 'leader') this.roleState.heartbeatEarly(now)
  }

  /** Call when {@link pollAt} is reached, after handling the messages received by then. */
  tick(now: Instant): void {
    checkNow(now)
    if (this.roleState.role !== 'leader') {
      if (this.clock.isDue(now)) this.startPreVote(now)
      else if (this.leader !== null && now >= this.clock.probeAt) {
        this.clock.probed(now)
        this.self.outbox.probe(this.leader)
      }
      return
    }
    this.roleState.tick(now)
    this.endLeadership(now)
  }

  /** Reports that a member named in `toProbe` is no longer at its address. */
  gone(member: bigint, now: Instant): void {
    checkId(member)
    checkNow(now)
    if (this.roleState.role === 'follower' && this.leader === member) this.clock.onLeaderDown(now)
  }

  /** Call when `log.durableIndex` or `log.durableTerm` has changed. */
  flushed(now: Instant): void {
    checkNow(now)
    checkDurable(this.self.log)
    if (this.roleState.role === 'leader') this.roleState.flushed(now)
    this.endLeadership(now)
  }

  /**
   * Appends a copy of a command to the log. Commands of one turn are sent in one message per member.
   * @param data - not empty, and its first byte is not 255: see {@link isCommand}
   * @returns what {@link outcomeOf} needs; null if this member is not the leader, is handing over, or its term is not
   * durable yet
   * @throws StackError `ERR_BAD_ARGUMENT`
   */
  submit(data: Uint8Array): RaftProposal | null {
    checkCommand(data)
    // A lone voter leads before its term is durable. After a crash, it would give the same place to another command.
    const index = this.self.log.durableTerm < this.term ? null : this.appendCopy(data)
    return index === null ? null : { index, term: this.term }
  }

  /**
   * Like {@link submit}, but returns only the command's index. `commitIndex` can reach that index with another
   * leader's command, so the index alone never shows that this one is committed.
   */
  propose(data: Uint8Array, _now: Instant): number | null {
    checkCommand(data)
    return this.appendCopy(data)
  }

  private appendCopy(data: Uint8Array): number | null {
    // This copy keeps the class. A Buffer's own `slice` would share the memory.
    return this.roleState.role === 'leader'
      ? this.roleState.propose(Uint8Array.prototype.slice.call(data))
      : null
  }

  /** Like {@link propose}, without the copy. @param data - never changes again @internal */
  appendOwned(data: Uint8Array): number | null {
    checkCommand(data)
    return this.roleState.role === 'leader' ? this.roleState.propose(data) : null
  }

  /**
   * Reports what became of a command. It works on any member, also after a change of leader or a restart.
   * @returns `lost` if the command will never be committed, so that it is safe to submit it again; `unknown` if a
   * snapshot has replaced its entry together with entries of a later leader
   */
  outcomeOf(proposal: RaftProposal): 'waiting' | 'committed' | 'lost' | 'unknown' {
    const { index, term } = proposal ?? {}
    if (!(index > 0 && term > 0))
      throw misuse('outcomeOf() needs an index and a term', 'submit() returns them')
    const { log, commitIndex } = this.self
    // Terms never decrease in a log.
    if (index > commitIndex) return (log.termAt(commitIndex) ?? 0) > term ? 'lost' : 'waiting'
    const found = log.termAt(Math.max(index, log.baseIndex))
    // If a later entry of the same leader is committed, so is this one.
    if (found === term) return 'committed'
    return found === null || (index < log.baseIndex && found > term) ? 'unknown' : 'lost'
  }

  /**
   * Changes the group's members. Only one change at a time. A change adds, promotes, demotes or removes one or more
   * members.
   * @returns null if this member does not lead; the change is done when `membersIndex` is committed and `leaving` is
   * empty
   * @throws StackError `ERR_BUSY` the previous change is not done, the leader is too new, or a new voter does not have
   * the log; `ERR_BAD_ARGUMENT`
   */
  changeMembers(change: MembersChange, _now: Instant): number | null {
    checkChange(change)
    return this.roleState.role === 'leader' ? this.roleState.changeMembers(change) : null
  }

  /**
   * Transfers leadership to another voter. Proposals are refused until it takes over or an election timeout passes.
   * @returns false if this member is not the leader
   * @throws StackError `ERR_BAD_ARGUMENT` if `member` is not another voter
   */
  transferTo(member: bigint, now: Instant): boolean {
    checkId(member)
    checkNow(now)
    if (this.roleState.role !== 'leader') return false
    this.roleState.transferTo(member, now)
    return true
  }

  /** Stops leading, standing for election, or following. The term, the vote and the log stay. @internal */
  withdraw(now: Instant): void {
    if (this.roleState.role === 'leader') this.roleState.resign()
    this.becomeFollower(this.term, null, now)
  }

  /** Gives a leader time to make contact, after a time in which no message was passed in. @internal */
  rejoin(now: Instant): void {
    this.clock.reset(now)
  }

  /** Returns the responsive voters that could take over soon, the most up to date first. */
  successors(now: Instant): readonly bigint[] {
    return this.roleState.role === 'leader' ? this.roleState.successors(now) : []
  }

  /** Starts a linearizable read. @returns null if this member is not the leader */
  confirm(now: Instant): ReadPoint | null {
    checkNow(now)
    return this.roleState.role === 'leader' ? this.roleState.confirm(now) : null
  }

  /** @internal */
  announceCommit(): void {
    if (this.roleState.role === 'leader') this.roleState.announceCommit()
  }

  /**
   * Reports whether this member's leadership has been confirmed for a read.
   * @returns `void` if this member is no longer the leader: the read must be requested again. Reads are confirmed in
   * order.
   */
  stateOf(read: ReadPoint): 'waiting' | 'confirmed' | 'void' {
    if (this.roleState.role !== 'leader' || read.term !== this.term) return 'void'
    return this.roleState.hasConfirmed(read) ? 'confirmed' : 'waiting'
  }

  /** Supplies the entries that `toLoad` asked for. An empty list means that they were compacted meanwhile. */
  loaded(member: bigint, first: number, entries: readonly Entry[], _now: Instant): void {
    checkId(member)
    checkIndex(first, '"first"')
    checkEntries(entries, 'loaded()')
    if (this.roleState.role === 'leader') this.roleState.loaded(member, first, entries)
  }

  /** Reports that a member has installed a snapshot ending at `index`, or already has more. */
  snapshotSent(member: bigint, index: number, _now: Instant): void {
    checkId(member)
    checkIndex(index, 'the index of a snapshot')
    if (this.roleState.role === 'leader') this.roleState.snapshotSent(member, index)
  }

  /** Reports that messages or a snapshot to a member may have been lost. */
  unreachable(member: bigint, _now: Instant): void {
    checkId(member)
    if (this.roleState.role === 'leader') this.roleState.unreachable(member)
  }

  /**
   * Handles a snapshot chunk, which also counts as a heartbeat.
   * @param index - the snapshot's last entry
   * @returns false if the sender is not the leader, or this member already has those entries
   */
  takesSnapshot(from: bigint, term: number, index: number, now: Instant): boolean {
    if (typeof from !== 'bigint') checkId(from)
    checkIndex(term, 'the term of a leader')
    checkIndex(index, 'the index of a snapshot')
    checkNow(now)
    return this.acceptLeader(from, term, null, now) && index > this.commitIndex
  }

  /** Reports that a snapshot from the leader is stored. Call it right after any resulting change to the log. */
  restored(snapshot: MembersAt, _now: Instant): void {
    const { self } = this
    checkSnapshot(snapshot, self.log, 'the snapshot')
    self.membership.restart(snapshot, self.log.lastIndex)
    self.commitUpTo(snapshot.index)
  }

  /** The work that has accumulated since the last call. */
  take(): RaftOutput {
    if (this.roleState.role !== 'candidate') this.roleState.sendPending()
    return this.self.outbox.take()
  }
}
