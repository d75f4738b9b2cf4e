/** One member of a replicated state machine. Nodes and checks use this class; programs use start.ts. */
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import type { SocketHost } from '../../rpc/index.ts'
import type { MembersReply } from '../../store/protocol/store-types.ts'
import { ELECTION_MS } from '../../store/replication/replica.ts'
import { ReplicaSupervisor } from '../../store/replication/replica-supervisor.ts'
import { parseMemberAddresses } from '../addresses.ts'
import type { ExecutedCommand } from '../applier.ts'
import type { StateMachine } from '../definition.ts'
import { machineV1Service } from '../machine-types.ts'
import { STATE_MACHINE_PORT } from '../port.ts'
import { messageWithHint } from '../refusal.ts'
import type { AppliedMachine } from './applied.ts'
import { Bootstrap } from './bootstrap.ts'
import { MemberEvents } from './events.ts'
import { GroupSearch } from './group-search.ts'
import { machineKind } from './kind.ts'
import { lastComparison } from './last-comparison.ts'
import { MachineLeader } from './leader.ts'
import type { Negotiation } from './negotiation.ts'
import { ownAddress } from './own-address.ts'
import { Peers } from './peers.ts'
import { QueryRunner } from './query-runner.ts'
import { MachineService, type MachineSupervisor, type ServedMember } from './service.ts'
import { Timekeeper } from './timekeeper.ts'
import type { StateMachineMemberOptions, StateMachineStatus } from './types.ts'

/** Interval of the periodic work, in ms. */
const TICK_MS = 100
/** Most concurrent requests of all clients. Most of them wait for the disk. */
const REQUESTS_MAX = 65_536

export interface MachineMemberOptions extends StateMachineMemberOptions {
  readonly disk: Disk
  /** Name of the member, which owns the directory. */
  readonly name: string
  /** The node's addresses, the preferred one first. They show which of `members` is this one. */
  readonly addresses?: readonly string[] | undefined
  /** The address to listen on; all by default. */
  readonly stackAddress?: string | undefined
  readonly segmentBytes?: number | undefined
  /** Addresses or names of the members that may call, if they differ from `members`. */
  readonly listed?: readonly string[] | undefined
  /** Where the user writes `from`, if not in the node's file. */
  readonly fromLocation?: string | undefined
  /** Called for each command that runs here, also when the log is replayed. */
  readonly onCommand?: ((command: ExecutedCommand) => void) | undefined
}

/** Log events begin with `machine.`, and their texts with the machine's name. */
export class MachineMember implements ServedMember {
  readonly time: Timekeeper
  readonly queryRunner: QueryRunner
  private readonly host: SocketHost
  private readonly machine: StateMachine
  private readonly supervisor: MachineSupervisor
  private readonly peers: Peers
  private readonly bootstrap: Bootstrap | null
  private readonly search: GroupSearch
  private readonly log: MemberEvents
  private readonly initialMemberCount: number
  private readonly electionMs: number
  private readonly tickTimer = new Timer(() => this.tick())
  private service: MachineService | null = null
  leader: MachineLeader | null = null
  private closing: Promise<void> | null = null

  private constructor(host: SocketHost, machine: StateMachine, options: MachineMemberOptions) {
    const { directory, members, port = STATE_MACHINE_PORT, electionMs = ELECTION_MS } = options
    const { disk, name, snapshotBytes, segmentBytes } = options
    const listed = members === undefined ? [] : parseMemberAddresses(members, port)
    const { address, own } = ownAddress(host, listed, { ...options, port })
    const peers = new Peers(host, electionMs)
    const settings = { disk, folder: directory, name, address, port, electionMs, snapshotBytes, segmentBytes }
    const found = (): Promise<void> => this.supervisor.membership.bootstrap()
    this.host = host
    this.machine = machine
    this.peers = peers
    this.queryRunner = new QueryRunner(host.runtime, machine, electionMs, error =>
      this.supervisor.report('error', 'endless-query', messageWithHint(error)),
    )
    this.time = new Timekeeper(host.runtime, {
      onTime: () => this.leader?.advance(),
      holdsCommands: () => this.isDraining || this.negotiation?.holdsCommands === true,
    })
    this.electionMs = electionMs
    this.initialMemberCount = listed.length
    this.bootstrap =
      members === undefined ? null : new Bootstrap({ machine: machine.name, listed, own, peers, found })
    const kind = machineKind(machine, host.runtime.clock, () => this.supervisor.state, {
      onCommand: options.onCommand,
      onApplied: () => this.advance(),
      onLeadership: (applied, leads) => this.onLeadership(applied, leads),
    })
    this.supervisor = new ReplicaSupervisor(host, kind, {
      ...settings,
      from: options.from,
      fromLocation: options.fromLocation,
      listed: options.listed ?? listed.map(one => one.address),
    })
    this.log = new MemberEvents(this.supervisor)
    this.search = new GroupSearch(this.bootstrap, this.supervisor, this.log)
  }

  /** Resolves when the member listens. It founds or joins its group later. */
  static async start(
    host: SocketHost,
    machine: StateMachine,
    options: MachineMemberOptions,
  ): Promise<MachineMember> {
    const member = new MachineMember(host, machine, options)
    const { supervisor } = member
    try {
      await supervisor.open()
      member.service = new MachineService(host.runtime, machine, supervisor, member)
      supervisor.serve(machineV1Service(member.service), {
        concurrency: REQUESTS_MAX,
        concurrencyPerConnection: REQUESTS_MAX,
      })
      await supervisor.listen(options.port ?? STATE_MACHINE_PORT, options.stackAddress)
    } catch (error) {
      await member.close()
      throw error
    }
    member.tick()
    return member
  }

  private onLeadership(applied: AppliedMachine, leads: boolean): void {
    const { host, machine, supervisor, peers, time, initialMemberCount: founders, electionMs } = this
    const raft = supervisor.replica?.log
    this.leader?.end()
    this.leader = null
    time.follow()
    if (!leads) peers.disconnect()
    if (!leads || raft === undefined) return
    const options = {
      runtime: host.runtime,
      name: machine.name,
      applied,
      raft,
      peers,
      time,
      queryRunner: this.queryRunner,
      founders,
      electionMs,
    }
    this.leader = new MachineLeader(options)
    time.lead(options)
    time.advance(applied.applier.nowMs)
    this.leader.advance()
  }

  private tick(): void {
    if (this.closing !== null) return
    const { clock, timers } = this.host.runtime
    const { state, membership, isWaiting } = this.supervisor
    timers.arm(this.tickTimer, after(clock.now(), milliseconds(TICK_MS)))
    if (isWaiting) this.search.tick()
    else if (state !== null && this.search.end()) this.peers.disconnect()
    // The founders get their votes sooner than the supervisor's own tick would give them.
    if (state?.isLeading && state.plain.applier.version === 0) membership.tick()
    this.time.readWallClock()
    if (state !== null) this.log.logFailures(state.plain.applier)
    this.advance()
  }

  private advance(): void {
    const applier = this.supervisor.state?.plain.applier
    if (applier === undefined) return
    this.log.logChanges(applier)
    this.time.advance(applier.nowMs)
    this.leader?.advance()
  }

  /** Accepts calls on one more port, as for `kernel: true`. */
  listen(port: number): Promise<void> {
    return this.supervisor.listen(port)
  }

  status(): StateMachineStatus {
    const { name, version, upgrade } = this.machine
    const { state, isWaiting } = this.supervisor
    const { hasLeader, isLeader } = this.leadership
    const applier = state?.plain.applier
    const isClosed = state === null || this.closing !== null
    return {
      name,
      version,
      runningVersion: applier?.version ?? 0,
      needsUpgrade: upgrade !== undefined && (applier?.version !== version || state!.needsSuperseded),
      role: isClosed ? 'closed' : isWaiting ? 'waiting' : isLeader ? 'leader' : 'follower',
      hasLeader: hasLeader && !isClosed,
      applied: state?.applied.index ?? 0,
      sessions: applier?.sessionCount ?? 0,
      fault: applier?.fault?.kind ?? null,
    }
  }

  health(): string | null {
    if (this.closing !== null) return 'it is closed'
    const applier = this.supervisor.state?.plain.applier
    const error = applier?.fault?.error ?? applier?.unsaveable
    if (error) return messageWithHint(error)
    const failed = applier?.failedUpgrade
    return this.bootstrapBlocker ?? this.supervisor.health() ?? (failed ? messageWithHint(failed) : null)
  }

  get bootstrapBlocker(): string | null {
    const { state, replica, isWaiting } = this.supervisor
    if (isWaiting) return this.bootstrap && `it is in no group yet: ${this.bootstrap.waitReason}`
    const applier = state?.plain.applier
    if (!state?.isLeading || applier?.version !== 0 || applier.fault !== null) return null
    const unresponsive = this.negotiation?.silent ?? []
    if (unresponsive.length > 0)
      return `its group is being founded, and waits for ${unresponsive.join(', ')} to answer`
    const votes = `${replica!.log.core.members.voters.length} of ${Math.max(1, this.initialMemberCount)}`
    return `its group is being founded, and ${votes} listed members have joined: start the others, or see their logs`
  }

  get isListed(): boolean {
    return this.bootstrap !== null
  }

  get canBootstrap(): boolean {
    return this.bootstrap?.canBootstrap === true
  }

  get negotiation(): Negotiation | null {
    return this.leader?.negotiation ?? null
  }

  get hasNoSuccessor(): boolean {
    return this.leader?.hasNoSuccessor === true
  }

  /** Null while the files are reopened. */
  members(): MembersReply | null {
    return this.supervisor.state === null ? null : this.supervisor.membership.members()
  }

  get leadership(): { readonly hasLeader: boolean; readonly isLeader: boolean } {
    return this.supervisor.leadership
  }

  get hasNoLeader(): boolean {
    return this.supervisor.problem === 'no-leader'
  }

  get isWaiting(): boolean {
    return this.supervisor.isWaiting
  }

  get isDiskFull(): boolean {
    return this.supervisor.isDiskFull
  }

  /** This member's copy of the user's state, for checks; undefined while it has none. */
  get state(): unknown {
    return this.supervisor.state?.plain.applier.state
  }

  get isDraining(): boolean {
    return this.closing !== null || this.leader?.isDraining === true
  }

  compareForStop(member: bigint): Promise<number> | number {
    return this.leader?.compareForStop(member) ?? 0
  }

  /** Saves the state, if commands have run since the last snapshot and a majority agrees in time. */
  close(): Promise<void> {
    return (this.closing ??= this.compareAndClose())
  }

  private async compareAndClose(): Promise<void> {
    const { host, supervisor, peers, electionMs } = this
    const compared = lastComparison({
      runtime: host.runtime,
      supervisor,
      peers,
      electionMs,
      leader: () => this.leader,
    })
    if (compared !== null) await compared
    this.stop()
    if (supervisor.state !== null) supervisor.state.savesAtClose = true
    await supervisor.close()
  }

  /** Stops as if the process had died. */
  abandon(): Promise<void> {
    this.stop()
    this.closing ??= Promise.resolve()
    return this.supervisor.abandon()
  }

  private stop(): void {
    this.host.runtime.timers.cancel(this.tickTimer)
    this.leader?.end()
    this.service?.backups.close()
    this.time.follow()
    this.peers.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
