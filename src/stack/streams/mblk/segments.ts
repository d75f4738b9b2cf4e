/** Builds one segment of a GSO packet: a copy of the headers, followed by a shared part of the payload. */

import { putU16 } from '../../base/bytes.ts'
import { CWR, FIN, PSH, TCP_FLAGS, TCP_SEQUENCE, UDP_LENGTH } from '../../base/wire.ts'
import { allocb, copyHead, dupb, freemsg } from './alloc.ts'
import { HEADROOM_BYTES } from './arena.ts'
import { copyBytes } from './copy.ts'
import { type Mblk, OFFLOAD_GSO, OFFLOAD_GSO_UDP, type UniqueMblk } from './mblk.ts'

/**
 * Builds one segment. Its transport header is correct except for the checksum; the caller fixes that and the outer
 * headers.
 * @param gso - borrowed; its first `headerBytes` are contiguous
 * @param start - offset in `gso` of the segment's payload, which has `part` bytes
 * @param size - size of `gso`, in bytes
 * @returns null when no block is left
 */
export function buildSegment(
  gso: Mblk,
  headerBytes: number,
  start: number,
  part: number,
  size: number,
): UniqueMblk | null {
  const { arena } = gso.dblk
  const payload = dupRange(gso, start, part)
  const header = payload === null ? null : allocb(arena, headerBytes, HEADROOM_BYTES)
  if (payload === null || header === null) {
    if (payload !== null) freemsg(payload)
    return null
  }
  copyHead(header, gso)
  header.offload &= ~OFFLOAD_GSO
  header.gsoSize = 0
  const { bytes } = header.dblk
  copyBytes(arena, 'stack', bytes, header.rptr, gso.bytes, gso.rptr, headerBytes)
  header.wptr += headerBytes
  header.cont = payload
  const transport = header.rptr + header.csumStart
  if ((gso.offload & OFFLOAD_GSO_UDP) === 0)
    adaptTcp(bytes, transport, start - headerBytes, start + part >= size)
  else {
    const length = headerBytes - header.csumStart + part
    putU16(bytes, transport + UDP_LENGTH, length)
  }
  return header
}

/**
 * Shares a range of a message. Blocks outside the range get no view, so the cost does not grow with their number.
 * @param mp - borrowed; it has at least `start + length` bytes
 * @returns null when too many views are alive
 */
function dupRange(mp: Mblk, start: number, length: number): Mblk | null {
  let block = mp
  let skip = start
  while (skip >= block.wptr - block.rptr && block.cont !== null) {
    skip -= block.wptr - block.rptr
    block = block.cont
  }
  const first = dupb(block)
  if (first === null) return null
  first.rptr += skip
  first.offload = 0
  let last = first
  let left = length
  while (left > last.wptr - last.rptr) {
    left -= last.wptr - last.rptr
    block = block.cont!
    last.cont = dupb(block)
    if (last.cont === null) {
      freemsg(first)
      return null
    }
    last = last.cont
  }
  last.wptr = last.rptr + left
  return first
}

/** FIN and PSH belong to the last segment, CWR to the first (RFC 3168 §6.1.2). @param before - payload bytes of earlier segments */
export function adaptTcp(bytes: Uint8Array, transport: number, before: number, isLast: boolean): void {
  let carry = before
  for (let at = transport + TCP_SEQUENCE + 3; at >= transport + TCP_SEQUENCE; at--) {
    carry += bytes[at]!
    bytes[at] = carry
    carry >>= 8
  }
  if (!isLast) bytes[transport + TCP_FLAGS]! &= ~(FIN | PSH)
  if (before > 0) bytes[transport + TCP_FLAGS]! &= ~CWR
}
