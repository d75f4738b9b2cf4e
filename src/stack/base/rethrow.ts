/** Reports exceptions from a program's callbacks. docs/reference/errors.md has the rule. */
import { StackError } from './errors.ts'

/**
 * Rethrows an exception from a program's callback on the next tick. It becomes an uncaught exception, as in Node,
 * without interrupting the stack.
 */
export function rethrow(error: unknown): void {
  process.nextTick(() => {
    throw error
  })
}

/**
 * Runs a program's callback. Its exception goes to {@link rethrow}, so the caller can neither be interrupted by it nor
 * mistake it for a failure of its own. The data path uses `try` instead, because a closure is an allocation.
 */
export function callGuarded(callback: () => unknown): void {
  try {
    callback()
  } catch (error) {
    rethrow(error)
  }
}

/** Emits a process warning for an exception that leads to a retry, if the program has no handler for it. */
export function warnOfException(code: string, text: string): void {
  process.emitWarning(text, 'PutnextWarning', code)
}

/** Whether cancelling a function explains its exception: an aborted wait, or a call that Putnext then refused. */
export const followsFromAbort = (error: unknown): boolean =>
  error instanceof StackError || (error as Error | null)?.name === 'AbortError'
