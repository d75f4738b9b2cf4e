/**
 * All that the framework knows of users' code. STREAMS trusts its modules, but Putnext also runs modules that it did not
 * write. The framework therefore notifies a supervisor of each step in which such a module can do harm.
 */
import type { BlockOwner, Mblk } from './mblk/mblk.ts'
import type { AnyModule, AnyQueue, FaultPolicy } from './module.ts'
import type { Stream } from './stream.ts'

/** Runs the code of one instance of a user's module, and records what the instance holds. */
export interface InstanceSupervisor extends BlockOwner {
  /** Number of the instance's timers that are armed. `Timers` counts them. */
  armedTimers: number
  readonly awaitsTimer: boolean
  /** True once a fault has removed the instance. Its timers no longer run. */
  hasFailed: boolean
  /** Handles the exceptions of a link's driver, also those of its lower side. */
  onFault: ((q: AnyQueue, error: unknown) => void) | null
  /** Calls a function of the module, and passes its exception on. @param hook - its name, for messages */
  run<Argument, Result>(
    hook: string,
    work: (argument: Argument) => Result,
    self: unknown,
    argument: Argument,
  ): Result
  /** Makes the instance the holder of a message that arrives at one of its queues. */
  receive(q: AnyQueue, mp: Mblk): void
  /** Adds to the {@link balance}. @param bytes - negative for a message that leaves */
  owe(q: AnyQueue, mp: Mblk, bytes: number): void
  /** Bytes of M_DATA or M_PROTO that the instance has received in one direction, less those that it has sent. */
  balance(q: AnyQueue, type: number): number
  /** Makes the instance fail outside its procedures. */
  fail(error: unknown): void
}

export interface StreamSupervisor {
  /**
   * A pair of queues has got the procedures of a user's module or multiplexor. Sets their `keeper` and `entry`.
   * @param upper - the multiplexor's queue, if the pair is its lower side
   */
  attach(read: AnyQueue, info: AnyModule, upper?: AnyQueue): void
  /** Calls a function of the module of a queue that has a `keeper`. @param hook - the function's name */
  run<Argument, Result>(
    q: AnyQueue,
    hook: string,
    work: (argument: Argument) => Result,
    self: unknown,
    argument: Argument,
  ): Result
  /** Checks a module that is being pushed, and calls `open`. Throws to refuse the module. */
  admit(read: AnyQueue, options: unknown, onFault: FaultPolicy | undefined, open: () => void): void
  /** The module has taken its place on the stream. */
  inserted(read: AnyQueue): void
  /** A module is about to be popped. @returns a function to call when it has been closed */
  leaving(read: AnyQueue, isClosing: boolean): () => void
  /** A stream that was opened with a name has been closed. */
  closed(stream: Stream): void
  /** A program offers a freed message, or one that has an owner, to `call`. Throws to refuse it. */
  offered(call: (mp: Mblk) => boolean, mp: Mblk): void
  /** That message goes down the stream. */
  sent(mp: Mblk): void
  /** A procedure of any module or driver has thrown. */
  fault(q: AnyQueue, error: unknown): void
  /** A driver's hook has returned a Promise in place of its result. */
  promised(q: AnyQueue, hook: string, promise: unknown): void
  /** A `close` has thrown. */
  closeFault(read: AnyQueue, error: unknown): void
  /** Called about once a second, between procedures. @param now - in µs */
  watch(now: number): void
}

/** Calls a function of the module of `q`. Not for the data path. @param hook - the function's name */
export function callModule<Result>(q: AnyQueue, hook: string, work: () => Result): Result {
  return q.keeper === null ? work() : q.stream.runtime.supervisor.run(q, hook, work, undefined, undefined)
}
