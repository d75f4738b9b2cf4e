/**
 * Counts and cuts the datagrams inside a super-datagram. Each part is copied into one block, so it has the shape of a
 * datagram that came alone. The parts are returned as a list, linked by `next`; it lacks those that found no block.
 */
import { putU16, u16 } from '../../base/bytes.ts'
import { fold } from '../../base/checksum.ts'
import { ceilDiv } from '../../base/quotient.ts'
import { isTagType, TAG_BYTES, TAGS_MAX } from '../../base/vlan.ts'
import * as wire from '../../base/wire.ts'
import { allocb, copyHead, freemsg } from './alloc.ts'
import { HEADROOM_BYTES } from './arena.ts'
import { byteAt } from './byte-at.ts'
import { type BorrowedMblk, type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO, OFFLOAD_GSO_UDP } from './mblk.ts'
import { adjmsg, messageBytes } from './message.ts'
import { readMessage } from './pullup.ts'
import { adaptIp, pseudoHeaderSum } from './segmentation.ts'

const u16At = (mp: BorrowedMblk, at: number): number => (byteAt(mp, at) << 8) | byteAt(mp, at + 1)

/** The number of datagrams in a super-datagram; 1 for any other message. */
export function datagramsIn(mp: BorrowedMblk): number {
  return mp.gsoSize === 0 ? 1 : countDatagrams(mp) || 1
}

/** @returns 0 unless the offload fields and UDP's length are those of a super-datagram */
function countDatagrams(mp: BorrowedMblk): number {
  if ((mp.offload & (OFFLOAD_GSO | OFFLOAD_CSUM_NEEDED)) !== (OFFLOAD_GSO_UDP | OFFLOAD_CSUM_NEEDED)) return 0
  const length = u16At(mp, mp.csumStart + wire.UDP_LENGTH)
  if (mp.csumOffset !== wire.UDP_CSUM_OFFSET || mp.csumStart + length > messageBytes(mp)) return 0
  const count = ceilDiv(length - wire.UDP_HEADER_SIZE, mp.gsoSize)
  return count < 1 || count > wire.UDP_SEGMENTS_MAX ? 0 : count
}

/** Offset of the IP header in a frame, behind any VLAN tags. */
export function ipOffsetInFrame(mp: BorrowedMblk): number {
  let at = wire.ETHERNET_HEADER_SIZE
  while (isTagType(u16At(mp, at - 2))) at += 4
  return at
}

/** Size of a GSO packet's link header. IP's headers and VLAN tags are multiples of 4 bytes; Ethernet's is not. */
export const linkBytesOf = (mp: BorrowedMblk): number => (mp.csumStart % 4 === 0 ? 0 : ipOffsetInFrame(mp))

/** Bytes of a frame's VLAN tags that do not count against the MTU. Each tag may be in a block of its own. */
export const freeTagBytes = (mp: BorrowedMblk): number =>
  Math.min(ipOffsetInFrame(mp) - wire.ETHERNET_HEADER_SIZE, TAGS_MAX * TAG_BYTES)

/** Cuts the payload into parts of `partBytes`, each behind a copy of the headers. @param gso - consumed */
export function cutPayload(gso: Mblk, headerBytes: number, partBytes: number): Mblk | null {
  const size = messageBytes(gso)
  let first: Mblk | null = null
  for (let number = ceilDiv(size - headerBytes, partBytes) - 1; number >= 0; number--) {
    const start = headerBytes + number * partBytes
    const length = Math.min(partBytes, size - start)
    const part = allocb(gso.dblk.arena, headerBytes + length, HEADROOM_BYTES)
    if (part === null) continue
    readMessage(gso, 0, part.dblk.bytes, part.rptr, headerBytes, 'stack')
    readMessage(gso, start, part.dblk.bytes, part.rptr + headerBytes, length, 'stack')
    part.wptr += headerBytes + length
    copyHead(part, gso)
    if (length <= gso.gsoSize) {
      part.offload &= ~OFFLOAD_GSO
      part.gsoSize = 0
    }
    if (headerBytes > 0)
      putU16(part.dblk.bytes, part.rptr + part.csumStart + wire.UDP_LENGTH, wire.UDP_HEADER_SIZE + length)
    part.next = first
    first = part
  }
  freemsg(gso)
  return first
}

/**
 * Cuts a packet or frame into parts of `count` datagrams. Their checksums are still unfinished.
 * @param mp - consumed; returned as it is unless it is a well-formed super-datagram
 */
export function cutDatagrams(mp: Mblk, count = 1): Mblk | null {
  if (countDatagrams(mp) === 0) return mp
  const { csumStart } = mp
  const ip = linkBytesOf(mp)
  const fixedBytes = byteAt(mp, ip) >> 4 === 4 ? wire.IPV4_HEADER_SIZE : wire.IPV6_HEADER_SIZE
  const length = u16At(mp, csumStart + wire.UDP_LENGTH)
  const padding = messageBytes(mp) - csumStart - length
  if (csumStart < ip + fixedBytes) return mp
  if (padding > 0) adjmsg(mp, -padding)
  const first = cutPayload(mp, csumStart + wire.UDP_HEADER_SIZE, count * mp.gsoSize)
  for (let part = first, number = 0; part !== null; part = part.next, number += count) {
    const { bytes } = part.dblk
    const sumAt = part.rptr + csumStart + wire.UDP_CSUM_OFFSET
    const partLength = part.wptr - part.rptr - csumStart
    adaptIp(bytes, part.rptr + ip, csumStart - ip + partLength, number)
    // With a source route the sum covers the last hop, which is not the IP header's destination.
    const sum =
      csumStart === ip + fixedBytes
        ? pseudoHeaderSum(bytes, part.rptr + ip, wire.IPPROTO_UDP, partLength)
        : fold(u16(bytes, sumAt) + (length ^ 0xffff) + partLength)
    putU16(bytes, sumAt, sum)
  }
  return first
}
