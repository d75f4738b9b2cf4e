/** The fields that a queue reads and writes, in IP packets and in Ethernet frames: those of the flow, and ECN. */
import { updateChecksum } from '../../base/checksum.ts'
import * as wire from '../../base/wire.ts'
import { type BorrowedMblk, type Mblk, messageBytes, pullupmsg, unshare } from '../../streams/index.ts'
import { byteAt } from '../../streams/mblk/byte-at.ts'

const ETHERTYPE_VLAN = 0x8100
const ETHERTYPE_QINQ = 0x88a8
const TAG_BYTES = 4
/** Ethernet pads shorter payloads to this many bytes. */
const PAYLOAD_BYTES_MIN = 46

const wordAt = (mp: BorrowedMblk, at: number): number => (byteAt(mp, at) << 8) | byteAt(mp, at + 1)
const isIpv4 = (mp: BorrowedMblk, ip: number): boolean => byteAt(mp, ip) >> 4 === 4

function beginsIp(mp: BorrowedMblk, at: number): boolean {
  const have = messageBytes(mp) - at
  let length = 0
  if (isIpv4(mp, at)) length = wordAt(mp, at + wire.IPV4_TOTAL_LENGTH)
  else if (byteAt(mp, at) >> 4 === 6)
    length = wordAt(mp, at + wire.IPV6_PAYLOAD_LENGTH) + wire.IPV6_HEADER_SIZE
  return length >= wire.IPV4_HEADER_SIZE && (length === have || (length < have && have <= PAYLOAD_BYTES_MIN))
}

/**
 * The offset of the IP header, or -1. A module that is pushed on a running link gets no report of its kind, so type,
 * version and length must agree.
 */
function ipOffset(mp: BorrowedMblk): number {
  let at = wire.ETHERNET_HEADER_SIZE
  while (wordAt(mp, at - 2) === ETHERTYPE_VLAN || wordAt(mp, at - 2) === ETHERTYPE_QINQ) at += TAG_BYTES
  const type = isIpv4(mp, at) ? wire.ETHERTYPE_IPV4 : wire.ETHERTYPE_IPV6
  if (wordAt(mp, at - 2) === type && beginsIp(mp, at)) return at
  return beginsIp(mp, 0) ? 0 : -1
}

function mix(hash: number, mp: BorrowedMblk, from: number, to: number): number {
  for (let at = from; at < to; at++) {
    hash = Math.imul(hash ^ byteAt(mp, at), 0x9e3779b1)
    hash ^= hash >>> 15
  }
  return hash
}

/** Hashes addresses, protocol and ports; for fragments no ports, and for other frames their Ethernet header. */
export function flowHash(mp: BorrowedMblk, salt: number): number {
  const ip = ipOffset(mp)
  if (ip < 0) return mix(salt, mp, 0, wire.ETHERNET_HEADER_SIZE)
  const is4 = isIpv4(mp, ip)
  let protocol = byteAt(mp, ip + (is4 ? wire.IPV4_PROTOCOL : wire.IPV6_NEXT_HEADER))
  let ports = ip + (is4 ? 4 * (byteAt(mp, ip) & 0xf) : wire.IPV6_HEADER_SIZE)
  while (
    !is4 &&
    (protocol === wire.NH_HOP_BY_HOP || protocol === wire.NH_ROUTING || protocol === wire.NH_DESTINATION)
  ) {
    protocol = byteAt(mp, ports)
    ports += 8 * (byteAt(mp, ports + 1) + 1)
  }
  const source = ip + (is4 ? wire.IPV4_SOURCE : wire.IPV6_SOURCE)
  const hash = mix(salt ^ (protocol << 8), mp, source, source + (is4 ? 8 : 32))
  const isFragment =
    is4 && (wordAt(mp, ip + wire.IPV4_FRAGMENT) & (wire.IPV4_MF | wire.IPV4_OFFSET_MASK)) !== 0
  const hasPorts =
    protocol === wire.IPPROTO_TCP || protocol === wire.IPPROTO_UDP || protocol === wire.IPPROTO_SCTP
  return hasPorts && !isFragment ? mix(hash, mp, ports, ports + 4) : hash
}

/** The ECN bits within the header's second byte. */
const ecnMask = (mp: BorrowedMblk, ip: number): number => (isIpv4(mp, ip) ? wire.ECN_CE : wire.ECN_CE << 4)

export function isEcnCapable(mp: BorrowedMblk): boolean {
  const ip = ipOffset(mp)
  return ip >= 0 && (byteAt(mp, ip + 1) & ecnMask(mp, ip)) !== 0
}

/**
 * Sets Congestion Experienced (RFC 3168 §5).
 * @param mp - consumed; {@link isEcnCapable}
 * @returns null when no block is left (`mp` is freed)
 */
export function markCongestion(mp: Mblk): Mblk | null {
  const ip = ipOffset(mp)
  const joined = pullupmsg(mp, ip + wire.IPV4_HEADER_SIZE)
  const own = joined === null ? null : unshare(joined)
  if (own === null) return null
  const { bytes } = own.dblk
  const before = wordAt(own, ip)
  bytes[own.rptr + ip + 1] = before | ecnMask(own, ip)
  if (!isIpv4(own, ip)) return own
  const sum = updateChecksum(wordAt(own, ip + wire.IPV4_CHECKSUM), before, wordAt(own, ip))
  bytes[own.rptr + ip + wire.IPV4_CHECKSUM] = sum >> 8
  bytes[own.rptr + ip + wire.IPV4_CHECKSUM + 1] = sum
  return own
}
