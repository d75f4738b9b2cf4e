/** A number, or a pair of numbers, that several threads change. */

/** Size of the numbers with their lock, in bytes. */
export const SHARED_NUMBER_BYTES = 24
/** Attempts to get the lock. If its holder is not running, going on without it loses at most that thread's change. */
const ATTEMPTS = 1_000

export class SharedNumber {
  /** Two numbers. Change them between {@link lock} and {@link unlock}. */
  readonly value: Float64Array
  private readonly locked: Int32Array

  /** @param memory - without it, the number belongs to one thread */
  constructor(memory: ArrayBufferLike = new ArrayBuffer(SHARED_NUMBER_BYTES), at = 0) {
    this.value = new Float64Array(memory, at, 2)
    this.locked = new Int32Array(memory, at + 16, 1)
  }

  lock(): void {
    for (let left = ATTEMPTS; left > 0 && Atomics.exchange(this.locked, 0, 1) === 1; left--);
  }

  unlock(): void {
    Atomics.store(this.locked, 0, 0)
  }
}
