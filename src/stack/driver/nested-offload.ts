/**
 * The kernel also leaves checksums and segmentation unfinished inside tunnels and VLANs, and in SCTP. The virtio header
 * says only where the innermost checksum begins, so no device could finish such a packet for us later. The driver
 * therefore finishes the packet on arrival. Above the driver, offload always applies to TCP or UDP right behind the
 * first IP header.
 */

import { putU16, u16 } from '../base/bytes.ts'
import { fold, sumBytes } from '../base/checksum.ts'
import { crc32c } from '../base/crc32c.ts'
import {
  ETHERTYPE_IPV4,
  ETHERTYPE_IPV6,
  IPPROTO_GRE,
  IPPROTO_TCP,
  IPPROTO_UDP,
  IPV4_CHECKSUM,
  IPV4_HEADER_SIZE,
  IPV6_HEADER_SIZE,
  NH_DESTINATION,
  NH_HOP_BY_HOP,
  NH_ROUTING,
  TCP_CSUM_OFFSET,
  UDP_CSUM_OFFSET,
  UDP_HEADER_SIZE,
} from '../base/wire.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import { completeChecksum } from '../streams/mblk/complete-checksum.ts'
import {
  type BorrowedMblk,
  type Mblk,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_GSO,
  OFFLOAD_GSO_TCP4,
  OFFLOAD_GSO_TCP6,
  OFFLOAD_GSO_UDP,
  type UniqueMblk,
} from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { pullupmsg } from '../streams/mblk/pullup.ts'
import { buildSegment } from '../streams/mblk/segments.ts'

const GRE_BYTES = 4
const GRE_HAS_CHECKSUM = 0x80
// Checksum offsets within each header.
const GRE_CHECKSUM = 4
const SCTP_CHECKSUM = 8
/** Maximum nested IP headers in a GSO packet. */
const LAYERS_MAX = 4

export type NestedDrop = 'virtio-gso-header' | 'virtio-gso-version' | 'rx-no-buffers'

/**
 * Whether a packet has unfinished offload work that the stack cannot pass on.
 * @param linkBytes - size of the link header, without VLAN tags
 */
export function hasNestedOffload(mp: BorrowedMblk, linkBytes: number): boolean {
  const { bytes, csumOffset, offload } = mp
  if ((offload & OFFLOAD_CSUM_NEEDED) === 0) return false
  if (csumOffset !== TCP_CSUM_OFFSET && csumOffset !== UDP_CSUM_OFFSET) return true
  const at = mp.rptr + linkBytes
  const isV4 = bytes[at]! >> 4 === 4
  if (linkBytes > 0 && u16(bytes, at - 2) !== (isV4 ? ETHERTYPE_IPV4 : ETHERTYPE_IPV6)) return true
  return (
    mp.csumStart - linkBytes !== (isV4 ? 4 * (bytes[at]! & 15) : IPV6_HEADER_SIZE) ||
    bytes[at + (isV4 ? 9 : 6)] !== (csumOffset === TCP_CSUM_OFFSET ? IPPROTO_TCP : IPPROTO_UDP) ||
    (offload & (isV4 ? OFFLOAD_GSO_TCP6 : OFFLOAD_GSO_TCP4)) !== 0
  )
}

export class NestedOffload {
  private readonly emit: (mp: Mblk) => void
  // For each IP header of the current packet, outermost first: its offset, its payload's offset, and its protocol.
  private readonly starts = new Int32Array(LAYERS_MAX)
  private readonly payloads = new Int32Array(LAYERS_MAX)
  private readonly protocols = new Int32Array(LAYERS_MAX)
  private layers = 0

  /** @param emit - receives each finished packet, owned */
  constructor(emit: (mp: Mblk) => void) {
    this.emit = emit
  }

  /** @param mp - consumed: a packet for which {@link hasNestedOffload} is true @returns the drop reason, or null */
  finish(mp: Mblk, linkBytes: number): NestedDrop | null {
    if ((mp.offload & OFFLOAD_GSO) !== 0) {
      const drop = this.segment(mp, linkBytes)
      freemsg(mp)
      return drop
    }
    const finished = mp.csumOffset === SCTP_CHECKSUM ? completeSctp(mp) : completeChecksum(mp)
    if (finished === null) return 'rx-no-buffers'
    this.emit(finished)
    return null
  }

  /** @param packet - borrowed */
  private segment(packet: Mblk, linkBytes: number): NestedDrop | null {
    const { bytes, rptr, csumStart, gsoSize, offload } = packet
    const size = messageBytes(packet)
    const isUdp = (offload & OFFLOAD_GSO_UDP) !== 0
    const headerBytes = csumStart + (isUdp ? UDP_HEADER_SIZE : 4 * (bytes[rptr + csumStart + 12]! >> 4))
    if (headerBytes > packet.wptr - rptr || !this.findLayers(packet, linkBytes, size))
      return 'virtio-gso-header'
    const innermost = this.layers - 1
    if (this.protocols[innermost] !== (isUdp ? IPPROTO_UDP : IPPROTO_TCP)) return 'virtio-gso-header'
    const isV4 = bytes[rptr + this.starts[innermost]!]! >> 4 === 4
    if ((offload & (isV4 ? OFFLOAD_GSO_TCP6 : OFFLOAD_GSO_TCP4)) !== 0) return 'virtio-gso-version'
    for (let start = headerBytes, number = 0; start < size; start += gsoSize, number++) {
      const part = Math.min(gsoSize, size - start)
      const segment = buildSegment(packet, headerBytes, start, part, size)
      if (segment === null) return 'rx-no-buffers'
      this.fixHeaders(segment, number, headerBytes + part, size - headerBytes - part)
      const finished = completeChecksum(segment)
      if (finished === null) return 'rx-no-buffers'
      this.emit(finished)
    }
    return null
  }

  /**
   * Finds the IP headers before the transport header. UDP tunnels use any port and their headers carry no packet
   * length, so they are not parsed. Instead, this scans for an IP header whose length reaches the packet's end.
   */
  private findLayers(packet: BorrowedMblk, linkBytes: number, size: number): boolean {
    const { csumStart } = packet
    this.layers = 0
    for (let at = linkBytes; at + IPV4_HEADER_SIZE <= csumStart && this.layers < LAYERS_MAX;) {
      if (!this.readLayer(packet, at, size)) {
        at += 2
        continue
      }
      at = this.payloads[this.layers]!
      const protocol = this.protocols[this.layers++]
      if (at === csumStart) return true
      at += protocol === IPPROTO_UDP ? UDP_HEADER_SIZE : protocol === IPPROTO_GRE ? GRE_BYTES : 0
    }
    return false
  }

  /** Records the next layer if an IP header at `start` covers the rest of the packet. */
  private readLayer({ bytes, rptr, csumStart }: BorrowedMblk, start: number, size: number): boolean {
    const at = rptr + start
    const version = bytes[at]! >> 4
    let payload = start + (version === 4 ? 4 * (bytes[at]! & 15) : IPV6_HEADER_SIZE)
    let protocol = bytes[at + (version === 4 ? 9 : 6)]!
    if (payload < start + IPV4_HEADER_SIZE || payload > csumStart) return false
    if (version === 4) {
      if (start + u16(bytes, at + 2) !== size || fold(sumBytes(bytes, at, rptr + payload)) !== 0xffff)
        return false
    } else if (version !== 6 || payload + u16(bytes, at + 4) !== size) return false
    while (version === 6 && payload < csumStart && isExtension(protocol)) {
      protocol = bytes[rptr + payload]!
      payload += 8 * (bytes[rptr + payload + 1]! + 1)
    }
    this.starts[this.layers] = start
    this.payloads[this.layers] = payload
    this.protocols[this.layers] = protocol
    return payload <= csumStart
  }

  /**
   * Corrects lengths and checksums, innermost first. An unfinished checksum holds the sum of its pseudo-header,
   * computed with the whole GSO packet's length.
   * @param number - index of the segment, from 0
   * @param size - segment size in bytes
   * @param shorter - GSO packet size minus segment size
   */
  private fixHeaders(segment: UniqueMblk, number: number, size: number, shorter: number): void {
    const { bytes } = segment.dblk
    const { rptr } = segment
    const transport = rptr + segment.csumStart
    const field = transport + segment.csumOffset
    const pseudo = fold(u16(bytes, field) + (0xffff - shorter))
    putU16(bytes, field, pseudo)
    // Once checksummed, the transport's bytes will sum to this value, so outer checksums need not read the payload.
    const transportSum = ~pseudo & 0xffff
    for (let layer = this.layers - 1; layer >= 0; layer--) {
      const at = rptr + this.starts[layer]!
      const payload = rptr + this.payloads[layer]!
      const protocol = payload === transport ? -1 : this.protocols[layer]
      if (protocol === IPPROTO_UDP) {
        putU16(bytes, payload + 4, rptr + size - payload)
        const open = u16(bytes, payload + UDP_CSUM_OFFSET)
        // RFC 768, RFC 6935: 0 means that the tunnel has no checksum.
        if (open !== 0) {
          const start = fold(open + (0xffff - shorter) + transportSum)
          putU16(
            bytes,
            payload + UDP_CSUM_OFFSET,
            recomputeChecksum(bytes, payload, UDP_CSUM_OFFSET, transport, start) || 0xffff,
          )
        }
      } else if (protocol === IPPROTO_GRE && (bytes[payload]! & GRE_HAS_CHECKSUM) !== 0)
        putU16(
          bytes,
          payload + GRE_CHECKSUM,
          recomputeChecksum(bytes, payload, GRE_CHECKSUM, transport, transportSum),
        )
      if (bytes[at]! >> 4 === 6) putU16(bytes, at + 4, rptr + size - at - IPV6_HEADER_SIZE)
      else {
        putU16(bytes, at + 2, rptr + size - at)
        putU16(bytes, at + 4, u16(bytes, at + 4) + number)
        putU16(bytes, at + IPV4_CHECKSUM, recomputeChecksum(bytes, at, IPV4_CHECKSUM, payload, 0))
      }
    }
  }
}

const isExtension = (protocol: number): boolean =>
  protocol === NH_HOP_BY_HOP || protocol === NH_ROUTING || protocol === NH_DESTINATION

/**
 * Clears the checksum field, then checksums the bytes from `start` to `end`.
 * @param sum - partial sum of any other data that the checksum covers
 */
function recomputeChecksum(
  bytes: Uint8Array,
  start: number,
  field: number,
  end: number,
  sum: number,
): number {
  putU16(bytes, start + field, 0)
  return ~fold(sumBytes(bytes, start, end, sum)) & 0xffff
}

/**
 * Writes the SCTP checksum: a little-endian CRC32c (RFC 9260 §6.8).
 * @param mp - consumed; not shared
 * @returns null if no block is free
 */
function completeSctp(mp: Mblk): Mblk | null {
  const packet = pullupmsg(mp, -1)
  if (packet === null) return null
  const { bytes } = packet.dblk
  const start = packet.rptr + packet.csumStart
  const field = start + SCTP_CHECKSUM
  const end = Math.min(field + 4, packet.wptr)
  bytes.fill(0, field, end)
  const crc = crc32c(bytes, start, packet.wptr)
  for (let at = field; at < end; at++) bytes[at] = crc >>> (8 * (at - field))
  packet.offload = 0
  return packet
}
