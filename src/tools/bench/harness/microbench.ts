/** Measures an operation that takes nanoseconds. */
import type { Arm } from './harness.ts'

/** Target time between two clock reads, in ms. */
const SLICE_MS = 4

export type RepeatOperation = (count: number) => void

/** An arm that repeats an operation and reports nanoseconds per repetition. Yields to the event loop between slices. */
export function microbenchArm(name: string, repeat: RepeatOperation): Arm {
  let count = 64
  const run: Arm['run'] = async ({ seconds, signal }) => {
    let elapsedMs = 0
    let done = 0
    while (elapsedMs < seconds * 1_000) {
      signal?.throwIfAborted()
      const start = performance.now()
      repeat(count)
      const sliceMs = performance.now() - start
      elapsedMs += sliceMs
      done += count
      if (sliceMs < SLICE_MS / 2) count *= 2
      await new Promise<void>(resolve => setImmediate(resolve))
    }
    return { nanoseconds: (elapsedMs / done) * 1e6 }
  }
  return { name, title: name, parts: [], run }
}
