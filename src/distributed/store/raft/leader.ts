/** A leader writes the log for all members, and must verify that it still leads. */
import { assert, StackError } from '../../../stack/base/errors.ts'
import { after, type Duration, type Instant, milliseconds } from '../../../stack/base/time.ts'
import type { Answer, Question } from '../device/witness-types.ts'
import { applyMembersChange, asOfEntry, settled } from './change-members.ts'
import type { MembersChange, ReadPoint } from './core-types.ts'
import { mayVote, writeMembers } from './members.ts'
import type { RaftPeer } from './peer.ts'
import { hasVote, type RaftState } from './raft-state.ts'
import { type Appended, type Entry, type Members, RaftKind } from './raft-types.ts'
import { Replication } from './replication.ts'
import { Rounds } from './rounds.ts'
import { WitnessTracker } from './witness.ts'

/** Upper bound on the relative drift between two clocks. */
const DRIFT = 0.01
/** Election timeouts after which a leader that reaches no majority steps down. */
const STEP_DOWN_TIMEOUTS = 2
/** Election timeouts for which an answer is overdue when a member may be gone. */
const OVERDUE_TIMEOUTS = 0.5
/** Election timeouts for which an answer is overdue when a member is shown as silent: a busy machine is late at times. */
const UNRESPONSIVE_TIMEOUTS = 1
/**
 * Maximum wait for a message on which to piggyback the commit index. `announceCommit` skips the wait, for example if
 * the change came from a member or through etcd's API.
 */
const COMMIT_NOTICE: Duration = milliseconds(10)
/** Maximum entries that a learner may lag when it is promoted. With more, it would hold up the others. */
const PROMOTE_LAG = 10_000
const EMPTY_BYTES = new Uint8Array(0)

interface Transfer {
  readonly to: bigint
  readonly until: Instant
  isRequested: boolean
}

/** A heartbeat may leave early by this share of its interval. */
const EARLY_FRACTION = 0.25

export class Leader {
  readonly role = 'leader'
  readonly leader: bigint
  /** The first entry of its term. Earlier entries are committed only together with it. */
  readonly firstIndex: number
  /** Whether the leader must step down, because it was removed or cannot reach a majority. */
  mustStepDown = false
  private readonly self: RaftState
  private readonly replication: Replication
  private readonly rounds = new Rounds()
  private readonly witness: WitnessTracker
  private heartbeatAt: Instant
  private isHeartbeatDue = true
  private commitNoticeAt: Instant | null = null
  private isCommitNoticeDue = false
  /** Time from which the followers' silence is measured. */
  private activeSince: Instant
  /**
   * Whether membership changes must wait. Also true until this leader has committed an entry, since a majority may know
   * of another change (Ongaro, raft-dev, July 2015).
   */
  private isChanging = true
  private transfer: Transfer | null = null
  private hasTransferred = false
  private readonly electedAt: Instant
  private readPoint: ReadPoint | null = null

  /**
   * @param deviceQuorum - the members that form a majority with the quorum device, if the device helped to elect this
   * member
   */
  constructor(self: RaftState, now: Instant, deviceQuorum: readonly bigint[] | null = null) {
    this.self = self
    this.leader = self.id
    this.replication = new Replication(self)
    this.firstIndex = self.log.append(self.term, EMPTY_BYTES)
    this.activeSince = this.electedAt = now
    this.rounds.begin(now)
    this.heartbeatAt = after(now, self.settings.heartbeat)
    this.countRounds()
    this.witness = new WitnessTracker(self, this.replication, this.firstIndex)
    if (deviceQuorum !== null) this.logHolders(deviceQuorum)
  }

  get pollAt(): Instant {
    const { commitNoticeAt, transfer } = this
    let at = Math.min(this.heartbeatAt, this.stepDownAt)
    if (commitNoticeAt !== null) at = Math.min(at, commitNoticeAt)
    if (transfer !== null) at = Math.min(at, transfer.until)
    return at as Instant
  }

  private get stepDownAt(): Instant {
    const since = Math.max(this.rounds.confirmed, this.activeSince)
    return (since + STEP_DOWN_TIMEOUTS * this.self.settings.electionTimeout) as Instant
  }

  tick(now: Instant): void {
    const { heartbeat } = this.self.settings
    // This member was stalled, so replies may be waiting unread: restart the timeout. Only once, since its timer may be
    // late every time.
    if (now > this.heartbeatAt + heartbeat && this.activeSince < this.rounds.confirmed) this.activeSince = now
    if (now >= this.stepDownAt) this.stepDown(now)
    if (this.transfer !== null && now >= this.transfer.until) this.transfer = null
    if (this.commitNoticeAt !== null && now >= this.commitNoticeAt) this.isCommitNoticeDue = true
    if (now >= this.heartbeatAt) this.heartbeat(now)
  }

  /** Lets the entries that are about to leave carry a heartbeat that is nearly due. */
  heartbeatEarly(now: Instant): void {
    const leftTime = this.heartbeatAt - now
    if (leftTime > 0 && leftTime < EARLY_FRACTION * this.self.settings.heartbeat) this.heartbeat(now)
  }

  private heartbeat(now: Instant): void {
    this.heartbeatAt = after(now, this.self.settings.heartbeat)
    this.isHeartbeatDue = true
    this.rounds.begin(now)
    const deviceQuorum = this.witness.review(now, this.activeSince)
    if (deviceQuorum !== null) this.logHolders(deviceQuorum)
    this.witness.sendIfDue(now)
  }

  private stepDown(now: Instant): void {
    this.mustStepDown = true
    const elapsed = (now - Math.max(this.rounds.confirmed, this.electedAt)) as Duration
    // An answer that took too long is of no use here, even if it has just arrived.
    const since = now - UNRESPONSIVE_TIMEOUTS * this.self.settings.electionTimeout
    const isMissed = (member: bigint): boolean => (this.replication.peer(member)?.ackedRound ?? now) < since
    this.self.observer?.onQuorumLost(elapsed, isMissed)
  }

  /**
   * Logs the holders: the members that form a majority with the quorum device. An empty list returns to a plain
   * majority.
   */
  private logHolders(holders: readonly bigint[]): void {
    const { members } = this.self.membership.latest
    if (members.witness !== null) this.appendMembers({ ...members, witness: { ...members.witness, holders } })
  }

  /** Handles the quorum device's answer, or its timeout. */
  onDeviceReply(request: Question, reply: Answer | null, now: Instant): void {
    this.witness.receiveReply(request, reply, now)
    this.countRounds()
    this.commit(now)
    this.witness.sendIfDue(now)
  }

  /** The next {@link sendPending} sends the commit index to the followers that lack it. */
  announceCommit(): void {
    this.isCommitNoticeDue = true
  }

  /** Sends all pending messages. */
  sendPending(): void {
    this.rounds.markSent(this.isHeartbeatDue)
    this.replication.send(this.rounds.sent, this.isCommitNoticeDue)
    if (this.isHeartbeatDue || this.isCommitNoticeDue) this.commitNoticeAt = null
    this.isHeartbeatDue = this.isCommitNoticeDue = false
  }

  flushed(now: Instant): void {
    this.replication.flushed()
    this.commit(now)
    this.witness.sendIfDue(now)
  }

  onAppended(from: bigint, appended: Appended, now: Instant): void {
    const peer = this.replication.peer(from)
    const { isAccepted, index, term, round } = appended
    if (peer === undefined || index > this.self.log.lastIndex || peer.isOutdated(appended)) return
    this.noteIncarnation(peer, appended)
    if (round > peer.ackedRound) {
      peer.ackRound(round, now)
      this.countRounds()
    }
    if (!isAccepted) return this.replication.refused(peer, index, term)
    // Ignore a reply sent before the member restarted: its report about its log is stale.
    if (appended.forgot !== peer.lossId && hasVote(peer.lossId)) return
    peer.accepted(index)
    if (index > this.self.commitIndex) this.commit(now)
    if (peer.lossId !== 0) this.confirmRecovery(peer)
    this.witness.sendIfDue(now)
    this.handOver()
  }

  private noteIncarnation(peer: RaftPeer, appended: Appended): void {
    const { forgot } = appended
    if (forgot === peer.lossId) return
    if (forgot !== 0)
      peer.recordLoss(forgot, this.self.log.append(this.self.term, EMPTY_BYTES), this.rounds.sent)
    else if (peer.hasRecovered(appended)) peer.clearLoss()
  }

  /**
   * Notifies a member that lost state when it has recovered: once it has an entry that the others committed without it,
   * after its return. The others would elect no candidate that lacks this entry, so a forgotten vote can do no harm.
   */
  private confirmRecovery({ id, match, recoveryIndex, lossId }: RaftPeer): void {
    // A member that still has its vote needs only this leader's log, which has all committed entries.
    const reached = hasVote(lossId) ? match : Math.min(match, this.self.commitIndex)
    if (reached >= recoveryIndex) this.self.send(id, { kind: RaftKind.RAFT_RECOVERED, forgot: lossId })
  }

  private countRounds(): void {
    this.rounds.confirmed = this.replication.quorumRound
  }

  private commit(now: Instant): void {
    const index = this.replication.quorumIndex
    // Raft §5.4.2: an entry of an earlier term is not committed by counting replicas.
    if (index < this.firstIndex || index <= this.self.commitIndex) return
    assert(
      this.self.log.termAt(index) === this.self.term,
      'a leader commits only by an entry of its own term',
    )
    this.self.commitUpTo(index)
    this.commitNoticeAt ??= after(now, COMMIT_NOTICE)
    if (this.isChanging) this.finishChange()
  }

  private finishChange(): void {
    const { id, commitIndex, membership } = this.self
    const { index, members } = membership.latest
    if (index > commitIndex) return
    if (members.leaving.length > 0) this.appendMembers(settled(members))
    else {
      this.isChanging = false
      if (!mayVote(members, id)) this.resign()
    }
  }

  private appendMembers(next: Members): number {
    const { log, membership, term } = this.self
    const members = asOfEntry(next, log.lastIndex + 1)
    const index = log.append(term, writeMembers(members))
    membership.add({ index, members }, log.baseIndex)
    this.isChanging = true
    this.replication.updatePeers()
    this.countRounds()
    return index
  }

  /** Steps down, and names a successor, so that the others need not wait for an election timeout. */
  resign(): void {
    this.isCommitNoticeDue = true
    this.sendPending()
    const successor = this.replication.successor
    if (successor !== undefined) this.sendTimeoutNow(successor.id)
    this.mustStepDown = true
  }

  /** @returns null while another member is about to take over */
  propose(data: Uint8Array): number | null {
    return this.transfer === null ? this.self.log.append(this.self.term, data) : null
  }

  changeMembers(change: MembersChange): number {
    const { membership } = this.self
    if (this.isChanging) throw busy('the members are changing, or this leader has not committed anything yet')
    if (this.transfer !== null) throw busy('another member is about to lead')
    const before = membership.latest.members
    // The current device would have to learn of its replacement, which is impossible while half of the voters are
    // missing.
    if (change.witness !== undefined && (before.witness?.holders.length ?? 0) > 0)
      throw busy('the group needs its quorum device now')
    const members = applyMembersChange(before, change)
    for (const id of members.voters) if (!mayVote(before, id)) this.checkNewVoter(id)
    return this.appendMembers(members)
  }

  private checkNewVoter(id: bigint): void {
    const peer = this.replication.peer(id)
    if (
      peer === undefined ||
      peer.lossId !== 0 ||
      peer.match + PROMOTE_LAG < this.self.commitIndex ||
      peer.match === 0
    )
      throw busy(`member ${id} does not have the log yet`)
  }

  transferTo(to: bigint, now: Instant): void {
    const { id, membership, settings } = this.self
    if (to === id || !membership.latest.members.voters.includes(to))
      throw new StackError('ERR_BAD_ARGUMENT', `member ${to} cannot take over`, {
        hint: 'choose another member that has a vote',
      })
    this.transfer = { to, until: after(now, settings.electionTimeout), isRequested: false }
    this.hasTransferred = true
    this.handOver()
  }

  successors(now: Instant): readonly bigint[] {
    const { membership, settings } = this.self
    const since = now - OVERDUE_TIMEOUTS * settings.electionTimeout
    return membership.latest.members.voters
      .flatMap(id => this.replication.peer(id) ?? [])
      .filter(
        peer =>
          peer.state === 'streaming' &&
          peer.lossId === 0 &&
          peer.ackedAt > 0 &&
          this.replyDueAt(peer) > since,
      )
      .sort((a, b) => b.match - a.match || b.ackedRound - a.ackedRound)
      .map(({ id }) => id)
  }

  private handOver(): void {
    const { transfer } = this
    if (transfer === null || transfer.isRequested) return
    if (this.replication.peer(transfer.to)?.match !== this.self.log.lastIndex) return
    transfer.isRequested = true
    this.sendTimeoutNow(transfer.to)
  }

  private sendTimeoutNow(member: bigint): void {
    this.self.observer?.onTransfer(member)
    this.self.send(member, { kind: RaftKind.RAFT_TIMEOUT_NOW })
  }

  confirm(now: Instant): ReadPoint {
    const round = this.rounds.beginForRead(now)
    const index = Math.max(this.self.commitIndex, this.firstIndex)
    if (this.readPoint?.round !== round || this.readPoint.index !== index)
      this.readPoint = { term: this.self.term, round, index }
    return this.readPoint
  }

  hasConfirmed({ round }: ReadPoint): boolean {
    return round <= this.rounds.confirmed
  }

  /**
   * A member votes for no other leader for `loyalty` after it first saw a round, unless this leader has started a
   * transfer.
   */
  get mayServeUntil(): Instant {
    if (this.self.commitIndex < this.firstIndex || this.hasTransferred) return 0 as Instant
    const { electionTimeout, loyalty = electionTimeout } = this.self.settings
    return (this.rounds.confirmed + loyalty * (1 - DRIFT)) as Instant
  }

  /** Returns the index up to which a member's log matches the leader's. */
  matchOf(member: bigint): number {
    return member === this.self.id ? this.self.log.lastIndex : (this.replication.peer(member)?.match ?? 0)
  }

  isUnresponsive(member: bigint, now: Instant): boolean {
    const peer = this.replication.peer(member)
    if (peer === undefined) return false
    return now > this.replyDueAt(peer) + UNRESPONSIVE_TIMEOUTS * this.self.settings.electionTimeout
  }

  /**
   * A round trip after the member's last answer. Before its first, the slowest of the others gives the measure. The
   * round trip has a limit, since a member that was paused answers late and may then die.
   */
  private replyDueAt({ ackedAt: heardAt, roundTrip }: RaftPeer): number {
    const { membership, settings } = this.self
    const max = STEP_DOWN_TIMEOUTS * settings.electionTimeout
    if (heardAt > 0) return heardAt + Math.min(roundTrip, max)
    const measured = membership.latest.members.all
      .flatMap(({ id }) => this.replication.peer(id) ?? [])
      .filter(peer => peer.ackedAt > 0)
      .map(peer => peer.roundTrip)
    return this.electedAt + (measured.length === 0 ? max : Math.min(max, Math.max(...measured)))
  }

  get isDeviceUnresponsive(): boolean {
    return this.witness.isSilent
  }

  get isDeviceReady(): boolean {
    return this.witness.isReady
  }

  loaded(member: bigint, first: number, entries: readonly Entry[]): void {
    this.replication.loaded(member, first, entries)
  }

  snapshotSent(member: bigint, index: number): void {
    const peer = this.replication.peer(member)
    if (peer === undefined) return
    // Probe in any state: the peer may have been marked unreachable while it reopened its store.
    if (peer.next <= index) peer.probe(index + 1)
    // A slow transfer has delivered an older snapshot than the peer needs by now. The probe asks for the latest.
    else if (peer.state === 'restoring') peer.probe(peer.next)
  }

  unreachable(member: bigint): void {
    this.replication.peer(member)?.onUnreachable()
  }
}

const busy = (message: string): StackError => new StackError('ERR_BUSY', message, { hint: 'try again soon' })
