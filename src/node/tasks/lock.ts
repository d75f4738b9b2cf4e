/** A lock in memory that the processors of a node share. */

/** Longest wait for the lock, in ms. After it, the processor that has the lock must have ended. */
const LOCK_MS = 2_000

/** @param at - index of the lock's word */
export function withLock<T>(words: Int32Array, at: number, work: () => T): T {
  while (Atomics.exchange(words, at, 1) === 1) if (Atomics.wait(words, at, 1, LOCK_MS) === 'timed-out') break
  try {
    return work()
  } finally {
    Atomics.store(words, at, 0)
    Atomics.notify(words, at)
  }
}
