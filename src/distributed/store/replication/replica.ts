/** One node's replica of a state: it joins the journal, the Raft log, the links and the state. */
import { StackError } from '../../../stack/base/errors.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import type { SocketHost } from '../../rpc/index.ts'
import type { DeviceProblem } from '../device/problem.ts'
import { DAMAGED } from '../journal/files.ts'
import { Journal } from '../journal/journal.ts'
import { MemberStage, type MembersReply } from '../protocol/store-types.ts'
import { batchReply } from '../raft/held-calls.ts'
import { Links } from '../raft/links.ts'
import { MemberLog } from '../raft/member-log.ts'
import { readMembers, writeMembers } from '../raft/members.ts'
import {
  type BatchReply,
  type Member,
  type Members,
  type MessageBatch,
  RaftKind,
  type RaftMessage,
  type RaftV1Service,
  ReceiveStatus,
  type SnapshotChunk,
} from '../raft/raft-types.ts'
import { SnapshotReceiver, snapshotName } from '../raft/snapshot-transfer.ts'
import { createReporter } from './events.ts'
import type { HealthSample } from './member-health.ts'
import { NextLeader } from './next-leader.ts'
import type {
  GroupKind,
  ReplicatedKind,
  ReplicatedState,
  RestoredState,
  StateOptions,
} from './replicated-state.ts'
import { deriveMemberId, restartEmpty } from './restart-empty.ts'
import { SNAPSHOT_BYTES } from './snapshots.ts'

export interface ReplicaSettings {
  /** Address at which the other members reach this node. */
  readonly address: string
  readonly port: number
  /**
   * Election timeout, in ms. After one to two times this long without a heartbeat, the others elect a new leader;
   * sooner if a probe finds the leader gone.
   */
  readonly electionMs?: number | undefined
}

export const ELECTION_MS = 500
/**
 * Heartbeats per election timeout; and the election timeout divided by Raft's `loyalty` (how long after a heartbeat a
 * member votes for no other leader).
 */
const HEARTBEATS_PER_ELECTION = 25
const LEASES_PER_ELECTION = 10
const NO_MEMBERS: Members = { all: [], voters: [], leaving: [], removed: [], witness: null, level: 1 }
const TERM = 1
/** First and longest pause between a distrusted member's attempts to hand leadership on, in ms. */
const HAND_OVER_MS = 500
const HAND_OVER_MS_MAX = 60_000
const TWO_LEADERS =
  'two members claim to lead in one term, and the second is ignored: stop any node that runs on a copy of the directory of another'

export interface ReplicaEvents {
  /** Called when the replica must be reopened: the journal failed, or another member's snapshot replaced it. */
  readonly onEnded: (error: Error | null) => void
  readonly onLeadership: (leads: boolean) => void
  readonly isDiskHung?: () => boolean
}

export class Replica<State extends ReplicatedState = ReplicatedState> implements RaftV1Service {
  readonly state: State
  readonly log: MemberLog
  /** This member with its current address. The log may still have an older one. */
  readonly self: Member
  private readonly kind: ReplicatedKind<State>
  private readonly links: Links
  private readonly events: ReplicaEvents
  private readonly nextLeader: NextLeader
  private readonly runtime: SocketHost['runtime']
  private receiver: SnapshotReceiver | null = null
  private saved: Promise<void> = Promise.resolve()
  private resaved: Promise<void> | null = null
  private isClosed = false
  /** The highest commit index in a leader's message. The core's own ends where this member's log does. */
  private leaderCommit = 0
  /** Attempts to hand leadership on, and the earliest time of the next one. */
  private handOverAttempts = 0
  private handOverAt = 0 as Instant

  private constructor(
    state: State,
    log: MemberLog,
    links: Links,
    { host, kind, self, events }: Parts<State>,
  ) {
    this.nextLeader = new NextLeader(host.runtime)
    this.runtime = host.runtime
    this.kind = kind
    this.state = state
    this.log = log
    this.self = self
    this.links = links
    this.events = events
  }

  /** @throws StackError as `Journal.open`, except for damage that the other members can repair */
  static async open<State extends ReplicatedState>(given: ReplicaOptions<State>): Promise<Replica<State>> {
    const { host, kind, options } = given
    try {
      return await Replica.read(given)
    } catch (error) {
      await restartEmpty(options, kind.membersIn, error)
      const consequence = 'The other members send what is missing, and this one has no vote until then'
      const files = `The damaged files are in ${options.folder}, as *${DAMAGED}`
      createReporter(host, kind.wording)(
        'warn',
        'damaged',
        `${(error as Error).message}. ${consequence}. ${files}`,
      )
      return Replica.read(given)
    }
  }

  private static async read<State extends ReplicatedState>(
    given: ReplicaOptions<State>,
  ): Promise<Replica<State>> {
    const { kind, options, settings } = given
    const { name, ...rest } = options
    const journal = await Journal.open({ ...rest, owner: name })
    try {
      const restored = await kind.restore(journal, options)
      const self = { id: deriveMemberId(name, journal), name, address: settings.address, port: settings.port }
      return await Replica.join({ ...given, journal, restored, self })
    } catch (error) {
      await journal.abandon()
      throw error
    }
  }

  private static async join<State extends ReplicatedState>(parts: Parts<State>): Promise<Replica<State>> {
    const { host, kind, options, journal, restored, self, settings, events } = parts
    const { clock, timers } = host.runtime
    const electionMs = settings.electionMs ?? ELECTION_MS
    const report = createReporter(host, kind.wording)
    let replica: Replica<State>
    const links = new Links(host, {
      report,
      wording: kind.wording,
      isTrusted: () => replica.isTrusted,
      journal,
      self,
      electionMs,
      disk: options.disk,
      // Fall back to the ID in the journal: the quorum device is asked before any entry is applied.
      cluster: () => replica.state.cluster || restored.cluster,
      onReplies: messages => replica.receive(messages),
      onDamaged: () => replica.resave(),
      onUnreachable: member => replica.log.unreachable(member),
    })
    const log = await MemberLog.open({
      id: self.id,
      journal,
      clock,
      timers,
      random: options.random,
      transport: links,
      members: {
        index: journal.snapshot?.index ?? 0,
        members: (restored.members === null ? null : readMembers(restored.members)) ?? NO_MEMBERS,
      },
      marks: {
        target: host.runtime,
        part: kind.wording.name ?? kind.wording.eventPrefix,
        addressOf: member => links.addressOf(member, replica.log.core.members),
        describe: kind.describe,
      },
      retainedBytes: (options.snapshotBytes ?? SNAPSHOT_BYTES) / 2,
      settings: {
        electionTimeout: milliseconds(electionMs),
        heartbeat: milliseconds(electionMs / HEARTBEATS_PER_ELECTION),
        loyalty: milliseconds(electionMs / LEASES_PER_ELECTION),
      },
      isDiskHung: events.isDiskHung,
      onLogged: restored.onLogged,
      onCommitted: () => replica.state.apply(),
      applyInterval: kind.applyInterval,
      hasEarlyHeartbeats: kind.hasEarlyHeartbeats,
      onLeadership: leads => replica.onLeadership(leads),
      onDamaged: () => replica.resave(),
      onEnded: error => events.onEnded(error),
      onLeaderless: isLeaderless => links.reportLeader(isLeaderless, replica.log.core.members),
      onSplitBrain: () => report('error', 'two-leaders', TWO_LEADERS),
    })
    const used = log.core.members.level
    if (used > kind.level()) throw kind.tooOld?.(used) ?? tooOldError(kind, used)
    const state = restored.join(log, reason => {
      report('error', 'not-trusted', reason)
      replica.handOverIfDistrusted()
    })
    replica = new Replica(state, log, links, parts)
    log.begin()
    return replica
  }

  /** Announces this member to the others, once its node is listening. */
  greet(): void {
    this.links.greet(this.log.core.members)
  }

  private onLeadership(leads: boolean): void {
    // Ignore a failure here: a caller that waits for the first command gets the error.
    if (leads) this.state.lead().catch(() => {})
    else this.state.follow()
    this.events.onLeadership(leads)
    this.nextLeader.release()
  }

  private get isTrusted(): boolean {
    return (this.state.distrust ?? null) === null
  }

  /**
   * Hands leadership on if the state is not trusted. Such a member still stands for election, since it may have entries
   * that the others lack. The pauses grow, because no member may be trusted.
   */
  handOverIfDistrusted(): void {
    if (this.isTrusted) return
    const now = this.runtime.clock.now()
    const ready = this.log.core.successors(now)
    if (ready.length === 0 || now < this.handOverAt) return
    this.handOverAt = after(
      now,
      milliseconds(Math.min(HAND_OVER_MS_MAX, HAND_OVER_MS * 2 ** this.handOverAttempts)),
    )
    this.log.transferTo(ready[this.handOverAttempts++ % ready.length]!)
  }

  /** During an election, waits briefly for this member to win it. @returns null if there is no election */
  untilElected(): Promise<void> | null {
    const { core } = this.log
    const isOpen = core.role === 'leader' ? !this.state.isLeading : core.missesLeader
    const mayWin = !this.isClosed && !this.log.isWithdrawn && core.members.voters.includes(this.id)
    return isOpen && mayWin ? this.nextLeader.wait() : null
  }

  /** Saves the state again after the disk lost data that another member needs. */
  private resave(): void {
    this.resaved ??= this.state
      .scrub(async () => !this.isClosed)
      .catch(() => {})
      .finally(() => {
        this.resaved = null
      })
  }

  /** Whether this node has no log yet, and has not been asked to join a group. */
  get isWaiting(): boolean {
    const { core } = this.log
    return core.members.all.length === 0 && core.leader === null && !core.hasLost
  }

  /** Begins a new group with this member alone. @throws StackError `ERR_ALREADY` */
  async bootstrap(): Promise<void> {
    const { journal } = this.log
    if (!this.isWaiting || journal.lastIndex > 0)
      throw new StackError(
        'ERR_ALREADY',
        `${this.self.name} belongs to a ${this.kind.wording.noun} already`,
        {
          hint: 'add other nodes to it; or remove its directory, if its data may be deleted',
        },
      )
    journal.append(
      TERM,
      writeMembers({ ...NO_MEMBERS, all: [this.self], voters: [this.self.id], level: this.kind.level() }),
    )
    await journal.flush()
    this.events.onEnded(null)
  }

  /** @returns why `place` cannot be a quorum device; null if it can */
  tryDevice(endpoint: string): Promise<DeviceProblem | null> {
    return this.links.tryDevice(endpoint)
  }

  level(): number {
    return this.kind.level()
  }

  get id(): bigint {
    return this.self.id
  }

  get leader(): Member | null {
    const { leader, core } = this.log
    return core.members.all.find(({ id }) => id === leader) ?? null
  }

  describeMembers(): MembersReply {
    const { core } = this.log
    const { all, voters, witness } = core.members
    const stage = this.isWaiting
      ? MemberStage.WAITING
      : this.state.isLeading
        ? MemberStage.LEADING
        : MemberStage.FOLLOWING
    // A leader's removal of a member may still be overwritten until it is committed.
    const committed = this.state.leadership > 0 ? core.membersAsOf(core.commitIndex).all : []
    const leaving = committed.filter(({ id }) => all.every(one => one.id !== id))
    const members = [...all, ...leaving].map(member => ({
      ...member,
      votes: voters.includes(member.id),
      leads: member.id === this.log.leader,
      behind: this.state.isLeading ? Math.max(0, core.commitIndex - core.matchOf(member.id)) : 0,
      silent: this.isUnresponsive(member),
    }))
    const { id, ...self } = this.self
    return {
      ...self,
      cluster: this.links.cluster,
      self: id,
      stage,
      term: core.term,
      members,
      witness: witness?.place ?? '',
      witnessSilent: core.isDeviceSilent,
    }
  }

  /** A leader calls all members, and a voter without a leader calls the voters. Other members cannot tell. */
  private isUnresponsive(member: Member): boolean {
    const { leader, members } = this.log.core
    if (leader !== null || this.log.isWithdrawn || member.id === this.id) return this.log.isSilent(member.id)
    return [this.id, member.id].every(id => members.voters.includes(id)) && this.links.isUnresponsive(member)
  }

  send({ cluster, from, messages }: MessageBatch): Promise<BatchReply> {
    if (this.isForeign(cluster)) return Promise.resolve(batchReply(ReceiveStatus.OTHER_CLUSTER))
    const reply = this.links.receiveFrom(from, messages.length === 0)
    this.receive(messages)
    return reply
  }

  private receive(messages: readonly RaftMessage[]): void {
    const last = messages[messages.length - 1]
    if (last?.body.kind === RaftKind.RAFT_APPEND && last.to === this.id)
      this.leaderCommit = Math.max(this.leaderCommit, last.body.append.commit)
    this.log.receive(messages)
  }

  get healthSample(): HealthSample {
    const { members, leader, hasLost, commitIndex } = this.log.core
    return {
      isWaiting: this.isWaiting,
      isListed: members.all.some(({ id }) => id === this.id),
      hasLeader: leader !== null,
      hasLost,
      applied: this.log.isCollecting ? commitIndex : this.state.applied.index,
      committed: Math.max(commitIndex, this.leaderCommit),
    }
  }

  private isForeign(cluster: bigint): boolean {
    const own = this.links.cluster
    return own !== 0n && cluster !== 0n && own !== cluster
  }

  async snapshotChunk(chunk: SnapshotChunk): Promise<ReceiveStatus> {
    const { cluster, from, to, term, index, number } = chunk
    if (this.isForeign(cluster)) return ReceiveStatus.OTHER_CLUSTER
    if (this.isClosed || to !== this.self.id) return ReceiveStatus.OUT_OF_ORDER
    if (!this.log.acceptSnapshot(from, term, index))
      return index <= this.log.committedIndex ? ReceiveStatus.SNAPSHOT_COMPLETE : ReceiveStatus.OUT_OF_ORDER
    if (number === 0) this.beginSnapshot(chunk)
    const { receiver: intake } = this
    if (intake === null || !intake.matches(chunk) || !(await intake.add(chunk)))
      return ReceiveStatus.OUT_OF_ORDER
    if (!chunk.isLast) return ReceiveStatus.RECEIVED
    this.runtime.watcher?.mark({
      kind: 'entry',
      text: `replaces its log with a snapshot that ends with entry ${index}`,
      because: [snapshotName(to, term)],
    })
    await this.saved
    return ReceiveStatus.RECEIVED
  }

  private beginSnapshot(chunk: SnapshotChunk): void {
    this.receiver?.abort()
    const before = this.saved.catch(() => {})
    let isPaused = false
    // The snapshot's last chunk invalidates the old log, so this member stays inactive until it is reopened.
    const intake = new SnapshotReceiver(chunk, () => {
      isPaused = true
      this.log.pause()
    })
    this.receiver = intake
    this.saved = before.then(() => this.save(intake))
    this.saved.catch(error => {
      // A paused log reports no failure, and nothing else would reopen it.
      if (isPaused && !this.isClosed) this.events.onEnded(error)
    })
  }

  private async save(intake: SnapshotReceiver): Promise<void> {
    await this.log.journal.saveSnapshot(intake.info, intake.parts())
    if (!this.isClosed) this.events.onEnded(null)
  }

  async close(): Promise<void> {
    this.end()
    await this.saved.catch(() => {})
    await this.state.close()
  }

  abandon(): Promise<void> {
    this.end()
    return this.state.abandon()
  }

  private end(): void {
    this.isClosed = true
    this.receiver?.abort()
    this.links.close()
    this.nextLeader.release()
  }
}

const tooOldError = ({ wording, level }: GroupKind, used: number): StackError =>
  new StackError(
    'ERR_NOT_SUPPORTED',
    `the ${wording.noun} uses commands of level ${used}, and this version knows ${level()}`,
    {
      hint: 'start the version that the other members run, or a later one',
    },
  )

interface ReplicaOptions<State extends ReplicatedState> {
  readonly host: SocketHost
  readonly kind: ReplicatedKind<State>
  readonly options: StateOptions
  readonly settings: ReplicaSettings
  readonly events: ReplicaEvents
}

interface Parts<State extends ReplicatedState> extends ReplicaOptions<State> {
  readonly journal: Journal
  readonly restored: RestoredState<State>
  readonly self: Member
}
