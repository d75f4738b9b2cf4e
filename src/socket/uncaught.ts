/**
 * Rethrows an exception from a program's callback: it surfaces as from any callback of Node's, and the stack continues.
 */
export function rethrow(error: unknown): void {
  process.nextTick(() => {
    throw error
  })
}
