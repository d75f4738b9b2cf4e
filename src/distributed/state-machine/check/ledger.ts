/**
 * Wraps a machine so that its replicated state also lists the commands that made it, each with its time and its random
 * numbers. The list lets the check run the same commands again on a single copy, and shows which were lost or doubled.
 */
import { createHash } from 'node:crypto'
import { defineStateMachine, type StateMachine, type StateMachineContext } from '../definition.ts'
import { TIME_LIMIT_MS, UNDONE_BYTES_MAX } from '../limits.ts'
import type { ScheduleRequest } from '../schedule.ts'
import { sizeWithin } from '../state.ts'
import { Table } from '../table/table.ts'
import { running } from '../table/transaction.ts'
import { Mistake } from './mistake.ts'
import { type CallerOutcome, type ContextInputs, type Subject, ZERO_INPUTS } from './subject.ts'
import type { SubjectVersions, VersionedCall, VersionedState } from './versions.ts'

/** A call with a number that no other call of the run has. */
export interface NumberedCall extends VersionedCall {
  readonly id: number
}

export interface LedgerLine extends ContextInputs {
  readonly id: number
}

/** A scheduled command that has run. */
export interface ScheduledLine extends ContextInputs {
  /** Counts the scheduled commands, from 1. */
  readonly number: number
  /** Number of the clients' commands that had run before. */
  readonly position: number
}

export interface LedgerPosition {
  /** Number of the clients' commands that had run before, and of the scheduled ones. */
  readonly position: number
  readonly scheduledCount: number
}

export interface LedgerReply extends LedgerPosition {
  readonly isMigrated: boolean
  /** Whether the alarm has rung. It changes every answer, and so ends every wait. */
  readonly hasRung: boolean
  readonly outcome: CallerOutcome
}

export interface FinalLedger {
  readonly ledger: readonly LedgerLine[]
  readonly scheduled: readonly ScheduledLine[]
  readonly migratedAt: LedgerPosition | null
  readonly digest: string
}

interface LedgeredState extends VersionedState {
  readonly ledger: Table<number, LedgerLine>
  readonly scheduled: Table<number, ScheduledLine>
  /** The number of the last command that was scheduled. */
  lastNumber: number
  readonly migratedAt: LedgerPosition | null
  hasRung: boolean
  /** Whether the user's state has always been so small that a member surely undoes a change of it. */
  isSmall: boolean
}

/** The ways to run one of the user's commands. Only later code has `added`; `doomed` throws afterwards. */
export type LedgerCommand = 'run' | 'added' | 'doomed'

/** The code of the error that `doomed` throws. */
export const INJECTED_FAILURE_CODE = 'DOOMED'

const ALARM_MS = 200

/** Most commands that one run schedules. A command that schedules itself would otherwise overfill the ledger. */
const SCHEDULED_PER_RUN_MAX = 500

/** @returns the requests that a run still takes, when it has scheduled `count` commands */
export const acceptedRequests = (requests: readonly ScheduleRequest[], count: number): ScheduleRequest[] =>
  requests.slice(0, SCHEDULED_PER_RUN_MAX - count)

const contextInputs = ({ nowMs, random }: StateMachineContext): ContextInputs => ({
  nowMs,
  seed: Math.floor(random() * 2 ** 32),
})

const positionOf = ({ ledger, scheduled }: LedgeredState): LedgerPosition => ({
  position: ledger.size,
  scheduledCount: scheduled.size,
})

export function hashState(subject: Subject, state: unknown): string {
  const hash = createHash('sha256')
  for (const part of subject.save(state, 'at the end')) hash.update(part)
  return hash.digest('hex')
}

export class LedgeredMachine {
  /** The code that members run in turn: the first, the same with the command `added`, and the next version. */
  readonly releases: readonly [StateMachine, StateMachine, StateMachine]
  /** The user's state on the member that ran a command last. */
  latest: VersionedState
  private readonly versions: SubjectVersions
  private firstMistake: Mistake | null = null
  /** The call that runs. It stays here if its member has stopped it. */
  private unfinished: VersionedCall | null = null

  constructor(versions: SubjectVersions) {
    this.versions = versions
    this.latest = versions.initial()
    const first = this.buildDefinition(versions.first)
    const commands = { ...first.commands, added: first.commands.run }
    const extended = defineStateMachine({ ...first, commands })
    const migrate = (own: LedgeredState): LedgeredState => {
      const next = this.recordingMistakes(() => versions.migrate(own))
      return { ...own, ...next, migratedAt: positionOf(own), isSmall: own.isSmall && this.isSmall(next) }
    }
    const upgrade = { from: extended, migrate }
    const last = defineStateMachine({ ...this.buildDefinition(versions.last), version: 2, commands, upgrade })
    this.releases = [defineStateMachine(first), extended, last]
  }

  private buildDefinition(subject: Subject) {
    const command = (own: LedgeredState, call: NumberedCall, context: StateMachineContext): LedgerReply => {
      const inputs = contextInputs(context)
      const reply = this.run(own, call, inputs, context)
      own.ledger.set(own.ledger.size, { id: call.id, ...inputs })
      return reply
    }
    const commands = {
      run: command,
      doomed(own: LedgeredState, call: NumberedCall, context: StateMachineContext): never {
        if (own.isSmall) command(own, call, context)
        else own.ledger.set(own.ledger.size, { id: call.id, ...contextInputs(context) })
        throw Object.assign(new Error('the check throws after this command'), { code: INJECTED_FAILURE_CODE })
      },
      due: (own: LedgeredState, call: NumberedCall, context: StateMachineContext): void => {
        const inputs = contextInputs(context)
        this.run(own, { ...call, version: own.version }, inputs, context)
        own.scheduled.set(own.scheduled.size, { number: call.id, position: own.ledger.size, ...inputs })
      },
      setAlarm: (_own: LedgeredState, _: undefined, { schedule }: StateMachineContext): void =>
        schedule('ring', undefined, { afterMs: ALARM_MS }),
      ring: (own: LedgeredState): boolean => (own.hasRung = true),
    }
    const queries = {
      ask: (own: LedgeredState, call: VersionedCall): LedgerReply =>
        this.reply(own, call, ZERO_INPUTS).answer,
      hasRung: (own: LedgeredState): boolean => own.hasRung,
      closing: ({ ledger, scheduled, migratedAt, state }: LedgeredState): FinalLedger => ({
        ledger: [...ledger.values()],
        scheduled: [...scheduled.values()],
        migratedAt,
        digest: this.recordingMistakes(() => hashState(subject, state)),
      }),
    }
    const snapshot = {
      save: ({ state, ledger, scheduled, ...rest }: LedgeredState) => [
        Buffer.from(JSON.stringify([[...ledger], [...scheduled], rest])),
        ...this.recordingMistakes(() => subject.save(state, 'of a member')),
      ],
      restore: ([lists, ...parts]: readonly Uint8Array[]): LedgeredState => {
        const [ledger, scheduled, rest] = JSON.parse(Buffer.from(lists!).toString())
        const state = this.recordingMistakes(() => subject.restore(parts, 'of a member'))
        return { ...rest, ledger: new Table(ledger), scheduled: new Table(scheduled), state }
      },
    }
    const initial = (): LedgeredState => {
      const own = { version: subject.machine.version, state: subject.initial() }
      const lists = { ledger: new Table<number, LedgerLine>(), scheduled: new Table<number, ScheduledLine>() }
      return { ...own, ...lists, lastNumber: 0, migratedAt: null, hasRung: false, isSmall: this.isSmall(own) }
    }
    const { name, timeLimitMs = TIME_LIMIT_MS } = subject.machine
    return { name, timeLimitMs, initial, commands, queries, ...(subject.machine.snapshot && { snapshot }) }
  }

  /** With a snapshot of the user's, the ledger counts towards the size. */
  private isSmall(own: VersionedState): boolean {
    const { machine } = this.versions.subjectFor(own)
    return machine.snapshot === undefined && sizeWithin(machine, own.state, UNDONE_BYTES_MAX / 4) !== null
  }

  private run(
    own: LedgeredState,
    call: VersionedCall,
    inputs: ContextInputs,
    { schedule }: StateMachineContext,
  ): LedgerReply {
    const { answer, scheduled } = this.reply(own, call, inputs)
    for (const { name, argument, afterMs } of acceptedRequests(scheduled, own.lastNumber))
      schedule('due', { id: ++own.lastNumber, name, argument }, { afterMs })
    own.isSmall &&= this.isSmall(own)
    this.latest = own
    return answer
  }

  private reply(own: LedgeredState, call: VersionedCall, inputs: ContextInputs) {
    const { outcome, scheduled } = this.recordingMistakes(() => this.perform(own, call, inputs))
    const reply: LedgerReply = {
      ...positionOf(own),
      isMigrated: own.migratedAt !== null,
      hasRung: own.hasRung,
      outcome,
    }
    return { answer: reply, scheduled }
  }

  /** The first mistake that showed on a member or a client. */
  get mistake(): Mistake | null {
    const { versions, unfinished } = this
    if (this.firstMistake !== null || unfinished === null) return this.firstMistake
    const text = `${versions.formatCall(unfinished)} does not end within its time limit`
    const hint = 'look for a loop; if it is only slow, raise "timeLimitMs"'
    return versions.subjectFor(unfinished).mistake('ends', unfinished.name, text, hint)
  }

  /** After an endless call it makes no other, since each might take as long. */
  private perform(own: VersionedState, call: VersionedCall, inputs: ContextInputs) {
    if (this.unfinished !== null) throw this.mistake
    const { transaction } = running
    this.unfinished = call
    try {
      return this.versions.perform(own, call, inputs, transaction)
    } finally {
      this.unfinished = null
      running.transaction = transaction
    }
  }

  /** Keeps a mistake, which the replication would turn into the error of a call. */
  recordingMistakes<T>(work: () => T): T {
    try {
      return work()
    } catch (error) {
      if (error instanceof Mistake) this.firstMistake ??= error
      throw error
    }
  }
}
