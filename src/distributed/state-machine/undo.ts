/**
 * Makes a command all or nothing.
 *
 * Tables note their own changes. For the rest of the state there is a saved copy and a list of the commands since. After
 * a throw, the copy is restored and those commands run again, so little is paid while nothing throws. Watching writes
 * through a Proxy would slow every command, and `structuredClone` refuses a Proxy.
 *
 * A throw thus costs the size of that rest. Above {@link UNDONE_BYTES_MAX}, only the tables are undone. The size is
 * measured at commands that follow from the log alone, so all members decide alike.
 */
import { type Clock, milliseconds } from '../../stack/base/time.ts'
import { hasThrown, thrownReply } from './calls.ts'
import type { StateMachine } from './definition.ts'
import { type CommandInput, ExecutedCommands } from './executed-commands.ts'
import { UNDONE_BYTES_MAX } from './limits.ts'
import { copyOfState, sizeWithin } from './state.ts'
import { TableTransaction } from './table/transaction.ts'

/** A command counts as this many bytes, and so does each of its writes to a table, which must be kept and redone. */
const COMMAND_BYTES = 16
/** Its argument counts with this share, since keeping a byte is far cheaper than measuring and copying one. */
const ARGUMENT_SHARE = 1 / 32
/** A small state is measured and copied after commands of this multiple of its size, plus the minimum. */
const PERIOD_SIZES = 8
const PERIOD_BYTES_MIN = 2_048
/** For a large state the period doubles up to this, since even a measurement that gives up may be slow. */
const PERIOD_BYTES_MAX = 64 * 1024 * 1024
/**
 * A throw repeats the commands since the last copy. So a member takes a new one when they took this long, and this
 * multiple of the time that a copy takes.
 */
const REPLAY_TIME = milliseconds(10)
const REPLAY_COPY_FACTOR = 64
/** A pause of the process during a copy must not make a throw slow. */
const REPLAY_TIME_MAX = milliseconds(40)

/** The part that is the same on all members. */
export interface SavedUndo {
  /** Whether the whole state is undone, and not only its tables. */
  isWhole: boolean
  periodBytes: number
  /** Of the commands since the last measurement. */
  ranBytes: number
}

export interface UndoTarget {
  /** An undo replaces it. */
  state: unknown
  /** After a throw, it is called again for earlier commands. @returns the reply */
  execute(command: CommandInput, format: number): Uint8Array
}

export class Undo {
  readonly saved: SavedUndo
  /** How many rows the last command has written. */
  writeCount = 0
  private readonly machine: StateMachine
  private readonly target: UndoTarget
  private readonly clock: Clock
  private restoreCopy: (() => unknown) | null = null
  /** The commands since the copy, and the transactions of those that touched a table. */
  private readonly done = new ExecutedCommands()
  private doneTransactions: TableTransaction[] = []
  /** Commands share one until it is used. */
  private unused = new TableTransaction()
  /** How long those commands took, in µs. */
  private doneTime = 0
  private doneTimeMax: number = REPLAY_TIME

  /**
   * Make a new one whenever the state is replaced.
   * @param clock - decides only when this member copies its state, and never what a command does
   */
  constructor(
    machine: StateMachine,
    target: UndoTarget,
    clock: Clock,
    saved: SavedUndo = { isWhole: true, periodBytes: 0, ranBytes: 0 },
  ) {
    this.machine = machine
    this.target = target
    this.clock = clock
    this.saved = saved
  }

  /** Runs `work`, which makes any number of calls of {@link run}. Reading the clock for each would slow them. */
  timed<Result>(work: () => Result): Result {
    const startedAt = this.clock.now()
    const result = work()
    if (!this.done.isEmpty) this.doneTime += this.clock.now() - startedAt
    return result
  }

  /**
   * @param format - of the log. In format 1, the changes outside tables stay.
   * @returns the reply; {@link hasThrown} reports whether the command was undone
   * @throws StackError `ERR_MODULE_FAULT` if the user's `snapshot.restore` fails
   */
  run(command: CommandInput, format: number): Uint8Array {
    const { saved } = this
    const transaction = this.unused.isEmpty ? this.unused : (this.unused = new TableTransaction())
    if (format < 2) return this.attempt(transaction, command, format, false)
    if (saved.ranBytes >= saved.periodBytes) this.measure()
    else if (this.doneTime >= this.doneTimeMax) this.renewCopy()
    if (saved.isWhole && this.restoreCopy === null) this.takeCopy()
    const reply = this.attempt(transaction, command, format, false)
    if (saved.isWhole && hasThrown(reply)) this.rollBack(format)
    else {
      saved.ranBytes +=
        COMMAND_BYTES * (1 + this.writeCount) + Math.floor(command.argument.length * ARGUMENT_SHARE)
      if (!saved.isWhole) return reply
      this.done.add(command)
      if (transaction.touched.length > 0) this.doneTransactions.push(transaction)
    }
    return reply
  }

  private attempt(
    transaction: TableTransaction,
    command: CommandInput,
    format: number,
    isRepeated: boolean,
  ): Uint8Array {
    let reply = transaction.run(() => this.target.execute(command, format))
    try {
      if (!hasThrown(reply)) transaction.commit()
    } catch (error) {
      reply = thrownReply(error, true)
    }
    if (!isRepeated) this.writeCount = transaction.undos.length
    if (hasThrown(reply)) transaction.rollBack()
    return reply
  }

  private rollBack(format: number): void {
    for (const transaction of this.doneTransactions.toReversed()) transaction.rollBack()
    this.target.state = this.restoreCopy!()
    for (const command of this.done) this.attempt(new TableTransaction(), command, format, true)
    // So no command runs a third time.
    if (this.saved.ranBytes > 0) this.saved.periodBytes = 0
  }

  private measure(): void {
    const { saved } = this
    const sizeBytes = sizeWithin(this.machine, this.target.state, UNDONE_BYTES_MAX)
    saved.isWhole = sizeBytes !== null
    saved.periodBytes =
      sizeBytes === null
        ? Math.min(PERIOD_BYTES_MAX, Math.max(UNDONE_BYTES_MAX, 2 * saved.periodBytes))
        : PERIOD_BYTES_MIN + PERIOD_SIZES * sizeBytes
    saved.ranBytes = 0
    this.dropCopy()
  }

  private takeCopy(bytesMax?: number): void {
    const startedAt = this.clock.now()
    const restoreCopy = copyOfState(this.machine, this.target.state, bytesMax)
    this.dropCopy()
    this.restoreCopy = restoreCopy
    const worthTime = REPLAY_COPY_FACTOR * (this.clock.now() - startedAt)
    this.doneTimeMax = Math.min(REPLAY_TIME_MAX, Math.max(REPLAY_TIME, worthTime))
  }

  /** A state that has become too large, or cannot be saved, keeps its copy until the next measurement. */
  private renewCopy(): void {
    try {
      this.takeCopy(UNDONE_BYTES_MAX)
    } catch {
      this.doneTime = Number.NEGATIVE_INFINITY
    }
  }

  private dropCopy(): void {
    this.restoreCopy = null
    this.done.clear()
    this.doneTransactions = []
    this.doneTime = 0
  }
}
