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
const BLOCKING_MS_MAX = 4

/** The choice for calls of one kind to one file system. */
export class ThreadChoice {
  /** Durations of the last two calls, in ms. A single slow call says little about the next. */
  private lastMs = 0
  private previousMs = 0
  private readonly clockMs: () => number

  constructor(clockMs = (): number => performance.now()) {
    this.clockMs = clockMs
  }

  make(call: FileCall): Promise<number> {
    return this.call(
      () => call.runSync(),
      () => call.runAsync(),
    )
  }

  /**
   * @param now - makes the call synchronously
   * @param offThread - makes the same call on another thread
   */
  async call<T>(now: () => T, offThread: () => Promise<T>): Promise<T> {
    const start = this.clockMs()
    try {
      return Math.min(this.lastMs, this.previousMs) < BLOCKING_MS_MAX ? now() : await offThread()
    } finally {
      this.previousMs = this.lastMs
      this.lastMs = this.clockMs() - start
    }
  }
}
