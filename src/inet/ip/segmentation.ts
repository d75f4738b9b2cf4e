/**
 * Software segmentation (GSO): splits a super-packet to fit the path when the link cannot. The payload is not copied:
 * each packet is a copy of the headers followed by views of the payload.
 */

import { putU16 } from '../../base/bytes.ts'
import { fold } from '../../base/checksum.ts'
import { IPPROTO_TCP, IPPROTO_UDP, IPV6_HEADER_SIZE, UDP_CSUM_OFFSET } from '../../base/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk, UniqueMblk } from '../../streams/mblk/mblk.ts'
import { pullupmsg } from '../../streams/mblk/pullup.ts'
import { segmentOf } from '../../streams/mblk/segments.ts'
import { addressSum4, ipv4Destination, ipv4Id, ipv4Source, setIpv4LengthAndId } from '../wire/ipv4.ts'
import { addressSum6, setIpv6PayloadLength } from '../wire/ipv6.ts'
import { segmentHeaderBytes } from './checksum-offload.ts'

/**
 * Splits a super-packet. The resulting packets' checksums are still unfinished.
 * @param mp - consumed; a super-packet whose checksum field holds the pseudo-header's sum
 * @param size - packet size in bytes
 * @param emit - receives each packet, owned, with its size
 * @returns the number of packets emitted, which is too low if blocks ran out
 */
export function segment(
  mp: Mblk,
  family: number,
  size: number,
  emit: (mp: Mblk, size: number) => void,
): number {
  const { csumStart, gsoSize } = mp
  const headerBytes = csumStart + segmentHeaderBytes(mp, csumStart)
  const whole = headerBytes > csumStart && headerBytes <= size ? pullupmsg(mp, headerBytes) : null
  if (whole === null) {
    if (headerBytes <= csumStart || headerBytes > size) freemsg(mp)
    return 0
  }
  let count = 0
  for (let done = headerBytes; done < size; done += gsoSize) {
    const part = Math.min(gsoSize, size - done)
    const header = segmentOf(whole, headerBytes, done, part, size)
    if (header === null) break
    adapt(header, family, count, headerBytes - csumStart + part)
    emit(header, headerBytes + part)
    count++
  }
  freemsg(whole)
  return count
}

/**
 * Adjusts a copy of the super-packet's IP header and checksum for one segment.
 * @param number - index of the segment, from 0
 * @param length - bytes of transport header and payload
 */
function adapt(header: UniqueMblk, family: number, number: number, length: number): void {
  const bytes = header.dblk.bytes
  const at = header.rptr
  const transport = at + header.csumStart
  if (family === 4)
    setIpv4LengthAndId(bytes, at, header.csumStart + length, (ipv4Id(bytes, at) + number) & 0xffff)
  else setIpv6PayloadLength(bytes, at, header.csumStart - IPV6_HEADER_SIZE + length)
  const isUdp = header.csumOffset === UDP_CSUM_OFFSET
  // Recompute the sum: the creator of the super-packet may have left its length out.
  const protocol = isUdp ? IPPROTO_UDP : IPPROTO_TCP
  const addresses =
    family === 4 ? addressSum4(ipv4Source(bytes, at), ipv4Destination(bytes, at)) : addressSum6(bytes, at)
  putU16(bytes, transport + header.csumOffset, fold(addresses + protocol + length))
}
