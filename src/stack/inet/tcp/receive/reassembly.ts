/**
 * Out-of-order data, as non-overlapping ranges sorted by sequence number, each a list of messages. Lookups take
 * logarithmic time and inserts move only small integers, so a thousand gaps cost no more than a thousand segments. All
 * of it may be discarded, as SACK allows (RFC 2018 §8).
 */

import { freemsg } from '../../../streams/mblk/alloc.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead, messageBytes } from '../../../streams/mblk/message.ts'
import { heldBytes } from './held-bytes.ts'

const RANGES_MIN = 16
/** Number of most recently extended ranges that are tracked: as many as fit in a SACK option. */
const RECENT_MAX = 4

export class TcpReassembly {
  /** Number of ranges. */
  count = 0
  /** Messages in all ranges. */
  messages = 0
  /** {@link heldBytes} of all messages. */
  held = 0
  /** Slot of each range, sorted by sequence number. */
  private order = new Int32Array(RANGES_MIN)
  private starts = new Int32Array(RANGES_MIN)
  private ends = new Int32Array(RANGES_MIN)
  private readonly firsts: (Mblk | null)[] = new Array<Mblk | null>(RANGES_MIN).fill(null)
  private readonly lasts: (Mblk | null)[] = new Array<Mblk | null>(RANGES_MIN).fill(null)
  /** Stack of free slots. */
  private free = new Int32Array(RANGES_MIN)
  private freeCount = 0
  private readonly recent = new Int32Array(RECENT_MAX)
  private recentCount = 0
  /** The range that the last {@link insert} found to be a duplicate; empty if the edges are equal. */
  duplicateLeft = 0
  duplicateRight = 0
  /** Next in the pool. */
  next: TcpReassembly | null = null

  constructor() {
    for (let i = RANGES_MIN - 1; i >= 0; i--) this.free[this.freeCount++] = i
  }

  /** Left edge of the range at position `index`, where 0 is the lowest range. */
  startAt(index: number): number {
    return this.starts[this.order[index]!]!
  }

  endAt(index: number): number {
    return this.ends[this.order[index]!]!
  }

  /** One past the highest byte held; only if there is a range. */
  get highest(): number {
    return this.endAt(this.count - 1)
  }

  /**
   * Inserts a segment's data. Existing data is kept, except ranges that lie within the new data.
   * @param mp - consumed
   * @param seq - sequence number of its first byte
   * @param length - its bytes, more than 0
   * @returns bytes by which the memory held grew, negative if it shrank
   */
  insert(mp: Mblk, seq: number, length: number): number {
    this.duplicateLeft = seq
    this.duplicateRight = seq
    const before = this.held
    const index = this.indexOf(seq)
    if (index < this.count && ((this.startAt(index) - seq) | 0) <= 0) {
      const known = (this.endAt(index) - seq) | 0
      if (known >= length) {
        this.duplicateRight = (seq + length) | 0
        this.touch(this.order[index]!)
        freemsg(mp)
        return 0
      }
      if (known > 0) {
        this.duplicateRight = (seq + known) | 0
        adjmsg(mp, known)
        seq = (seq + known) | 0
        length -= known
      }
      this.append(index, dropEmptyHead(mp), seq, length)
      return this.held - before
    }
    const usableBytes = this.discardOverlap(index, seq, length)
    if (usableBytes < length) adjmsg(mp, usableBytes - length)
    length = usableBytes
    const end = (seq + length) | 0
    if (index < this.count && this.startAt(index) === end) {
      const slot = this.order[index]!
      const first = this.firsts[slot]!
      mp.next = first
      mp.prev = null
      first.prev = mp
      this.firsts[slot] = mp
      this.starts[slot] = seq
      this.touch(slot)
    } else this.addRange(index, mp, seq, end)
    this.charge(mp)
    return this.held - before
  }

  /**
   * Discards stored data between `seq` and `seq + length`.
   * @param index - position of the first range that ends after `seq`; it must also start after `seq`
   * @returns how much of `length` to keep, which is less if a stored range overlaps its end
   */
  discardOverlap(index: number, seq: number, length: number): number {
    while (index < this.count) {
      const ahead = (this.startAt(index) - seq) | 0
      if (ahead >= length) return length
      const known = (this.endAt(index) - seq) | 0
      if (this.duplicateLeft === this.duplicateRight) {
        this.duplicateLeft = (seq + ahead) | 0
        this.duplicateRight = (seq + Math.min(known, length)) | 0
      }
      if (known >= length) return ahead
      this.dropRange(index)
    }
    return length
  }

  /**
   * Removes the lowest range if it starts at `seq`.
   * @returns its messages, owned by the caller and linked by `next`; {@link takenEnd} gives their end
   */
  takeAt(seq: number): Mblk | null {
    if (this.count === 0 || this.startAt(0) !== seq) return null
    const slot = this.order[0]!
    const first = this.firsts[slot]!
    this.takenEnd = this.ends[slot]!
    this.takenLast = this.lasts[slot]!
    for (let mp: Mblk | null = first; mp !== null; mp = mp.next) this.uncharge(mp)
    this.freeSlot(0)
    return first
  }

  takenEnd = 0
  takenLast: Mblk | null = null

  /** Discards the message with the highest sequence number. @returns bytes of memory freed; 0 if nothing was queued */
  pruneHighest(): number {
    if (this.count === 0) return 0
    const index = this.count - 1
    const slot = this.order[index]!
    const mp = this.lasts[slot]!
    const before = this.held
    this.uncharge(mp)
    const previous = mp.prev
    if (previous === null) this.freeSlot(index)
    else {
      previous.next = null
      this.lasts[slot] = previous
      this.ends[slot] = (this.ends[slot]! - messageBytes(mp)) | 0
    }
    discard(mp)
    return before - this.held
  }

  clear(): void {
    while (this.count > 0) this.dropRange(this.count - 1)
  }

  /**
   * Writes the edges of the most recently extended ranges at `at`, newest first. @returns the number of ranges, at most
   * `maxRanges`
   */
  newest(out: Int32Array, at: number, maxRanges: number): number {
    const count = Math.min(maxRanges, this.recentCount)
    for (let i = 0; i < count; i++) {
      const slot = this.recent[i]!
      out[at + 2 * i] = this.starts[slot]!
      out[at + 2 * i + 1] = this.ends[slot]!
    }
    return count
  }

  /** Position of the range that contains `seq`, or -1. */
  rangeAround(seq: number): number {
    const index = this.indexOf(seq)
    return index < this.count && ((this.startAt(index) - seq) | 0) <= 0 && this.endAt(index) !== seq
      ? index
      : -1
  }

  /** Position of the first range that ends at or after `seq`. */
  private indexOf(seq: number): number {
    const { order, ends } = this
    let low = 0
    let high = this.count
    // Fast path: new data usually continues the highest range.
    if (high > 0 && ((ends[order[high - 1]!]! - seq) | 0) <= 0)
      return ends[order[high - 1]!] === seq ? high - 1 : high
    while (low < high) {
      const middle = (low + high) >> 1
      if (((ends[order[middle]!]! - seq) | 0) < 0) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Appends data to the end of a range. The data may reach or cover the next range. */
  private append(index: number, mp: Mblk, seq: number, length: number): void {
    const usableBytes = this.discardOverlap(index + 1, seq, length)
    if (usableBytes < length) adjmsg(mp, usableBytes - length)
    const slot = this.order[index]!
    const last = this.lasts[slot]!
    last.next = mp
    mp.prev = last
    mp.next = null
    this.lasts[slot] = mp
    this.ends[slot] = (seq + usableBytes) | 0
    this.charge(mp)
    this.touch(slot)
    if (index + 1 < this.count && this.startAt(index + 1) === this.ends[slot]) this.join(index)
  }

  /** Merges the range at `index` with the adjacent next range. */
  private join(index: number): void {
    const slot = this.order[index]!
    const after = this.order[index + 1]!
    const first = this.firsts[after]!
    const last = this.lasts[slot]!
    last.next = first
    first.prev = last
    this.lasts[slot] = this.lasts[after]!
    this.ends[slot] = this.ends[after]!
    this.freeSlot(index + 1)
  }

  private addRange(index: number, mp: Mblk, seq: number, end: number): void {
    if (this.freeCount === 0) this.grow()
    const slot = this.free[--this.freeCount]!
    this.order.copyWithin(index + 1, index, this.count)
    this.order[index] = slot
    this.count++
    this.starts[slot] = seq
    this.ends[slot] = end
    this.firsts[slot] = mp
    this.lasts[slot] = mp
    mp.next = null
    mp.prev = null
    this.touch(slot)
  }

  private charge(mp: Mblk): void {
    this.messages++
    this.held += heldBytes(mp)
  }

  private uncharge(mp: Mblk): void {
    this.messages--
    this.held -= heldBytes(mp)
  }

  private dropRange(index: number): void {
    let mp = this.firsts[this.order[index]!]!
    for (;;) {
      const { next } = mp
      this.uncharge(mp)
      discard(mp)
      if (next === null) break
      mp = next
    }
    this.freeSlot(index)
  }

  private freeSlot(index: number): void {
    const slot = this.order[index]!
    this.order.copyWithin(index, index + 1, this.count)
    this.count--
    this.firsts[slot] = null
    this.lasts[slot] = null
    this.free[this.freeCount++] = slot
    let retained = 0
    for (let i = 0; i < this.recentCount; i++) {
      if (this.recent[i] !== slot) this.recent[retained++] = this.recent[i]!
    }
    this.recentCount = retained
  }

  /** Marks a range as the most recently extended. */
  private touch(slot: number): void {
    const { recent } = this
    let i = 0
    while (i < this.recentCount && recent[i] !== slot) i++
    if (i === this.recentCount && i < RECENT_MAX) this.recentCount++
    for (let j = Math.min(i, RECENT_MAX - 1); j > 0; j--) recent[j] = recent[j - 1]!
    recent[0] = slot
  }

  /** Doubles the slots. Their number is bounded by the connection's limit on out-of-order messages. */
  private grow(): void {
    const old = this.starts.length
    this.order = enlarged(this.order)
    this.starts = enlarged(this.starts)
    this.ends = enlarged(this.ends)
    this.free = enlarged(this.free)
    for (let slot = 2 * old - 1; slot >= old; slot--) {
      this.firsts[slot] = null
      this.lasts[slot] = null
      this.free[this.freeCount++] = slot
    }
  }
}

function discard(mp: Mblk): void {
  mp.next = null
  mp.prev = null
  freemsg(mp)
}

function enlarged(old: Int32Array): Int32Array<ArrayBuffer> {
  const grown = new Int32Array(2 * old.length)
  grown.set(old)
  return grown
}
