/**
 * Record marking (RFC 5531 §11): delimits messages on a byte stream. Each fragment starts with a mark: a word that
 * holds its length, with the highest bit set on a record's last fragment.
 * Data is not copied: a record is returned in the blocks it arrived in, without the marks. The exception is "loose"
 * chunks, which pin far more memory than their length. Those of an unfinished record may pin
 * {@link RecordSplitter.looseMax} bytes in total; further ones are copied (counted under `stack`). So memory use is
 * bounded by the record's size, whatever a peer does.
 */

import { i32, putI32 } from '../../../stack/base/bytes.ts'
import { assert } from '../../../stack/base/errors.ts'
import { allocb, dupb, freeb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { type Arena, FRAME_BLOCK_BYTES, HEADER_BLOCK_BYTES } from '../../../stack/streams/mblk/arena.ts'
import { copyBytes } from '../../../stack/streams/mblk/copy.ts'
import type { Mblk, UniqueMblk } from '../../../stack/streams/mblk/mblk.ts'
import { linkb, messageBytes, prepend } from '../../../stack/streams/mblk/message.ts'

export const MARK_BYTES = 4
const LAST_FRAGMENT = 0x8000_0000
const LENGTH_MASK = 0x7fff_ffff
/** A chunk is loose if its block is at least this many times the chunk's size. */
const LOOSE_RATIO = 4
/** Bytes that an unfinished record's loose chunks (small chunks of large blocks) may always pin. */
export const LOOSE_BYTES = 256 * 1024
/**
 * Limit on loose bytes when memory is plentiful. Covers the chunks that arrive while a sender's congestion window
 * grows, which may last a whole record.
 */
export const LOOSE_BYTES_AMPLE = 4 * 1024 * 1024

/**
 * Maximum small chunks that an unfinished record may keep in foreign (non-arena) memory, such as kernel socket buffers.
 * All connections share a limit on the number of foreign blocks, whatever their size.
 */
export const FOREIGN_CHUNKS = 8

/** Counter names for the faults that make a stream unreadable. The connection must then be closed. */
export const RECORD_FAULTS = [
  /** The announced length exceeds the maximum record size. */
  'record-long',
  /** More fragments than a record may have. */
  'record-fragments',
  /** An empty fragment that does not end a non-empty record. A peer could send such fragments forever. */
  'record-empty',
  /** No view or block is available to continue. */
  'record-no-buffers',
  /** The unfinished records of all connections are at their memory limit, and this connection needed more. */
  'record-memory',
] as const

export type RecordFault = (typeof RECORD_FAULTS)[number]

/** Encodes a fault for an M_ERROR, which holds only a code and a text. */
export const recordFaultText = (fault: RecordFault): string => `rpcmod: ${fault}`

export interface RecordLimits {
  /** Maximum record size in bytes, excluding marks. Default: 4 MiB. */
  readonly maxRecordBytes?: number
  /** Maximum fragments per record. Default: 4,096. Old C peers send about 4,000 bytes per fragment. */
  readonly maxFragments?: number
}

/**
 * Splits one connection's input into records: {@link push} received data, then call {@link next} until it returns null.
 */
export class RecordSplitter {
  /** The fault that stopped reading; null if there is none. */
  fault: RecordFault | null = null
  /** Number of records returned, and of fragments seen. */
  records = 0
  fragments = 0
  readonly limits: Required<RecordLimits>
  /**
   * Bytes that the unfinished record's loose chunks (small chunks of large blocks) may pin. Set by the caller, which
   * knows what the other streams use.
   */
  looseMax = LOOSE_BYTES
  private readonly maxRecordBytes: number
  private readonly maxFragments: number
  /** Input that has not been parsed yet. */
  private input: Mblk | null = null
  /** The record being assembled. */
  private head: Mblk | null = null
  private tail: Mblk | null = null
  private recordBytes = 0
  private recordFragments = 0
  private looseBytes = 0
  /**
   * Bytes of the blocks that chunks were copied into; `foreignChunks` counts the small chunks of foreign memory that
   * were not copied.
   */
  private ownBytes = 0
  private foreignChunks = 0
  /** Whether the tail block was allocated here and has room after `wptr`. */
  private tailIsOurs = false
  private mark = 0
  private markBytes = 0
  private fragmentLeft = 0
  private isLast = false

  constructor(limits: RecordLimits = {}) {
    this.maxRecordBytes = limits.maxRecordBytes ?? 4 * 1024 * 1024
    this.maxFragments = limits.maxFragments ?? 4_096
    this.limits = { maxRecordBytes: this.maxRecordBytes, maxFragments: this.maxFragments }
  }

  /** @param mp - consumed: the next bytes of the stream, any chain; freed at once after a fault */
  push(mp: Mblk): void {
    if (this.fault !== null) freemsg(mp)
    else if (this.input === null) this.input = mp
    else linkb(this.input, mp)
  }

  /** @returns an owned, non-empty record without its marks; null if no record is complete, or on a {@link fault} */
  next(): Mblk | null {
    for (;;) {
      const bp = this.input
      if (bp === null) return null
      if (bp.rptr === bp.wptr) this.dropBlock(bp)
      else if (this.fragmentLeft > 0) {
        if (!this.takeChunk(bp)) return this.fail('record-no-buffers')
        if (this.fragmentLeft === 0 && this.isLast) return this.complete()
      } else {
        if (!this.readMark(bp)) continue
        const fault = this.beginFragment()
        if (fault !== null) return this.fail(fault)
        if (this.fragmentLeft === 0) return this.complete()
      }
    }
  }

  /** Whether the stream is between two records, so that closing it now loses nothing. */
  get isAtBoundary(): boolean {
    return this.input === null && this.markBytes === 0 && this.recordFragments === 0
  }

  /** Memory that the unfinished record holds, in bytes. */
  get heldBytes(): number {
    return Math.max(this.looseBytes + this.ownBytes, this.recordBytes)
  }

  /** Stops with a fault: for a caller that enforces a limit of its own. */
  stop(fault: RecordFault): void {
    this.fail(fault)
  }

  /** Frees all buffered data. No more records are returned. */
  close(): void {
    if (this.input !== null) freemsg(this.input)
    if (this.head !== null) freemsg(this.head)
    this.input = null
    this.resetRecord()
  }

  /** Reads the part of a record mark that is in the first block. @returns whether the mark is complete */
  private readMark(bp: Mblk): boolean {
    const { bytes, rptr } = bp
    if (this.markBytes === 0 && bp.wptr - rptr >= MARK_BYTES) {
      this.mark = i32(bytes, rptr)
      bp.rptr = rptr + MARK_BYTES
      return true
    }
    this.mark = (this.mark << 8) | bytes[rptr]!
    bp.rptr = rptr + 1
    return ++this.markBytes === MARK_BYTES
  }

  private beginFragment(): RecordFault | null {
    const length = this.mark & LENGTH_MASK
    this.isLast = this.mark < 0
    this.mark = 0
    this.markBytes = 0
    this.fragments++
    if (++this.recordFragments > this.maxFragments) return 'record-fragments'
    if (length > this.maxRecordBytes - this.recordBytes) return 'record-long'
    // An empty fragment is valid only at the end of a record. Senders that flush a full buffer produce one there.
    if (length === 0 && !(this.isLast && this.recordBytes > 0)) return 'record-empty'
    this.fragmentLeft = length
    return null
  }

  /** Moves the fragment bytes in the first input block to the record. @returns false if out of memory */
  private takeChunk(bp: Mblk): boolean {
    const have = bp.wptr - bp.rptr
    const part = Math.min(have, this.fragmentLeft)
    if (this.isLoose(bp, part)) {
      if (!this.copyChunk(bp, part)) return false
    } else if (part < have) {
      const view = dupb(bp)
      if (view === null) return false
      view.wptr = view.rptr + part
      bp.rptr += part
      this.append(view)
      this.tailIsOurs = false
    } else {
      this.input = bp.cont
      bp.cont = null
      bp.at = null
      this.append(bp)
      this.tailIsOurs = false
    }
    this.fragmentLeft -= part
    this.recordBytes += part
    return true
  }

  /**
   * Whether a chunk pins so much memory that it must be copied. A chunk that completes its record is exempt: it is
   * passed on at once.
   */
  private isLoose(bp: Mblk, part: number): boolean {
    const { sizeClass } = bp.dblk
    const blockBytes = sizeClass === null ? FRAME_BLOCK_BYTES : sizeClass.blockBytes
    if (part * LOOSE_RATIO > blockBytes) return false
    if (this.isLast && part === this.fragmentLeft) return false
    if (sizeClass === null) return ++this.foreignChunks > FOREIGN_CHUNKS
    if (this.looseBytes + blockBytes > this.looseMax) return true
    this.looseBytes += blockBytes
    return false
  }

  private copyChunk(bp: Mblk, part: number): boolean {
    const { arena } = bp.dblk
    while (part > 0) {
      if (!this.tailIsOurs || this.tail!.wptr === this.tail!.dblk.lim) {
        const block = allocb(arena, this.ownBytes === 0 ? HEADER_BLOCK_BYTES : FRAME_BLOCK_BYTES)
        if (block === null) return false
        this.ownBytes += block.dblk.lim - block.dblk.base
        this.append(block)
        this.tailIsOurs = true
      }
      const { dblk, wptr } = this.tail!
      const size = Math.min(part, dblk.lim - wptr)
      copyBytes(arena, 'stack', dblk.bytes, wptr, bp.bytes, bp.rptr, size)
      this.tail!.wptr = wptr + size
      bp.rptr += size
      part -= size
    }
    return true
  }

  private append(bp: Mblk): void {
    if (this.tail === null) this.head = bp
    else this.tail.cont = bp
    this.tail = bp
  }

  private dropBlock(bp: Mblk): void {
    this.input = bp.cont
    freeb(bp)
  }

  private complete(): Mblk {
    const record = this.head!
    this.records++
    this.resetRecord()
    return record
  }

  private resetRecord(): void {
    this.head = null
    this.tail = null
    this.recordBytes = 0
    this.recordFragments = 0
    this.looseBytes = 0
    this.ownBytes = 0
    this.foreignChunks = 0
    this.tailIsOurs = false
    this.fragmentLeft = 0
    this.mark = 0
    this.markBytes = 0
  }

  private fail(fault: RecordFault): null {
    this.fault = fault
    this.close()
    return null
  }
}

/**
 * Frames a message as a single-fragment record by prepending four bytes, in place if there is headroom.
 * @param mp - consumed; 1 to 2^31-1 bytes
 * @returns an owned chain; null when no block is left (`mp` is freed)
 */
export function markRecord(mp: Mblk): Mblk | null {
  const size = messageBytes(mp)
  assert(size > 0 && size <= LENGTH_MASK, 'a record has 1 to 2^31-1 bytes')
  const marked = prepend(mp, MARK_BYTES)
  if (marked !== null) putMark(marked, marked.rptr, LAST_FRAGMENT | size)
  return marked
}

/**
 * Frames a message as a record of several fragments, for peers that reject large fragments.
 * @param mp - consumed; at least one byte
 * @param fragmentBytes - maximum fragment size
 * @returns an owned chain; null when no block or view is left (`mp` is freed)
 */
export function markFragments(mp: Mblk, fragmentBytes: number): Mblk | null {
  assert(fragmentBytes > 0 && fragmentBytes <= LENGTH_MASK, 'a fragment has 1 to 2^31-1 bytes')
  let left = messageBytes(mp)
  if (left <= fragmentBytes) return markRecord(mp)
  const { arena } = mp.dblk
  const head = prepend(mp, MARK_BYTES)
  if (head === null) return null
  putMark(head, head.rptr, fragmentBytes)
  let bp = splitAt(head, MARK_BYTES + fragmentBytes)
  for (left -= fragmentBytes; bp !== null; left -= fragmentBytes) {
    const size = Math.min(left, fragmentBytes)
    const mark = markBlock(arena, left > size ? size : LAST_FRAGMENT | size)
    if (mark === null) break
    mark.cont = bp.cont
    bp.cont = mark
    if (left === size) return head
    bp = splitAt(mark, MARK_BYTES + size)
  }
  freemsg(head)
  return null
}

/**
 * Creates a block boundary after the first `size` bytes of a longer message.
 * @returns the block before the boundary, or null when no view is left
 */
function splitAt(mp: Mblk, size: number): Mblk | null {
  let bp = mp
  while (size > bp.wptr - bp.rptr) {
    size -= bp.wptr - bp.rptr
    bp = bp.cont!
  }
  if (size === bp.wptr - bp.rptr) return bp
  const remainder = dupb(bp)
  if (remainder === null) return null
  remainder.rptr += size
  remainder.cont = bp.cont
  bp.wptr = bp.rptr + size
  bp.cont = remainder
  return bp
}

function markBlock(arena: Arena, word: number): UniqueMblk | null {
  const mp = allocb(arena, MARK_BYTES)
  if (mp === null) return null
  mp.wptr += MARK_BYTES
  putMark(mp, mp.rptr, word)
  return mp
}

/** Writes the mark of a record of one fragment. */
export function putRecordMark(mp: UniqueMblk, at: number, size: number): void {
  putMark(mp, at, LAST_FRAGMENT | size)
}

function putMark(mp: UniqueMblk, at: number, word: number): void {
  const { bytes } = mp.dblk
  putI32(bytes, at, word)
}
