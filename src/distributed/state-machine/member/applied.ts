/** Puts the applier on the replication's log. A member makes a new one whenever it reopens its files. */
import type { StackError } from '../../../stack/base/errors.ts'
import { type Clock, milliseconds } from '../../../stack/base/time.ts'
import { ENGINE } from '../../host/engine.ts'
import type { PlainLog, PlainState } from '../../store/replication/replicated-state.ts'
import { Applier, type CapturedSnapshot, type ExecutedCommand } from '../applier.ts'
import { BackupLoading, LOAD_MARK, type LoadRefusal } from '../backup/loading.ts'
import type { StateMachine } from '../definition.ts'
import { kindOf } from '../entries.ts'
import { lookAhead } from '../look-ahead.ts'

/** Reading an entry takes about as long as restoring this many bytes of state. */
const ENTRY_COST_BYTES = 32
/** Commands run for this long at once. One entry may hold a thousand slow ones, and the member must go on answering. */
const SLICE_TIME = milliseconds(4)

export interface AppliedEntry {
  readonly index: number
  /** For each batch of calls in the entry. */
  readonly replies: readonly (readonly Uint8Array[])[]
  /** For an entry that loads a backup. */
  readonly refusal?: LoadRefusal | null
}

export interface AppliedEvents {
  readonly onCommand?: ((command: ExecutedCommand) => void) | undefined
  /** Called after each batch of entries. */
  onApplied(applied: AppliedMachine): void
  onLeadership(applied: AppliedMachine, leads: boolean): void
}

export class AppliedMachine implements PlainState<AppliedEntry> {
  /** A backup that is loaded replaces it. */
  applier: Applier
  readonly newApplier: () => Applier
  readonly log: PlainLog<AppliedEntry>
  readonly loading = new BackupLoading(this)
  private readonly events: AppliedEvents
  private readonly clock: Clock
  /** When the running slice of commands ends; null between two slices. */
  private sliceEnd: number | null = null
  private isReplaced = false
  /** A snapshot that is not written until a majority has agreed with its state. */
  private pendingSnapshot: {
    readonly snapshot: CapturedSnapshot
    readonly decide: (mayWrite: boolean) => void
  } | null = null

  private isStopping = false
  private entryCount = 0
  /** The last entry that was looked at ahead of its turn. */
  private scannedUpTo = 0
  private lastTrial = 0

  private constructor(
    newApplier: () => Applier,
    log: PlainLog<AppliedEntry>,
    events: AppliedEvents,
    clock: Clock,
  ) {
    this.applier = newApplier()
    this.newApplier = newApplier
    this.log = log
    this.events = events
    this.clock = clock
  }

  static async restore(
    machine: StateMachine,
    saved: AsyncIterable<Uint8Array> | null,
    log: PlainLog<AppliedEntry>,
    events: AppliedEvents,
    clock: Clock,
  ): Promise<AppliedMachine> {
    const newApplier = (): Applier => {
      const applier = new Applier(machine, events.onCommand, clock)
      applier.progress.ownEngine = ENGINE
      return applier
    }
    const applied = new AppliedMachine(newApplier, log, events, clock)
    const { applier } = applied
    const reader = applier.snapshotReader()
    for await (const part of saved ?? []) reader.add(part)
    if (saved !== null) applier.restore(reader)
    return applied
  }

  /** Why this member must not serve; null if it may. */
  get fault(): StackError | null {
    return this.applier.fault?.error ?? null
  }

  get supersededUpTo(): number {
    return this.applier.supersededUpTo
  }

  get changedAt(): number {
    return Math.max(this.applier.progress.lastCommandIndex, this.supersededUpTo)
  }

  get replayCost(): number {
    return this.entryCount * ENTRY_COST_BYTES + this.applier.progress.replayCost
  }

  get isCatchingUp(): boolean {
    return this.applier.progress.isSkipping
  }

  get isPaused(): boolean {
    return this.applier.isPaused
  }

  apply(entry: Uint8Array, index: number): AppliedEntry {
    const { log, applier } = this
    if (!applier.isPaused) this.entryCount++
    if (index > this.scannedUpTo && !log.isLeading) {
      this.scannedUpTo = log.committedIndex
      const ahead = lookAhead(log.commandAt, index, this.scannedUpTo)
      this.applier.progress.skipDigestsBefore(ahead.agreedCheckpoint)
      this.lastTrial = ahead.lastTrial
    }
    if (index < this.lastTrial && kindOf(entry) === 'trial') return { index, replies: [] }
    if (entry[0] === LOAD_MARK) return { index, replies: [], refusal: this.loading.apply(index, entry) }
    applier.pauseAt = this.sliceEnd ??= this.clock.now() + SLICE_TIME
    const replies = applier.apply(index, entry)
    if (applier.isPaused) this.sliceEnd = null
    return { index, replies }
  }

  batch(work: () => void): void {
    this.applier.batch(work)
  }

  replaceApplier(applier: Applier): void {
    this.dropSnapshot()
    this.applier = applier
    this.isReplaced = true
  }

  /** @throws StackError if the state cannot be saved */
  save(): Promise<Iterable<Uint8Array> | null> {
    if (this.fault !== null || this.isCatchingUp || (this.isStopping && !this.applier.isAgreed))
      return Promise.resolve(null)
    if (this.loading.isInProgress) return Promise.resolve(null)
    const snapshot = this.applier.snapshot()
    return new Promise(resolve => {
      this.pendingSnapshot = { snapshot, decide: mayWrite => resolve(mayWrite ? snapshot.parts : null) }
      this.decideOnSnapshot()
    })
  }

  private decideOnSnapshot(): void {
    const { pendingSnapshot: held, fault } = this
    if (held === null || (fault === null && !held.snapshot.isAgreed())) return
    this.pendingSnapshot = null
    held.decide(fault === null)
  }

  stopSaving(): void {
    this.isStopping = true
    this.dropSnapshot()
  }

  private dropSnapshot(): void {
    this.pendingSnapshot?.decide(false)
    this.pendingSnapshot = null
  }

  onApplied(): void {
    this.sliceEnd = null
    // What the leader has announced and scheduled was for the former state.
    if (this.isReplaced && this.log.isLeading) this.lead()
    this.isReplaced = false
    this.decideOnSnapshot()
    this.events.onApplied(this)
  }

  lead(): void {
    this.events.onLeadership(this, true)
  }

  follow(): void {
    this.events.onLeadership(this, false)
  }
}
