/**
 * Chooses the thread for a file system call. A call that the kernel answers from memory is faster than a round trip to
 * the thread pool, so it is made synchronously. A slow file system would block the whole node, so its calls go to the
 * pool until it is fast again.
 */
import type { FileCall } from '../../../stack/host/file/calls.ts'

/**
 * Maximum time that one call may block the node, in ms. Transferring 1 MiB takes a fraction of this, or half if the
 * memory must be allocated first.
 */
const SPOT_MS_MAX = 4

/** The choice for calls of one kind to one file system. */
export class ThreadChoice {
  /** Durations of the last two calls, in ms. A single slow call says little about the next. */
  private lastMs = 0
  private beforeMs = 0
  private readonly clockMs: () => number

  constructor(clockMs = (): number => performance.now()) {
    this.clockMs = clockMs
  }

  make(call: FileCall): Promise<number> {
    return this.call(
      () => call.now(),
      () => call.later(),
    )
  }

  /**
   * @param now - makes the call synchronously
   * @param aside - makes the same call on another thread
   */
  async call<T>(now: () => T, aside: () => Promise<T>): Promise<T> {
    const start = this.clockMs()
    try {
      return Math.min(this.lastMs, this.beforeMs) < SPOT_MS_MAX ? now() : await aside()
    } finally {
      this.beforeMs = this.lastMs
      this.lastMs = this.clockMs() - start
    }
  }
}
