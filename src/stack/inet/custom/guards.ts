/** Keeps the exceptions and timers of a user's protocol from outliving or harming the stack. */

import { StackError } from '../../base/errors.ts'
import type { Instant } from '../../base/time.ts'
import { Timer } from '../../base/timers.ts'
import { placeIn, resultError, textOf, withPlace } from '../../base/user-code.ts'
import { isPromise, warnOfPromise } from '../../streams/checks/async-hook.ts'
import { misuse, shown } from '../../streams/checks/calls/misuse.ts'
import { reportCodeFault } from '../../streams/checks/code-failure.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { ProtocolDefinition, ProtocolTimer } from './types.ts'

type Definition = Pick<ProtocolDefinition, 'name' | 'over'>

const NO_ASYNC =
  'remove "async", since its arguments are valid only until it returns; to act later, use a timer'

const protocolFailure = (definition: Definition, cause: unknown) => ({
  module: definition.name,
  stream: 'ip' in definition.over ? 'ip' : 'udp',
  reason: textOf(cause),
  place: placeIn(definition, cause),
})

/** Counts and logs an exception from a user's code. @returns the error for its program */
export function protocolFault(runtime: Runtime, definition: Definition, cause: unknown): StackError {
  const { name } = definition
  runtime.counters['module-faults']++
  const failure = protocolFailure(definition, cause)
  reportCodeFault(
    runtime,
    { ...failure, noun: 'protocol' },
    `${name} threw: ${(cause as Error)?.stack ?? failure.reason}`,
  )
  const text = withPlace(`${name} failed: ${failure.reason}`, failure.place)
  return new StackError('ERR_MODULE_FAULT', text, { cause })
}

/** As {@link protocolFault}, for a protocol that is running. It is listed as failed until it is installed again. */
export function recordFault(runtime: Runtime, definition: Definition, cause: unknown): StackError {
  runtime.failures.note({ ...protocolFailure(definition, cause), isStopped: false })
  return protocolFault(runtime, definition, cause)
}

/** Checks a result that the stack needs at once. @returns `result` */
export function refusePromise<Result>(definition: Definition, hook: string, result: Result): Result {
  if (!isPromise(result)) return result
  result.then(undefined, () => {})
  throw resultError(definition, `${hook} returned a Promise, but Putnext cannot wait: remove "async"`)
}

/** @param shape - the handlers that `hook` must return, for the message */
export function checkHandlers(definition: Definition, hook: string, handlers: unknown, shape: string): void {
  if (typeof refusePromise(definition, hook, handlers) !== 'object' || handlers === null)
    throw resultError(definition, `${hook} must return its handlers, ${shape}, not ${shown(handlers)}`)
}

/** Calls the handlers and timers of one connection, or of one protocol without connections. */
export class ProtocolGuard {
  readonly definition: Definition
  private readonly runtime: Runtime
  private readonly onFault: (error: StackError) => void
  /** Number of the protocol's functions on the call stack. */
  private depth = 0

  constructor(runtime: Runtime, definition: Definition, onFault: (error: StackError) => void) {
    this.runtime = runtime
    this.definition = definition
    this.onFault = onFault
  }

  call<Handlers>(handlers: Handlers, hook: keyof Handlers & string, first?: unknown, second?: unknown): void {
    const handler = handlers[hook]
    if (typeof handler === 'function') this.run(hook, handler as () => unknown, handlers, first, second)
    else this.fail(resultError(this.definition, `its handlers have no function "${hook}": add it`))
  }

  /** @param hook - its name, for messages */
  run(
    hook: string,
    work: (first?: never, second?: never) => unknown,
    self?: unknown,
    first?: unknown,
    second?: unknown,
  ): void {
    this.depth++
    try {
      const result = work.call(self, first as never, second as never)
      if (isPromise(result)) this.watch(hook, result)
    } catch (error) {
      this.fail(error)
    } finally {
      this.depth--
    }
  }

  /** Ends the function that made a wrong call. In a timer or Promise of its own, an exception would end the program. */
  refuse(error: unknown): void {
    if (this.depth > 0) throw error
    this.fail(error)
  }

  private watch(hook: string, result: PromiseLike<unknown>): void {
    warnOfPromise(this.runtime, this.definition.name, hook, result, NO_ASYNC)
    result.then(undefined, error => this.fail(error))
  }

  private fail(cause: unknown): void {
    this.onFault(recordFault(this.runtime, this.definition, cause))
  }
}

/** Most timers of one connection, or of one protocol without connections. */
const TIMERS_MAX = 1_024

/** Timers that end with their owner. */
export class TimerGroup {
  private readonly runtime: Runtime
  private timers: Timer[] | null = []

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  add(callback: () => void): ProtocolTimer {
    const { timers, clock } = this.runtime
    const timer = new Timer(callback)
    if (this.timers?.length === TIMERS_MAX) throw new RangeError(`more than ${TIMERS_MAX} timers: reuse them`)
    this.timers?.push(timer)
    const handle: ProtocolTimer = {
      get armed() {
        return timer.armed
      },
      set: delayMs => {
        if (!Number.isFinite(delayMs))
          throw misuse(
            handle.set,
            null,
            `a timer cannot wait ${shown(delayMs)} ms: pass a finite number, or call cancel`,
          )
        const at = clock.now() + Math.max(1, Math.ceil(1_000 * delayMs))
        if (this.timers !== null) timers.arm(timer, at as Instant)
      },
      cancel: () => timers.cancel(timer),
    }
    return handle
  }

  close(): void {
    for (const timer of this.timers ?? []) this.runtime.timers.cancel(timer)
    this.timers = null
  }
}
