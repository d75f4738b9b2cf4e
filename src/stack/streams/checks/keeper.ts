/**
 * Runs the code of one instance of a user's module, and marks the blocks that the instance holds. The calls in
 * `calls/` compare these marks with the instance that is running. See docs/internals/stack.md.
 */
import type { Timer } from '../../base/timers.ts'
import { hasBuiltInCode } from '../built-in.ts'
import type { Arena } from '../mblk/arena.ts'
import type { BlockKeeper, Mblk } from '../mblk/mblk.ts'
import { M_DATA, M_PROTO } from '../mblk/types.ts'
import type { AnyModule, AnyQueue } from '../module.ts'
import { isPromise, warnOfPromise } from './async-hook.ts'
import { lastPassed } from './last-passed.ts'

const ADVICE = 'remove "async"; to act later, queue the message and use runtime.timer or qenable'

/** The functions whose results Putnext does not use. */
const PROCEDURES = ['put', 'service', 'timer', 'callback']

/** Number of an instance's latest timers that are remembered. */
const TIMERS_MAX = 8

/** @internal */
export class ModuleKeeper implements BlockKeeper {
  /** The instance's read queue. */
  readonly queue: AnyQueue
  /** False for a copy of a built-in module. */
  readonly usesCheckedCalls: boolean
  violation: Error | null = null
  /** True once a fault has removed the instance. Its timers no longer run. */
  hasFailed = false
  /** Handles the exceptions of a link's driver, also those of its lower side. */
  onFault: ((q: AnyQueue, error: unknown) => void) | null = null
  /** The last message that arrived. */
  latest: Mblk | null = null
  /** The directions in which the end of a connection's data has passed kept data: 1 for up, and 2 for down. */
  endedSides = 0
  /** The last M_PROTO that `getq` took off one of the instance's queues. */
  dequeuedProto: Mblk | null = null
  /** True once a procedure has returned a Promise. */
  isAsync = false
  private dataUp = 0
  private dataDown = 0
  /** The balances of M_DATA when the instance last sent some. */
  private settledUp = 0
  private settledDown = 0
  private protoUp = 0
  private protoDown = 0
  private readonly timers: Timer[] = []
  private readonly name: string
  private readonly arena: Arena

  constructor(queue: AnyQueue, info: AnyModule) {
    this.queue = queue
    this.name = info.name
    this.usesCheckedCalls = !hasBuiltInCode(info)
    this.arena = queue.stream.runtime.arena
  }

  get isClosed(): boolean {
    return this.queue.removed && !this.hasFailed
  }

  get holderName(): string {
    return `${this.queue.stream.name}/${this.name}`
  }

  /** Makes the instance the holder of a message that arrives at one of its queues. */
  receive(q: AnyQueue, mp: Mblk): void {
    let size = 0
    for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) {
      bp.keeper = this
      size += bp.wptr - bp.rptr
    }
    mp.heldChecks = 0
    this.latest = mp
    this.owe(q, mp, size)
  }

  /** @param bytes - negative for a message that leaves */
  owe({ isRead }: AnyQueue, { type }: Mblk, bytes: number): void {
    if (type === M_DATA) {
      if (isRead) this.dataUp += bytes
      else this.dataDown += bytes
      if (bytes >= 0) return
      if (isRead) this.settledUp = this.dataUp
      else this.settledDown = this.dataDown
    } else if (type === M_PROTO) this.oweProto(isRead, bytes)
  }

  private oweProto(isRead: boolean, bytes: number): void {
    if (isRead) this.protoUp += bytes
    else this.protoDown += bytes
  }

  /** Bytes of M_DATA or M_PROTO that the instance has received in one direction, less those that it has sent. */
  balance({ isRead }: AnyQueue, type: number): number {
    // Unchecked calls leave no trace in the balance.
    if (hasBuiltInCode(this.queue.info)) return 0
    if (type === M_DATA) return isRead ? this.dataUp : this.dataDown
    return isRead ? this.protoUp : this.protoDown
  }

  /** Bytes of M_DATA that may still be in the instance. Headers that it has added earlier do not make up for them. */
  missingBytes(q: AnyQueue): number {
    if (!this.usesCheckedCalls) return 0
    return this.balance(q, M_DATA) - Math.min(0, q.isRead ? this.settledUp : this.settledDown)
  }

  addTimer(timer: Timer): void {
    if (this.timers.push(timer) > TIMERS_MAX) this.timers.shift()
  }

  get awaitsTimer(): boolean {
    return this.timers.some(({ armed }) => armed)
  }

  /** Calls the put procedure of one of the instance's queues. @param mp - consumed */
  runPut(q: AnyQueue, mp: Mblk): void {
    const { arena } = this
    const outer = arena.running
    let result: unknown
    this.receive(q, mp)
    arena.running = this
    lastPassed.mp = null
    try {
      result = q.put(q, mp)
    } catch (error) {
      throw this.takeViolation() ?? error
    } finally {
      arena.running = outer
      lastPassed.check(this)
    }
    if (mp.keeper === this && mp.live) q.stream.runtime.leaks.isNeeded = true
    if (result !== undefined || this.violation !== null) this.review('put', result)
  }

  /** Calls another function of the module. @param hook - its name, for messages */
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
      throw this.takeViolation() ?? error
    } finally {
      arena.running = outer
      lastPassed.check(this)
    }
    if (result !== undefined || this.violation !== null) this.review(hook, result)
    return result
  }

  private takeViolation(): Error | null {
    const { violation } = this
    this.violation = null
    return violation
  }

  private review(hook: string, result: unknown): void {
    if (isPromise(result) && PROCEDURES.includes(hook)) this.follow(result)
    if (this.violation !== null) throw this.takeViolation()
    warnOfPromise(this.queue.stream.runtime, this.name, hook, result, ADVICE)
  }

  /** The process would hear of a rejection too, but could not tell the instance, which may be closed by then. */
  private follow(promise: PromiseLike<unknown>): void {
    this.isAsync = true
    promise.then(undefined, error => this.fail(error))
  }

  /** Makes the instance fail outside its procedures. */
  fail(error: unknown): void {
    const { queue } = this
    queue.stream.runtime.refresh()
    queue.stream.moduleFault(queue, error)
  }
}

/** Runs a function of the module of `q`. Not for the data path. */
export function asModule<Result>(q: AnyQueue, hook: string, work: () => Result): Result {
  return q.keeper === null ? work() : q.keeper.run(hook, work, undefined, undefined)
}
