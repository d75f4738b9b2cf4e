/**
 * Joins queued TCP segments into one GSO packet, so that the kernel handles them once. As in Linux's GRO, segments are
 * joined only if the kernel would cut the result into the very same segments. No payload is copied.
 *
 * Only unfinished checksums are joined. A finished one may be wrong, and the kernel would replace it with a right one.
 */

import { i32, putU16, u16 } from '../base/bytes.ts'
import { fold, sumBytes } from '../base/checksum.ts'
import {
  ACK,
  ECE,
  ETHERTYPE_IPV4,
  ETHERTYPE_IPV6,
  IPPROTO_TCP,
  IPV4_DF,
  IPV4_FRAGMENT,
  IPV4_HEADER_SIZE,
  IPV4_IDENTIFICATION,
  IPV4_PROTOCOL,
  IPV4_SOURCE,
  IPV4_TOTAL_LENGTH,
  IPV6_HEADER_SIZE,
  IPV6_NEXT_HEADER,
  IPV6_PAYLOAD_LENGTH,
  PSH,
  TCP_CSUM_OFFSET,
  TCP_DATA_OFFSET,
  TCP_FLAGS,
  TCP_HEADER_SIZE,
  TCP_SEQUENCE,
} from '../base/wire.ts'
import { LINK_TSO4, LINK_TSO6 } from '../streams/link-info.ts'
import { append, JOINED_BLOCKS_MAX } from '../streams/mblk/append.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO_TCP4, OFFLOAD_GSO_TCP6 } from '../streams/mblk/mblk.ts'
import { blockCount, messageBytes } from '../streams/mblk/message.ts'
import { adaptIp, pseudoHeaderSum, segmentHeaderBytes } from '../streams/mblk/segmentation.ts'
import type { AnyQueue } from '../streams/module.ts'
import { getq } from '../streams/queue.ts'

/** A segment with fewer bytes of payload starts no GSO packet: it is a message of its own, and no part of a bulk. */
const PAYLOAD_BYTES_MIN = 256
const JOINED_BYTES_MAX = 65_535
/** The first byte of an IPv4 header without options. */
const PLAIN_IPV4 = 0x45
/** Offset of the acknowledgment number in a TCP header. */
const TCP_ACKNOWLEDGMENT = 8

/** Whether a packet is a single TCP segment with an unfinished checksum. */
export const isOpenSegment = (mp: Mblk | null): mp is Mblk =>
  mp !== null && mp.offload === OFFLOAD_CSUM_NEEDED && mp.csumOffset === TCP_CSUM_OFFSET

/**
 * Appends to a segment those at the front of the queue that continue it.
 * @param mp - borrowed; an {@link isOpenSegment} just taken from `q`
 * @param linkBytes - size of the link header in front of IP's
 * @param capabilities - the device's `LINK_*` bits
 * @returns the number of segments appended
 */
export function joinSegments(
  mp: Mblk,
  q: AnyQueue,
  linkBytes: number,
  mtu: number,
  capabilities: number,
): number {
  const { csumStart } = mp
  const headerBytes = csumStart + segmentHeaderBytes(mp, csumStart)
  let size = messageBytes(mp)
  const each = size - headerBytes
  // A bridge forwards a GSO packet whatever the size of its segments.
  if (each < PAYLOAD_BYTES_MIN || size - linkBytes > mtu) return 0
  if (!canLead(mp, linkBytes, headerBytes, capabilities)) return 0
  const { bytes } = mp.dblk
  const ip = mp.rptr + linkBytes
  const tcp = mp.rptr + csumStart
  const pseudoSum = pseudoHeaderSum(bytes, ip, IPPROTO_TCP, 0)
  if (!isIntact(mp, linkBytes, size, pseudoSum)) return 0
  let count = 0
  let blocks = blockCount(mp)
  let tail = mp
  while (tail.cont !== null) tail = tail.cont
  for (let next = q.first; isOpenSegment(next); next = q.first) {
    const part = messageBytes(next) - headerBytes
    if (part <= 0 || part > each || size + part > JOINED_BYTES_MAX) break
    if (next.csumStart !== csumStart || next.wptr - next.rptr < headerBytes) break
    if (blocks + blockCount(next) > JOINED_BLOCKS_MAX) break
    if (!continuesIp(mp, next, linkBytes, count + 1)) break
    if (!continuesTcp(mp, next, headerBytes, size - headerBytes)) break
    if (!isIntact(next, linkBytes, headerBytes + part, pseudoSum)) break
    const flags = next.bytes[next.rptr + csumStart + TCP_FLAGS]!
    getq(q)
    next.rptr += headerBytes
    for (append(tail, next); tail.cont !== null; tail = tail.cont) blocks++
    bytes[tcp + TCP_FLAGS] = flags
    size += part
    count++
    if (part < each || (flags & PSH) !== 0) break
  }
  if (count === 0) return 0
  mp.offload |= isIpv4(mp, linkBytes) ? OFFLOAD_GSO_TCP4 : OFFLOAD_GSO_TCP6
  mp.gsoSize = each
  adaptIp(bytes, ip, size - linkBytes, 0)
  putU16(bytes, tcp + TCP_CSUM_OFFSET, fold(pseudoSum + size - csumStart))
  return count
}

const isIpv4 = ({ csumStart }: Mblk, linkBytes: number): boolean => csumStart - linkBytes === IPV4_HEADER_SIZE

/** Whether the headers may be changed, and are those of plain data that the device can segment. */
function canLead(mp: Mblk, linkBytes: number, headerBytes: number, capabilities: number): boolean {
  const { bytes, rptr, csumStart, dblk } = mp
  if (dblk.ref !== 1 || dblk.sizeClass === null) return false
  if (headerBytes === csumStart || mp.wptr - rptr < headerBytes) return false
  if ((bytes[rptr + csumStart + TCP_FLAGS]! & ~ECE) !== ACK) return false
  const ip = rptr + linkBytes
  const isV4 = isIpv4(mp, linkBytes)
  if ((capabilities & (isV4 ? LINK_TSO4 : LINK_TSO6)) === 0) return false
  if (linkBytes !== 0 && u16(bytes, ip - 2) !== (isV4 ? ETHERTYPE_IPV4 : ETHERTYPE_IPV6)) return false
  if (isV4)
    return (
      bytes[ip] === PLAIN_IPV4 &&
      bytes[ip + IPV4_PROTOCOL] === IPPROTO_TCP &&
      (u16(bytes, ip + IPV4_FRAGMENT) & ~IPV4_DF) === 0
    )
  return (
    csumStart - linkBytes === IPV6_HEADER_SIZE &&
    bytes[ip]! >> 4 === 6 &&
    bytes[ip + IPV6_NEXT_HEADER] === IPPROTO_TCP
  )
}

/**
 * Whether the fields that the kernel computes anew are right: IP's length and checksum, and the pseudo-header's sum.
 * @param pseudoSum - without the length
 */
function isIntact(mp: Mblk, linkBytes: number, size: number, pseudoSum: number): boolean {
  const { bytes, rptr, csumStart } = mp
  const ip = rptr + linkBytes
  if (u16(bytes, rptr + csumStart + TCP_CSUM_OFFSET) !== fold(pseudoSum + size - csumStart)) return false
  if (!isIpv4(mp, linkBytes)) return u16(bytes, ip + IPV6_PAYLOAD_LENGTH) === size - csumStart
  return (
    u16(bytes, ip + IPV4_TOTAL_LENGTH) === size - linkBytes &&
    sumBytes(bytes, ip, ip + IPV4_HEADER_SIZE) === 0xffff
  )
}

/** Whether `next` has the link and IP headers of a later segment of `first`. @param number - of that segment, from 0 */
function continuesIp(first: Mblk, next: Mblk, ip: number, number: number): boolean {
  if (!isIpv4(first, ip))
    return (
      isSame(first, next, 0, ip + IPV6_PAYLOAD_LENGTH) &&
      isSame(first, next, ip + IPV6_NEXT_HEADER, ip + IPV6_HEADER_SIZE)
    )
  const id = ip + IPV4_IDENTIFICATION
  return (
    u16(next.bytes, next.rptr + id) === ((u16(first.bytes, first.rptr + id) + number) & 0xffff) &&
    isSame(first, next, 0, ip + IPV4_TOTAL_LENGTH) &&
    isSame(first, next, ip + IPV4_FRAGMENT, ip + IPV4_PROTOCOL + 1) &&
    isSame(first, next, ip + IPV4_SOURCE, ip + IPV4_HEADER_SIZE)
  )
}

/** Whether `next` has the TCP header of the segment that follows `before` bytes of payload. It may add PSH. */
function continuesTcp(first: Mblk, next: Mblk, headerBytes: number, before: number): boolean {
  const tcp = first.csumStart
  const sequence = (i32(first.bytes, first.rptr + tcp + TCP_SEQUENCE) + before) | 0
  return (
    i32(next.bytes, next.rptr + tcp + TCP_SEQUENCE) === sequence &&
    (u16(next.bytes, next.rptr + tcp + TCP_DATA_OFFSET) & ~PSH) ===
      u16(first.bytes, first.rptr + tcp + TCP_DATA_OFFSET) &&
    isSame(first, next, tcp, tcp + TCP_SEQUENCE) &&
    isSame(first, next, tcp + TCP_ACKNOWLEDGMENT, tcp + TCP_DATA_OFFSET) &&
    isSame(first, next, tcp + TCP_FLAGS + 1, tcp + TCP_CSUM_OFFSET) &&
    isSame(first, next, tcp + TCP_HEADER_SIZE - 2, headerBytes)
  )
}

/** Compares a range of two packets' first blocks. */
function isSame(one: Mblk, other: Mblk, from: number, to: number): boolean {
  const { bytes, rptr } = one
  const { bytes: otherBytes, rptr: otherRptr } = other
  for (let at = from; at < to; at++) if (bytes[rptr + at] !== otherBytes[otherRptr + at]) return false
  return true
}
