/**
 * A ring of descriptors in memory that two processes map: one writes, one reads, and neither calls the kernel. An entry
 * has eight int32 words. A side sets a flag in the ring before it sleeps; the other side then wakes it ("rings the
 * bell") by means outside this file.
 */

/** Entries per ring. A power of two. */
export const RING_ENTRIES = 2_048
export const ENTRY_WORDS = 8
/** Header size in words. Each index has its own cache line. */
const HEADER_WORDS = 64
const TAIL = 0
const HEAD = 16
const SLEEPING = 32
const WAITING = 48
export const RING_BYTES = 4 * (HEADER_WORDS + RING_ENTRIES * ENTRY_WORDS)

/** @param at - word index of the ring */
export function clearRing(words: Int32Array, at: number): void {
  words.fill(0, at, at + HEADER_WORDS)
}

class Ring {
  protected readonly words: Int32Array
  protected readonly at: number
  protected readonly entries: number

  constructor(words: Int32Array, byteOffset: number) {
    this.words = words
    this.at = byteOffset >> 2
    this.entries = this.at + HEADER_WORDS
  }

  protected load(word: number): number {
    return Atomics.load(this.words, this.at + word)
  }

  protected store(word: number, value: number): void {
    Atomics.store(this.words, this.at + word, value)
  }

  /** Clears a flag set by the other side. @returns whether it was set */
  protected takeFlag(word: number): boolean {
    if (Atomics.load(this.words, this.at + word) === 0) return false
    return Atomics.exchange(this.words, this.at + word, 0) !== 0
  }
}

export class RingWriter extends Ring {
  private tail = 0

  /** Number of free entries. */
  get freeEntries(): number {
    return RING_ENTRIES - ((this.tail - this.load(HEAD)) | 0)
  }

  /** The word index of the next entry, to be filled before {@link next}. There must be {@link freeEntries}. */
  get entry(): number {
    return this.entries + (this.tail & (RING_ENTRIES - 1)) * ENTRY_WORDS
  }

  /** Advances past a filled entry. The reader sees it after {@link publish}. */
  next(): void {
    this.tail = (this.tail + 1) | 0
  }

  /** @returns whether the reader sleeps and must be woken */
  publish(): boolean {
    if (this.load(TAIL) === this.tail) return false
    this.store(TAIL, this.tail)
    return this.takeFlag(SLEEPING)
  }

  /** Asks the reader to ring the bell when there is room. @returns false if there already is */
  requestWakeUp(): boolean {
    this.store(WAITING, 1)
    if (this.freeEntries <= 0) return true
    this.store(WAITING, 0)
    return false
  }
}

export class RingReader extends Ring {
  private head = 0

  /** Number of unread entries. Outside 0 to {@link RING_ENTRIES} if the writer misbehaves. */
  get waiting(): number {
    return (this.load(TAIL) - this.head) | 0
  }

  /** The word index of the first entry. */
  get entry(): number {
    return this.entries + (this.head & (RING_ENTRIES - 1)) * ENTRY_WORDS
  }

  next(): void {
    this.head = (this.head + 1) | 0
  }

  /** Releases the entries that were read. @returns whether the writer is waiting for room and must be woken */
  release(): boolean {
    if (this.load(HEAD) === this.head) return false
    this.store(HEAD, this.head)
    return this.takeFlag(WAITING)
  }

  /** Asks the writer to ring the bell when an entry arrives. @returns false if one is already there */
  sleep(): boolean {
    this.store(SLEEPING, 1)
    if (this.waiting === 0) return true
    this.store(SLEEPING, 0)
    return false
  }
}
