/**
 * How a program leaves its node: what it wrote before must be the node's when its process is gone, as it would be the kernel's. `close` waits
 * for that in the event loop; a process that exits has none any more, and waits where it stands.
 */

/** How long a node may take nothing, and how long it may take at all, before what is left is given up. */
const STALL_MS = 1_000
const LONGEST_MS = 30_000
const LOOK_MS = 1

/** A client that still has data to hand over to its node. */
export interface Leaver {
  /**
   * Closes all streams, and sends as much as it can now. For a process that exits and has no event loop to report
   * input.
   */
  leave(): void
  /** Something that gets less as the node takes it; 0 when it has all. */
  readonly left: number
}

/** Says when to give up: see above. */
export class LeaveDeadline {
  private readonly nowMs: () => number
  private readonly end: number
  private until: number
  private least = Number.POSITIVE_INFINITY

  /** @param nowMs - of any monotonic clock; the host's by default */
  constructor(nowMs = () => performance.now()) {
    this.nowMs = nowMs
    this.end = nowMs() + LONGEST_MS
    this.until = nowMs() + STALL_MS
  }

  /** @param left - as {@link Leaver.left} @returns whether to wait on */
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

/** From now on `leaver` is seen off when the process exits. */
export function attached(leaver: Leaver): void {
  if (leavers.size === 0) process.on('exit', seeOff)
  leavers.add(leaver)
}

export function detached(leaver: Leaver): void {
  if (leavers.delete(leaver) && leavers.size === 0) process.off('exit', seeOff)
}

function seeOff(): void {
  const cell = new Int32Array(new SharedArrayBuffer(4))
  for (const leaver of leavers) {
    leaver.leave()
    for (const patience = new LeaveDeadline(); patience.waits(leaver.left); leaver.leave())
      Atomics.wait(cell, 0, 0, LOOK_MS)
  }
}
