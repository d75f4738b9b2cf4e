/** Runs a `PlainState` on a log. It owns the group's id and the members in a snapshot, so the state sees neither. */
import { assert } from '../../../stack/base/errors.ts'
import type { Finding } from '../journal/cases.ts'
import type { CommandLog } from '../journal/command-log.ts'
import { refuseIf, StoreRefusal } from '../protocol/refusal.ts'
import { RECORD_MARK, readRecord, writeRecord } from './group-record.ts'
import { COMMAND_BYTES_MAX, type Proposal, Proposals, refuseNotLeader } from './proposals.ts'
import { randomId } from './random-id.ts'
import type { PlainLog, PlainState, ReplicatedState, StateOptions } from './replicated-state.ts'
import type { Pause } from './scrubber.ts'
import { type CapturedState, Snapshotter } from './snapshots.ts'

export type ResultOf<State extends PlainState<unknown>> = ReturnType<State['apply']>

interface LocalProposal extends Proposal {
  readonly command: Uint8Array
  readonly resolve: (result: unknown) => void
}

interface Applier {
  /** @returns {@link SKIPPED} if the command had no effect here */
  run(command: Uint8Array, index: number): unknown
  batch(work: () => void): void
  afterBatch(bytes: number): void
  cost(): number
  isPaused(): boolean
}

const SKIPPED = Symbol('skipped')

class PlainProposals extends Proposals<LocalProposal> {
  private readonly applier: Applier

  constructor(log: CommandLog, applier: Applier) {
    super(log, log.journal.snapshot?.index ?? 0)
    this.applier = applier
  }

  propose(command: Uint8Array): Promise<unknown> {
    const index = this.appendToLog(command)
    this.log.decide()
    return new Promise((resolve, reject) =>
      this.addPending({ index, command, resolve, reject }, command.length),
    )
  }

  protected override get cost(): number {
    return this.applier.cost()
  }

  override get isPaused(): boolean {
    return this.applier.isPaused()
  }

  protected override batchRemote(work: () => void): void {
    this.applier.batch(work)
  }

  protected applyLocal({ index, command, resolve, reject }: LocalProposal): void {
    const result = this.applier.run(command, index)
    // The other members apply it.
    if (result === SKIPPED) reject(new StoreRefusal('leader-lost'))
    else if (!this.isPaused) resolve(result)
  }

  protected applyRemote(command: Uint8Array, index: number): void {
    this.applier.run(command, index)
  }

  protected afterBatch(bytes: number): void {
    this.applier.afterBatch(bytes)
  }
}

export interface PlainParts<State> {
  readonly plain: State
  readonly identity: string
  /** From the snapshot; 0 without one. */
  readonly cluster: bigint
  readonly savedBytes: number
  readonly onDistrust: (reason: string) => void
}

export class PlainReplica<State extends PlainState<unknown>>
  implements ReplicatedState, PlainLog<ResultOf<State>>
{
  readonly plain: State
  cluster: bigint
  isLeading = false
  leadership = 0
  distrust: string | null = null
  private readonly log: CommandLog
  private readonly options: StateOptions
  private readonly parts: PlainParts<State>
  private readonly proposals: PlainProposals
  private readonly snapshots: Snapshotter
  private isEnded = false
  private isAbandoned = false
  /** Whether {@link close} calls {@link saveChanges}. Set it for a clean stop. */
  savesAtClose = false
  /** The state's `supersededUpTo` when it was last acted on. */
  private superseded = 0
  /** A snapshot waits here for the rest of a paused command. */
  private pause: PromiseWithResolvers<void> | null = null

  constructor(log: CommandLog, options: StateOptions, parts: PlainParts<State>) {
    this.plain = parts.plain
    this.cluster = parts.cluster
    this.log = log
    this.options = options
    this.parts = parts
    this.proposals = new PlainProposals(log, {
      run: (command, index) => this.run(command, index),
      batch: work => (this.plain.batch ? this.plain.batch(work) : work()),
      afterBatch: bytes => this.afterBatch(bytes),
      cost: () => this.plain.replayCost ?? 0,
      isPaused: () => this.distrust === null && this.plain.isPaused === true,
    })
    this.snapshots = new Snapshotter(
      {
        log,
        savedBytes: parts.savedBytes,
        applied: () => this.proposals.applied,
        paused: () =>
          this.proposals.isPaused && !this.isEnded ? (this.pause ??= Promise.withResolvers()).promise : null,
        take: members => (this.distrust === null && this.maySave ? this.captureSnapshot(members) : null),
        replayCost: () => this.plain.replayCost ?? 0,
        touch: () => (this.isLeading ? this.proposals.propose(this.encodeRecord(null)) : null),
      },
      options,
    )
  }

  private get maySave(): boolean {
    return !this.proposals.isPaused && (!this.isEnded || (this.savesAtClose && !this.isAbandoned))
  }

  private endPause(): void {
    this.pause?.resolve()
    this.pause = null
  }

  private inBackground(done: Promise<void>): Promise<void> {
    return done.catch(this.options.onUpkeepFailed ?? (() => {}))
  }

  get committedIndex(): number {
    return this.log.committedIndex
  }

  commandAt(index: number): Uint8Array | null {
    return this.log.commandAt(index)
  }

  get findings(): readonly Finding[] {
    return this.log.journal.findings
  }

  get applied(): { readonly index: number } {
    return { index: this.proposals.applied }
  }

  get level(): number {
    return this.log.level
  }

  propose(command: Uint8Array): Promise<ResultOf<State>> {
    assert(command[0]! < RECORD_MARK, 'a command begins with a byte below 254')
    refuseIf(command.length > COMMAND_BYTES_MAX, 'txn-too-long')
    refuseIf(!this.isLeading, 'not-leader')
    return this.proposals.propose(command) as Promise<ResultOf<State>>
  }

  confirm(): Promise<void> | null {
    if (!this.isLeading) return Promise.reject(new StoreRefusal('not-leader'))
    return (
      this.log.confirm()?.then(() => refuseIf(this.distrust !== null, 'not-leader'), refuseNotLeader) ?? null
    )
  }

  announceCommit(): void {
    this.log.announceCommit()
  }

  /** From now on, no command is applied or answered, and no snapshot is made. */
  stopTrusting(reason: string): void {
    if (this.distrust !== null) return
    this.distrust = reason
    this.stopServing()
    this.parts.onDistrust(reason)
  }

  apply(): number {
    return this.proposals.apply()
  }

  private run(command: Uint8Array, index: number): unknown {
    if (this.distrust !== null) return SKIPPED
    try {
      return command[0] === RECORD_MARK ? this.applyRecord(command) : this.plain.apply(command, index)
    } catch (error) {
      this.stopTrusting(`entry ${index} cannot be applied: ${error instanceof Error ? error.message : error}`)
      return SKIPPED
    }
  }

  private applyRecord(command: Uint8Array): void {
    const { cluster, identity } = readRecord(command)!
    const own = this.parts.identity
    if (identity !== own)
      this.stopTrusting(`its group runs ${identity}, and this member runs ${own}: remove it`)
    this.cluster ||= cluster
  }

  private afterBatch(bytes: number): void {
    this.endPause()
    if (this.isEnded || this.distrust !== null) return
    this.plain.onApplied?.()
    this.snapshots.countLogged(bytes)
    if (this.plain.isCatchingUp) return
    this.snapshots.snapshotIfDue()
    this.supersede()
  }

  /** Whether a restart would replay entries that the state has superseded. */
  get needsSuperseded(): boolean {
    return (this.plain.supersededUpTo ?? 0) > (this.log.journal.snapshot?.index ?? 0)
  }

  private supersede(): void {
    const { supersededUpTo = 0 } = this.plain
    if (supersededUpTo === this.superseded) return
    this.superseded = supersededUpTo
    void this.inBackground(this.snapshots.supersede(supersededUpTo))
  }

  private async captureSnapshot(members: Uint8Array | null): Promise<CapturedState | null> {
    const head = this.encodeRecord(members)
    const parts = await this.plain.save()
    return parts && { parts: withHead(head, parts) }
  }

  private encodeRecord(members: Uint8Array | null, cluster = this.cluster): Uint8Array {
    return writeRecord({ cluster, identity: this.parts.identity, members })
  }

  async lead(): Promise<void> {
    this.leadership++
    if (this.distrust !== null) return
    this.isLeading = true
    // The record is appended first, so it precedes every command.
    const bootstrapped =
      this.cluster === 0n
        ? this.proposals.propose(this.encodeRecord(null, randomId(this.options.random)))
        : null
    bootstrapped?.catch(() => {})
    try {
      this.plain.lead?.()
    } catch (error) {
      this.stopTrusting(`it cannot begin to lead: ${error instanceof Error ? error.message : error}`)
    }
  }

  follow(): void {
    this.proposals.fail(new StoreRefusal('leader-lost'))
    this.stopServing()
  }

  private stopServing(): void {
    if (!this.isLeading) return
    this.isLeading = false
    this.plain.follow?.()
  }

  /** Makes a snapshot now. */
  save(): Promise<void> {
    return this.snapshots.save()
  }

  /** Whether a restart would replay the state's `changedAt`. */
  get hasChanges(): boolean {
    return (this.plain.changedAt ?? 0) > (this.log.journal.snapshot?.index ?? 0)
  }

  /** Makes a snapshot if {@link hasChanges}. A failure is reported, and not thrown: the log has everything. */
  saveChanges(): Promise<void> {
    return this.inBackground(this.snapshots.save(() => this.hasChanges))
  }

  scrub(pause: Pause): Promise<void> {
    return this.snapshots.scrub(pause)
  }

  abandon(): Promise<void> {
    this.isEnded = this.isAbandoned = true
    this.endPause()
    const released = this.log.abandon()
    this.plain.end?.()
    return released
  }

  async close(): Promise<void> {
    this.isEnded = true
    this.endPause()
    this.plain.stopSaving?.()
    if (this.savesAtClose) void this.saveChanges()
    await this.snapshots.end()
    await this.log.close().finally(() => this.plain.end?.())
  }
}

function* withHead(head: Uint8Array, parts: Iterable<Uint8Array>): Generator<Uint8Array> {
  yield head
  yield* parts
}
