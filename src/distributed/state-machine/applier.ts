/**
 * Applies the log of a state machine to its state. It does no I/O, and no clock affects the state. A member drives it like this:
 *
 * 1. **Start.** Make an applier, and pass the parts of the last snapshot to `restore`. Pass each committed entry that
 *    is not about members to `apply`, in order. The leader does so too, and answers with the replies that it returns.
 * 2. **Lead.** A new leader first proposes `leadEntry(now, name, log.level, cluster)`, and again whenever the log's
 *    level rises. It keeps `capabilities` at what all members can run (member/negotiation.ts), and changes the version
 *    through `trialEntry` and `upgradeEntry` (member/upgrader.ts).
 * 3. **Call.** A client gets a session through `openEntry`, sends batches that go into `callsEntry`, and ends with
 *    `closeEntry`. For a query, confirm the leadership as for a read, and call `query`. At `schedule.dueMs`, propose a
 *    `callsEntry` without calls.
 * 4. **Compare.** A leader calls `checkpointEntry(now)` after it has applied entries and a few times a second, except
 *    during a comparison. If it gets an entry, it proposes it. Once that is applied at index `i`, it asks every voter,
 *    itself too, for `report(i)`, and asks again while the answer is null. When all have answered, or after an election
 *    timeout, it proposes `verdictEntry(reports, voterCount)`, unless that is null. A failed round needs no cleanup.
 * 5. **Stop.** Read `fault` after `restore` and `apply`. While it is set, log it, refuse calls and queries with it, and
 *    hand the leadership to a member without a fault if there is one. Go on applying, voting, reporting and comparing:
 *    a fault clears when a majority agrees with this member, unless it has contradicted one since its start.
 *    `unsaveable` is only logged and shown.
 * 6. **Save.** `snapshot` freezes the state at once, so commands may go on while the parts are written. Complete the file
 *    only when `isAgreed()` is true, and give it up on a fault. So no file holds a state that a majority did not have,
 *    and fixed code, or another member, can always start from the files. Save before a clean stop, after a comparison
 *    that `checkpointEntry(now, true)` starts, and when `progress.replayCost` has grown; never while it `isSkipping`.
 */
import { StackError } from '../../stack/base/errors.ts'
import { type Clock, ManualClock } from '../../stack/base/time.ts'
import { EXPIRED, hasReturned, refusalReply, unknownReply } from './calls.ts'
import { type Capabilities, commandNamesOf, commandRefusal, LOG_FORMAT } from './capabilities.ts'
import {
  type ComparisonProgress,
  computeVerdict,
  type SavedComparison,
  StateComparison,
} from './comparison.ts'
import type { StateMachine } from './definition.ts'
import {
  type CallBatch,
  type CommandCall,
  encodeCheckpoint,
  encodeVerdict,
  type MachineEntry,
  readEntry,
  type StateVerdict,
  type TriedUpgrade,
} from './entries.ts'
import { Executor } from './executor.ts'
import {
  endlessFault,
  type MachineFault,
  missingCommandFault,
  newerFormatFault,
  upgradeFault,
  versionFault,
} from './faults.ts'
import type { SavedSchedule, Schedule } from './schedule.ts'
import { type MachineSession, type SavedSessions, Sessions } from './sessions.ts'
import { MachineSnapshotReader, writeSnapshot } from './snapshot.ts'
import { frozenState, initialState, StateReader, unsaveableError } from './state.ts'
import { catchTimeout, TimedOutCall, timeLimitOf } from './time-limit.ts'
import type { SavedUndo } from './undo.ts'
import { migrateTo, trialError, tryUpgrade, type UpgradeTrial, versionChain } from './upgrade.ts'

export type { MachineFault }

export interface CapturedSnapshot {
  /** Each has at most 128 KiB, and is made when it is read. The first byte of each is below 255. */
  readonly parts: Iterable<Uint8Array>
  /** Whether a majority has agreed with this state, or with a later one. */
  isAgreed(): boolean
}

/** A command that ran, for a checker. `nowMs` and `seed` give its context again. A scheduled one has session 0. */
export interface ExecutedCommand {
  readonly index: number
  readonly session: number
  readonly number: number
  readonly name: string
  readonly argument: Uint8Array
  readonly nowMs: number
  readonly seed: number
  readonly reply: Uint8Array
}

/** What a snapshot holds besides the user's state. */
interface SnapshotHead {
  readonly name: string
  readonly version: number
  readonly cluster: bigint
  readonly nowMs: number
  readonly commandCount: number
  readonly supersededUpTo: number
  readonly sessions: SavedSessions
  readonly comparison: SavedComparison
  /** As in the last `leadEntry`. */
  readonly engine?: string
  /** Missing in format 1. */
  readonly capabilities?: Capabilities
  /** Missing in format 1. Its parts come before those of the state. */
  readonly schedule?: SavedSchedule
  readonly undo?: SavedUndo
}

/** Runs the commands of one entry, and returns the replies of each batch. */
type PausableCalls = Generator<void, Uint8Array[][]>

export class Applier {
  /** 0n until the first `leadEntry` is applied. */
  cluster = 0n
  /** The version that runs now; 0 until the first `leadEntry` is applied. */
  version = 0
  /** The format and the commands that all members support, as the log records them. */
  capabilities: Capabilities = { format: 1, commands: [] }
  /** The latest time in the log. */
  nowMs = 0
  /** The scheduled commands that have failed since the member last reset this. */
  failures: { readonly first: Pick<ExecutedCommand, 'index' | 'name' | 'reply'>; count: number } | null = null
  /** The last entry that migrated the state or cleared a fault. Later code may be unable to replay the log up to it. */
  supersededUpTo = 0
  /** This member's last migration of a copy, until the version changes. */
  trial: UpgradeTrial | null = null
  /** Set while that migration has failed. The member goes on serving. */
  failedUpgrade: StackError | null = null
  /** From this time on, {@link apply} pauses before a command. That changes no result. */
  pauseAt = Number.POSITIVE_INFINITY
  readonly machine: StateMachine
  private readonly executor: Executor
  private readonly onCommand: ((command: ExecutedCommand) => void) | undefined
  private readonly sessions = new Sessions()
  private comparison: StateComparison
  /** Set once this member cannot follow the log. */
  private halt: MachineFault | null = null
  /** The latest entry of the running {@link batch}; null outside one. */
  private batchIndex: number | null = null
  private readonly clock: Clock
  /** The rest of an entry that has paused. */
  private paused: PausableCalls | null = null

  /** @throws StackError `ERR_BAD_ARGUMENT` if the initial state cannot be made or saved */
  constructor(
    machine: StateMachine,
    onCommand?: (command: ExecutedCommand) => void,
    clock: Clock = new ManualClock(),
  ) {
    this.machine = machine
    this.onCommand = onCommand
    this.clock = clock
    this.executor = new Executor(machine, clock)
    this.comparison = new StateComparison(machine, last => this.executor.digest(last))
  }

  /** The definition of {@link version}. */
  get running(): StateMachine {
    return this.executor.running
  }

  get state(): unknown {
    return this.executor.state
  }

  get schedule(): Schedule {
    return this.executor.schedule
  }

  get commandCount(): number {
    return this.executor.commandCount
  }

  get unsaveable(): StackError | null {
    return this.executor.unsaveable
  }

  get fault(): MachineFault | null {
    return this.halt ?? this.comparison.fault
  }

  /** The format of the log at the last applied entry: see {@link LOG_FORMAT}. It never falls. */
  get format(): number {
    return this.capabilities.format
  }

  /** @returns null if this member lacks that version */
  definitionFor(version: number): StateMachine | null {
    return versionChain(this.machine).find(one => one.version === version) ?? null
  }

  private applyCapabilities({ format, commands }: Capabilities): void {
    if (format > LOG_FORMAT) this.halt = newerFormatFault(this.machine.name)
    else this.capabilities = { format: Math.max(format, this.format), commands }
    this.schedule.allow(this.capabilities.commands)
  }

  /** How far this member's state is compared, and what its replay would cost. */
  get progress(): ComparisonProgress {
    return this.comparison
  }

  /** Whether a majority has agreed with the present state. */
  get isAgreed(): boolean {
    return this.halt === null && this.comparison.agreementFromNow()()
  }

  /** Rises whenever a query may get another answer. */
  get changeCount(): number {
    return this.commandCount + this.version
  }

  get sessionCount(): number {
    return this.sessions.count
  }

  /** True if the last {@link apply} has paused. Call it again with the same entry, and make no snapshot until then. */
  get isPaused(): boolean {
    return this.paused !== null
  }

  /** @returns for a `callsEntry` that has ended, the replies of each batch, in the order of its calls; otherwise no batches */
  apply(index: number, bytes: Uint8Array): Uint8Array[][] {
    if (this.batchIndex !== null) return this.applyEntry((this.batchIndex = index), bytes)
    const replies = catchTimeout(() => this.applyEntry(index, bytes))
    if (!(replies instanceof TimedOutCall)) return replies
    this.halt = endlessFault(this.machine, replies, index)
    // Now it only refuses the calls.
    return this.applyEntry(index, bytes)
  }

  /** Lets the entries that `work` applies share the cost of the time limit. An endless command ends `work` there. */
  batch(work: () => void): void {
    this.batchIndex = 0
    try {
      const stopped = catchTimeout(work)
      if (stopped instanceof TimedOutCall) this.halt = endlessFault(this.machine, stopped, this.batchIndex)
    } finally {
      this.batchIndex = null
    }
  }

  private applyEntry(index: number, bytes: Uint8Array): Uint8Array[][] {
    if (this.paused !== null) return this.runCalls(this.paused, bytes)
    const entry = readEntry(bytes)
    if (entry === null) this.halt ??= newerFormatFault(this.machine.name)
    else if (this.halt === null) {
      this.nowMs = Math.max(this.nowMs, entry.nowMs)
      if (entry.kind === 'lead') this.comparison.loggedEngine = entry.engine
      this.sessions.advance(this.nowMs)
      if (entry.kind === 'calls') return this.runCalls(this.applyCalls(index, entry.batches), bytes)
      if (entry.kind === 'lead') this.applyLeadEntry(index, entry.name, entry.version, entry.cluster)
      else if (entry.kind === 'open') this.sessions.open(entry.session)
      else if (entry.kind === 'close') this.sessions.close(entry.session)
      else if (entry.kind === 'checkpoint') this.comparison.checkpoint(index, entry, this.nowMs)
      else if (entry.kind === 'capabilities') this.applyCapabilities(entry)
      else if (entry.kind === 'trial') this.tryVersion(entry.version)
      else if (entry.kind === 'upgrade') this.upgrade(index, entry)
      else this.applyVerdict(index, entry)
    }
    return this.unknownReplies(entry)
  }

  private runCalls(calls: PausableCalls, bytes: Uint8Array): Uint8Array[][] {
    // An endless command ends the entry.
    this.paused = null
    const { done, value: replies } = this.executor.timed(() => calls.next())
    if (done) return this.fault === null ? replies : this.unknownReplies(readEntry(bytes))
    this.paused = calls
    return []
  }

  private unknownReplies(entry: MachineEntry | null): Uint8Array[][] {
    if (entry?.kind !== 'calls') return []
    // The other members may have run these calls, with other results.
    const reply = unknownReply(this.fault!.error)
    return entry.batches.map(({ calls }) => calls.map(() => reply))
  }

  private applyVerdict(index: number, verdict: StateVerdict): void {
    const hadFault = this.fault !== null
    this.comparison.applyVerdict(verdict)
    if (hadFault && this.fault === null) this.supersededUpTo = index
  }

  private *applyCalls(index: number, batches: readonly CallBatch[]): PausableCalls {
    if (this.schedule.dueMs <= this.nowMs)
      for (const command of this.schedule.due(this.nowMs)) {
        if (this.clock.now() >= this.pauseAt) yield
        this.runDue(index, command)
      }
    const replies: Uint8Array[][] = []
    for (const batch of batches) {
      const session = this.sessions.resume(batch.session, batch.firstOpen)
      const own = new Array<Uint8Array>(batch.calls.length)
      for (let at = 0; at < own.length; at++) {
        if (this.clock.now() >= this.pauseAt) yield
        own[at] = session === null ? EXPIRED : this.replyTo(index, batch, session, batch.calls[at]!)
      }
      replies.push(own)
    }
    return replies
  }

  private replyTo(index: number, batch: CallBatch, session: MachineSession, call: CommandCall): Uint8Array {
    const known = this.sessions.replyTo(session, call.number)
    if (known !== null) return known
    // A refusal is kept too. Otherwise a delayed copy of a refused call could run after an upgrade.
    const reply =
      this.versionRefusal(batch.version) ??
      this.commandRefusal(index, call.name) ??
      this.run(index, batch.session, call)
    this.sessions.cacheReply(session, call.number, reply)
    return reply
  }

  /** Halts this member if the others run a command that it lacks. @returns null if the command is to run */
  private commandRefusal(index: number, name: string): Uint8Array | null {
    if (this.format === 1) return null
    if (!this.capabilities.commands.includes(name)) return refusalReply(commandRefusal(this.running, name))
    if (!Object.hasOwn(this.running.commands, name))
      this.halt ??= missingCommandFault(this.running, { name, index })
    return this.halt && unknownReply(this.halt.error)
  }

  private runDue(index: number, command: CommandCall): void {
    const reply = this.commandRefusal(index, command.name) ?? this.run(index, 0, command)
    if (!hasReturned(reply))
      (this.failures ??= { first: { index, name: command.name, reply }, count: 0 }).count++
  }

  private run(index: number, session: number, call: CommandCall): Uint8Array {
    const { number, name, argument } = call
    const { nowMs } = this
    if (this.trial !== null) this.trial.state = undefined
    const { seed, reply, hash, writeCount } = this.executor.run(call, nowMs, this.format)
    this.comparison.recordCommand({ name, index }, hash, argument.length, writeCount)
    this.onCommand?.({ index, session, number, name, argument, nowMs, seed, reply })
    return reply
  }

  /**
   * @param version - of the client's definition
   * @param limitMs - holds within `catchTimeout`
   * @returns a reply for `readReply`
   */
  query(
    name: string,
    argument: Uint8Array,
    version: number,
    limitMs = timeLimitOf(this.machine, 'query'),
  ): Uint8Array {
    const refusal = this.fault === null ? this.versionRefusal(version) : refusalReply(this.fault.error)
    if (refusal !== null) return refusal
    if (Object.hasOwn(this.running.queries, name)) this.comparison.recordQuery(name)
    return this.executor.query(name, argument, limitMs)
  }

  /** An older definition would take a newer client's arguments for something else. */
  private versionRefusal(clientVersion: number): Uint8Array | null {
    if (clientVersion <= this.version) return null
    const { name } = this.machine
    if (this.version === 0)
      return refusalReply(new StackError('ERR_BUSY', `the state machine ${name} has not started yet`))
    return refusalReply(
      new StackError(
        'ERR_NOT_SUPPORTED',
        `the state machine ${name} runs version ${this.version}, and this client has version ${clientVersion}`,
        { hint: 'upgrade all members before their clients' },
      ),
    )
  }

  private applyLeadEntry(index: number, name: string, version: number, cluster: bigint): void {
    this.comparison.requestCheck()
    if (version <= this.version) return
    const target = this.requireDefinition(name, version)
    if (target === null) return
    const isNew = this.version === 0
    const trialState = this.trial?.version === version ? this.trial.state : undefined
    let { state } = this
    try {
      if (!isNew) state = trialState ?? migrateTo(target, this.version, state)
      else if (target !== this.machine) state = initialState(target)
    } catch (error) {
      this.halt = upgradeFault(target, error)
      return
    }
    this.trial = this.failedUpgrade = null
    if (!isNew) this.supersededUpTo = index
    if (!isNew && this.format > 1)
      this.applyCapabilities({ format: this.format, commands: commandNamesOf(target) })
    this.adopt(target, state, isNew ? cluster : this.cluster)
    this.comparison.recordReplacement({ name: isNew ? 'initial' : 'upgrade.migrate', index })
  }

  private tryVersion(version: number): void {
    const { trial, running, commandCount } = this
    const target = version > this.version ? this.definitionFor(version) : null
    if (target === null || (trial?.version === version && trial.commandCount === commandCount)) return
    this.trial = tryUpgrade(running, target, this.state, commandCount, this.schedule.names)
    this.failedUpgrade = this.trial.failure === null ? null : trialError(running, this.trial)
  }

  private upgrade(index: number, { version, commandCount, commands }: TriedUpgrade): void {
    if (commandCount !== this.commandCount || version <= this.version) return
    this.applyLeadEntry(index, this.running.name, version, this.cluster)
    this.applyCapabilities({ format: this.format, commands })
  }

  /** Halts this member if it lacks the definition. */
  private requireDefinition(name: string, version: number): StateMachine | null {
    const found = versionChain(this.machine).find(one => one.name === name && one.version === version)
    if (found === undefined) this.halt = versionFault(this.machine, name, version)
    return found ?? null
  }

  private adopt(running: StateMachine, state: unknown, cluster: bigint, undo?: SavedUndo): void {
    this.executor.adopt(running, state, cluster, undo)
    this.version = running.version
    this.cluster = cluster
  }

  /** @returns the entry that starts a comparison; null if none is due */
  checkpointEntry(nowMs: number, isForced = false): Uint8Array | null {
    if (this.halt !== null) return null
    const checkpoint = isForced ? this.comparison.begin(nowMs, true) : this.comparison.dueCheckpoint(nowMs)
    return checkpoint && encodeCheckpoint(nowMs, checkpoint)
  }

  /** @returns null unless `index` is the last checkpoint that this member has applied */
  report(index: number): Uint8Array | null {
    return this.halt === null ? this.comparison.report(index) : null
  }

  /** @returns null if too few members have reported, and they agree */
  verdictEntry(reports: readonly Uint8Array[], voterCount: number): Uint8Array | null {
    const verdict = computeVerdict(reports, voterCount)
    return verdict && encodeVerdict(verdict)
  }

  /** @throws StackError `fault.error`, `unsaveable` */
  snapshot(): CapturedSnapshot {
    if (this.fault !== null) throw this.fault.error
    const { version, cluster, nowMs, commandCount, running } = this
    const scheduled = this.schedule.save()
    const head: SnapshotHead = {
      name: running.name,
      version,
      cluster,
      nowMs,
      commandCount,
      supersededUpTo: this.supersededUpTo,
      sessions: this.sessions.save(),
      comparison: this.comparison.save(),
      ...(this.comparison.loggedEngine !== null && { engine: this.comparison.loggedEngine }),
      ...(this.format > 1 && {
        capabilities: this.capabilities,
        undo: this.executor.savedUndo,
        schedule: scheduled.head,
      }),
    }
    try {
      const parts = writeSnapshot(
        head,
        version === 0 ? [] : frozenState(running, this.state),
        this.format,
        scheduled.parts,
      )
      return { parts, isAgreed: this.comparison.agreementFromNow() }
    } catch (error) {
      this.executor.unsaveable ??= unsaveableError(running, error, '')
      throw this.executor.unsaveable
    }
  }

  /** Takes the parts of a snapshot as they come. Pass it to `restore` then. */
  snapshotReader(): MachineSnapshotReader<SnapshotHead> {
    return new MachineSnapshotReader(
      ({ name, version }) => {
        const definition = versionChain(this.machine).find(
          one => one.name === name && one.version === version,
        )
        return definition ? new StateReader(definition) : null
      },
      ({ schedule }, part) => schedule !== undefined && this.schedule.restore(schedule, part),
    )
  }

  /** Goes on in the log of another group, whose entry `index` has loaded this state from a backup. */
  takeOver(former: Applier, index: number, skippedSeeds: number): void {
    this.applyCapabilities(former.capabilities)
    this.executor.commandCount += skippedSeeds
    this.supersededUpTo = index
    for (const { id } of this.sessions.save()) this.sessions.close(id)
    this.comparison = new StateComparison(this.machine, last => this.executor.digest(last))
    this.comparison.ownEngine = former.comparison.ownEngine
    this.comparison.loggedEngine = former.comparison.loggedEngine
    this.comparison.recordReplacement({ name: 'the backup', index })
  }

  /** Call it once, before `apply`. @throws StackError `ERR_MODULE_FAULT` if the user's `snapshot.restore` fails */
  restore(saved: Iterable<Uint8Array> | MachineSnapshotReader<SnapshotHead>): void {
    const reader = saved instanceof MachineSnapshotReader ? saved : this.snapshotReader()
    if (!(saved instanceof MachineSnapshotReader)) for (const part of saved) reader.add(part)
    const snapshot = reader.end()
    if (snapshot === null) {
      this.halt = newerFormatFault(this.machine.name)
      return
    }
    const { head } = snapshot
    if (head.capabilities !== undefined) this.applyCapabilities(head.capabilities)
    if (this.halt !== null) return
    if (head.version > 0) {
      const running = this.requireDefinition(head.name, head.version)
      if (running === null) return
      this.adopt(running, snapshot.state!.end(), head.cluster, head.undo)
    }
    this.nowMs = head.nowMs
    this.executor.commandCount = head.commandCount
    this.schedule.lastNumber = head.schedule?.lastNumber ?? 0
    this.supersededUpTo = head.supersededUpTo
    this.sessions.restore(head.sessions, head.nowMs)
    this.comparison.restore(head.comparison)
    this.comparison.loggedEngine = head.engine ?? null
  }
}
