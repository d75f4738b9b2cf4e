/**
 * The virtio-net header in front of each packet of a device. It is validated once, here, and converted to the message's
 * offload fields. The header's fields are in host byte order, which is little-endian on every machine the shim
 * supports. See linux/virtio_net.h and wireguard-go's checks of the same header.
 */

import { putU16, viewOf } from '../base/bytes.ts'
import { classifyAll, limit } from '../base/counters.ts'
import {
  IPPROTO_TCP,
  IPPROTO_UDP,
  IPV4_HEADER_SIZE,
  IPV4_PROTOCOL,
  IPV6_HEADER_SIZE,
  IPV6_NEXT_HEADER,
  TCP_CSUM_OFFSET,
  TCP_HEADER_SIZE,
  UDP_CSUM_OFFSET,
  UDP_HEADER_SIZE,
  UDP_SEGMENTS_MAX,
} from '../base/wire.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import {
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_CSUM_VALID,
  OFFLOAD_GSO,
  OFFLOAD_GSO_TCP4,
  OFFLOAD_GSO_TCP6,
  OFFLOAD_GSO_UDP,
} from '../streams/mblk/mblk.ts'
import { pseudoHeaderSum } from '../streams/mblk/segmentation.ts'

const FLAGS = 0
const GSO_TYPE = 1
const GSO_SIZE = 4
const CSUM_START = 6
const CSUM_OFFSET = 8
export const VIRTIO_HEADER_SIZE = 10

const F_NEEDS_CSUM = 1
const F_DATA_VALID = 2
const GSO_NONE = 0
const GSO_TCPV4 = 1
const GSO_TCPV6 = 4
const GSO_UDP_L4 = 5
const GSO_ECN = 0x80

export const VIRTIO_DROPS = [
  'virtio-short',
  'virtio-csum-range',
  'virtio-csum-offset',
  'virtio-gso-type',
  'virtio-gso-version',
  'virtio-gso-size',
  'virtio-gso-csum',
  'virtio-gso-header',
  'virtio-gso-segments',
] as const
export type VirtioDrop = (typeof VIRTIO_DROPS)[number]

/**
 * Validates the header at `mp.rptr`, advances `rptr` past it and sets the offload fields.
 * @param mp - a packet as read: its first block holds the headers
 * @param size - bytes of the whole message, virtio header included
 * @param linkBytes - size of the link header before the IP packet: 14 for an Ethernet frame
 * @returns the drop reason, or null if the header is valid
 */
export function readVirtioHeader(mp: Mblk, size: number, linkBytes = 0): VirtioDrop | null {
  const { bytes, rptr: at } = mp
  if (size <= VIRTIO_HEADER_SIZE) return 'virtio-short'
  const flags = bytes[at + FLAGS]!
  const gsoType = bytes[at + GSO_TYPE]! & ~GSO_ECN
  mp.rptr += VIRTIO_HEADER_SIZE
  if (flags === 0 && gsoType === GSO_NONE) return null
  const view = viewOf(bytes)
  const packetBytes = size - VIRTIO_HEADER_SIZE
  if ((flags & F_NEEDS_CSUM) !== 0) {
    const both = view.getInt32(at + CSUM_START, true)
    const start = both & 0xffff
    const offset = both >>> 16
    if (start + offset + 2 > packetBytes || start < linkBytes + IPV4_HEADER_SIZE) return 'virtio-csum-range'
    if ((offset & 1) !== 0) return 'virtio-csum-offset'
    mp.offload = OFFLOAD_CSUM_NEEDED
    mp.csumStart = start
    mp.csumOffset = offset
  } else if ((flags & F_DATA_VALID) !== 0) {
    mp.offload = OFFLOAD_CSUM_VALID
  }
  if (gsoType === GSO_NONE) return null
  const isMerged = mp.offload === OFFLOAD_CSUM_VALID
  if (isMerged && !reopenChecksum(mp, gsoType === GSO_UDP_L4, packetBytes, linkBytes))
    return 'virtio-gso-header'
  const drop = readGso(mp, gsoType, view.getInt16(at + GSO_SIZE, true) & 0xffff, packetBytes)
  // Some cards mark a single segment as merged.
  return isMerged && drop === 'virtio-gso-size' ? null : drop
}

/**
 * Turns segments that a card or the kernel has verified and merged into a GSO packet like any other, whose checksum
 * is unfinished. @returns false unless TCP or UDP follows the IP header
 */
function reopenChecksum(mp: Mblk, isUdp: boolean, packetBytes: number, linkBytes: number): boolean {
  const { bytes } = mp.dblk
  const at = mp.rptr + linkBytes
  const isV4 = bytes[at]! >> 4 === 4
  const start = linkBytes + (isV4 ? 4 * (bytes[at]! & 15) : IPV6_HEADER_SIZE)
  const protocol = isUdp ? IPPROTO_UDP : IPPROTO_TCP
  const offset = isUdp ? UDP_CSUM_OFFSET : TCP_CSUM_OFFSET
  if (start < linkBytes + IPV4_HEADER_SIZE || mp.rptr + start + offset + 2 > mp.wptr) return false
  if (bytes[at + (isV4 ? IPV4_PROTOCOL : IPV6_NEXT_HEADER)] !== protocol) return false
  putU16(bytes, mp.rptr + start + offset, pseudoHeaderSum(bytes, at, protocol, packetBytes - start))
  mp.offload = OFFLOAD_CSUM_NEEDED
  mp.csumStart = start
  mp.csumOffset = offset
  return true
}

/** Derives the header length instead of reading hdr_len, which the kernel may set to the whole first packet. */
function readGso(mp: Mblk, gsoType: number, gsoSize: number, packetBytes: number): VirtioDrop | null {
  const b = mp.bytes
  const kind =
    gsoType === GSO_TCPV4
      ? OFFLOAD_GSO_TCP4
      : gsoType === GSO_TCPV6
        ? OFFLOAD_GSO_TCP6
        : gsoType === GSO_UDP_L4
          ? OFFLOAD_GSO_UDP
          : 0
  if (kind === 0) return 'virtio-gso-type'
  // Such a super-segment is not verified, and its checksum covers none of its segments.
  if ((mp.offload & OFFLOAD_CSUM_NEEDED) === 0) return 'virtio-gso-csum'
  const udp = kind === OFFLOAD_GSO_UDP
  if (mp.csumOffset !== (udp ? UDP_CSUM_OFFSET : TCP_CSUM_OFFSET)) return 'virtio-gso-csum'
  const transport = mp.rptr + mp.csumStart
  let headerBytes = UDP_HEADER_SIZE
  if (!udp) {
    if (transport + TCP_HEADER_SIZE > mp.wptr) return 'virtio-gso-header'
    headerBytes = (b[transport + 12]! >> 4) * 4
    if (headerBytes < TCP_HEADER_SIZE) return 'virtio-gso-header'
  }
  const payloadBytes = packetBytes - mp.csumStart - headerBytes
  if (payloadBytes < 0) return 'virtio-gso-header'
  if (gsoSize === 0 || (gsoSize === 1 && !udp) || gsoSize > payloadBytes) return 'virtio-gso-size'
  if (udp && payloadBytes > gsoSize * UDP_SEGMENTS_MAX) return 'virtio-gso-segments'
  mp.offload |= kind
  mp.gsoSize = gsoSize
  return null
}

/**
 * Writes a virtio header from the message's offload fields.
 * @param to - buffer with {@link VIRTIO_HEADER_SIZE} bytes at `at`, right before the packet
 * @param mp - the message; its `rptr` is `at`, so `csumStart` includes this header
 */
export function writeVirtioHeader(to: Uint8Array, at: number, mp: Mblk): void {
  const { offload } = mp
  const needsCsum = (offload & OFFLOAD_CSUM_NEEDED) !== 0
  const flags = needsCsum ? F_NEEDS_CSUM : 0
  const csumStart = needsCsum ? mp.csumStart - VIRTIO_HEADER_SIZE : 0
  const csumOffset = needsCsum ? mp.csumOffset : 0
  const gsoSize = (offload & OFFLOAD_GSO) !== 0 ? mp.gsoSize & 0xffff : 0
  let gsoType = GSO_NONE
  let hdrLen = 0
  if ((offload & OFFLOAD_GSO_UDP) !== 0) {
    gsoType = GSO_UDP_L4
    hdrLen = csumStart + UDP_HEADER_SIZE
  } else if ((offload & OFFLOAD_GSO) !== 0) {
    gsoType = (offload & OFFLOAD_GSO_TCP4) !== 0 ? GSO_TCPV4 : GSO_TCPV6
    hdrLen = csumStart + (to[at + VIRTIO_HEADER_SIZE + csumStart + 12]! >> 4) * 4
  }
  const view = viewOf(to)
  view.setInt32(at + FLAGS, flags | (gsoType << 8) | (hdrLen << 16), true)
  view.setInt32(at + GSO_SIZE, gsoSize | (csumStart << 16), true)
  view.setInt16(at + CSUM_OFFSET, csumOffset, true)
}

/** The kernel's own stack would have taken these packets. */
export const VIRTIO_COUNTERS = classifyAll(
  VIRTIO_DROPS,
  limit(
    'skipped',
    'with an offload that Putnext cannot read dropped',
    'set "offload: off" for the link, and repeat the run',
  ),
)
