/**
 * The send queue: all unacknowledged and unsent bytes, in the blocks that the program supplied. Segments and
 * retransmissions use views of these blocks, without copying. Only bursts of small writes are copied into our own
 * blocks, to keep memory proportional to the data (counted as `stack`). So are nearly empty blocks once memory is short.
 */
import { allocb, freemsg } from '../../../streams/mblk/alloc.ts'
import { type Arena, FRAME_BLOCK_BYTES } from '../../../streams/mblk/arena.ts'
import { copyBytes } from '../../../streams/mblk/copy.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { dupToSend, markSendOnly } from '../../../streams/mblk/only-sent.ts'
import { M_DATA } from '../../../streams/mblk/types.ts'

/** Maximum payload blocks per segment. A device accepts this many pieces besides the headers. */
export const SEGMENT_BLOCKS_MAX = 48
/** Number of blocks that may be queued without coalescing, however little data they hold. */
const LOOSE_BLOCKS = 16
/** A block is coalesced with others if it holds at most this many bytes, or uses little of its memory. */
const SMALL_BYTES = 512
const SMALL_PART = 8
/** Bytes from which a block is coalesced only if memory is short. */
const ZERO_COPY_BYTES = 1_024

/**
 * Bytes that a block counts against the stack's memory budget; 0 for memory outside the arena. A run of views of one
 * large block counts that block once, and a frame for each further view, which bounds their number.
 * @param neighbour - the adjacent block that stays in the queue
 */
function weight({ dblk }: Mblk, neighbour: Mblk | null): number {
  if (dblk.sizeClass === null) return 0
  const { blockBytes } = dblk.sizeClass
  return neighbour !== null && neighbour.dblk === dblk ? Math.min(blockBytes, FRAME_BLOCK_BYTES) : blockBytes
}

export class SendQueue {
  head: Mblk | null = null
  private tail: Mblk | null = null
  /** Sequence numbers of the first queued byte and of one past the last. */
  headSeq = 0
  endSeq = 0
  blocks = 0
  /** Arena bytes of all blocks. */
  arenaBytes = 0
  /** Block that holds the next unsent byte. The offset may be at its end. Null until data is queued. */
  cursor: Mblk | null = null
  cursorOffset = 0
  /** The tail is one of our own coalescing blocks and has room. */
  private isCoalescing = false
  /** Blocks whose bytes were copied, to be freed by {@link freeCopied}. */
  private copiedBlocks: Mblk | null = null
  /** Position just past the last byte returned by {@link views}. */
  private viewEndBlock: Mblk | null = null
  private viewEndOffset = 0

  get bytes(): number {
    return (this.endSeq - this.headSeq) | 0
  }

  begin(seq: number): void {
    this.headSeq = seq
    this.endSeq = seq
  }

  /**
   * Appends data. Call {@link freeCopied} after accounting for the result.
   * @param mp - consumed: data of any shape
   * @param isUnderPressure - half of the memory is in use
   * @returns the increase in arena bytes held by the queue
   */
  append(arena: Arena, mp: Mblk, isUnderPressure = false): number {
    const before = this.arenaBytes
    for (let bp: Mblk | null = mp; bp !== null;) {
      const next: Mblk | null = bp.cont
      const length = bp.wptr - bp.rptr
      bp.cont = null
      if (length === 0 || bp.type !== M_DATA) this.deferFree(bp)
      else if (
        shouldCoalesce(bp, length, isUnderPressure) &&
        this.mayCoalesce(isUnderPressure) &&
        this.coalesce(arena, bp, length)
      )
        this.deferFree(bp)
      else this.link(bp, length)
      bp = next
    }
    return this.arenaBytes - before
  }

  /**
   * Whether to coalesce a small block. False after a large block: a large message with a short tail wastes little
   * memory.
   */
  private mayCoalesce(isUnderPressure: boolean): boolean {
    const { tail } = this
    if (this.blocks < LOOSE_BLOCKS || tail === null) return false
    return this.isCoalescing || shouldCoalesce(tail, tail.wptr - tail.rptr, isUnderPressure)
  }

  private deferFree(bp: Mblk): void {
    bp.cont = this.copiedBlocks
    this.copiedBlocks = bp
  }

  /**
   * Frees the blocks that the last {@link append} copied. Call it last, because a free routine may call back and send
   * more.
   */
  freeCopied(): void {
    const { copiedBlocks: spent } = this
    if (spent === null) return
    this.copiedBlocks = null
    freemsg(spent)
  }

  private link(bp: Mblk, length: number): void {
    markSendOnly(bp)
    bp.at = null
    bp.next = null
    this.arenaBytes += weight(bp, this.tail)
    if (this.tail === null) this.head = bp
    else this.tail.cont = bp
    if (this.cursor === null) {
      this.cursor = bp
      this.cursorOffset = bp.rptr
    }
    this.tail = bp
    this.isCoalescing = false
    this.endSeq = (this.endSeq + length) | 0
    this.blocks++
  }

  /** Copies a block's bytes behind the tail. @returns false if there is no memory for it */
  private coalesce(arena: Arena, bp: Mblk, length: number): boolean {
    const tail = this.tail!
    if (!this.isCoalescing || tail.dblk.lim - tail.wptr < length) {
      const fresh = allocb(arena, Math.max(FRAME_BLOCK_BYTES, length))
      if (fresh === null) return false
      copyBytes(arena, 'stack', fresh.dblk.bytes, fresh.rptr, bp.bytes, bp.rptr, length)
      fresh.wptr += length
      this.link(fresh, length)
      this.isCoalescing = true
      return true
    }
    // Views of the tail that are in flight end at their own `wptr`, so they never see the appended bytes.
    copyBytes(arena, 'stack', tail.dblk.bytes, tail.wptr, bp.bytes, bp.rptr, length)
    tail.wptr += length
    this.endSeq = (this.endSeq + length) | 0
    return true
  }

  /**
   * How many of `want` bytes from the given position fit within one segment's limit on blocks.
   * @param block - if null, the result is 0
   */
  fittingBytes(block: Mblk | null, offset: number, want: number): number {
    let got = 0
    let bp = block
    for (let i = 0; i < SEGMENT_BLOCKS_MAX && bp !== null;) {
      const have = bp.wptr - offset
      if (have > 0) {
        got += have
        if (got >= want) return want
        i++
      }
      bp = bp.cont
      if (bp !== null) offset = bp.rptr
    }
    return got
  }

  /**
   * Returns blocks that share `length` queued bytes from the given position, without copying.
   * @returns null, with nothing left allocated, if no view is free
   */
  views(block: Mblk | null, offset: number, length: number): Mblk | null {
    let first: Mblk | null = null
    let last: Mblk | null = null
    let bp = block
    while (length > 0) {
      if (bp === null) throw missingBytes(first)
      const have = bp.wptr - offset
      if (have > 0) {
        const view = dupToSend(bp)
        if (view === null) {
          if (first !== null) freemsg(first)
          return null
        }
        const part = Math.min(have, length)
        view.rptr = offset
        view.wptr = offset + part
        view.offload = 0
        if (last === null) first = view
        else last.cont = view
        last = view
        length -= part
        offset += part
        if (length === 0) break
      }
      bp = bp.cont
      if (bp !== null) offset = bp.rptr
    }
    this.viewEndBlock = bp
    this.viewEndOffset = offset
    return first
  }

  /**
   * If the cursor is at the end of a block, which may soon be freed, moves it to the next block. Call it before sending
   * new data.
   */
  normalizeCursor(): void {
    const bp = this.cursor
    if (bp === null || bp.cont === null || this.cursorOffset < bp.wptr) return
    this.cursor = bp.cont
    this.cursorOffset = bp.cont.rptr
  }

  /** Advances the cursor past the bytes of the last {@link views} call. */
  moveCursor(): void {
    this.cursor = this.viewEndBlock
    this.cursorOffset = this.viewEndOffset
  }

  /**
   * Removes the data before `seq`, which is acknowledged.
   * @returns the blocks no longer needed; free them only once the state is consistent, because a free routine may call
   * back
   */
  acknowledge(seq: number): Mblk | null {
    const first = this.head
    let last: Mblk | null = null
    let bp = first
    let left = (seq - this.headSeq) | 0
    while (bp !== null) {
      const have = bp.wptr - bp.rptr
      if (have > left) {
        bp.rptr += left
        break
      }
      left -= have
      this.blocks--
      this.arenaBytes -= weight(bp, bp.cont)
      last = bp
      bp = bp.cont
    }
    this.headSeq = seq
    if (last === null) return null
    last.cont = null
    this.head = bp
    if (bp === null) {
      this.tail = null
      this.cursor = null
      this.isCoalescing = false
    } else if (this.cursor === last) {
      // The cursor's block is acknowledged, so move it to the start of the next block.
      this.cursor = bp
      this.cursorOffset = bp.rptr
    }
    return first
  }

  /** @returns arena bytes that were held */
  clear(): number {
    const { head, arenaBytes: held } = this
    this.head = null
    this.tail = null
    this.cursor = null
    this.isCoalescing = false
    this.blocks = 0
    this.arenaBytes = 0
    this.viewEndBlock = null
    if (head !== null) freemsg(head)
    return held
  }
}

/** @param views - consumed */
function missingBytes(views: Mblk | null): Error {
  if (views !== null) freemsg(views)
  return new Error(
    'bytes are missing from the data to send. A module may have changed a message after putnext',
  )
}

function shouldCoalesce(bp: Mblk, length: number, isUnderPressure: boolean): boolean {
  if (length >= ZERO_COPY_BYTES && !isUnderPressure) return false
  return (
    length <= SMALL_BYTES || (bp.dblk.sizeClass !== null && length * SMALL_PART <= bp.dblk.lim - bp.dblk.base)
  )
}
