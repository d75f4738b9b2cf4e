/** Appends bytes to a message's blocks. The base of the XDR encoder. */

import { assert } from '../../../stack/base/errors.ts'
import { rethrow } from '../../../stack/base/rethrow.ts'
import { allocb, dupb, esballoc, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { type Arena, FRAME_BLOCK_BYTES, SUPER_BLOCK_BYTES } from '../../../stack/streams/mblk/arena.ts'
import { copyBytes } from '../../../stack/streams/mblk/copy.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { blockCount } from '../../../stack/streams/mblk/message.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import { blockOfConstant } from './constant.ts'
import { type OpaqueSource, XdrOpaque } from './opaque.ts'

/**
 * Lent memory and views smaller than this, in bytes, are copied: that is cheaper than a separate block.
 * So are the short chunks of a view whose chunks are smaller than this on average.
 */
export const LINK_BYTES = 1_024

export abstract class BlockWriter {
  readonly arena: Arena
  /** View of the arena's memory, for writing at the index that {@link claim} returned. */
  readonly view: DataView
  private head: Mblk | null = null
  private tail: Mblk | null = null
  /** Write position and limit in the arena; both 0 after an existing block was appended with `link`. */
  private at = 0
  private limit = 0
  /** Bytes in the blocks before the current one, and the start of the current block. */
  private earlierBytes = 0
  private blockStart = 0
  /** Bytes up to the end of the last block that `link` appended; 0 if there is none. */
  private linkedEnd = 0
  private readonly borrows: boolean

  constructor(arena: Arena, borrows = false) {
    this.borrows = borrows
    this.arena = arena
    const { buffer, byteOffset, byteLength } = arena.bytes
    this.view = new DataView(buffer, byteOffset, byteLength)
  }

  /** Frees the unfinished message and throws, because no block is left. */
  protected abstract refuseBuffers(): never

  /** Starts a new message, freeing any unfinished one. */
  protected beginMessage(headroom: number): void {
    this.abort()
    this.nextBlock(4, headroom)
  }

  /** @returns the message, owned by the caller: M_DATA blocks with exactly the bytes that were put */
  finish(): Mblk {
    const head = this.head
    assert(head !== null, 'finish: nothing was started')
    this.closeBlock()
    this.head = null
    this.abort()
    return head
  }

  /** Frees the unfinished message, if any. */
  abort(): void {
    const head = this.head
    this.head = null
    this.tail = null
    this.at = 0
    this.limit = 0
    this.blockStart = 0
    this.earlierBytes = 0
    this.linkedEnd = 0
    if (head !== null) freemsg(head)
  }

  /** Bytes put so far. */
  get size(): number {
    return this.earlierBytes + this.at - this.blockStart
  }

  /**
   * Reserves contiguous space, for fixed-size headers. The caller must write every byte of it through {@link view}.
   * @returns index of the first byte in the arena's memory
   */
  claim(size: number): number {
    if (this.at + size > this.limit) this.nextBlock(size, 0)
    const at = this.at
    this.at = at + size
    return at
  }

  /** Writes an opaque's bytes, zero-padded to a multiple of four. */
  protected putBody(value: OpaqueSource): void {
    if (value instanceof XdrOpaque) this.putLent(value)
    else if (value.length < LINK_BYTES) this.copyIn(value, 0, value.length)
    else this.putLong(value)
    let at = -value.length & 3
    if (at === 0) return
    // Padding is less than a word but may span two blocks, so write it byte by byte.
    for (; at > 0; at--) this.view.setInt8(this.claim(1), 0)
  }

  private putLong(bytes: Uint8Array): void {
    const block = this.borrows ? esballoc(this.arena, bytes, ignore) : blockOfConstant(this.arena, bytes)
    if (block === null) this.copyIn(bytes, 0, bytes.length)
    else this.link(block)
  }

  private putLent(value: XdrOpaque): void {
    const lent = value.lent
    if (lent === null) return this.putView(value)
    const { bytes, onReleased } = lent
    if (bytes.length < LINK_BYTES) {
      this.copyIn(bytes, 0, bytes.length)
      try {
        onReleased?.(bytes)
      } catch (error) {
        rethrow(error)
      }
      return
    }
    const block = esballoc(this.arena, bytes, onReleased ?? ignore)
    if (block === null) this.refuseBuffers()
    this.link(block)
  }

  private putView(value: XdrOpaque): void {
    const { message } = value
    // Timing decides where the network cuts a value, so a few short chunks must not turn into copies.
    const isFragmented = message !== null && value.length < LINK_BYTES * blockCount(message)
    for (let bp = message; bp !== null; bp = bp.cont) {
      if (isFragmented && bp.wptr - bp.rptr < LINK_BYTES) {
        this.copyIn(bp.dblk.bytes, bp.rptr, bp.wptr)
        continue
      }
      const block = dupb(bp)
      if (block === null) this.refuseBuffers()
      this.link(block)
    }
  }

  private copyIn(from: Uint8Array, start: number, end: number): void {
    while (start < end) {
      if (this.at >= this.limit) this.nextBlock(Math.min(end - start, SUPER_BLOCK_BYTES), 0)
      const part = Math.min(end - start, this.limit - this.at)
      copyBytes(this.arena, 'edge', this.arena.bytes, this.at, from, start, part)
      this.at += part
      start += part
    }
  }

  /** Appends a read-only block. */
  private link(block: Mblk): void {
    this.closeBlock()
    block.type = M_DATA
    this.tail!.cont = block
    this.tail = block
    this.earlierBytes += block.wptr - block.rptr
    this.linkedEnd = this.earlierBytes
    this.at = 0
    this.limit = 0
    this.blockStart = 0
  }

  private closeBlock(): void {
    if (this.limit === 0) return
    this.tail!.wptr = this.at
    this.earlierBytes += this.at - this.blockStart
    this.blockStart = this.at
  }

  /** The first block is small; later ones are larger. */
  private nextBlock(size: number, headroom: number): void {
    const { head, arena } = this
    // The next linked block may end this one after a few bytes, so blocks between links only double.
    if (this.linkedEnd > 0) size = Math.max(size, Math.min(this.size - this.linkedEnd, SUPER_BLOCK_BYTES))
    else if (head !== null)
      size = Math.max(size, this.size < FRAME_BLOCK_BYTES ? FRAME_BLOCK_BYTES : SUPER_BLOCK_BYTES)
    const block = arena.spares(size + headroom) ? allocb(arena, size, headroom) : null
    if (block === null) this.refuseBuffers()
    if (head === null) {
      this.head = block
    } else {
      this.closeBlock()
      this.tail!.cont = block
    }
    this.tail = block
    this.at = block.rptr
    this.blockStart = block.rptr
    this.limit = block.dblk.lim
  }
}

function ignore(): void {}
