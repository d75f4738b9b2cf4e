/** A number that several threads change. */

/** Size of one number with its lock, in bytes. */
export const SHARED_NUMBER_BYTES = 16
/** Attempts to get the lock. If its holder is not running, going on without it loses at most that thread's change. */
const ATTEMPTS = 1_000

export class SharedNumber {
  /** `value[0]` is the number. Change it between {@link lock} and {@link unlock}. */
  readonly value: Float64Array
  private readonly locked: Int32Array

  /** @param memory - without it, the number belongs to one thread */
  constructor(memory: ArrayBufferLike = new ArrayBuffer(SHARED_NUMBER_BYTES), at = 0) {
    this.value = new Float64Array(memory, at, 1)
    this.locked = new Int32Array(memory, at + 8, 1)
  }

  lock(): void {
    for (let left = ATTEMPTS; left > 0 && Atomics.exchange(this.locked, 0, 1) === 1; left--);
  }

  unlock(): void {
    Atomics.store(this.locked, 0, 0)
  }
}
