/**
 * A ring of records in memory that two threads share: one writes, one reads. A record is {@link RECORD_WORDS} words,
 * followed by the bytes of a packet, and never wraps round the end.
 */

/** Bytes of records in a ring: 31 GSO packets, or 1,200 packets of an Ethernet. A power of two. */
export const RING_BYTES = 2 * 1024 * 1024
export const RECORD_WORDS = 32
const RECORD_BYTES = 4 * RECORD_WORDS
/** First word of a record: the number of bytes that follow its words. */
export const LENGTH = 0
/** Value of {@link LENGTH} that says that the next record is at the start of the ring. */
const WRAPS = -1
/** Words behind the records: bytes written and bytes read so far, each in a cache line of its own. */
const WRITTEN = RING_BYTES / 4
const READ = WRITTEN + 32

export const makeRingMemory = (): SharedArrayBuffer => new SharedArrayBuffer(4 * (READ + 32))

const recordBytes = (length: number): number => RECORD_BYTES + ((length + RECORD_BYTES - 1) & -RECORD_BYTES)

/** Offset of the packet of the record whose first word is `at`, in bytes. */
export const packetAt = (at: number): number => 4 * at + RECORD_BYTES

/** One end of a ring. Use either {@link reserve} and {@link publish}, or {@link peek} and {@link release}. */
export class RecordRing {
  readonly words: Int32Array
  readonly bytes: Uint8Array
  /** Bytes that this end has written or read, modulo 2^32. */
  private position = 0

  constructor(memory: SharedArrayBuffer) {
    this.words = new Int32Array(memory)
    this.bytes = new Uint8Array(memory)
  }

  /** Makes room for a record with a packet of `length` bytes. @returns its first word, or -1 if the ring is full */
  reserve(length: number): number {
    const { words } = this
    const size = recordBytes(length)
    const offset = this.position & (RING_BYTES - 1)
    const skipped = offset + size > RING_BYTES ? RING_BYTES - offset : 0
    if (((this.position - Atomics.load(words, READ)) | 0) + skipped + size > RING_BYTES) return -1
    if (skipped !== 0) words[(offset >> 2) + LENGTH] = WRAPS
    this.position = (this.position + skipped + size) | 0
    const at = skipped === 0 ? offset >> 2 : 0
    words[at + LENGTH] = length
    return at
  }

  /** Shows the reader all records that were reserved. */
  publish(): void {
    Atomics.store(this.words, WRITTEN, this.position)
  }

  /** @returns the first word of the oldest record, or -1 if there is none */
  peek(): number {
    const { words } = this
    if (Atomics.load(words, WRITTEN) === this.position) return -1
    const offset = this.position & (RING_BYTES - 1)
    if (words[(offset >> 2) + LENGTH] !== WRAPS) return offset >> 2
    this.position = (this.position + RING_BYTES - offset) | 0
    return 0
  }

  /** Gives the record that {@link peek} returned back to the writer. */
  release(at: number): void {
    this.position = (this.position + recordBytes(this.words[at + LENGTH]!)) | 0
    Atomics.store(this.words, READ, this.position)
  }
}
