/**
 * Flushes a program's writes to its node before the process exits, so that they survive as they would in the kernel.
 * `close` waits in the event loop. An exiting process no longer has one, so it waits synchronously.
 */

/** Timeouts in ms for the flush: without progress, and in total. Remaining data is then dropped. */
const STALL_MS = 1_000
const LONGEST_MS = 30_000
const POLL_MS = 1

/** A client that still has data to hand over to its node. */
export interface Leaver {
  /** Closes all streams and sends as much as possible now. Used at process exit, when no event loop reports input. */
  leave(): void
  /** Amount still to be flushed. Decreases as the node accepts data, down to 0. */
  readonly left: number
}

/** Decides when to give up flushing, by `STALL_MS` and `LONGEST_MS`. */
export class LeaveDeadline {
  private readonly nowMs: () => number
  private readonly end: number
  private until: number
  private least = Number.POSITIVE_INFINITY

  /** @param nowMs - reads a monotonic clock; the host's by default */
  constructor(nowMs = () => performance.now()) {
    this.nowMs = nowMs
    this.end = nowMs() + LONGEST_MS
    this.until = nowMs() + STALL_MS
  }

  /** @param left - the current {@link Leaver.left} @returns whether to keep waiting */
  waits(left: number): boolean {
    const now = this.nowMs()
    if (left < this.least) {
      this.least = left
      this.until = now + STALL_MS
    }
    return left > 0 && now < Math.min(this.until, this.end)
  }
}

const leavers = new Set<Leaver>()

/** Registers `leaver` to be flushed when the process exits. */
export function attached(leaver: Leaver): void {
  if (leavers.size === 0) process.on('exit', waitForLeavers)
  leavers.add(leaver)
}

export function detached(leaver: Leaver): void {
  if (leavers.delete(leaver) && leavers.size === 0) process.off('exit', waitForLeavers)
}

function waitForLeavers(): void {
  const cell = new Int32Array(new SharedArrayBuffer(4))
  for (const leaver of leavers) {
    leaver.leave()
    for (const deadline = new LeaveDeadline(); deadline.waits(leaver.left); leaver.leave())
      Atomics.wait(cell, 0, 0, POLL_MS)
  }
}
