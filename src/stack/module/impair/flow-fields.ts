/** The fields that a queue reads and writes, in IP packets and in Ethernet frames: those of the flow, and ECN. */
import { putU16 } from '../../base/bytes.ts'
import { updateChecksum } from '../../base/checksum.ts'
import {
  ECN_CE,
  ETHERNET_HEADER_SIZE,
  IPPROTO_ICMPV6,
  IPPROTO_TCP,
  IPV4_CHECKSUM,
  IPV4_HEADER_SIZE,
  NH_FRAGMENT,
} from '../../base/wire.ts'
import { PacketCursor } from '../../packet/reader.ts'
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import { pullupmsg, unshare } from '../../streams/mblk/pullup.ts'
import { hasPrefix } from '../impair-packet.ts'
import type { EndSelector, PacketSelector } from './impair-options.ts'

/** Ethernet pads shorter payloads to this many bytes. */
const PAYLOAD_BYTES_MIN = 46

/** ICMPv6 types of neighbour discovery (RFC 4861). */
const [NDP_FIRST, NDP_LAST] = [133, 137]

const packet = new PacketCursor()

function readAs(mp: BorrowedMblk, framed: boolean): boolean {
  packet.read(mp, framed)
  const { family, networkAt, end, size } = packet
  if (family === 0 || end < networkAt + IPV4_HEADER_SIZE) return false
  return end === size || (end < size && size - networkAt <= PAYLOAD_BYTES_MIN)
}

/** A module that is pushed on a running link gets no report of its kind, so type, version and length must agree. */
const readIp = (mp: BorrowedMblk): boolean => readAs(mp, true) || readAs(mp, false)

function mix(hash: number, from: number, size: number): number {
  for (let at = from; at < from + size; at++) {
    hash = Math.imul(hash ^ packet.u8(at), 0x9e3779b1)
    hash ^= hash >>> 15
  }
  return hash
}

/** Hashes addresses, protocol and ports; for fragments no ports, and for other frames their Ethernet header. */
export function flowHash(mp: BorrowedMblk, salt: number): number {
  if (!readIp(mp)) return mix(salt, 0, ETHERNET_HEADER_SIZE)
  const { family, isFragment } = packet
  // Only the first fragment of IPv6 is sure to name the transport.
  const protocol = isFragment && family === 6 ? NH_FRAGMENT : packet.protocol
  const hash = mix(salt ^ (protocol << 8), packet.sourceAt, family === 4 ? 8 : 32)
  return isFragment || packet.sourcePort < 0 ? hash : mix(hash, packet.transportAt, 4)
}

function matchesEnd(
  mp: BorrowedMblk,
  { addresses, port }: EndSelector,
  addressAt: number,
  itsPort: number,
): boolean {
  if (port !== 0 && port !== itsPort) return false
  const size = packet.family === 4 ? 4 : 16
  for (let i = 0; i < addresses.length; i++)
    if (addresses[i]!.address.length === size && hasPrefix(mp, addressAt, addresses[i]!)) return true
  return addresses.length === 0
}

/** Neighbour discovery is never chosen, as ARP is not. Of a datagram in fragments, only the first has ports. @internal */
export function matchesSelector(mp: BorrowedMblk, { source, destination }: PacketSelector): boolean {
  if (!readIp(mp)) return false
  if (packet.protocol === IPPROTO_ICMPV6 && packet.icmpType >= NDP_FIRST && packet.icmpType <= NDP_LAST)
    return false
  return (
    matchesEnd(mp, source, packet.sourceAt, packet.sourcePort) &&
    matchesEnd(mp, destination, packet.destinationAt, packet.destinationPort)
  )
}

export const isTcpPacket = (mp: BorrowedMblk): boolean => readIp(mp) && packet.protocol === IPPROTO_TCP

/** DSCP and ECN; -1 if the packet is not IP. */
export const trafficClassOf = (mp: BorrowedMblk): number => (readIp(mp) ? packet.trafficClass : -1)

/** Bytes of the Ethernet header and its tags in front of an IP packet; 0 for anything else. */
export const framingBytes = (mp: BorrowedMblk): number => (readAs(mp, true) ? packet.networkAt : 0)

/** @returns the source port in the upper half and the destination port in the lower; 0 without a TCP header */
export function tcpPortsOf(mp: BorrowedMblk): number {
  if (!readIp(mp) || packet.protocol !== IPPROTO_TCP || packet.sourcePort < 0) return 0
  return (packet.sourcePort << 16) | packet.destinationPort
}

export const isEcnCapable = (mp: BorrowedMblk): boolean => readIp(mp) && (packet.trafficClass & ECN_CE) !== 0

/** Sets Congestion Experienced (RFC 3168 §5), as {@link setEcn} does. */
export const markCongestion = (mp: Mblk): Mblk | null => setEcn(mp, ECN_CE)

/**
 * Sets the two bits of ECN. Not with `Packet`, whose setters every node would then load.
 * @param mp - consumed; {@link isEcnCapable}
 * @returns null when no block is left (`mp` is freed)
 */
export function setEcn(mp: Mblk, ecn: number): Mblk | null {
  readIp(mp)
  const { family, networkAt } = packet
  const before = packet.u16(networkAt)
  const after = family === 4 ? (before & ~ECN_CE) | ecn : (before & ~(ECN_CE << 4)) | (ecn << 4)
  const sum = updateChecksum(packet.u16(networkAt + IPV4_CHECKSUM), before, after)
  const joined = pullupmsg(mp, networkAt + IPV4_HEADER_SIZE)
  const own = joined === null ? null : unshare(joined)
  if (own === null) return null
  putU16(own.dblk.bytes, own.rptr + networkAt, after)
  if (family === 4) putU16(own.dblk.bytes, own.rptr + networkAt + IPV4_CHECKSUM, sum)
  return own
}
