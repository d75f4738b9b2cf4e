/**
 * Fragments a packet that is too big for its link: RFC 791 §3.2, RFC 8200 §4.5. The payload is not copied: each
 * fragment is a new header followed by views (references into the packet's blocks).
 */

import { putU16, u16 } from '../../../base/bytes.ts'
import { fold, type ReadonlyBytes, sumBytes } from '../../../base/checksum.ts'
import { assert } from '../../../base/errors.ts'
import {
  FRAGMENT_HEADER_SIZE,
  FRAGMENT_IDENTIFICATION,
  FRAGMENT_OFFSET,
  IPV4_CHECKSUM,
  IPV4_FRAGMENT,
  IPV4_HEADER_SIZE,
  IPV4_IDENTIFICATION,
  IPV4_MF,
  IPV4_OFFSET_MASK,
  IPV4_TOTAL_LENGTH,
  IPV6_HEADER_SIZE,
  IPV6_NEXT_HEADER,
  IPV6_PAYLOAD_LENGTH,
  NH_DESTINATION,
  NH_FRAGMENT,
  NH_HOP_BY_HOP,
  NH_ROUTING,
} from '../../../base/wire.ts'
import { allocb, copyHead, dupb, freemsg } from '../../../streams/mblk/alloc.ts'
import { HEADROOM_BYTES } from '../../../streams/mblk/arena.ts'
import { copyBytes } from '../../../streams/mblk/copy.ts'
import {
  type BorrowedMblk,
  type Mblk,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_GSO,
  type UniqueMblk,
} from '../../../streams/mblk/mblk.ts'
import { messageBytes } from '../../../streams/mblk/message.ts'

const OPTION_END = 0
const OPTION_NOP = 1
/** Option type bit that means "copy into every fragment" (RFC 791 §3.1). */
const OPTION_COPIED = 0x80

/** How the current packet is fragmented. One instance is reused for all packets. */
class FragmentPlan {
  family: 4 | 6 = 4
  identification = 0
  /** Bytes of header at the front of the packet. */
  headerBytes = 0
  /** IPv6: offset of the Next Header byte that identifies the header after the fragment header. */
  nextHeaderAt = 0
  /** IPv6: the header after the fragment header, and the size of a fragment header that the packet already has. */
  nextHeader = 0
  oldFragmentBytes = 0
  /** Payload size in bytes, and its offset in the original datagram. */
  payloadBytes = 0
  firstOffset = 0
  /** The packet is itself a fragment, and more fragments follow it. */
  moreBehind = false
  /** Cursor for the next view of the payload: a block and an offset in it. */
  block: BorrowedMblk | null = null
  position = 0
}

const plan = new FragmentPlan()

/**
 * Splits a packet into fragments that fit a link, and emits them in order. A packet that fits is emitted unchanged,
 * never as an atomic fragment (RFC 8021).
 * @param mp - consumed; one IP packet with its headers contiguous in the first block and checksums finished, not a
 * GSO packet. It may already be a fragment
 * @param mtu - link MTU in bytes, at least 68 (IPv4) or 1280 (IPv6)
 * @param id - identification, 16 bits (IPv4) or 32; a fragment that is split again must keep its own
 * @param emit - receives each fragment, owned
 * @returns the number emitted; 0 if blocks ran out or the headers leave no room, in which case `mp` is freed
 */
export function fragment(mp: Mblk, family: 4 | 6, mtu: number, id: number, emit: (mp: Mblk) => void): number {
  assert((mp.offload & (OFFLOAD_CSUM_NEEDED | OFFLOAD_GSO)) === 0, 'fragment: the checksum is not finished')
  const total = messageBytes(mp)
  if (total <= mtu) {
    emit(mp)
    return 1
  }
  plan.family = family
  plan.identification = id
  plan.oldFragmentBytes = 0
  if (family === 4) planFragments4(mp)
  else planFragments6(mp)
  plan.payloadBytes = total - plan.headerBytes - plan.oldFragmentBytes
  const first = buildFragments(mp, mtu)
  freemsg(mp)
  return first === null ? 0 : emitAll(first, emit)
}

function planFragments4(mp: BorrowedMblk): void {
  const { bytes, rptr } = mp
  const flags = u16(bytes, rptr + IPV4_FRAGMENT)
  plan.headerBytes = (bytes[rptr]! & 0x0f) << 2
  plan.firstOffset = (flags & IPV4_OFFSET_MASK) << 3
  plan.moreBehind = (flags & IPV4_MF) !== 0
}

/**
 * RFC 8200 §4.5: each fragment repeats the headers through the routing header, or else through the hop-by-hop options,
 * or else just the IPv6 header.
 */
function planFragments6(mp: BorrowedMblk): void {
  const { bytes, rptr, wptr } = mp
  plan.headerBytes = IPV6_HEADER_SIZE
  plan.nextHeaderAt = IPV6_NEXT_HEADER
  plan.nextHeader = bytes[rptr + IPV6_NEXT_HEADER]!
  plan.firstOffset = 0
  plan.moreBehind = false
  let nextHeaderAt = IPV6_NEXT_HEADER
  let at = IPV6_HEADER_SIZE
  while (rptr + at + 8 <= wptr) {
    const header = bytes[rptr + nextHeaderAt]!
    if (header === NH_FRAGMENT) return planRefragmenting6(mp, at, nextHeaderAt)
    if (header !== NH_HOP_BY_HOP && header !== NH_ROUTING && header !== NH_DESTINATION) return
    nextHeaderAt = at
    at += (bytes[rptr + at + 1]! + 1) << 3
    if (header === NH_DESTINATION || rptr + at > wptr) continue
    plan.headerBytes = at
    plan.nextHeaderAt = nextHeaderAt
    plan.nextHeader = bytes[rptr + nextHeaderAt]!
  }
}

/** A translator splits fragments that have grown (RFC 7915 §4.1). @param at - offset of the fragment header */
function planRefragmenting6({ bytes, rptr }: BorrowedMblk, at: number, nextHeaderAt: number): void {
  const field = u16(bytes, rptr + at + FRAGMENT_OFFSET)
  plan.headerBytes = at
  plan.nextHeaderAt = nextHeaderAt
  plan.nextHeader = bytes[rptr + at]!
  plan.oldFragmentBytes = FRAGMENT_HEADER_SIZE
  plan.firstOffset = field & ~7
  plan.moreBehind = (field & 1) !== 0
}

/** Builds all fragments before any is sent. @returns the fragments, linked by `next`, or null on failure */
function buildFragments(mp: BorrowedMblk, mtu: number): Mblk | null {
  let first: Mblk | null = null
  let last: Mblk | null = null
  rewind(mp)
  for (let done = 0; done < plan.payloadBytes;) {
    const header = makeHeader(mp, plan.firstOffset + done > 0)
    const maxPayloadBytes = header === null ? 0 : (mtu - (header.wptr - header.rptr)) & ~7
    const rest = plan.payloadBytes - done
    const left = header === null ? 0 : mtu - (header.wptr - header.rptr)
    const part = rest <= left ? rest : maxPayloadBytes
    if (header === null || part <= 0 || !appendViews(header, part)) {
      if (header !== null) freemsg(header)
      freeAll(first)
      return null
    }
    finishHeader(header, done, part)
    if (last === null) first = header
    else last.next = header
    last = header
    done += part
  }
  return first
}

function freeAll(first: Mblk | null): void {
  for (let mp = first; mp !== null;) {
    const next: Mblk | null = mp.next
    mp.next = null
    freemsg(mp)
    mp = next
  }
}

function emitAll(first: Mblk, emit: (mp: Mblk) => void): number {
  let count = 0
  for (let mp: Mblk | null = first; mp !== null;) {
    const next: Mblk | null = mp.next
    mp.next = null
    emit(mp)
    count++
    mp = next
  }
  return count
}

/** Moves the plan's cursor to the first payload byte. */
function rewind(mp: BorrowedMblk): void {
  plan.block = mp
  plan.position = plan.headerBytes + plan.oldFragmentBytes
}

/** Appends views of the next `length` bytes of payload. @returns false if no view can be allocated */
function appendViews(header: Mblk, length: number): boolean {
  let tail = header
  while (length > 0) {
    const bp = plan.block!
    const have = bp.wptr - bp.rptr - plan.position
    if (have <= 0) {
      plan.block = bp.cont
      plan.position -= bp.wptr - bp.rptr
      continue
    }
    const view = dupb(bp)
    if (view === null) return false
    const part = Math.min(length, have)
    view.rptr += plan.position
    view.wptr = view.rptr + part
    plan.position += part
    length -= part
    tail.cont = view
    tail = view
  }
  return true
}

/** Allocates one fragment's header, with the lengths still unset. @returns null if no block is free */
function makeHeader(mp: BorrowedMblk, isNonFirst: boolean): UniqueMblk | null {
  const arena = mp.dblk.arena
  const header = allocb(arena, plan.headerBytes + FRAGMENT_HEADER_SIZE, HEADROOM_BYTES)
  if (header === null) return null
  copyHead(header, mp)
  header.offload = 0
  const to = header.dblk.bytes
  if (plan.family === 4 && isNonFirst && plan.headerBytes > IPV4_HEADER_SIZE) {
    copyBytes(arena, 'stack', to, header.wptr, mp.bytes, mp.rptr, IPV4_HEADER_SIZE)
    header.wptr += IPV4_HEADER_SIZE
    copyOptions(mp.bytes, mp.rptr + IPV4_HEADER_SIZE, mp.rptr + plan.headerBytes, header)
    return header
  }
  copyBytes(arena, 'stack', to, header.wptr, mp.bytes, mp.rptr, plan.headerBytes)
  header.wptr += plan.headerBytes
  if (plan.family === 6) header.wptr += FRAGMENT_HEADER_SIZE
  return header
}

/** Copies the options whose copy bit is set, padded to whole words (RFC 791 §3.1). */
function copyOptions(from: ReadonlyBytes, start: number, end: number, header: UniqueMblk): void {
  const to = header.dblk.bytes
  const begin = header.wptr
  for (let i = start; i < end && from[i] !== OPTION_END;) {
    if (from[i] === OPTION_NOP) {
      i++
      continue
    }
    const size = i + 1 < end ? from[i + 1]! : 0
    if (size < 2 || i + size > end) break
    if ((from[i]! & OPTION_COPIED) !== 0) for (let j = 0; j < size; j++) to[header.wptr++] = from[i + j]!
    i += size
  }
  while (((header.wptr - begin) & 3) !== 0) to[header.wptr++] = OPTION_END
}

/** Fills in the fields that differ between fragments. @param done - payload bytes in the preceding fragments */
function finishHeader(header: UniqueMblk, done: number, part: number): void {
  const bytes = header.dblk.bytes
  const at = header.rptr
  const size = header.wptr - at
  const more = done + part < plan.payloadBytes || plan.moreBehind
  const offset = plan.firstOffset + done
  if (plan.family === 4) {
    bytes[at] = 0x40 | (size >> 2)
    putU16(bytes, at + IPV4_TOTAL_LENGTH, size + part)
    putU16(bytes, at + IPV4_IDENTIFICATION, plan.identification)
    putU16(bytes, at + IPV4_FRAGMENT, (offset >> 3) | (more ? IPV4_MF : 0))
    putU16(bytes, at + IPV4_CHECKSUM, 0)
    putU16(bytes, at + IPV4_CHECKSUM, ~fold(sumBytes(bytes, at, at + size)))
    return
  }
  const fragmentAt = at + plan.headerBytes
  putU16(bytes, at + IPV6_PAYLOAD_LENGTH, size - IPV6_HEADER_SIZE + part)
  bytes[fragmentAt] = plan.nextHeader
  bytes[fragmentAt + 1] = 0
  bytes[at + plan.nextHeaderAt] = NH_FRAGMENT
  putU16(bytes, fragmentAt + FRAGMENT_OFFSET, offset | (more ? 1 : 0))
  putU16(bytes, fragmentAt + FRAGMENT_IDENTIFICATION, plan.identification >>> 16)
  putU16(bytes, fragmentAt + FRAGMENT_IDENTIFICATION + 2, plan.identification)
}
