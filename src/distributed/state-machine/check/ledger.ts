/**
 * Wraps a machine so that its replicated state also lists the commands that made it, each with its time and its random
 * numbers. The list lets the check run the same commands again on a single copy, and shows which were lost or doubled.
 */
import { createHash } from 'node:crypto'
import { defineStateMachine, type StateMachine, type StateMachineContext } from '../definition.ts'
import { TIME_LIMIT_MS } from '../limits.ts'
import { Mistake } from './mistake.ts'
import { type CallerOutcome, type CommandMoment, type DrawnCall, NO_MOMENT, type Subject } from './subject.ts'

/** A call with a number that no other call of the run has. */
export interface NumberedCall extends DrawnCall {
  readonly id: number
}

export interface LedgerLine extends CommandMoment {
  readonly id: number
}

/** A scheduled command that has run. */
export interface ScheduledLine extends CommandMoment {
  /** Counts the scheduled commands, from 1. */
  readonly number: number
  /** Number of the clients' commands that had run before. */
  readonly position: number
}

export interface LedgerAnswer {
  /** Number of the clients' commands that had run before, and of the scheduled ones. */
  readonly position: number
  readonly scheduledCount: number
  readonly outcome: CallerOutcome
}

/** The answer to {@link CLOSING_QUERY}. */
export interface Closing {
  readonly ledger: readonly LedgerLine[]
  readonly scheduled: readonly ScheduledLine[]
  readonly digest: string
}

interface Ledgered {
  readonly ledger: LedgerLine[]
  readonly scheduled: ScheduledLine[]
  /** The number of the last command that was scheduled. */
  lastNumber: number
  readonly state: unknown
}

export const CLOSING_QUERY = 'putnextLedger'

const SCHEDULED_COMMAND = 'putnextScheduled'

const momentOf = ({ nowMs, random }: StateMachineContext): CommandMoment => ({
  nowMs,
  seed: Math.floor(random() * 2 ** 32),
})

export function digestOf(subject: Subject, state: unknown): string {
  const hash = createHash('sha256')
  for (const part of subject.save(state, 'at the end')) hash.update(part)
  return hash.digest('hex')
}

export class LedgeredMachine {
  readonly machine: StateMachine
  /** The user's state on the member that ran a command last. */
  latest: unknown
  private readonly subject: Subject
  private noted: Mistake | null = null
  /** The call that runs. It stays here if its member has stopped it. */
  private unfinished: DrawnCall | null = null

  constructor(subject: Subject) {
    this.subject = subject
    this.latest = subject.initial()
    const answer = (
      { ledger, scheduled, state }: Ledgered,
      call: DrawnCall,
      moment: CommandMoment,
    ): LedgerAnswer => ({
      position: ledger.length,
      scheduledCount: scheduled.length,
      outcome: this.noting(() => this.perform(state, call, moment)),
    })
    const run = (
      own: Ledgered,
      call: DrawnCall,
      moment: CommandMoment,
      { schedule }: StateMachineContext,
    ): LedgerAnswer => {
      const given = answer(own, call, moment)
      for (const { name, argument, afterMs } of subject.scheduled)
        schedule(SCHEDULED_COMMAND, { id: ++own.lastNumber, name, argument }, { afterMs })
      this.latest = own.state
      return given
    }
    const command = (own: Ledgered, call: NumberedCall, context: StateMachineContext): LedgerAnswer => {
      const moment = momentOf(context)
      const given = run(own, call, moment, context)
      own.ledger.push({ id: call.id, ...moment })
      return given
    }
    const scheduledCommand = (own: Ledgered, call: NumberedCall, context: StateMachineContext): void => {
      const moment = momentOf(context)
      run(own, call, moment, context)
      own.scheduled.push({ number: call.id, position: own.ledger.length, ...moment })
    }
    const query = (own: Ledgered, call: DrawnCall): LedgerAnswer => answer(own, call, NO_MOMENT)
    const closing = ({ ledger, scheduled, state }: Ledgered): Closing => ({
      ledger,
      scheduled,
      digest: this.noting(() => digestOf(subject, state)),
    })
    const snapshot = {
      save: ({ state, ...lists }: Ledgered) => [
        Buffer.from(JSON.stringify(lists)),
        ...this.noting(() => subject.save(state, 'of a member')),
      ],
      restore: ([lists, ...parts]: readonly Uint8Array[]): Ledgered => ({
        ...JSON.parse(Buffer.from(lists!).toString()),
        state: this.noting(() => subject.restore(parts, 'of a member')),
      }),
    }
    this.machine = defineStateMachine({
      name: subject.machine.name,
      timeLimitMs: subject.machine.timeLimitMs ?? TIME_LIMIT_MS,
      initial: (): Ledgered => ({ ledger: [], scheduled: [], lastNumber: 0, state: subject.initial() }),
      commands: {
        ...Object.fromEntries(subject.commands.map(name => [name, command])),
        [SCHEDULED_COMMAND]: scheduledCommand,
      },
      queries: {
        ...Object.fromEntries(subject.queries.map(name => [name, query])),
        [CLOSING_QUERY]: closing,
      },
      ...(subject.machine.snapshot && { snapshot }),
    })
  }

  /** The first mistake that showed on a member or a client. */
  get mistake(): Mistake | null {
    const { subject, unfinished } = this
    if (this.noted !== null || unfinished === null) return this.noted
    const text = `${subject.callText(unfinished)} does not end within its time limit`
    return subject.mistake(
      'ends',
      unfinished.name,
      text,
      'look for a loop; if it is only slow, raise "timeLimitMs"',
    )
  }

  /** After an endless call it makes no other, since each might take as long. */
  private perform(state: unknown, call: DrawnCall, moment: CommandMoment): CallerOutcome {
    if (this.unfinished !== null) throw this.mistake
    this.unfinished = call
    try {
      return this.subject.perform(state, call, moment)
    } finally {
      this.unfinished = null
    }
  }

  /** Keeps a mistake, which the replication would turn into the error of a call. */
  noting<T>(work: () => T): T {
    try {
      return work()
    } catch (error) {
      if (error instanceof Mistake) this.noted ??= error
      throw error
    }
  }
}
