/**
 * Parses frames from a byte stream that was read into large blocks. A body is passed on as a view of its block. A small
 * body is copied instead, so that it does not pin a large block while the program holds it.
 */
import { allocb, dupb, freemsg } from '../streams/mblk/alloc.ts'
import { type Arena, FRAME_BLOCK_BYTES, HEADROOM_BYTES } from '../streams/mblk/arena.ts'
import { copyBytes } from '../streams/mblk/copy.ts'
import type { Mblk, UniqueMblk } from '../streams/mblk/mblk.ts'
import { BODY_BYTES_MAX, DATA, DATAGRAM, HEADER_BYTES, TEXT_BYTES_MAX } from './protocol.ts'

const SMALL_BYTES = FRAME_BLOCK_BYTES - HEADROOM_BYTES

/** @returns false if nothing more is to be read: the channel ended */
type FrameHandler = (stream: number, kind: number, detail: number, mp: Mblk | null) => boolean

export class IpcFrameReader {
  private readonly arena: Arena
  private readonly onFrame: FrameHandler
  private readonly header = new Int32Array(HEADER_BYTES / 4)
  private readonly headerBytes = new Uint8Array(this.header.buffer)
  /** Header bytes received so far. */
  private headerFill = 0
  /** Bytes of the body that are still to come. */
  private bodyRemaining = 0
  /** The part of the body received so far. */
  private body: Mblk | null = null
  private last: Mblk | null = null
  /** The body's own block, if the body is being copied. */
  private copyBlock: UniqueMblk | null = null

  constructor(arena: Arena, take: FrameHandler) {
    this.arena = arena
    this.onFrame = take
  }

  /** Whether a frame is partially received. */
  get isMidFrame(): boolean {
    return this.headerFill > 0
  }

  /** Whether the next bytes are program data. */
  get isInData(): boolean {
    return this.bodyRemaining > 0 && (this.header[1] === DATA || this.header[1] === DATAGRAM)
  }

  /**
   * Parses the bytes from `at` to `end` of a block.
   * @returns false if the bytes are malformed, views ran out, or the channel ended
   */
  read(block: UniqueMblk, at: number, end: number): boolean {
    const { bytes } = block
    while (at < end) {
      while (this.headerFill < HEADER_BYTES && at < end) this.headerBytes[this.headerFill++] = bytes[at++]!
      if (this.headerFill < HEADER_BYTES) return true
      if (this.bodyRemaining === 0 && this.body === null && !this.begin()) return false
      const part = Math.min(this.bodyRemaining, end - at)
      if (part > 0 && !this.append(block, at, part)) return false
      at += part
      this.bodyRemaining -= part
      if (this.bodyRemaining === 0 && !this.deliver()) return false
    }
    return true
  }

  private begin(): boolean {
    const length = this.header[2]!
    const kind = this.header[1]
    const max = kind === DATA || kind === DATAGRAM ? BODY_BYTES_MAX : TEXT_BYTES_MAX
    if (length < 0 || length > max) return false
    this.bodyRemaining = length
    if (length === 0 || length > SMALL_BYTES) return true
    // If no small block is free, fall back to a view of the large one.
    this.copyBlock = allocb(this.arena, length, HEADROOM_BYTES)
    this.body = this.copyBlock
    return true
  }

  private append(block: UniqueMblk, at: number, part: number): boolean {
    const { copyBlock: own } = this
    if (own !== null) {
      copyBytes(this.arena, 'ipc', own.dblk.bytes, own.wptr, block.bytes, at, part)
      own.wptr += part
      return true
    }
    const { last } = this
    // Extend the previous view if possible: the whole stack shares one pool of views, which trickling bytes could
    // exhaust.
    if (last !== null && last.dblk === block.dblk && last.wptr === at) {
      last.wptr += part
      return true
    }
    const view = dupb(block)
    if (view === null) return false
    view.rptr = at
    view.wptr = at + part
    if (last === null) this.body = view
    else last.cont = view
    this.last = view
    return true
  }

  private deliver(): boolean {
    const { header, body } = this
    this.headerFill = 0
    this.body = this.last = this.copyBlock = null
    return this.onFrame(header[0]!, header[1]!, header[3]!, body)
  }

  /** Frees a partially received frame. */
  clear(): void {
    if (this.body !== null) freemsg(this.body)
    this.body = this.last = this.copyBlock = null
    this.headerFill = this.bodyRemaining = 0
  }
}
