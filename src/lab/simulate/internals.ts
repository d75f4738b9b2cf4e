/** Every undocumented part of Node that simulations use. Each has a probe, which runs when this file is loaded. */
import { StackError } from '../../stack/base/errors.ts'

/** Returns the result of `find`. Refuses this Node if that is falsy, or if `find` throws. */
function probe<T>(name: string, find: () => T | false | null | undefined): T {
  let cause: unknown
  try {
    const found = find()
    if (found) return found
  } catch (error) {
    cause = error
  }
  throw new StackError(
    'ERR_NOT_SUPPORTED',
    `putnext/simulate needs ${name}, which Node ${process.version} lacks`,
    {
      hint: 'Use Node 20, 22, 24 or 26.',
      cause,
    },
  )
}

// Timers and clocks

export const timeoutPrototype: object = probe('the class Timeout', () => {
  const timer = setTimeout(() => {}, 1)
  clearTimeout(timer)
  return Object.getPrototypeOf(timer)
})

// Work of other threads

// Modules, the process and fetch

// Sockets
