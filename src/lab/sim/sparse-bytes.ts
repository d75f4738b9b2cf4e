/** Bytes whose trailing zeros take no memory. A journal fills each new segment with 16 MiB of zeros, and uses few of them. */
import { isAllZeros } from '../../stack/base/bytes.ts'

export class SparseBytes {
  /** May be raised, which appends zeros. */
  length = 0
  /** The first bytes. All others are zero. */
  private head = new Uint8Array(0)

  read(into: Uint8Array, position: number): void {
    const stored = this.head.subarray(position, position + into.length)
    into.set(stored)
    // The pages of a new buffer take no memory until they are written.
    if (!isAllZeros(into.subarray(stored.length))) into.fill(0, stored.length)
  }

  /** Leaves out what lies beyond the length. */
  write(data: Uint8Array, position: number): void {
    if (!isAllZeros(data.subarray(Math.max(0, this.head.length - position))))
      this.store(position + data.length)
    if (position < this.head.length) this.head.set(data.subarray(0, this.head.length - position), position)
  }

  set(other: SparseBytes, position: number): void {
    this.write(other.head, position)
    this.clear(position + other.head.length, position + other.length)
  }

  clear(start: number, end = this.length): void {
    this.head.fill(0, start, end)
  }

  flip(position: number, bits: number): void {
    if (position >= this.length) return
    this.store(position + 1)
    this.head[position]! ^= bits
  }

  /** @returns a copy */
  slice(start = 0, end = this.length): SparseBytes {
    const copy = new SparseBytes()
    copy.length = Math.max(0, Math.min(end, this.length) - start)
    copy.head = this.head.slice(start, end)
    return copy
  }

  /** @returns true if the bytes from `position` on are those of `other` */
  has(other: SparseBytes, position: number): boolean {
    const own = this.head.subarray(position, position + other.length)
    const [short, long] = own.length < other.head.length ? [own, other.head] : [other.head, own]
    return (
      position + other.length <= this.length &&
      Buffer.compare(short, long.subarray(0, short.length)) === 0 &&
      isAllZeros(long.subarray(short.length))
    )
  }

  private store(count: number): void {
    if (count <= this.head.length) return
    const larger = new Uint8Array(Math.min(this.length, Math.max(count, this.head.length * 2)))
    larger.set(this.head)
    this.head = larger
  }
}
