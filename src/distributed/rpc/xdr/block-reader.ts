/** Reads bytes from a message's blocks, across block boundaries. The base of the XDR decoder. */

import { dupb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { copyBytes } from '../../../stack/streams/mblk/copy.ts'
import type { BorrowedMblk, Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { msgdsize } from '../../../stack/streams/mblk/message.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import { allocUninitialized } from '../../base/alloc-uninitialized.ts'

/**
 * Arrays up to this size, in bytes, are copied: V8 keeps them in its own heap, so a copy is cheaper than a subarray.
 */
const SMALL_BYTES = 64

/** Methods do not check bounds: the caller must check {@link left} first. */
export class BlockReader {
  protected block: BorrowedMblk | null = null
  protected bytes: Uint8Array = new Uint8Array(0)
  /** Read position and end of the current block, and the number of bytes in later blocks. */
  protected at = 0
  protected end = 0
  private laterBytes = 0
  /** Whether the source memory stays unchanged, so that longer values may be views of it. */
  protected lends = false
  /** Where the bytes of the last {@link run} begin. */
  protected runAt = 0

  /** Bytes not read yet. */
  get left(): number {
    return this.end - this.at + this.laterBytes
  }

  protected beginMessage(mp: BorrowedMblk): void {
    this.laterBytes = msgdsize(mp)
    this.open(mp)
  }

  private open(block: BorrowedMblk): void {
    this.block = block
    this.bytes = block.dblk.bytes
    this.at = block.rptr
    this.end = block.wptr
    this.laterBytes -= block.wptr - block.rptr
  }

  /** Advances to the next block with unread bytes, if the current one has none. */
  private advanceBlock(): void {
    while (this.at >= this.end) this.open(this.block!.cont!)
  }

  protected byte(): number {
    if (this.at >= this.end) this.advanceBlock()
    return this.bytes[this.at++]!
  }

  /** Reads a 4-byte word that is not wholly in the current block. */
  protected splitWord(): number {
    let value = 0
    for (let i = 0; i < 4; i++) value = (value << 8) | this.byte()
    return value
  }

  /**
   * Reads `length` bytes contiguously.
   * @returns memory that holds them from {@link runAt} on: the block itself if possible, otherwise a copy
   */
  protected run(length: number): Uint8Array {
    const at = this.at
    if (at + length > this.end) {
      this.runAt = 0
      return this.gather(length)
    }
    this.runAt = at
    this.at = at + length
    return this.bytes
  }

  /** @returns a copy (counted under `edge`), or a view if the memory is lent */
  protected gather(length: number): Uint8Array {
    if (this.lends && length > SMALL_BYTES && this.at + length <= this.end) {
      const { bytes, at } = this
      this.at += length
      return bytes.subarray(at, at + length)
    }
    const into = allocUninitialized(length)
    let done = 0
    while (done < length) {
      this.advanceBlock()
      const part = Math.min(length - done, this.end - this.at)
      copyBytes(this.block!.dblk.arena, 'edge', into, done, this.bytes, this.at, part)
      this.at += part
      done += part
    }
    return into
  }

  /** @returns views of the blocks that hold the bytes, owned by the caller; null if too many views exist */
  protected share(length: number): Mblk | null {
    let head: Mblk | null = null
    let tail: Mblk | null = null
    while (length > 0) {
      this.advanceBlock()
      const part = Math.min(length, this.end - this.at)
      const view = dupb(this.block!)
      if (view === null) {
        if (head !== null) freemsg(head)
        return null
      }
      asData(view, this.at, this.at + part)
      if (tail === null) head = view
      else tail.cont = view
      tail = view
      this.at += part
      length -= part
    }
    return head
  }
}

/** Trims a block to a range of plain data, and clears its packet metadata. */
function asData(mp: Mblk, rptr: number, wptr: number): void {
  mp.rptr = rptr
  mp.wptr = wptr
  mp.type = M_DATA
  mp.band = 0
  mp.flag = 0
  mp.offload = 0
  mp.csumStart = 0
  mp.csumOffset = 0
  mp.gsoSize = 0
}
