/**
 * Rethrows an exception from a program's callback on the next tick. It becomes an uncaught exception, as in Node,
 * without interrupting the stack.
 */
export function rethrow(error: unknown): void {
  process.nextTick(() => {
    throw error
  })
}
