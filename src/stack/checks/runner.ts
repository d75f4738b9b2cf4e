/** Runs the hooks of users' code of every kind. The table of kinds says what a Promise from each of them means. */

import { isPromise, resultError, thrownMessage } from '../base/user-code.ts'
import type { Deviations } from '../streams/health/deviations.ts'
import type { EventCause } from '../streams/runtime.ts'
import { isFirstWarning } from './first-warning.ts'
import { KINDS, type KindName, promiseRule } from './kinds.ts'

interface Log {
  readonly deviations?: Deviations
  event(level: 'warn', name: string, text: string, cause?: EventCause): void
}

interface Named {
  readonly name: string
}

/**
 * Checks a result that is needed at once, where no runner exists yet.
 * @param onRejection - by default nothing, since the caller reports the error of this call
 * @returns `result`
 * @throws TypeError for a Promise
 */
export function refusePromise<Result>(
  kind: KindName,
  definition: object,
  hook: string,
  result: Result,
  onRejection: (error: unknown) => void = ignore,
): Result {
  if (!isPromise(result)) return result
  result.then(undefined, onRejection)
  const text = `${hook} returned a Promise, but Putnext cannot wait: remove "async"; ${KINDS[kind].later}`
  throw resultError(definition, text)
}

function ignore(): void {}

/**
 * Serves one instance of a user's code. Unless a hook returns a Promise or throws, it allocates nothing. Where V8 should
 * inline the hook, the owner calls it directly, and passes the result to {@link check} and an exception to {@link fail}.
 */
export class HookRunner<Definition extends Named = Named> {
  readonly kind: KindName
  readonly definition: Definition
  /** Records a failure, and does what the kind's row says of it. A rejection may call it at any later time. */
  readonly fail: (error: unknown) => void
  private readonly log: Log
  /** Number of calls of {@link run} on the call stack. */
  private depth = 0

  constructor(kind: KindName, definition: Definition, log: Log, fail: (error: unknown) => void) {
    this.kind = kind
    this.definition = definition
    this.log = log
    this.fail = fail
  }

  /** Calls a function of the user's. If it throws, the code fails. @param hook - its name in the table */
  run(
    hook: string,
    work: (first?: never, second?: never) => unknown,
    self?: unknown,
    first?: unknown,
    second?: unknown,
  ): void {
    this.depth++
    try {
      this.check(hook, work.call(self, first as never, second as never))
    } catch (error) {
      this.fail(error)
    } finally {
      this.depth--
    }
  }

  /** Runs a member of the object that a hook has returned. */
  call<Handlers>(handlers: Handlers, hook: keyof Handlers & string, first?: unknown, second?: unknown): void {
    const handler = handlers[hook]
    if (typeof handler === 'function') this.run(hook, handler as () => unknown, handlers, first, second)
    else this.fail(resultError(this.definition, `its handlers have no function "${hook}": add it`))
  }

  /** Ends the function that made a wrong call. In a timer or Promise of its own, an exception would end the program. */
  refuse(error: unknown): void {
    if (this.depth > 0) throw error
    this.fail(error)
  }

  /** @returns `result` @throws TypeError for a Promise from a hook whose result is needed at once */
  check<Result>(hook: string, result: Result): Result {
    if (result !== undefined && isPromise(result)) this.review(hook, result)
    return result
  }

  /**
   * Applies the hook's rule to a Promise. Unless that is a failure already, its rejection is one.
   * @param isHeld - the hook has held its packet
   * @param advice - replaces the kind's advice in the warning
   */
  review(hook: string, promise: PromiseLike<unknown>, isHeld = false, advice?: string): void {
    const { kind, definition } = this
    const rule = promiseRule(KINDS[kind], hook)
    if (rule === 'fails')
      refusePromise(kind, definition, hook, promise, error =>
        this.warn(hook, `the Promise of "${hook}" was rejected: ${thrownMessage(error)}`),
      )
    // The process would be notified of a rejection too, but could not identify the instance.
    promise.then(undefined, this.fail)
    if (rule === 'holds' && isHeld) return
    const remedy = advice ?? `remove "async"; ${KINDS[kind].later}`
    if (!this.warn(hook, `"${hook}" returned a Promise, but Putnext does not wait for it; ${remedy}`)) return
    this.log.deviations?.note({
      kind: 'skipped',
      place: `${definition.name}.${hook}`,
      count: 1,
      unit: 'hook',
      text: 'returned a Promise, for which Putnext does not wait',
      remedy,
    })
  }

  /** @returns false if the hook has had its warning */
  private warn(hook: string, text: string): boolean {
    const { name } = this.definition
    if (!isFirstWarning(this.log, name, hook)) return false
    this.log.event('warn', 'module.async-hook', `${name}: ${text}`, { hook, problem: text })
    return true
  }
}
