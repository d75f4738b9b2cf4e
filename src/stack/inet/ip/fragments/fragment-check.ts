/**
 * Parses one fragment and checks that it is valid: RFC 791 §3.2, RFC 8200 §4.5, and the attacks of RFC 1858, RFC 3128
 * and RFC 7112. Nothing here knows of other fragments.
 */

import { u16 } from '../../../base/bytes.ts'
import type { ReadonlyBytes } from '../../../base/checksum.ts'
import {
  FRAGMENT_HEADER_SIZE,
  FRAGMENT_IDENTIFICATION,
  FRAGMENT_MORE,
  FRAGMENT_OFFSET,
  IPPROTO_TCP,
  IPV4_FRAGMENT,
  IPV4_HEADER_SIZE,
  IPV4_IDENTIFICATION,
  IPV4_MF,
  IPV4_OFFSET_MASK,
  IPV4_PROTOCOL,
  IPV4_SOURCE,
  IPV4_TOTAL_LENGTH,
  IPV4_TYPE_OF_SERVICE,
  IPV6_HEADER_SIZE,
  IPV6_NEXT_HEADER,
  IPV6_PAYLOAD_LENGTH,
  IPV6_SOURCE,
  NH_AUTHENTICATION,
  NH_DESTINATION,
  NH_FRAGMENT,
  NH_HOP_BY_HOP,
  NH_NONE,
  NH_ROUTING,
  PACKET_BYTES_MAX,
  TCP_DATA_OFFSET,
  TCP_HEADER_SIZE,
} from '../../../base/wire.ts'
import { byteAt } from '../../../streams/mblk/byte-at.ts'
import { type BorrowedMblk, OFFLOAD_GSO } from '../../../streams/mblk/mblk.ts'
import { messageBytes } from '../../../streams/mblk/message.ts'

/** Reasons for refusing a fragment. Each has a counter. */
export type FragmentFault =
  /** An invalid length or header that IP input should have refused, or a missing fragment header. */
  | 'fragment-malformed'
  /** A GSO packet cannot be a fragment. */
  | 'fragment-offload'
  /** No data. */
  | 'fragment-empty'
  /** More fragments follow, but the data length is not a multiple of 8 bytes. */
  | 'fragment-length'
  /** The datagram (RFC 791) or its payload (RFC 8200) would exceed 65,535 bytes. */
  | 'fragment-too-long'
  /** The first fragment lacks a complete transport header, or a later fragment could overwrite it. */
  | 'fragment-tiny'
  /** IPv6: the first fragment does not hold all headers (RFC 7112). */
  | 'fragment-header-chain'

/** Most IPv6 extension headers in one packet; legitimate packets have at most four. */
const EXTENSION_HEADERS_MAX = 8

/** Minimum transport header size in bytes, by protocol: ICMP, TCP, UDP, DCCP, ICMPv6, SCTP, UDP-Lite. */
const TRANSPORT_HEADER_SIZE: Readonly<Record<number, number>> = {
  1: 8,
  6: TCP_HEADER_SIZE,
  17: 8,
  33: 12,
  58: 8,
  132: 12,
  136: 8,
}

export class FragmentFields {
  /** Identity of the datagram: addresses, identification, and for IPv4 the protocol. */
  key = ''
  /**
   * The sender charged for the memory: an IPv4 address, or an IPv6 /64, because one host can use all addresses of a
   * /64.
   */
  sender = ''
  /** Bytes before the data: the IP header, and for IPv6 all headers through the fragment header. */
  headerBytes = 0
  fragmentHeaderAt = 0
  /** Offset of the Next Header byte that points to the fragment header. */
  nextHeaderAt = 0
  nextHeader = 0
  /** Byte range of the data within the datagram. */
  start = 0
  end = 0
  more = false
  /** The two ECN bits. */
  codepoint = 0
}

/** Eight bytes as a part of a key. */
const keyPart = (bytes: ReadonlyBytes, at: number): string =>
  String.fromCharCode(u16(bytes, at), u16(bytes, at + 2), u16(bytes, at + 4), u16(bytes, at + 6))

/**
 * Reads an IPv4 fragment.
 * @param mp - borrowed; header contiguous
 * @param fields - filled in
 */
export function readFragment4(mp: BorrowedMblk, fields: FragmentFields): FragmentFault | null {
  const { bytes, rptr } = mp
  const contiguous = mp.wptr - rptr
  if (contiguous < IPV4_HEADER_SIZE || bytes[rptr]! >> 4 !== 4) return 'fragment-malformed'
  const headerBytes = (bytes[rptr]! & 0x0f) << 2
  const total = u16(bytes, rptr + IPV4_TOTAL_LENGTH)
  if (headerBytes < IPV4_HEADER_SIZE || headerBytes > contiguous) return 'fragment-malformed'
  if (total < headerBytes || total !== messageBytes(mp)) return 'fragment-malformed'
  const flags = u16(bytes, rptr + IPV4_FRAGMENT)
  const protocol = bytes[rptr + IPV4_PROTOCOL]!
  const addresses = keyPart(bytes, rptr + IPV4_SOURCE)
  fields.sender = addresses.slice(0, 2)
  fields.key = addresses + String.fromCharCode(protocol, u16(bytes, rptr + IPV4_IDENTIFICATION))
  fields.headerBytes = headerBytes
  fields.nextHeader = protocol
  fields.codepoint = bytes[rptr + IPV4_TYPE_OF_SERVICE]! & 3
  fields.start = (flags & IPV4_OFFSET_MASK) << 3
  fields.end = fields.start + total - headerBytes
  fields.more = (flags & IPV4_MF) !== 0
  const fault = checkExtent(mp, fields, headerBytes)
  if (fault !== null) return fault
  // RFC 1858 §3.2.2 and RFC 3128 §2: a fragment that begins 8 bytes into a TCP header is an attempt to change its
  // flags.
  if (fields.start === 8 && protocol === IPPROTO_TCP) return 'fragment-tiny'
  if (fields.start !== 0 || !fields.more) return null
  return transportFits(mp, headerBytes, fields.end, protocol) ? null : 'fragment-tiny'
}

/**
 * Reads an IPv6 fragment.
 * @param mp - borrowed; contiguous through the fragment header
 * @param fields - filled in
 */
export function readFragment6(mp: BorrowedMblk, fields: FragmentFields): FragmentFault | null {
  const { bytes, rptr } = mp
  const contiguous = mp.wptr - rptr
  if (contiguous < IPV6_HEADER_SIZE || bytes[rptr]! >> 4 !== 6) return 'fragment-malformed'
  const total = IPV6_HEADER_SIZE + u16(bytes, rptr + IPV6_PAYLOAD_LENGTH)
  if (total !== messageBytes(mp)) return 'fragment-malformed'
  if (!findFragmentHeader(bytes, rptr, contiguous, fields)) return 'fragment-malformed'
  const at = rptr + fields.fragmentHeaderAt
  const offset = u16(bytes, at + FRAGMENT_OFFSET)
  const id = at + FRAGMENT_IDENTIFICATION
  fields.sender = keyPart(bytes, rptr + IPV6_SOURCE)
  fields.key = String.fromCharCode(u16(bytes, id), u16(bytes, id + 2))
  for (let i = IPV6_SOURCE; i < IPV6_HEADER_SIZE; i += 8) fields.key += keyPart(bytes, rptr + i)
  fields.headerBytes = fields.fragmentHeaderAt + FRAGMENT_HEADER_SIZE
  fields.nextHeader = bytes[at]!
  fields.codepoint = (bytes[rptr + 1]! >> 4) & 3
  fields.start = offset & 0xfff8
  fields.end = fields.start + total - fields.headerBytes
  fields.more = (offset & FRAGMENT_MORE) !== 0
  // RFC 6946 §4: an atomic fragment is complete and is processed independently of other fragments.
  if (fields.start === 0 && !fields.more) return (mp.offload & OFFLOAD_GSO) !== 0 ? 'fragment-offload' : null
  const fault = checkExtent(mp, fields, fields.fragmentHeaderAt - IPV6_HEADER_SIZE)
  if (fault !== null) return fault
  if (fields.start === 8 && fields.nextHeader === IPPROTO_TCP) return 'fragment-tiny'
  return fields.start === 0 ? checkHeaderChain(mp, fields) : null
}

/** Only hop-by-hop, routing and destination options headers may precede the fragment header. */
function findFragmentHeader(
  bytes: ReadonlyBytes,
  rptr: number,
  size: number,
  fields: FragmentFields,
): boolean {
  let nextHeaderAt = IPV6_NEXT_HEADER
  let at = IPV6_HEADER_SIZE
  for (let count = 0; count <= EXTENSION_HEADERS_MAX && at + FRAGMENT_HEADER_SIZE <= size; count++) {
    const next = bytes[rptr + nextHeaderAt]!
    if (next === NH_FRAGMENT) {
      fields.fragmentHeaderAt = at
      fields.nextHeaderAt = nextHeaderAt
      return true
    }
    if (next !== NH_HOP_BY_HOP && next !== NH_ROUTING && next !== NH_DESTINATION) return false
    nextHeaderAt = at
    at += (bytes[rptr + at + 1]! + 1) << 3
  }
  return false
}

/** @param ahead - header bytes that also count towards the 65,535 limit */
function checkExtent(mp: BorrowedMblk, fields: FragmentFields, ahead: number): FragmentFault | null {
  if ((mp.offload & OFFLOAD_GSO) !== 0) return 'fragment-offload'
  const length = fields.end - fields.start
  if (length === 0) return 'fragment-empty'
  if (fields.more && (length & 7) !== 0) return 'fragment-length'
  if (ahead + fields.end > PACKET_BYTES_MAX) return 'fragment-too-long'
  return null
}

/** RFC 7112 §5 and RFC 8200 §4.5: all headers, the transport's too, are in the first fragment. */
function checkHeaderChain(mp: BorrowedMblk, fields: FragmentFields): FragmentFault | null {
  let next = fields.nextHeader
  let at = 0
  for (let count = 0; count <= EXTENSION_HEADERS_MAX; count++) {
    const size = extensionSize(mp, fields.headerBytes + at, next)
    if (size === 0) {
      const isComplete = transportFits(mp, fields.headerBytes + at, fields.end - at, next)
      return isComplete ? null : 'fragment-header-chain'
    }
    // Every extension header has at least 8 bytes, and only the first 8 are read.
    if (at + size > fields.end) return 'fragment-header-chain'
    next = byteAt(mp, fields.headerBytes + at)
    at += size
  }
  return 'fragment-header-chain'
}

/**
 * Size of an extension header in bytes. 0 if `header` is not an extension header; impossibly large if it is truncated.
 */
function extensionSize(mp: BorrowedMblk, at: number, header: number): number {
  switch (header) {
    case NH_HOP_BY_HOP:
    case NH_ROUTING:
    case NH_DESTINATION: {
      const length = byteAt(mp, at + 1)
      return length < 0 ? PACKET_BYTES_MAX + 1 : (length + 1) << 3
    }
    case NH_AUTHENTICATION: {
      const length = byteAt(mp, at + 1)
      return length < 0 ? PACKET_BYTES_MAX + 1 : (length + 2) << 2
    }
    case NH_FRAGMENT:
      return FRAGMENT_HEADER_SIZE
    default:
      return 0
  }
}

function transportFits(mp: BorrowedMblk, at: number, length: number, protocol: number): boolean {
  if (length < (TRANSPORT_HEADER_SIZE[protocol] ?? (protocol === NH_NONE ? 0 : 1))) return false
  return protocol !== IPPROTO_TCP || length >= (byteAt(mp, at + TCP_DATA_OFFSET) >> 4) << 2
}
