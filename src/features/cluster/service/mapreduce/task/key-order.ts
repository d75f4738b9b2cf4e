/**
 * Sorts records by partition and key. Each key's first bytes are packed into a number, and the numbers are sorted
 * natively. Only keys with equal prefixes are compared in full.
 */
import { BUFFERED_RECORDS_MAX, REDUCES_MAX } from '../limits.ts'

/**
 * Each sort number packs the partition (10 bits), the key's first four bytes (32 bits) and the record index (22 bits).
 */
const RECORD_BITS = 22
const KEY_BYTES = 4
/** Index of the low 32-bit half of a 64-bit number, in this machine's byte order. */
const LOW = new Uint8Array(new Uint32Array([1]).buffer)[0] === 1 ? 0 : 1
const HIGH = 1 - LOW
const RECORDS = (1 << RECORD_BITS) - 1
const KEY_BITS_LOW = 32 - RECORD_BITS

if (BUFFERED_RECORDS_MAX > RECORDS + 1 || REDUCES_MAX > 1 << KEY_BITS_LOW)
  throw new RangeError('a number has no room for so many records or outputs')

export class KeyOrder {
  private readonly halves: Uint32Array
  private readonly numbers: BigUint64Array

  constructor(count: number) {
    this.numbers = new BigUint64Array(count)
    this.halves = new Uint32Array(this.numbers.buffer)
  }

  /** Registers a record whose key is a range of `bytes`. */
  set(record: number, partition: number, bytes: Uint8Array, from: number, to: number): void {
    let first = 0
    for (let at = from, end = from + KEY_BYTES; at < end; at++)
      first = (first << 8) | (at < to ? bytes[at]! : 0)
    this.halves[record * 2 + LOW] = (first << RECORD_BITS) | record
    this.halves[record * 2 + HIGH] = (partition << RECORD_BITS) | (first >>> KEY_BITS_LOW)
  }

  /**
   * @param compare - compares two records of one partition whose keys have the same prefix
   * @returns the record indices in sorted order
   */
  sorted(compare: (a: number, b: number) => number): Uint32Array {
    const { halves, numbers } = this
    numbers.sort()
    const order = new Uint32Array(numbers.length)
    for (let at = 0; at < order.length; at++) order[at] = halves[at * 2 + LOW]! & RECORDS
    for (let at = 1, from = 0; at <= order.length; at++) {
      const isSame =
        at < order.length &&
        halves[at * 2 + HIGH] === halves[from * 2 + HIGH] &&
        halves[at * 2 + LOW]! >>> RECORD_BITS === halves[from * 2 + LOW]! >>> RECORD_BITS
      if (isSame) continue
      if (at - from > 1) order.subarray(from, at).sort(compare)
      from = at
    }
    return order
  }
}
