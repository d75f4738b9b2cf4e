/**
 * A preallocated ring buffer for blocks not yet written. When it is full, it either refuses new blocks or evicts the
 * oldest.
 */
import { assert } from '../../base/errors.ts'

/** Bytes 4 to 7 of every pcapng block are its length. */
const LENGTH_AT = 4

export class CaptureRing {
  readonly bytes: Uint8Array
  /** Maximum blocks kept, with the oldest evicted. 0 refuses new blocks when the buffer is full. */
  private readonly blocksMax: number
  private readonly view: DataView
  private head = 0
  private tail = 0
  /** End of the data before the wrap-around. 0 while the data does not wrap. */
  private wrapAt = 0
  count = 0
  /** Number of evicted blocks. */
  evicted = 0

  constructor(sizeBytes: number, blocksMax: number) {
    this.bytes = new Uint8Array(sizeBytes & ~3)
    this.view = new DataView(this.bytes.buffer)
    this.blocksMax = blocksMax
  }

  /** Bytes in use, out of {@link size}. */
  get used(): number {
    return this.wrapAt === 0 ? this.tail - this.head : this.wrapAt - this.head + this.tail
  }

  /**
   * Reserves room for a block, which the caller must fill at once.
   * @param size - a multiple of four
   * @returns the block's offset, or -1 if it is refused
   */
  reserve(size: number): number {
    if (this.blocksMax > 0) while (this.count >= this.blocksMax) this.evict()
    for (;;) {
      const at = this.allocate(size)
      if (at >= 0) {
        this.count++
        this.tail = at + size
        return at
      }
      if (this.blocksMax === 0 || this.count === 0) return -1
      this.evict()
    }
  }

  private allocate(size: number): number {
    if (this.count === 0) {
      this.head = 0
      this.tail = 0
      this.wrapAt = 0
    }
    if (this.wrapAt > 0) return this.tail + size <= this.head ? this.tail : -1
    if (this.tail + size <= this.bytes.length) return this.tail
    if (size > this.head || this.count === 0) return -1
    this.wrapAt = this.tail
    return 0
  }

  private evict(): void {
    assert(this.count > 0, 'capture ring: nothing to evict')
    this.head += this.view.getUint32(this.head + LENGTH_AT, true)
    this.count--
    this.evicted++
    if (this.wrapAt === 0 || this.head < this.wrapAt) return
    this.head = 0
    this.wrapAt = 0
  }

  /** Passes all blocks to `write` in one or two chunks, oldest first, and empties the ring. */
  drain(write: (bytes: Uint8Array) => void): void {
    const { head, tail, wrapAt: seam, count } = this
    this.head = 0
    this.tail = 0
    this.wrapAt = 0
    this.count = 0
    if (count === 0) return
    write(this.bytes.subarray(head, seam === 0 ? tail : seam))
    if (seam !== 0) write(this.bytes.subarray(0, tail))
  }
}
