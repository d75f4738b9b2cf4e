/**
 * Operations on the blocks of fragments: comparing, copying out of large blocks, chaining, and giving them one IP
 * header.
 */

import { putU16, u16 } from '../../../base/bytes.ts'
import { fold, sumBytes } from '../../../base/checksum.ts'
import {
  ECN_CE,
  FRAGMENT_HEADER_SIZE,
  IPV4_CHECKSUM,
  IPV4_DF,
  IPV4_FRAGMENT,
  IPV4_TOTAL_LENGTH,
  IPV4_TYPE_OF_SERVICE,
  IPV6_HEADER_SIZE,
  IPV6_PAYLOAD_LENGTH,
} from '../../../base/wire.ts'
import { allocb, copyHead, freemsg } from '../../../streams/mblk/alloc.ts'
import { FRAME_BLOCK_BYTES, HEADROOM_BYTES } from '../../../streams/mblk/arena.ts'
import { copyBytes } from '../../../streams/mblk/copy.ts'
import type { BorrowedMblk, Mblk, UniqueMblk } from '../../../streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead } from '../../../streams/mblk/message.ts'
import { readMessage } from '../../../streams/mblk/pullup.ts'
import type { FragmentFields } from './fragment-check.ts'

/** A fragment that waits for reassembly. Only the fragment at offset 0 still has its headers. */
export interface HeldFragment {
  readonly mp: Mblk
  readonly fields: FragmentFields
}

/** Usable bytes per block when a fragment is copied into smaller blocks. Its headers must fit in the first block. */
export const COMPACT_BYTES = FRAME_BLOCK_BYTES - HEADROOM_BYTES

export function stripIpHeader(mp: Mblk, headerBytes: number): Mblk {
  adjmsg(mp, headerBytes)
  return dropEmptyHead(mp)
}

/** A copy in blocks of frame size. @param mp - borrowed @returns null when no block is left */
export function copyIntoFrames(mp: BorrowedMblk, size: number): Mblk | null {
  const arena = mp.dblk.arena
  let head: Mblk | null = null
  let tail: Mblk | null = null
  for (let offset = 0; offset < size; offset += COMPACT_BYTES) {
    const part = Math.min(COMPACT_BYTES, size - offset)
    const bp = allocb(arena, part, HEADROOM_BYTES)
    if (bp === null) {
      if (head !== null) freemsg(head)
      return null
    }
    readMessage(mp, offset, bp.dblk.bytes, bp.wptr, part, 'stack')
    bp.wptr += part
    if (tail === null) head = bp
    else tail.cont = bp
    tail = bp
  }
  if (head !== null) copyHead(head, mp)
  return head
}

/** Whether `length` bytes of two messages are the same; both are long enough. */
export function sameData(
  a: BorrowedMblk,
  aOffset: number,
  b: BorrowedMblk,
  bOffset: number,
  length: number,
): boolean {
  let x: BorrowedMblk = a
  let y: BorrowedMblk = b
  let i = aOffset
  let j = bOffset
  for (; length > 0; length--) {
    while (i >= x.wptr - x.rptr) {
      i -= x.wptr - x.rptr
      x = x.cont!
    }
    while (j >= y.wptr - y.rptr) {
      j -= y.wptr - y.rptr
      y = y.cont!
    }
    if (x.bytes[x.rptr + i++] !== y.bytes[y.rptr + j++]) return false
  }
  return true
}

/** The fragments' ECN codepoints conflict. */
export const ECN_CONFLICT = -1
/** Nothing to change: the first fragment's codepoint stays. */
const AS_FIRST = -2

/**
 * Combines the fragments' ECN codepoints (RFC 3168 §5.3). The result is CE if any fragment has it, but CE with Not-ECT
 * drops the datagram. The RFC leaves other mixtures open; we keep the first fragment's.
 */
export function combineCodepoints(seen: number): number {
  if ((seen & (1 << ECN_CE)) === 0) return AS_FIRST
  return (seen & 1) !== 0 ? ECN_CONFLICT : ECN_CE
}

/** Links the fragments behind `head`, walking each only once. */
export function chainFragments(head: Mblk, fragments: readonly HeldFragment[]): void {
  let tail = head
  for (const { mp } of fragments) {
    while (tail.cont !== null) tail = tail.cont
    tail.cont = mp
  }
}

export function repairHeader4(
  head: UniqueMblk,
  first: FragmentFields,
  dataBytes: number,
  codepoint: number,
): Mblk {
  const bytes = head.dblk.bytes
  const at = head.rptr
  if (codepoint >= 0) bytes[at + IPV4_TYPE_OF_SERVICE] = bytes[at + IPV4_TYPE_OF_SERVICE]! | codepoint
  putU16(bytes, at + IPV4_TOTAL_LENGTH, first.headerBytes + dataBytes)
  putU16(bytes, at + IPV4_FRAGMENT, u16(bytes, at + IPV4_FRAGMENT) & IPV4_DF)
  putU16(bytes, at + IPV4_CHECKSUM, 0)
  putU16(bytes, at + IPV4_CHECKSUM, ~fold(sumBytes(bytes, at, at + first.headerBytes)))
  return head
}

export function repairHeader6(
  head: UniqueMblk,
  first: FragmentFields,
  dataBytes: number,
  codepoint: number,
): Mblk {
  if (codepoint >= 0) head.dblk.bytes[head.rptr + 1]! |= codepoint << 4
  return removeFragmentHeader(head, first, dataBytes)
}

/** Removes the fragment header by moving the preceding headers forward over it. @param mp - consumed */
export function removeFragmentHeader(mp: UniqueMblk, first: FragmentFields, dataBytes: number): Mblk {
  const { fragmentHeaderAt, nextHeaderAt, nextHeader } = first
  const bytes = mp.dblk.bytes
  const from = mp.rptr
  bytes[from + nextHeaderAt] = nextHeader
  putU16(bytes, from + IPV6_PAYLOAD_LENGTH, fragmentHeaderAt - IPV6_HEADER_SIZE + dataBytes)
  copyBytes(mp.dblk.arena, 'stack', bytes, from + FRAGMENT_HEADER_SIZE, bytes, from, fragmentHeaderAt)
  mp.rptr += FRAGMENT_HEADER_SIZE
  return mp
}
