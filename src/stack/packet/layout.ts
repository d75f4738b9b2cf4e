/** Finds the headers of a packet, in a chain of any shape or in plain bytes. It never copies, changes or throws. */

import { i32, u16, viewOf } from '../base/bytes.ts'
import type { ReadonlyBytes } from '../base/checksum.ts'
import { isTagType, TAG_AT, TAG_BYTES } from '../base/vlan.ts'
import * as wire from '../base/wire.ts'
import * as arp from '../inet/wire/arp.ts'
import { ICMP_CHECKSUM } from '../inet/wire/icmp.ts'
import { byteAt } from '../streams/mblk/byte-at.ts'
import type { BorrowedMblk } from '../streams/mblk/mblk.ts'

/**
 * Why a packet is malformed. `not-ip` means that the IP version is invalid, or does not match the frame's EtherType.
 * `arp-format` is ARP for anything but Ethernet and IPv4. `ipv6-extension` is an incomplete extension header, or more
 * than 16. The others name an incomplete header, or a length field that is too small or points beyond the packet.
 */
export type PacketFault =
  | 'not-ip'
  | `${'ethernet' | 'arp' | 'ipv4' | 'ipv6' | 'tcp' | 'udp' | 'icmp'}-truncated`
  | 'arp-format'
  | 'ipv4-header-length'
  | 'ipv4-total-length'
  | 'ipv6-payload-length'
  | 'ipv6-extension'
  | 'tcp-data-offset'
  | 'udp-length'

/** Most IPv6 extension headers in one packet. */
const EXTENSIONS_MAX = 16
/** Options of one byte, in IPv4 and TCP alike. */
const OPTION_END = 0
export const OPTION_NOP = 1
const LOOSE_SOURCE_ROUTE = 131
const STRICT_SOURCE_ROUTE = 137
const ROUTING_SEGMENTS = 4
const NO_BYTES = new Uint8Array(0)

export const isExtension = (type: number): boolean =>
  type === wire.NH_HOP_BY_HOP ||
  type === wire.NH_ROUTING ||
  type === wire.NH_FRAGMENT ||
  type === wire.NH_DESTINATION ||
  type === wire.NH_AUTHENTICATION

/** Offsets count from the first byte of the message, and are -1 if the packet has no such part. */
export class PacketLayout {
  /** The first fault found. Fields that are present can be read in spite of it. */
  fault: PacketFault | null = null
  /** Bytes present, with link header and padding. */
  size = 0
  /** IP version, or 0 without a whole IP header. */
  family: 0 | 4 | 6 = 0
  /** Type of a frame, behind its VLAN tags. */
  etherType = -1
  /** IP protocol number, behind all extension headers. */
  protocol = -1
  /** Offset of the IP or ARP header. */
  networkAt = -1
  sourceAt = -1
  /** Offset of the pseudo-header's destination: the last hop, if the packet has a source route. */
  finalDestinationAt = -1
  /** Offset of the header that `protocol` names. Later fragments have none. */
  transportAt = -1
  /** Offset of the checksum of TCP, UDP or ICMP. */
  checksumAt = -1
  /** Offset of the first byte behind the headers that were understood. */
  payloadAt = 0
  /** Offset of the end of the IP packet, by its length field. */
  end = 0
  /** Offset and "more" bit of a fragment, in IPv6's format. */
  protected fragment = 0
  /** Offset of the end of the IP packet's bytes that are present. */
  protected limit = 0
  protected isQuoteParsed = false
  /** The first `contiguous` bytes are in `bytes` from `base`, and the others in `rest`. */
  protected bytes: ReadonlyBytes = NO_BYTES
  protected base = 0
  protected contiguous = 0
  protected rest: BorrowedMblk | null = null
  /** The last arena's memory, and a view of it. A view of other memory would be an allocation for each packet. */
  protected viewed: ReadonlyBytes = NO_BYTES
  protected data: DataView = new DataView(NO_BYTES.buffer)

  /** @param mp - borrowed while fields are read. @param framed - it begins with an Ethernet header */
  read(mp: BorrowedMblk, framed = false): PacketFault | null {
    this.viewBlock(mp)
    let size = this.contiguous
    for (let bp = mp.cont; bp !== null; bp = bp.cont) size += bp.wptr - bp.rptr
    if (!framed && this.viewed === mp.bytes && this.parsePlain(this.data, mp.rptr, size) === true) return null
    return this.parse(0, size, framed)
  }

  /** Reads plain bytes, which a capture may have cut short. */
  readBytes(bytes: ReadonlyBytes, start = 0, end = bytes.length, framed = false): PacketFault | null {
    this.view(bytes, start, Math.max(start, Math.min(end, bytes.length)), null)
    return this.parse(0, this.contiguous, framed)
  }

  /** The byte at an offset, or -1 outside the packet. */
  u8(at: number): number {
    if (at < 0 || at >= this.size) return -1
    return at < this.contiguous ? this.bytes[this.base + at]! : byteAt(this.rest!, at - this.contiguous)
  }

  /** Two bytes in network order, or -1 outside the packet. */
  u16(at: number): number {
    if (at < 0 || at + 2 > this.contiguous) return this.gather(at, 2)
    return this.bytes === this.viewed ? this.data.getUint16(this.base + at) : u16(this.bytes, this.base + at)
  }

  /** Four bytes as int32, or -1 outside the packet. */
  i32(at: number): number {
    return at >= 0 && at + 4 <= this.contiguous ? i32(this.bytes, this.base + at) : this.gather(at, 4)
  }

  /** Offset of the first IPv6 extension header of a type. */
  extensionAt(type: number): number {
    if (this.family !== 6) return -1
    let next = this.u8(this.networkAt + wire.IPV6_NEXT_HEADER)
    for (let at = this.networkAt + wire.IPV6_HEADER_SIZE; at < this.payloadAt && isExtension(next);) {
      if (next === type) return at
      const size = this.extensionBytes(next, at)
      next = this.u8(at)
      at += size
    }
    return -1
  }

  get isIcmp(): boolean {
    return this.protocol === (this.family === 4 ? wire.IPPROTO_ICMP : wire.IPPROTO_ICMPV6)
  }

  /** Offset of an option of IPv4 or TCP that lies wholly before `end`. A malformed option ends the search. */
  protected optionAt(kind: number, at: number, end: number): number {
    while (at < end) {
      const found = this.u8(at)
      const size = found === OPTION_NOP ? 1 : this.u8(at + 1)
      if (found === OPTION_END || at + size > end || (size < 2 && found !== OPTION_NOP)) break
      if (found === kind) return at
      at += size
    }
    return -1
  }

  protected viewBlock(mp: BorrowedMblk): void {
    this.view(mp.bytes, mp.rptr, mp.wptr, mp.cont)
    // Capture filters also read plain views, which have no data block.
    if (mp.bytes === this.viewed || mp.dblk?.sizeClass === null) return
    this.viewed = mp.bytes
    this.data = viewOf(mp.bytes)
  }

  protected view(bytes: ReadonlyBytes, start: number, end: number, rest: BorrowedMblk | null): void {
    // Comparing is cheaper than the write barrier of a store.
    if (this.bytes !== bytes) this.bytes = bytes
    this.base = start
    this.contiguous = end - start
    if (rest !== null) this.rest = rest
  }

  /** Forgets all headers: the bytes from `at` are payload. */
  protected reset(at: number, size: number): void {
    this.fault = null
    this.size = this.end = this.limit = size
    this.family = this.fragment = 0
    this.isQuoteParsed = false
    this.etherType = this.protocol = this.networkAt = this.sourceAt = -1
    this.finalDestinationAt = this.transportAt = this.checksumAt = -1
    this.payloadAt = at
  }

  protected parse(at: number, size: number, framed: boolean): PacketFault | null {
    this.reset(at, size)
    const fault = framed ? this.parseFrame() : this.parseIp(at)
    if (fault !== null) this.fault ??= fault
    return this.fault
  }

  /** The fast path: sound TCP or UDP right behind a fixed IP header, in the first block. @returns false for all else */
  private parsePlain(view: DataView, base: number, size: number): boolean {
    const { contiguous } = this
    if (contiguous < wire.IPV4_HEADER_SIZE) return false
    const first = view.getInt32(base)
    const second = view.getInt32(base + 4)
    const isV4 = first >> 24 === 0x45
    if (isV4 ? (second & wire.IPV4_OFFSET_MASK) !== 0 : first >> 28 !== 6) return false
    const at = isV4 ? wire.IPV4_HEADER_SIZE : wire.IPV6_HEADER_SIZE
    if ((isV4 ? first & 0xffff : at + (second >>> 16)) !== size) return false
    const protocol = view.getUint8(base + (isV4 ? wire.IPV4_PROTOCOL : wire.IPV6_NEXT_HEADER))
    this.fragment = isV4 && (second & wire.IPV4_MF) !== 0 ? wire.FRAGMENT_MORE : 0
    if (protocol === wire.IPPROTO_TCP && at + wire.TCP_HEADER_SIZE <= contiguous) {
      const header = (view.getUint8(base + at + wire.TCP_DATA_OFFSET) >> 4) << 2
      if (header < wire.TCP_HEADER_SIZE || at + header > size) return false
      this.payloadAt = at + header
      this.checksumAt = at + wire.TCP_CSUM_OFFSET
    } else if (protocol === wire.IPPROTO_UDP && at + wire.UDP_HEADER_SIZE <= contiguous) {
      const end = at + view.getUint16(base + at + wire.UDP_LENGTH)
      if (end < size || (end > size && this.fragment === 0)) return false
      this.payloadAt = at + wire.UDP_HEADER_SIZE
      this.checksumAt = at + wire.UDP_CSUM_OFFSET
    } else return false
    this.fault = null
    this.size = this.end = this.limit = size
    this.networkAt = 0
    this.etherType = -1
    this.family = isV4 ? 4 : 6
    this.sourceAt = isV4 ? wire.IPV4_SOURCE : wire.IPV6_SOURCE
    this.finalDestinationAt = isV4 ? wire.IPV4_DESTINATION : wire.IPV6_DESTINATION
    this.protocol = protocol
    this.transportAt = at
    return true
  }

  private gather(at: number, count: number): number {
    if (at < 0 || at + count > this.size) return -1
    let value = 0
    for (let i = 0; i < count; i++) value = (value << 8) | this.u8(at + i)
    return value
  }

  private parseFrame(): PacketFault | null {
    let at = TAG_AT
    while (isTagType(this.u16(at))) at += TAG_BYTES
    const type = this.u16(at)
    if (type < 0) return 'ethernet-truncated'
    at += 2
    this.etherType = type
    this.payloadAt = at
    if (type === wire.ETHERTYPE_ARP) return this.parseArp(at)
    if (type !== wire.ETHERTYPE_IPV4 && type !== wire.ETHERTYPE_IPV6) return null
    return this.u8(at) >> 4 === (type === wire.ETHERTYPE_IPV4 ? 4 : 6) ? this.parseIp(at) : 'not-ip'
  }

  private parseArp(at: number): PacketFault | null {
    if (at + arp.ARP_SIZE > this.size) return 'arp-truncated'
    if (this.u16(at + arp.PROTOCOL) !== wire.ETHERTYPE_IPV4) return 'arp-format'
    if (this.u16(at + arp.LENGTHS) !== arp.LENGTHS_ETHERNET_IPV4) return 'arp-format'
    this.networkAt = at
    this.sourceAt = at + arp.SENDER
    this.payloadAt = this.end = at + arp.ARP_SIZE
    return null
  }

  private parseIp(at: number): PacketFault | null {
    const first = this.u8(at)
    if (first >> 4 === 4) return this.parseIpv4(at, at + 4 * (first & 0x0f))
    return first >> 4 === 6 ? this.parseIpv6(at) : 'not-ip'
  }

  private parseIpv4(at: number, headerEnd: number): PacketFault | null {
    const optionsAt = at + wire.IPV4_HEADER_SIZE
    if (optionsAt > this.size) return 'ipv4-truncated'
    if (headerEnd < optionsAt || headerEnd > this.size) return 'ipv4-header-length'
    this.family = 4
    this.networkAt = at
    this.sourceAt = at + wire.IPV4_SOURCE
    this.finalDestinationAt = at + wire.IPV4_DESTINATION
    const end = at + this.u16(at + wire.IPV4_TOTAL_LENGTH)
    this.end = end
    if (end < headerEnd || end > this.size) this.fault = 'ipv4-total-length'
    else this.limit = end
    const field = this.u16(at + wire.IPV4_FRAGMENT)
    this.fragment = ((field & wire.IPV4_OFFSET_MASK) << 3) | (field & wire.IPV4_MF ? wire.FRAGMENT_MORE : 0)
    if (headerEnd > optionsAt) this.parseSourceRoute(optionsAt, headerEnd)
    return this.parseTransport(this.u8(at + wire.IPV4_PROTOCOL), headerEnd)
  }

  /** RFC 791 §3.1: the route has hops left while its pointer is within the option. */
  private parseSourceRoute(from: number, end: number): void {
    const at = Math.max(
      this.optionAt(LOOSE_SOURCE_ROUTE, from, end),
      this.optionAt(STRICT_SOURCE_ROUTE, from, end),
    )
    const size = at < 0 ? 0 : this.u8(at + 1)
    if (size >= 7 && this.u8(at + 2) <= size) this.finalDestinationAt = at + size - 4
  }

  private parseIpv6(start: number): PacketFault | null {
    let at = start + wire.IPV6_HEADER_SIZE
    if (at > this.size) return 'ipv6-truncated'
    this.family = 6
    this.networkAt = start
    this.sourceAt = start + wire.IPV6_SOURCE
    this.finalDestinationAt = start + wire.IPV6_DESTINATION
    this.end = at + this.u16(start + wire.IPV6_PAYLOAD_LENGTH)
    let next = this.u8(start + wire.IPV6_NEXT_HEADER)
    // Jumbograms and Linux's BIG TCP have the length 0.
    const isJumbo =
      this.end === at &&
      (next === wire.NH_HOP_BY_HOP || next === wire.IPPROTO_TCP || next === wire.IPPROTO_UDP)
    if (this.end > this.size || isJumbo) this.fault = 'ipv6-payload-length'
    else this.limit = this.end
    // RFC 8200 §4.5: in a later fragment, data follows the fragment header.
    for (let count = 0; isExtension(next) && this.fragment <= wire.FRAGMENT_MORE; count++) {
      const size = this.extensionBytes(next, at)
      this.payloadAt = at
      if (count === EXTENSIONS_MAX || size < 8 || at + size > this.limit) return 'ipv6-extension'
      if (next === wire.NH_FRAGMENT)
        this.fragment |=
          this.u16(at + wire.FRAGMENT_OFFSET) & (wire.FRAGMENT_OFFSET_MASK | wire.FRAGMENT_MORE)
      if (next === wire.NH_ROUTING) this.parseRouting(at, size)
      next = this.u8(at)
      at += size
    }
    return this.parseTransport(next, at)
  }

  private extensionBytes(type: number, at: number): number {
    if (type === wire.NH_FRAGMENT) return wire.FRAGMENT_HEADER_SIZE
    return 8 + this.u8(at + 1) * (type === wire.NH_AUTHENTICATION ? 4 : 8)
  }

  /** RFC 8200 §8.1. Types 0 and 2 list the last hop last, segment routing (RFC 8754) first; others compress it. */
  private parseRouting(at: number, size: number): void {
    const type = this.u8(at + 2)
    const segmentsLeft = this.u8(at + 3)
    if (segmentsLeft === 0) return
    const lastHop = type === ROUTING_SEGMENTS ? at + 8 : type === 0 || type === 2 ? at + size - 16 : -1
    this.finalDestinationAt = size < 24 ? -1 : lastHop
  }

  private parseTransport(protocol: number, at: number): PacketFault | null {
    this.protocol = protocol
    this.payloadAt = at
    if (this.fragment > wire.FRAGMENT_MORE) return null
    this.transportAt = at
    if (protocol === wire.IPPROTO_TCP) {
      if (!this.hasHeader(wire.TCP_HEADER_SIZE, wire.TCP_CSUM_OFFSET)) return 'tcp-truncated'
      const end = at + 4 * (this.u8(at + wire.TCP_DATA_OFFSET) >> 4)
      if (end < this.payloadAt) return 'tcp-data-offset'
      this.payloadAt = Math.min(end, this.limit)
      return end > this.limit ? 'tcp-data-offset' : null
    }
    if (protocol === wire.IPPROTO_UDP) {
      if (!this.hasHeader(wire.UDP_HEADER_SIZE, wire.UDP_CSUM_OFFSET)) return 'udp-truncated'
      const end = at + this.u16(at + wire.UDP_LENGTH)
      return end < this.payloadAt || (end > this.end && this.fragment === 0) ? 'udp-length' : null
    }
    return !this.isIcmp || this.hasHeader(wire.ICMP_HEADER_SIZE, ICMP_CHECKSUM) ? null : 'icmp-truncated'
  }

  /** Notes as much of a transport header as is present. @returns whether all of it is */
  private hasHeader(size: number, checksum: number): boolean {
    const { transportAt: at, limit } = this
    if (at + checksum + 2 <= limit) this.checksumAt = at + checksum
    this.payloadAt = Math.min(at + size, limit)
    return at + size <= limit
  }
}
