/** The work that the server of `bench processors` does for a request. */

/** `net` takes requests of {@link REQUEST_BYTES}. `express` does not compute. */
export type ServerKind = 'net' | 'http' | 'express'

export const REQUEST_BYTES = 64

let state = 1

/** A fixed amount of work. A loop that waits for the clock would count the time in which its thread does not run. */
export function compute(steps: number): number {
  let x = state
  for (let i = 0; i < steps; i++) {
    x ^= x << 13
    x ^= x >>> 17
    x ^= x << 5
  }
  state = x
  return x
}

/** The number of steps that take this long on this machine, when nothing disturbs them. */
export function stepsFor(microseconds: number): number {
  const steps = 100_000
  let leastMs = Number.POSITIVE_INFINITY
  for (let i = 0; i < 300; i++) {
    const start = performance.now()
    compute(steps)
    leastMs = Math.min(leastMs, performance.now() - start)
  }
  return Math.round((steps * microseconds) / (leastMs * 1_000))
}
