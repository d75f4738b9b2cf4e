/**
 * Runs the code of one instance of a user's module, and marks the blocks that the instance holds. The calls in
 * `calls/` compare these marks with the instance that is running. See docs/internals/stack.md.
 */

import { payloadWatcher } from '../base/payload.ts'
import { rethrow } from '../base/rethrow.ts'
import { isPromise } from '../base/user-code.ts'
import type { Arena } from '../streams/mblk/arena.ts'
import type { BlockOwner, FreeRoutine, Mblk } from '../streams/mblk/mblk.ts'
import { M_DATA } from '../streams/mblk/types.ts'
import { type AnyModule, type AnyQueue, hasBuiltInCode } from '../streams/module.ts'
import type { InstanceSupervisor } from '../streams/supervisor.ts'
import { Account } from './account.ts'
import { InstanceRecord } from './instance.ts'
import type { KindName } from './kinds.ts'
import { lastPassed } from './last-passed.ts'
import { HookRunner } from './runner.ts'

/** The functions that pass data on, so that a Promise from one of them may do so later. */
const PROCEDURES = ['put', 'service', 'timer', 'callback']

const runsModule = (arena: Arena): boolean => arena.running !== null

export class ModuleSupervisor extends InstanceRecord implements InstanceSupervisor {
  /** The instance's read queue. */
  readonly queue: AnyQueue
  /** False for a copy of a built-in module. */
  readonly usesCheckedCalls: boolean
  violation: Error | null = null
  hasFailed = false
  onFault: ((q: AnyQueue, error: unknown) => void) | null = null
  /** The last message that arrived. */
  latest: Mblk | null = null
  /** The directions in which the end of a connection's data has passed kept data: 1 for up, and 2 for down. */
  endedSides = 0
  /** The last M_PROTO that `getq` took off one of the instance's queues. */
  dequeuedProto: Mblk | null = null
  /** True once a procedure has returned a Promise. */
  isAsync = false
  armedTimers = 0
  readonly arena: Arena
  private readonly up = new Account()
  private readonly down = new Account()
  private readonly name: string

  constructor(queue: AnyQueue, info: AnyModule) {
    super()
    this.queue = queue
    this.name = info.name
    this.usesCheckedCalls = !hasBuiltInCode(info)
    this.arena = queue.stream.runtime.arena
    payloadWatcher?.modules(this.arena, runsModule.bind(null, this.arena))
  }

  get isClosed(): boolean {
    return this.queue.removed && !this.hasFailed
  }

  get holderName(): string {
    return `${this.queue.stream.name}/${this.name}`
  }

  receive(q: AnyQueue, mp: Mblk): void {
    let size = mp.wptr - mp.rptr
    mp.keeper = this
    for (let bp = mp.cont; bp !== null; bp = bp.cont) {
      bp.keeper = this
      size += bp.wptr - bp.rptr
    }
    mp.heldChecks = 0
    this.latest = mp
    this.account(q).add(mp.type, size)
  }

  account(q: AnyQueue): Account {
    return q.isRead === true ? this.up : this.down
  }

  owe(q: AnyQueue, mp: Mblk, bytes: number): void {
    this.account(q).add(mp.type, bytes)
  }

  balance(q: AnyQueue, type: number): number {
    // Unchecked calls leave no trace in the account.
    if (!this.usesCheckedCalls) return 0
    return type === M_DATA ? this.account(q).data : this.account(q).proto
  }

  /** Bytes of M_DATA that may still be in the instance. See {@link Account.unsent}. */
  missingBytes(q: AnyQueue): number {
    return this.usesCheckedCalls ? this.account(q).unsent : 0
  }

  get awaitsTimer(): boolean {
    return this.armedTimers > 0
  }

  /** The `entry` of an instance's queues: calls the put procedure. @param mp - consumed */
  static runPut(q: AnyQueue, mp: Mblk): void {
    const supervisor = q.keeper as ModuleSupervisor
    const { arena } = supervisor
    const outer = arena.running
    let result: unknown
    supervisor.receive(q, mp)
    arena.running = supervisor
    lastPassed.mp = null
    try {
      result = q.put(q, mp)
    } catch (error) {
      throw supervisor.leaveWithError(error, outer)
    }
    supervisor.leave(outer)
    if (mp.live === true && mp.keeper === supervisor) q.stream.runtime.leaks.isNeeded = true
    if (result !== undefined || supervisor.violation !== null) supervisor.checkResult('put', result)
  }

  run<Argument, Result>(
    hook: string,
    work: (argument: Argument) => Result,
    self: unknown,
    argument: Argument,
  ): Result {
    const { arena } = this
    const outer = arena.running
    let result: Result
    arena.running = this
    lastPassed.mp = null
    try {
      result = work.call(self, argument)
    } catch (error) {
      throw this.leaveWithError(error, outer)
    }
    this.leave(outer)
    if (result !== undefined || this.violation !== null) this.checkResult(hook, result)
    return result
  }

  /** @param outer - the module that was running before this one */
  private leave(outer: BlockOwner | null): void {
    this.arena.running = outer
    if (lastPassed.mp !== null) lastPassed.check(this)
  }

  /** @returns the reason of the failure: a misuse comes before the exception, which may only be its consequence */
  private leaveWithError(error: unknown, outer: BlockOwner | null): unknown {
    const reason = this.takeViolation() ?? error
    this.leave(outer)
    return reason
  }

  /** The caller may be in the middle of anything, so after an exception the module fails only when it is next called. */
  runFreeRoutine(routine: FreeRoutine, bytes: Uint8Array, cookie: number): void {
    const { arena } = this
    const outer = arena.running
    arena.running = this
    try {
      routine(bytes, cookie)
    } catch (error) {
      if (this.isClosed) rethrow(error)
      else this.violation ??= error as Error
    }
    arena.running = outer
    lastPassed.mp = null
  }

  private takeViolation(): Error | null {
    const { violation } = this
    this.violation = null
    return violation
  }

  private checkResult(hook: string, result: unknown): void {
    if (isPromise(result)) {
      this.isAsync ||= PROCEDURES.includes(hook)
      runnerOf('plain', this.queue).review(hook, result)
    }
    if (this.violation !== null) throw this.takeViolation()
  }

  fail(error: unknown): void {
    failInstance(this.queue, error)
  }
}

/** Makes the instance of `q` fail outside its procedures. */
export function failInstance(q: AnyQueue, error: unknown): void {
  q.stream.runtime.refresh()
  q.stream.moduleFault(q, error)
}

/** Judges the Promises of the instance of `q`. Few modules return any, so an instance does not keep a runner. */
export const runnerOf = (kind: KindName, q: AnyQueue): HookRunner =>
  new HookRunner(kind, q.info, q.stream.runtime, error => failInstance(q, error))
