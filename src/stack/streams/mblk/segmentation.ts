/**
 * Software segmentation (GSO): splits a GSO packet to fit the path when the link cannot. The payload is not copied:
 * each packet is a copy of the headers followed by views of the payload.
 */

import { addressSum6 } from '../../base/address/zone.ts'
import { putU16, u16 } from '../../base/bytes.ts'
import { fold, type ReadonlyBytes, sumBytes, updateChecksum } from '../../base/checksum.ts'
import {
  IPPROTO_TCP,
  IPPROTO_UDP,
  IPV4_CHECKSUM,
  IPV4_HEADER_SIZE,
  IPV4_IDENTIFICATION,
  IPV4_SOURCE,
  IPV4_TOTAL_LENGTH,
  IPV6_HEADER_SIZE,
  IPV6_PAYLOAD_LENGTH,
  TCP_DATA_OFFSET,
  TCP_HEADER_SIZE,
  UDP_CSUM_OFFSET,
  UDP_HEADER_SIZE,
} from '../../base/wire.ts'
import { copyHead, freemsg } from './alloc.ts'
import { type BorrowedMblk, type Mblk, OFFLOAD_GSO, OFFLOAD_GSO_UDP, type UniqueMblk } from './mblk.ts'
import { messageBytes } from './message.ts'
import { pullupmsg } from './pullup.ts'
import { buildSegment } from './segments.ts'

/**
 * Returns the size in bytes of a GSO packet's transport header.
 * @param mp - borrowed
 * @param headerBytes - offset of the transport header
 * @returns 0 if the header is invalid
 */
export function segmentHeaderBytes(mp: BorrowedMblk, headerBytes: number): number {
  if ((mp.offload & OFFLOAD_GSO) === OFFLOAD_GSO_UDP) return UDP_HEADER_SIZE
  const at = headerBytes + TCP_DATA_OFFSET
  if (at >= mp.wptr - mp.rptr) return 0
  const size = (mp.bytes[mp.rptr + at]! >> 4) << 2
  return size < TCP_HEADER_SIZE ? 0 : size
}

/**
 * Splits a GSO packet. The resulting packets' checksums are still unfinished.
 * @param mp - consumed; a GSO packet whose checksum field holds the pseudo-header's sum
 * @param linkBytes - size of the link header in front of IP's
 * @param size - packet size in bytes
 * @param emit - receives each packet, owned, with its size
 * @param each - packets that stay together, as a smaller GSO packet
 * @returns the number of packets emitted, which is too low if blocks ran out
 */
export function segment(
  mp: Mblk,
  linkBytes: number,
  size: number,
  emit: (mp: Mblk, size: number) => void,
  each = 1,
): number {
  const gso = pullupHeaders(mp, size)
  if (gso === null) return 0
  const payloadBytes = size - headerBytesOf(gso)
  let count = 0
  try {
    for (; count * each * gso.gsoSize < payloadBytes; count++) {
      const segment = sliceGso(gso, linkBytes, size, count * each, each)
      if (segment === null) break
      emit(segment, messageBytes(segment))
    }
  } finally {
    // `emit` may be a user's code, and throw.
    freemsg(gso)
  }
  return count
}

/** The size of the headers that each segment of a GSO packet repeats. @param mp - borrowed */
export const headerBytesOf = (mp: BorrowedMblk): number => mp.csumStart + segmentHeaderBytes(mp, mp.csumStart)

/**
 * Makes the headers of a GSO packet contiguous.
 * @param mp - consumed
 * @returns null if they are invalid, or no block is left
 */
export function pullupHeaders(mp: Mblk, size: number): Mblk | null {
  const headerBytes = headerBytesOf(mp)
  if (headerBytes > mp.csumStart && headerBytes <= size) return pullupmsg(mp, headerBytes)
  freemsg(mp)
  return null
}

/**
 * Builds a packet of consecutive segments of a GSO packet. It is a GSO packet itself if it has several.
 * @param gso - borrowed; a result of {@link pullupHeaders}, of `size` bytes
 * @param first - index of the first segment, from 0
 * @returns null if no block is left
 */
export function sliceGso(
  gso: Mblk,
  linkBytes: number,
  size: number,
  first: number,
  count: number,
): Mblk | null {
  const { csumStart, gsoSize } = gso
  const headerBytes = headerBytesOf(gso)
  const start = headerBytes + first * gsoSize
  const part = Math.min(count * gsoSize, size - start)
  const segment = buildSegment(gso, headerBytes, start, part, size)
  if (segment === null) return null
  adapt(segment, linkBytes, first, headerBytes - csumStart + part)
  if (part > gsoSize) copyHead(segment, gso)
  return segment
}

/**
 * Adjusts a copy of the GSO packet's IP header and checksum for one segment.
 * @param number - index of the segment, from 0
 * @param length - bytes of transport header and payload
 */
function adapt(header: UniqueMblk, linkBytes: number, number: number, length: number): void {
  const bytes = header.dblk.bytes
  const at = header.rptr + linkBytes
  const transport = header.rptr + header.csumStart
  adaptIp(bytes, at, transport - at + length, number)
  // Recompute the sum: the creator of the GSO packet may have left its length out.
  const protocol = header.csumOffset === UDP_CSUM_OFFSET ? IPPROTO_UDP : IPPROTO_TCP
  putU16(bytes, transport + header.csumOffset, pseudoHeaderSum(bytes, at, protocol, length))
}

/** Gives a copy of a GSO packet's IP header the `total` bytes of its segment. @param number - of the segment, from 0 */
export function adaptIp(bytes: Uint8Array, at: number, total: number, number: number): void {
  if (bytes[at]! >> 4 === 4) {
    setIpv4Word(bytes, at, IPV4_TOTAL_LENGTH, total)
    setIpv4Word(bytes, at, IPV4_IDENTIFICATION, (u16(bytes, at + IPV4_IDENTIFICATION) + number) & 0xffff)
  } else putU16(bytes, at + IPV6_PAYLOAD_LENGTH, total - IPV6_HEADER_SIZE)
}

function setIpv4Word(bytes: Uint8Array, at: number, field: number, word: number): void {
  putU16(
    bytes,
    at + IPV4_CHECKSUM,
    updateChecksum(u16(bytes, at + IPV4_CHECKSUM), u16(bytes, at + field), word),
  )
  putU16(bytes, at + field, word)
}

/** The content of an unfinished checksum's field. @param at - offset of the IP header */
export function pseudoHeaderSum(bytes: ReadonlyBytes, at: number, protocol: number, length: number): number {
  const addresses =
    bytes[at]! >> 4 === 4 ? sumBytes(bytes, at + IPV4_SOURCE, at + IPV4_HEADER_SIZE) : addressSum6(bytes, at)
  return fold(addresses + protocol + length)
}
