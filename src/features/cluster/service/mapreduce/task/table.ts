/**
 * Combines numbers by their keys while they are emitted: a hash table in plain memory, so that a million keys cost the garbage collector nothing.
 */

import { compareKeys, partitionOf } from '../keys.ts'
import { add, type Fold } from '../steps/numbers.ts'
import { KeyOrder } from './key-order.ts'
import { checkLine } from './writer.ts'

/**
 * 32-bit words per slot. A slot holds the key's first 12 bytes, its length plus 1 (0: empty slot), the offset of the
 * whole key, and how often it was emitted.
 */
const WORDS = 8
const SECOND = 1
const THIRD = 2
const SIZE = 3
const KEY = 4
const TIMES = 5
/** Numbers per slot when the memory is viewed as doubles. The last one is the value. */
const NUMBERS = WORDS / 2
const VALUE = 3
/** Bytes of a key stored in its slot, which decide most comparisons. */
const INLINE_KEY_BYTES = 12
const FIRST_SLOTS = 131_072
const FIRST_BYTES = 1_048_576

/** Three masks per key length, which select the key's bytes from its first three words. */
const MASKS = new Int32Array(3 * (INLINE_KEY_BYTES + 1)).map((_, at) => {
  const bytes = Math.min(4, Math.floor(at / 3) - 4 * (at % 3))
  return bytes <= 0 ? 0 : -1 << (32 - 8 * bytes)
})

export class FoldTable {
  count = 0
  /** Total size of all keys, in bytes. */
  used = 0
  keys = Buffer.allocUnsafe(FIRST_BYTES)
  private readonly fold: Fold
  private words = new Int32Array(FIRST_SLOTS * WORDS)
  private numbers = new Float64Array(this.words.buffer)
  private mask = FIRST_SLOTS - 1
  /** The buffer that keys currently come from, and a view for reading words from it. */
  private source: Uint8Array = this.keys
  private view = viewOf(this.keys)
  /** Last offset at which whole words can be read. Cached, because `byteLength` is slower. */
  private last = this.view.byteLength - INLINE_KEY_BYTES
  /** Scratch space for keys so near the end of their buffer that whole words cannot be read. */
  private readonly margin = Buffer.alloc(2 * INLINE_KEY_BYTES)

  constructor(fold: Fold) {
    this.fold = fold
  }

  /** @returns whether the key is new @throws StackError `ERR_BAD_ARGUMENT` for a key with a tab or a line end */
  add(bytes: Uint8Array, from: number, to: number, value: number, times = 1): boolean {
    if (bytes !== this.source) {
      this.source = bytes
      this.view = viewOf(bytes)
      this.last = this.view.byteLength - INLINE_KEY_BYTES
    }
    const { view, words, mask } = this
    const size = to - from
    if (from > this.last) {
      this.margin.set(bytes.subarray(from, to))
      return this.add(this.margin, 0, size, value, times)
    }
    const masks = 3 * Math.min(size, INLINE_KEY_BYTES)
    const first = view.getInt32(from) & MASKS[masks]!
    const second = view.getInt32(from + 4) & MASKS[masks + 1]!
    const third = view.getInt32(from + 8) & MASKS[masks + 2]!
    let hash = size
    for (let at = from + INLINE_KEY_BYTES; at < to; at++) hash = Math.imul(hash ^ bytes[at]!, 0x0100_0193)
    hash =
      Math.imul(first, 0x9e37_79b1) ^ Math.imul(second, 0x85eb_ca77) ^ Math.imul(third ^ hash, 0xc2b2_ae3d)
    for (let slot = (hash ^ (hash >>> 15)) & mask; ; slot = (slot + 1) & mask) {
      const word = slot * WORDS
      const there = words[word + SIZE]! - 1
      if (there < 0) {
        checkLine(bytes, from, to, to)
        words[word] = first
        words[word + SECOND] = second
        words[word + THIRD] = third
        words[word + SIZE] = size + 1
        words[word + KEY] = this.used
        words[word + TIMES] = times
        this.numbers[slot * NUMBERS + VALUE] = value
        this.storeKey(bytes, from, to)
        return true
      }
      if (
        words[word] === first &&
        words[word + SECOND] === second &&
        words[word + THIRD] === third &&
        there === size &&
        (size <= INLINE_KEY_BYTES || this.isSame(words[word + KEY]!, bytes, from, to))
      ) {
        words[word + TIMES]! += times
        this.change(slot * NUMBERS + VALUE, value)
        return false
      }
    }
  }

  private isSame(key: number, bytes: Uint8Array, from: number, to: number): boolean {
    const { keys } = this
    for (let at = from + INLINE_KEY_BYTES, there = key + INLINE_KEY_BYTES; at < to; at++, there++)
      if (keys[there] !== bytes[at]) return false
    return true
  }

  private change(at: number, value: number): void {
    const { numbers, fold } = this
    if (fold === 'sum') numbers[at] = add(numbers[at]!, value)
    else if (fold === 'min' ? value < numbers[at]! : value > numbers[at]!) numbers[at] = value
  }

  private storeKey(bytes: Uint8Array, from: number, to: number): void {
    const size = to - from
    if (this.used + size > this.keys.length) {
      const more = Buffer.allocUnsafe(Math.max(this.keys.length * 2, this.used + size))
      more.set(this.keys.subarray(0, this.used))
      this.keys = more
    }
    for (let at = from; at < to; at++) this.keys[this.used++] = bytes[at]!
    if (++this.count * 2 > this.mask) this.grow()
  }

  private grow(): void {
    const { words, numbers, keys } = this
    this.clear(words.length * 2)
    // Use a new key buffer: keys are reinserted in a different order than they are stored.
    this.keys = Buffer.allocUnsafe(keys.length)
    for (let word = 0; word < words.length; word += WORDS) {
      const from = words[word + KEY]!
      const size = words[word + SIZE]! - 1
      if (size >= 0) this.add(keys, from, from + size, numbers[word / 2 + VALUE]!, words[word + TIMES]!)
    }
  }

  /** Calls back with each entry, ordered by partition and then by key. */
  each(
    partitions: number,
    onEntry: (partition: number, from: number, to: number, value: number, times: number) => void,
  ): void {
    const { words, keys, numbers, count } = this
    const found = new Uint32Array(count)
    const outputs = new Uint16Array(count)
    const order = new KeyOrder(count)
    for (let word = 0, record = 0; record < count; word += WORDS) {
      const size = words[word + SIZE]! - 1
      if (size < 0) continue
      const from = words[word + KEY]!
      outputs[record] = partitionOf(keys, from, from + size, partitions)
      order.set(record, outputs[record]!, keys, from, from + size)
      found[record++] = word
    }
    const fromOf = (record: number): number => words[found[record]! + KEY]!
    const toOf = (record: number): number => fromOf(record) + words[found[record]! + SIZE]! - 1
    const sorted = order.sorted((a, b) => compareKeys(keys, fromOf(a), toOf(a), keys, fromOf(b), toOf(b)))
    for (const record of sorted) {
      const word = found[record]!
      const times = words[word + TIMES]! >>> 0
      onEntry(outputs[record]!, fromOf(record), toOf(record), numbers[word / 2 + VALUE]!, times)
    }
  }

  clear(length = this.words.length): void {
    this.count = 0
    this.used = 0
    this.words = new Int32Array(length)
    this.numbers = new Float64Array(this.words.buffer)
    this.mask = length / WORDS - 1
  }
}

/** Returns a view that extends past `bytes` to the end of its buffer. Bytes beyond a key are masked out. */
const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset)
