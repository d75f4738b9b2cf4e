/**
 * Flushes a program's writes to its node before the process exits, so that they survive as they would in the kernel.
 * `close` waits in the event loop. An exiting process no longer has one, so it waits synchronously.
 */

/** Timeouts in ms for the flush: without progress, and in total. Remaining data is then dropped. */
const STALL_MS = 1_000
const TOTAL_MS_MAX = 30_000
const POLL_MS = 1

/** A client that still has data to hand over to its node. */
export interface ExitFlusher {
  /** Closes all streams and sends as much as possible now. Used at process exit, when no event loop reports input. */
  leave(): void
  /** Amount still to be flushed. Decreases as the node accepts data, down to 0. */
  readonly remaining: number
}

/** Decides when to give up flushing, by `STALL_MS` and `TOTAL_MS_MAX`. */
export class FlushDeadline {
  private readonly nowMs: () => number
  private readonly totalDeadline: number
  private stallDeadline: number
  private minRemaining = Number.POSITIVE_INFINITY

  /** @param nowMs - reads a monotonic clock; the host's by default */
  constructor(nowMs = () => performance.now()) {
    this.nowMs = nowMs
    this.totalDeadline = nowMs() + TOTAL_MS_MAX
    this.stallDeadline = nowMs() + STALL_MS
  }

  /** @param left - the current {@link ExitFlusher.left} @returns whether to keep waiting */
  shouldWait(left: number): boolean {
    const now = this.nowMs()
    if (left < this.minRemaining) {
      this.minRemaining = left
      this.stallDeadline = now + STALL_MS
    }
    return left > 0 && now < Math.min(this.stallDeadline, this.totalDeadline)
  }
}

const flushers = new Set<ExitFlusher>()

/** Registers `flusher` to be flushed when the process exits. */
export function registerExitFlush(flusher: ExitFlusher): void {
  if (flushers.size === 0) process.on('exit', flushAllAtExit)
  flushers.add(flusher)
}

export function unregisterExitFlush(flusher: ExitFlusher): void {
  if (flushers.delete(flusher) && flushers.size === 0) process.off('exit', flushAllAtExit)
}

function flushAllAtExit(): void {
  const cell = new Int32Array(new SharedArrayBuffer(4))
  for (const flusher of flushers) {
    flusher.leave()
    for (const deadline = new FlushDeadline(); deadline.shouldWait(flusher.remaining); flusher.leave())
      Atomics.wait(cell, 0, 0, POLL_MS)
  }
}
