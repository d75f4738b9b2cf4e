/** Puts the applier on the replication's log. A member makes a new one whenever it reopens its files. */
import type { StackError } from '../../../stack/base/errors.ts'
import type { PlainLog, PlainState } from '../../store/replication/replicated-state.ts'
import { Applier, type RanCommand, type TakenSnapshot } from '../applier.ts'
import type { StateMachine } from '../definition.ts'

export interface AppliedEntry {
  readonly index: number
  /** For each batch of calls in the entry. */
  readonly replies: readonly (readonly Uint8Array[])[]
}

export interface AppliedEvents {
  readonly onCommand?: ((command: RanCommand) => void) | undefined
  /** Called after each batch of entries. */
  onApplied(applied: AppliedMachine): void
  onLeads(applied: AppliedMachine, leads: boolean): void
}

export class AppliedMachine implements PlainState<AppliedEntry> {
  readonly applier: Applier
  readonly log: PlainLog<AppliedEntry>
  private readonly events: AppliedEvents
  /** A snapshot that is not written until a majority has agreed with its state. */
  private held: { readonly taken: TakenSnapshot; readonly decide: (mayWrite: boolean) => void } | null = null

  private constructor(applier: Applier, log: PlainLog<AppliedEntry>, events: AppliedEvents) {
    this.applier = applier
    this.log = log
    this.events = events
  }

  static async restore(
    machine: StateMachine,
    saved: AsyncIterable<Uint8Array> | null,
    log: PlainLog<AppliedEntry>,
    events: AppliedEvents,
  ): Promise<AppliedMachine> {
    const applier = new Applier(machine, events.onCommand)
    const reader = applier.snapshotReader()
    for await (const part of saved ?? []) reader.add(part)
    if (saved !== null) applier.restore(reader)
    return new AppliedMachine(applier, log, events)
  }

  /** Why this member must not serve; null if it may. */
  get fault(): StackError | null {
    return this.applier.fault?.error ?? null
  }

  get supersededUpTo(): number {
    return this.applier.supersededUpTo
  }

  apply(entry: Uint8Array, index: number): AppliedEntry {
    return { index, replies: this.applier.apply(index, entry) }
  }

  /** @throws StackError if the state cannot be saved */
  save(): Promise<Iterable<Uint8Array> | null> {
    if (this.fault !== null) return Promise.resolve(null)
    const taken = this.applier.snapshot()
    return new Promise(resolve => {
      this.held = { taken, decide: mayWrite => resolve(mayWrite ? taken.parts : null) }
      this.decideOnSnapshot()
    })
  }

  private decideOnSnapshot(): void {
    const { held, fault } = this
    if (held === null || (fault === null && !held.taken.isAgreed())) return
    this.held = null
    held.decide(fault === null)
  }

  stopSaving(): void {
    this.held?.decide(false)
    this.held = null
  }

  onApplied(): void {
    this.decideOnSnapshot()
    this.events.onApplied(this)
  }

  lead(): void {
    this.events.onLeads(this, true)
  }

  follow(): void {
    this.events.onLeads(this, false)
  }
}
