/** Runs a user's commands and queries on one member's state. The applier decides which of them run, and when. */
import type { StackError } from '../../stack/base/errors.ts'
import type { Clock } from '../../stack/base/time.ts'
import { hashOfReply, hasReturned } from './calls.ts'
import { CommandContexts } from './context.ts'
import type { StateMachine } from './definition.ts'
import type { CommandCall } from './entries.ts'
import type { CommandInput } from './executed-commands.ts'
import { runCommand, runQuery } from './run.ts'
import { Schedule, type ScheduleRequest, scheduler, scheduleTooEarly } from './schedule.ts'
import { computeDigest, initialState, unsaveableError } from './state.ts'
import { withReadTransaction } from './table/transaction.ts'
import { withinLimit } from './time-limit.ts'
import { type SavedUndo, Undo, type UndoTarget } from './undo.ts'
import type { StateDigest } from './values/state-writers.ts'

export interface Execution {
  readonly seed: number
  readonly reply: Uint8Array
  /** Covers the reply, and what the command has scheduled. */
  readonly hash: number
  /** How many rows of tables it has written. */
  readonly writeCount: number
}

export class Executor implements UndoTarget {
  /** The definition of the version that runs now. */
  running: StateMachine
  state: unknown
  readonly schedule = new Schedule()
  /** How many commands have run, and more after a restore. It picks the next seed. */
  commandCount = 0
  /** Why the state cannot be saved, with the path and the command; null if it can. */
  unsaveable: StackError | null = null
  private readonly clock: Clock
  private undo: Undo
  private firstSeed = 0
  /** The command that runs, and the log's format at its entry. */
  private command: CommandInput | null = null
  private format = 1
  /** What the last command has asked to schedule. */
  private requests: ScheduleRequest[] | null = null
  private readonly contexts = new CommandContexts(() => {
    const { waitingCount, waitingBytes } = this.command!
    if (this.format < 2) return scheduleTooEarly
    return scheduler(this.running, waitingCount, waitingBytes, (this.requests = []))
  })

  /** @throws StackError `ERR_BAD_ARGUMENT` if the initial state cannot be made or saved */
  constructor(machine: StateMachine, clock: Clock) {
    this.clock = clock
    this.running = machine
    this.state = initialState(machine)
    this.undo = new Undo(machine, this, clock)
  }

  get savedUndo(): SavedUndo {
    return this.undo.saved
  }

  /** Goes on with another version, or with the state of a snapshot. @param cluster - the group's id */
  adopt(running: StateMachine, state: unknown, cluster: bigint, undo?: SavedUndo): void {
    this.running = running
    this.state = state
    this.undo = new Undo(running, this, this.clock, undo)
    this.firstSeed = Number(BigInt.asUintN(32, cluster))
  }

  /** Put this around the calls of {@link run} for one entry. */
  timed<Result>(work: () => Result): Result {
    return this.undo.timed(work)
  }

  /** @param format - of the log */
  run({ name, argument }: CommandCall, nowMs: number, format: number): Execution {
    // Consecutive seeds are distinct, whereas hashed ones would give two of 77,000 commands the same numbers.
    const seed = (this.firstSeed + this.commandCount++) >>> 0
    const { size: waitingCount, bytes: waitingBytes } = this.schedule
    const reply = this.undo.run({ name, argument, nowMs, seed, waitingCount, waitingBytes }, format)
    const { requests } = this
    const scheduledHash = requests && hasReturned(reply) ? this.schedule.addAll(nowMs, requests) : 0
    return { seed, reply, hash: hashOfReply(reply) ^ scheduledHash, writeCount: this.undo.writeCount }
  }

  execute(command: CommandInput, format: number): Uint8Array {
    const { name, argument, nowMs, seed } = command
    this.command = command
    this.format = format
    this.requests = null
    return runCommand(this.running, this.state, name, argument, this.contexts.next(nowMs, seed))
  }

  /** @param limitMs - holds within `catchTimeout` */
  query(name: string, argument: Uint8Array, limitMs: number): Uint8Array {
    return withReadTransaction(() =>
      withinLimit(name, limitMs, () => runQuery(this.running, this.state, name, argument)),
    )
  }

  /** @param last - describes the last command @returns null if the state cannot be saved */
  digest(last: () => string): StateDigest | null {
    try {
      const digest = computeDigest(this.running, this.state)
      this.unsaveable = null
      return { ...digest, hash: digest.hash ^ this.schedule.hash }
    } catch (error) {
      this.unsaveable ??= unsaveableError(this.running, error, ` after ${last()}`)
      return null
    }
  }
}
