/**
 * One member of a replicated log: it runs the Raft core, which has no clock, disk or network, against real ones.
 *
 * Theory of operation
 *
 * Every event (a message, a proposal, the timer, the end of a flush) goes into the core at once and asks for a turn.
 * All events of one run of the microtask queue share that turn, and so one message to each member and one sync.
 * A turn takes the core's output and does it in this order:
 *
 *   1. Send the messages that promise nothing. A leader's entries leave here, so followers write while it does. With
 *      `hasEarlyHeartbeats`, they carry the next heartbeat if that is nearly due, which saves a message and its answer.
 *   2. Flush the journal: entries, term and vote. The turn does not wait for that.
 *   3. After the flush, send the messages that promise something: votes, acknowledgements, questions to the quorum
 *      device. A member that sent them earlier could break its word by crashing. The flush is then an event, too.
 *   4. Apply committed entries, in portions, so that a member that catches up still answers its leader. A follower
 *      that has something to write leaves this to the next turn. With `applyInterval`, it collects entries for that
 *      long, and then up to half as long again for its next write, so that it applies while it waits for its disk.
 *      After `APPLY_TIME` of applying, a member rests until the event loop has read its input and run its timers.
 *   5. Answer the callers that wait for a commit or for a confirmed read. A read need not wait for entries that are
 *      not applied, since their callers have no answer yet.
 *
 * The core calls itself leader from its election on. `leads` follows later, when an entry of its own term is applied:
 * only then does the state have everything that earlier leaders answered. When `leads` ends, all waiting callers get
 * `LeaderLost`, which leaves the outcome open, since the next leader may still commit their entries.
 *
 * A member whose flush hangs withdraws: it steps down, and ignores all messages until the flush ends. If it went on
 * answering, the others would count on it, and never ask the quorum device. To Raft this is only a loss of messages.
 *
 * Always: applied <= commit index <= last index, terms and the commit index only grow, and a committed entry never
 * changes. A member whose last flush was cut off may have acknowledged it, so it votes and stands for election late.
 * After a failed flush or a leader's snapshot this object stops for good, and its owner opens the journal again.
 */

import { delay, type TimeSource } from '../../../stack/base/delay.ts'
import { assert } from '../../../stack/base/errors.ts'
import type { Random } from '../../../stack/base/prng.ts'
import { after, type Duration, type Instant, microseconds, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { markConstant } from '../../rpc/xdr/constant.ts'
import type { OpaqueSource } from '../../rpc/xdr/opaque.ts'
import type { Answer, Question } from '../device/witness-types.ts'
import type { Journal } from '../journal/journal.ts'
import { isDamage } from '../journal/recover.ts'
import { Raft } from './core.ts'
import type { MembersAt, MembersChange, RaftSettings, ReadPoint } from './core-types.ts'
import { ElectionMarks } from './election-marks.ts'
import { EntryMarks, type EntryMarksOptions } from './entry-marks.ts'
import { LeaderLost } from './leader-lost.ts'
import { isCommand, writeMembers } from './members.ts'
import { PersistentFault } from './persistent-fault.ts'
import { type Entry, type Members, RaftKind, type RaftMessage } from './raft-types.ts'
import { type OnLogged, RecentLog } from './recent-log.ts'

/** The transport to the other members. Its methods never block and never throw. */
export interface RaftTransport {
  send(messages: readonly RaftMessage[], members: Members): void
  /** Sends the latest snapshot. @returns its last index; null if it did not arrive */
  sendSnapshot(to: bigint, members: Members, term: number): Promise<number | null>
  /** @returns whether it is certain that nothing runs at the member's address; false also if that is unknown */
  isGone(member: bigint, members: Members): Promise<boolean>
  /** @returns null if the quorum device did not answer */
  queryDevice(question: Question, members: Members): Promise<Answer | null>
}

export interface MemberLogOptions extends TimeSource {
  readonly id: bigint
  readonly journal: Journal
  /**
   * The membership in the last snapshot, and that snapshot's last index. Without a snapshot: no members, and index 0.
   */
  readonly members: MembersAt
  readonly settings: RaftSettings
  /** Bytes of entries kept for slightly lagging members, both in memory and, after a snapshot, in the log. */
  readonly retainedBytes: number
  /** Called for each entry that the log has when it is opened. @internal */
  readonly onLogged?: OnLogged | undefined
  readonly random: Random
  readonly transport: RaftTransport
  /** Whether the journal's disk has stopped completing requests. */
  readonly isDiskHung?: (() => boolean) | undefined
  /** Without it, the member reports no marks. */
  readonly marks?: EntryMarksOptions
  /**
   * Makes the state machine apply the committed entries, or a part if there are many.
   * @returns the last applied index
   */
  readonly onCommitted: () => number
  /** Least time between two batches that a follower applies, unless it is catching up. Default: none. */
  readonly applyInterval?: Duration | undefined
  /** Whether a leader's entries carry a heartbeat that is nearly due. Default: false. */
  readonly hasEarlyHeartbeats?: boolean | undefined
  /** Reports whether this member answers clients: it leads, and has applied all that earlier leaders acknowledged. */
  readonly onLeadership: (leads: boolean) => void
  /** Called when data that other members need is corrupt on disk. This member still has the data in memory. */
  readonly onDamaged: () => void
  /** Called when this member has had no working leader for some time, and when it has one again. */
  readonly onLeaderless?: (isLeaderless: boolean) => void
  /** Called once if two members claim to lead in the same term. */
  readonly onSplitBrain?: () => void
  /** Called when the journal has failed. Reopening it shows what is durable. */
  readonly onEnded: (error: Error) => void
}

/** Maximum bytes read from disk at once for a lagging member. */
const LOADED_BYTES = 1024 * 1024

/**
 * Delay before a member that discarded its last flush may vote, or stand for election, in election timeouts. That flush
 * may have been complete and then corrupted, so members with a whole log get to go first. They need up to two timeouts
 * to begin an election, and one to win it. The delay ends early once a leader sends the missing entries.
 */
const NO_VOTE_TIMEOUTS = 3
const NO_CANDIDACY_TIMEOUTS = 5
/** A shorter election timeout counts as this long in that delay, since members do not start at the same moment. */
const RECOVERING_TIMEOUT_MIN = milliseconds(1_000)

/** Time without a leader that is reported: this long, and at least this many election timeouts. */
const LEADERLESS_TIME = milliseconds(5_000)
const LEADERLESS_TIMEOUTS = 4

const RECOVERING_PAUSE = milliseconds(10)
const WITHDRAWN_PAUSE = milliseconds(100)
/** Delay before resending a snapshot that did not arrive. */
const SNAPSHOT_PAUSE_MS = 200
const MIN_DELAY = microseconds(1)
/** Pause that lets pending input be read. */
const READ_PAUSE = milliseconds(1)
/** A member applies entries for this long, and then lets the event loop turn. */
const APPLY_TIME = milliseconds(8)
const LATE_THRESHOLD = milliseconds(5)
const DONE = Promise.resolve()

interface Waiter<T> {
  readonly for: T
  readonly done: Promise<void>
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

function waiterFor<T>(target: T): Waiter<T> {
  const { promise: done, resolve, reject } = Promise.withResolvers<void>()
  // Avoid an unhandled rejection: callers that await `done` get the error.
  done.catch(() => {})
  return { for: target, done, resolve, reject }
}

export class MemberLog {
  /** The journal that stores the entries and the snapshots. */
  readonly journal: Journal
  readonly core: Raft
  /** True while this member takes no part, because its disk hangs. */
  isWithdrawn = false
  private readonly log: RecentLog
  private readonly options: MemberLogOptions
  private readonly electionMarks: ElectionMarks | undefined
  private readonly entryMarks: EntryMarks | undefined
  private readonly timer = new Timer(() => this.handleEvent(now => this.tick(now)))
  /** Time for which this member has applied entries since its last rest, in µs. */
  private applyTime = 0
  /** Waiters for the commit of an entry, in order. All callers of one turn share a waiter. */
  private readonly commits: Waiter<number>[] = []
  private nextCommit: Waiter<number> | null = null
  private readonly reads: Waiter<ReadPoint>[] = []
  /** Members to which a snapshot is being sent. */
  private readonly restoring = new Set<bigint>()
  private readonly leaderless: PersistentFault
  /** Number of turns that wait for a flush. */
  private flushes = 0
  /** The sender of the last heartbeat that this member ignored. */
  private ignoredLeader: { readonly leader: bigint; readonly until: Instant } | null = null
  private isDue = false
  /** When the timer was due, and whether it last fired late. */
  private dueAt = 0 as Instant
  private wasLate = false
  private readonly startedAt: Instant
  /** Whether some committed entries are not applied yet. */
  private hasMore = false
  /** True while committed entries wait only for `applyInterval`. The member is not behind then. */
  isCollecting = false
  /** Earliest time at which a follower applies its next batch. Without a write, it waits half an interval more. */
  private applyAt = 0 as Instant
  private applied = 0
  private isLeading = false
  /** The term in which this member leads. */
  private leadTerm = 0
  private isClosed = false

  private constructor(options: MemberLogOptions, log: RecentLog) {
    const { id, members, settings, random, clock, marks } = options
    this.options = options
    this.startedAt = this.now
    this.journal = options.journal
    this.log = log
    this.leaderless = new PersistentFault(
      Math.max(LEADERLESS_TIME, LEADERLESS_TIMEOUTS * settings.electionTimeout) as Duration,
    )
    this.core = new Raft({ id, log, members, settings, random, now: clock.now() })
    this.electionMarks = marks && new ElectionMarks(this.core, marks)
    this.entryMarks = marks && new EntryMarks(this.core, log, marks)
  }

  /** Opens the log, which stays inactive until {@link begin}. */
  static async open(options: MemberLogOptions): Promise<MemberLog> {
    return new MemberLog(
      options,
      await RecentLog.open(options.journal, options.retainedBytes, options.onLogged),
    )
  }

  begin(): void {
    this.scheduleTurn()
  }

  /** Entries up to this index are committed, and may be applied. */
  get committedIndex(): number {
    return this.core.commitIndex
  }

  /** This member's position among the members, from 0 to below 1. */
  get position(): number {
    const { all } = this.core.members
    for (let i = 0; i < all.length; i++) if (all[i]!.id === this.options.id) return i / all.length
    return 0
  }

  /** The command level that all members of the log support. */
  get level(): number {
    return this.core.members.level
  }

  isSilent(member: bigint): boolean {
    return this.core.isSilent(member, this.now)
  }

  /**
   * Whether it is certain that no other member leads now, assuming at most 1 % drift between clocks. Check it after the
   * operation that depends on it, not before.
   */
  get isCertain(): boolean {
    return this.isLeading && this.options.clock.now() < this.core.mayServeUntil
  }

  /**
   * Appends a command. Until it is committed, another leader may replace it. {@link decide} has it written.
   * @param command - bytes that never change, or a view that is borrowed for this call
   * @returns its index
   * @throws LeaderLost
   */
  append(command: OpaqueSource): number {
    const data = markConstant(command instanceof Uint8Array ? command : command.toBytes())
    const index = this.isLeading ? this.core.appendOwned(data) : null
    if (index === null) throw new LeaderLost()
    return index
  }

  /** Asks for the appended commands to be committed soon. `onCommitted` is called when {@link committedIndex} has grown. */
  decide(): void {
    this.scheduleTurn()
  }

  /**
   * Sends the commit index to the followers now, instead of waiting a few milliseconds to piggyback it.
   * @param caller - an address; nothing is sent unless it belongs to a member
   */
  announceCommit(caller?: string): void {
    if (caller !== undefined && !this.core.members.all.some(({ address }) => address === caller)) return
    this.core.announceCommit()
    this.scheduleTurn()
  }

  get lastIndex(): number {
    return this.log.lastIndex
  }

  /** Resolves when all appended entries are committed. @throws LeaderLost; the entries may be committed anyway */
  private flushed(): Promise<void> {
    if (this.isClosed || !this.isLeading) return Promise.reject(new LeaderLost())
    const { lastIndex } = this.log
    if (lastIndex <= this.committedIndex) return Promise.resolve()
    if (this.nextCommit?.for !== lastIndex) {
      this.nextCommit = waiterFor(lastIndex)
      this.commits.push(this.nextCommit)
    }
    return this.nextCommit.done
  }

  /** Returns a committed command that came from another member; null if the entry is not a command. */
  commandAt(index: number): Uint8Array | null {
    const data = this.log.dataAt(index)
    return isCommand(data) ? data : null
  }

  /**
   * Confirms that no client has seen newer state than this member has.
   * @returns null if that is already certain
   * @throws LeaderLost
   */
  confirm(): Promise<void> | null {
    const read = this.isLeading ? this.core.confirm(this.now) : null
    if (read === null) return Promise.reject(new LeaderLost())
    if (this.core.stateOf(read) === 'confirmed') return null
    const last = this.reads.at(-1)
    if (last?.for.round === read.round && last.for.term === read.term) return last.done
    const waiter = waiterFor(read)
    this.reads.push(waiter)
    this.scheduleTurn()
    return waiter.done
  }

  /** The log's members as of an entry, for a snapshot. */
  membersAt(index: number): Uint8Array {
    return writeMembers(this.core.membersAsOf(index))
  }

  /** Discards entries covered by a snapshot, except those that lagging members may need. */
  compact(): Promise<void> {
    return this.journal.compact(Math.min(this.journal.snapshot?.index ?? 0, this.log.firstIndex - 1))
  }

  /** @throws LeaderLost; StackError as `Raft.changeMembers` */
  async change(change: MembersChange): Promise<void> {
    if (this.core.changeMembers(change, this.now) === null) throw new LeaderLost()
    this.scheduleTurn()
    await this.flushed()
  }

  /** @throws LeaderLost; StackError as `Raft.transferTo` */
  transferTo(member: bigint): void {
    this.handleEvent(now => {
      if (!this.core.transferTo(member, now)) throw new LeaderLost()
    })
  }

  receive(messages: readonly RaftMessage[]): void {
    if (this.isWithdrawn) return this.noteIgnoredLeader(messages)
    const hadSecondLeader = this.core.splitBrainMessages > 0
    this.handleEvent(now => {
      for (const message of messages) if (!this.mustIgnore(message, now)) this.core.receive(message, now)
    })
    if (!hadSecondLeader && this.core.splitBrainMessages > 0) this.options.onSplitBrain?.()
  }

  private noteIgnoredLeader(messages: readonly RaftMessage[]): void {
    for (const { from, term, body } of messages)
      if (body.kind === RaftKind.RAFT_APPEND && term >= this.core.term)
        this.ignoredLeader = { leader: from, until: after(this.now, this.options.settings.electionTimeout) }
  }

  /** The member to which clients are sent. A withdrawn member knows it too. */
  get leader(): bigint | null {
    const { ignoredLeader: overheard } = this
    if (!this.isWithdrawn) return this.core.leader
    return overheard !== null && this.now < overheard.until ? overheard.leader : null
  }

  /**
   * Handles the timer. If it fired late, first lets unread messages be processed, since they may have arrived in time.
   */
  private tick(now: Instant): void {
    const isLate = now > after(this.dueAt, LATE_THRESHOLD)
    if (isLate && !this.wasLate) {
      this.wasLate = true
      return
    }
    this.wasLate = false
    if (this.core.members.voters.length === 1) this.journal.healed()
    if (this.canCampaign(now)) this.core.tick(now)
  }

  /**
   * Whether this member may stand for election. Not while it is still applying committed entries: another member could
   * lead sooner.
   */
  private canCampaign(now: Instant): boolean {
    if (this.isWithdrawn) return false
    if (this.hasMore && this.core.role !== 'leader') return false
    return !this.isRecovering || this.hasRunFor(NO_CANDIDACY_TIMEOUTS, now)
  }

  private hasRunFor(timeouts: number, now: Instant): boolean {
    const timeout = Math.max(RECOVERING_TIMEOUT_MIN, this.options.settings.electionTimeout)
    return now >= after(this.startedAt, (timeouts * timeout) as Duration)
  }

  /** Whether recovery discarded this member's last flush, and no leader has brought the member up to date yet. */
  private get isRecovering(): boolean {
    return this.journal.isCut
  }

  private mustIgnore({ body: { kind } }: RaftMessage, now: Instant): boolean {
    const isVoteRequest = kind === RaftKind.RAFT_VOTE || kind === RaftKind.RAFT_PRE_VOTE
    return isVoteRequest && this.isRecovering && !this.hasRunFor(NO_VOTE_TIMEOUTS, now)
  }

  /** @returns false if this member rejects the snapshot */
  acceptSnapshot(from: bigint, term: number, index: number): boolean {
    if (this.isWithdrawn) return false
    let isAccepted = false
    this.handleEvent(now => {
      isAccepted = this.core.takesSnapshot(from, term, index, now)
    })
    return isAccepted
  }

  unreachable(member: bigint): void {
    this.handleEvent(now => this.core.unreachable(member, now))
  }

  /** The current time in whole microseconds, since round numbers are based on it. */
  private get now(): Instant {
    return Math.floor(this.options.clock.now()) as Instant
  }

  private handleEvent(happened: (now: Instant) => void): void {
    if (this.isClosed) return
    happened(this.now)
    this.scheduleTurn()
  }

  /** Batches the work of one turn. */
  private scheduleTurn(): void {
    if (this.isDue || this.isClosed) return
    this.isDue = true
    void DONE.then(() => {
      this.isDue = false
      if (!this.isClosed) this.turn()
    })
  }

  private turn(): void {
    const { core, options } = this
    this.watchDisk()
    if (options.hasEarlyHeartbeats && this.isLeading && this.log.isDirty) core.heartbeatEarly(this.now)
    const { messages, messagesAfterFlush, toLoad, toSnapshot, toProbe, toDevice } = core.take()
    this.entryMarks?.markChanges()
    if (messages.length > 0) options.transport.send(messages, core.members)
    const isWriting = this.log.isDirty
    if (isWriting || messagesAfterFlush.length + toDevice.length > 0)
      void this.makeDurable(messagesAfterFlush, toDevice, messages.length > 0)
    for (const { member, first } of toLoad) void this.load(member, first)
    for (const member of toSnapshot) void this.sendSnapshot(member)
    for (const member of toProbe) void this.probe(member)
    const mayWait = !this.hasMore && !this.isLeading && this.applied < core.commitIndex
    // A busy follower applies while it waits for its disk, and not between a write and its acknowledgement.
    const applyAt = isWriting ? this.applyAt : this.applyAt + (options.applyInterval ?? 0) / 2
    this.isCollecting = mayWait && core.role === 'follower' && this.now < applyAt
    // The leader waits for a follower's write, so that starts first. The next turn applies in any case.
    if (!this.isCollecting) {
      const mayRest = core.role === 'leader' ? this.hasMore && !this.isDeposed : !this.isLeading
      this.hasMore = (mayWait && isWriting) || !(mayRest ? this.settleOrYield() : this.settle())
    }
    this.watchLeader()
    // Always pause: a past deadline that changes nothing would otherwise cause a busy loop.
    const delay = this.isRecovering ? RECOVERING_PAUSE : this.wasLate ? READ_PAUSE : MIN_DELAY
    const pause = this.isWithdrawn ? WITHDRAWN_PAUSE : delay
    const pollAt = this.isCollecting ? Math.min(applyAt, core.pollAt) : core.pollAt
    const at = Math.max(this.hasMore ? 0 : pollAt, after(this.now, pause)) as Instant
    this.dueAt = at
    options.timers.arm(this.timer, at)
  }

  /** The only voter stays, since no other could do better. */
  private watchDisk(): void {
    const { core, options } = this
    const isHung = this.flushes > 0 && options.isDiskHung?.() === true
    if (isHung === this.isWithdrawn) return
    if (!isHung) core.rejoin(this.now)
    else if ([...core.members.voters, ...core.members.leaving].some(id => id !== options.id))
      core.withdraw(this.now)
    else return
    this.isWithdrawn = isHung
  }

  /** A leader works once it has committed an entry. On links that are too slow, each one steps down before that. */
  private watchLeader(): void {
    const { core, leaderless, options } = this
    if (this.isWithdrawn) return
    if (core.leader === null) {
      const isMember = core.members.all.some(({ id }) => id === options.id)
      if (isMember && leaderless.persists(this.now)) options.onLeaderless?.(true)
    } else if (this.log.termAt(core.commitIndex) === core.term && leaderless.clear())
      options.onLeaderless?.(false)
  }

  /** @param hasSent - messages were just sent; let them leave first, since a fast disk is written synchronously */
  private async makeDurable(
    messages: readonly RaftMessage[],
    toDevice: readonly Question[],
    hasSent: boolean,
  ): Promise<void> {
    const { log } = this
    const { term } = log.vote
    log.isDirty = false
    if (hasSent) await delay(this.options, 0)
    this.flushes++
    try {
      await this.journal.flush()
    } catch (error) {
      return this.end(error as Error)
    } finally {
      this.flushes--
    }
    if (this.isClosed) return
    log.durableTerm = Math.max(log.durableTerm, term)
    if (messages.length > 0) this.options.transport.send(messages, this.core.members)
    for (const request of toDevice) void this.queryDevice(request)
    this.handleEvent(now => this.core.flushed(now))
  }

  private async queryDevice(request: Question): Promise<void> {
    const reply = await this.options.transport.queryDevice(request, this.core.members)
    this.handleEvent(now => this.core.deviceSaid(request, reply, now))
  }

  /** Each message starts a turn, and one read may bring many, so small portions alone do not keep the pauses short. */
  private settleOrYield(): boolean {
    if (this.applyTime >= APPLY_TIME) return this.applied === this.core.commitIndex
    const startedAt = this.now
    const isSettled = this.settle()
    this.applyTime += this.now - startedAt
    // The node's own timers also run between two reads. Virtual time never gets here, since it stands during work.
    if (this.applyTime >= APPLY_TIME) void this.yieldToLoop()
    return isSettled
  }

  /** The first immediate may run before the event loop has read any input, or run a timer. */
  private async yieldToLoop(): Promise<void> {
    for (let turns = 0; turns < 2; turns++) await new Promise(resolve => setImmediate(resolve))
    this.applyTime = 0
    this.scheduleTurn()
  }

  private get isDeposed(): boolean {
    return this.isLeading && (this.core.role !== 'leader' || this.core.term !== this.leadTerm)
  }

  /** Reports committed entries and changes of leadership. @returns whether all committed entries are applied */
  private settle(): boolean {
    const { core, log, options } = this
    const { commitIndex, term } = core
    const isLeader = core.role === 'leader'
    assert(commitIndex <= log.lastIndex, 'the log has each committed entry')
    if (this.isDeposed) this.stopLeading()
    const applied = options.onCommitted()
    if (options.applyInterval && applied > this.applied) this.applyAt = after(this.now, options.applyInterval)
    this.applied = applied
    log.trim(applied)
    while (this.commits.length > 0 && this.commits[0]!.for <= applied) this.commits.shift()!.resolve()
    while (this.reads.length > 0 && core.stateOf(this.reads[0]!.for) !== 'waiting') {
      const { for: read, resolve, reject } = this.reads.shift()!
      core.stateOf(read) === 'confirmed' ? resolve() : reject(new LeaderLost())
    }
    if (applied < commitIndex) return false
    // Once an entry of this term is committed and applied, so is everything that an earlier leader acknowledged.
    if (!this.isLeading && isLeader && log.termAt(commitIndex) === term) {
      this.isLeading = true
      this.leadTerm = term
      options.onLeadership(true)
    }
    return true
  }

  private stopLeading(): void {
    this.isLeading = false
    this.options.onLeadership(false)
    const lost = new LeaderLost()
    for (const { reject } of [...this.commits.splice(0), ...this.reads.splice(0)]) reject(lost)
    this.nextCommit = null
  }

  private async load(member: bigint, first: number): Promise<void> {
    let entries: readonly Entry[] = []
    if (first > this.log.baseIndex)
      try {
        entries = await this.log.read(first, LOADED_BYTES)
      } catch (error) {
        // Any other error means that the entries were compacted meanwhile.
        if (isDamage(error)) {
          this.options.onDamaged()
          return this.handleEvent(now => this.core.unreachable(member, now))
        }
      }
    this.handleEvent(now => this.core.loaded(member, first, entries, now))
  }

  private async probe(member: bigint): Promise<void> {
    if (await this.options.transport.isGone(member, this.core.members))
      this.handleEvent(now => this.core.gone(member, now))
  }

  private async sendSnapshot(member: bigint): Promise<void> {
    // A second transfer would abort the first, which is further along.
    if (this.restoring.has(member)) return
    this.restoring.add(member)
    const index = await this.options.transport.sendSnapshot(member, this.core.members, this.core.term)
    // The member may be starting or opening its store, which can take seconds.
    if (index === null) await delay(this.options, SNAPSHOT_PAUSE_MS)
    this.restoring.delete(member)
    this.handleEvent(now => {
      if (index === null) this.core.unreachable(member, now)
      else this.core.snapshotSent(member, index, now)
    })
  }

  private end(error: Error): void {
    if (this.isClosed) return
    this.stop()
    this.options.onEnded(error)
  }

  /** Stops all activity until the journal is reopened. */
  pause(): void {
    if (!this.isClosed) this.stop()
  }

  private stop(): void {
    this.isClosed = true
    this.options.timers.cancel(this.timer)
    if (this.isLeading) this.stopLeading()
  }

  async close(): Promise<void> {
    this.pause()
    this.electionMarks?.onClose()
    await this.journal.close()
  }

  /** Stops as if the process had died. */
  async abandon(): Promise<void> {
    this.pause()
    await this.journal.abandon()
  }
}
