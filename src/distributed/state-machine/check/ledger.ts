/**
 * Wraps a machine so that its replicated state also lists the commands that made it, each with its time and its random
 * numbers. The list lets the check run the same commands again on a single copy, and shows which were lost or doubled.
 */
import { createHash } from 'node:crypto'
import { defineStateMachine, type StateMachine, type StateMachineContext } from '../definition.ts'
import { Mistake } from './mistake.ts'
import { type CallerOutcome, type CommandMoment, type DrawnCall, NO_MOMENT, type Subject } from './subject.ts'

/** A call with a number that no other call of the run has. */
export interface NumberedCall extends DrawnCall {
  readonly id: number
}

export interface LedgerLine extends CommandMoment {
  readonly id: number
}

export interface LedgerAnswer {
  /** Number of commands that had run before. */
  readonly position: number
  readonly outcome: CallerOutcome
}

/** The answer to {@link CLOSING_QUERY}. */
export interface Closing {
  readonly ledger: readonly LedgerLine[]
  readonly digest: string
}

interface Ledgered {
  readonly ledger: LedgerLine[]
  readonly state: unknown
}

export const CLOSING_QUERY = 'putnextLedger'

export function digestOf(subject: Subject, state: unknown): string {
  const hash = createHash('sha256')
  for (const part of subject.save(state, 'at the end')) hash.update(part)
  return hash.digest('hex')
}

export class LedgeredMachine {
  readonly machine: StateMachine
  /** The user's state on the member that ran a command last. */
  latest: unknown
  /** The first mistake that showed on a member or a client. */
  mistake: Mistake | null = null

  constructor(subject: Subject) {
    this.latest = subject.initial()
    const answer = ({ ledger, state }: Ledgered, call: DrawnCall, moment: CommandMoment): LedgerAnswer => ({
      position: ledger.length,
      outcome: this.noting(() => subject.perform(state, call, moment)),
    })
    const command = (
      own: Ledgered,
      call: NumberedCall,
      { nowMs, random }: StateMachineContext,
    ): LedgerAnswer => {
      const line = { id: call.id, nowMs, seed: Math.floor(random() * 2 ** 32) }
      const given = answer(own, call, line)
      own.ledger.push(line)
      this.latest = own.state
      return given
    }
    const query = (own: Ledgered, call: DrawnCall): LedgerAnswer => answer(own, call, NO_MOMENT)
    const closing = ({ ledger, state }: Ledgered): Closing => ({
      ledger,
      digest: this.noting(() => digestOf(subject, state)),
    })
    const snapshot = {
      save: ({ ledger, state }: Ledgered) => [
        Buffer.from(JSON.stringify(ledger)),
        ...this.noting(() => subject.save(state, 'of a member')),
      ],
      restore: ([ledger, ...parts]: readonly Uint8Array[]): Ledgered => ({
        ledger: JSON.parse(Buffer.from(ledger!).toString()),
        state: this.noting(() => subject.restore(parts, 'of a member')),
      }),
    }
    this.machine = defineStateMachine({
      name: subject.machine.name,
      initial: (): Ledgered => ({ ledger: [], state: subject.initial() }),
      commands: Object.fromEntries(subject.commands.map(name => [name, command])),
      queries: {
        ...Object.fromEntries(subject.queries.map(name => [name, query])),
        [CLOSING_QUERY]: closing,
      },
      ...(subject.machine.snapshot && { snapshot }),
    })
  }

  /** Keeps a mistake, which the replication would turn into the error of a call. */
  noting<T>(work: () => T): T {
    try {
      return work()
    } catch (error) {
      if (error instanceof Mistake) this.mistake ??= error
      throw error
    }
  }
}
