/**
 * The ranges that were retransmitted and that no D-SACK has reported yet, oldest first (RFC 3708 §3).
 *
 * A D-SACK counts only if its data was retransmitted exactly once, and is among the last 128 ranges.
 */

/** Most ranges that are kept. A retransmission that continues the last one extends its range. */
export const RESENT_RANGES_MAX = 1_024
const FIRST_RANGES = 16

const NO_EDGES = new Int32Array(0)

export class ResentRanges {
  /** Pairs of left and right edges. Allocated at the first retransmission, and doubled as needed. */
  private edges = NO_EDGES
  /** Words of `edges` in use. */
  private used = 0
  /** Right edge of the last range that a full table dropped. Valid if `hasDropped`. */
  private droppedEnd = 0
  private hasDropped = false

  clear(): void {
    this.used = 0
    this.hasDropped = false
  }

  get isFull(): boolean {
    return this.used === 2 * RESENT_RANGES_MAX
  }

  /** Adds a range. A full table drops its oldest. */
  add(left: number, right: number): void {
    if (this.used > 0 && this.edges[this.used - 1] === left) this.edges[this.used - 1] = right
    else {
      if (this.isFull) {
        this.hasDropped = true
        this.droppedEnd = this.oldestEnd
        this.removeAt(0)
      }
      this.push(left, right)
    }
  }

  /** Whether a range from `left` on may have been resent, and dropped by the full table. */
  mayHaveDropped(left: number): boolean {
    return this.hasDropped && ((left - this.droppedEnd) | 0) < 0
  }

  /** Right edge of the oldest range. */
  get oldestEnd(): number {
    return this.edges[1]!
  }

  overlaps(left: number, right: number): boolean {
    for (let at = 0; at < this.used; at += 2)
      if (((this.edges[at]! - right) | 0) < 0 && ((left - this.edges[at + 1]!) | 0) < 0) return true
    return false
  }

  /** Takes a D-SACK's bytes out of the oldest range that has them all. @returns false if no range does */
  take(left: number, right: number): boolean {
    const { edges } = this
    for (let at = 0; at < this.used; at += 2) {
      const end = edges[at + 1]!
      if (((left - edges[at]!) | 0) < 0 || ((right - end) | 0) > 0) continue
      if (left === edges[at] && right === end) this.removeAt(at)
      else if (left === edges[at]) edges[at] = right
      else if (right === end) edges[at + 1] = left
      // Without room for both parts the range stays whole, which only prevents an undo.
      else if (!this.isFull) {
        edges[at + 1] = left
        this.push(right, end)
      }
      return true
    }
    return false
  }

  /** Drops the ranges that end outside `from` to `to`, before their sequence numbers come round again. */
  pruneOutside(from: number, to: number): void {
    if ((this.droppedEnd - from) >>> 0 > (to - from) >>> 0) this.hasDropped = false
    for (let at = this.used - 2; at >= 0; at -= 2)
      if ((this.edges[at + 1]! - from) >>> 0 > (to - from) >>> 0) this.removeAt(at)
  }

  private push(left: number, right: number): void {
    const old = this.edges
    if (this.used === old.length) {
      this.edges = new Int32Array(Math.max(2 * FIRST_RANGES, 2 * old.length))
      for (let at = 0; at < old.length; at++) this.edges[at] = old[at]!
    }
    this.edges[this.used++] = left
    this.edges[this.used++] = right
  }

  private removeAt(at: number): void {
    this.edges.copyWithin(at, at + 2, this.used)
    this.used -= 2
  }
}
