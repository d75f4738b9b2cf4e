/** Turns an IPv4 packet into an IPv6 packet, and back (RFC 7915). Only the headers are rewritten. */
import type { PacketAddress } from '../base/address/packet-address.ts'
import { putU16, u16 } from '../base/bytes.ts'
import { fold, sumBytes } from '../base/checksum.ts'
import * as wire from '../base/wire.ts'
import { ICMP_CHECKSUM } from '../inet/wire/icmp.ts'
import { emitIpv4 } from '../inet/wire/ipv4.ts'
import { HEADROOM_BYTES } from '../streams/mblk/arena.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_CSUM_VALID } from '../streams/mblk/mblk.ts'
import { adjmsg, prepend, unprepend } from '../streams/mblk/message.ts'
import { sumMessage } from '../streams/mblk/sum.ts'
import { hasNoUdpChecksum, headerDamageOf } from './damage.ts'
import { nextIdentification } from './fragments.ts'
import { emitIpv6Between, reroute } from './headers.ts'
import { isExtension } from './layout.ts'
import { LinkHeader } from './link-header.ts'
import type { PacketCursor } from './reader.ts'
import { ICMP4_ERROR_BYTES_MAX } from './reply.ts'
import { emitTranslatedIcmp, quoteEnd } from './translate-icmp.ts'
import type { PacketWriter } from './writer.ts'

/** RFC 7915 §5.1: IPv6 hosts do not send less than 1,280 bytes, so routers must be able to fragment up to this size. */
const FRAGMENTABLE_BYTES_MAX = 1_260

/** The new headers: of IP and the transport, and the same again for a quoted packet. */
const front = new Uint8Array(HEADROOM_BYTES)
const link = new LinkHeader()

const dataAt = (p: PacketCursor): number => (p.transportAt < 0 ? p.payloadAt : p.transportAt)

/** Bytes of the transport header that are rewritten: those up to the end of its checksum, or ICMP's whole header. */
const transportBytes = (p: PacketCursor): number =>
  p.checksumAt < 0 ? 0 : p.isIcmp ? wire.ICMP_HEADER_SIZE : p.checksumAt + 2 - p.transportAt

const newIpBytes = (p: PacketCursor): number =>
  p.family === 6
    ? wire.IPV4_HEADER_SIZE
    : wire.IPV6_HEADER_SIZE + (p.isFragment ? wire.FRAGMENT_HEADER_SIZE : 0)

/** False for headers that have no equivalent, or that would get another meaning. */
function isTranslatable(p: PacketCursor): boolean {
  if (p.finalDestinationAt !== p.destinationAt || p.protocol < 0 || p.end < dataAt(p)) return false
  if (isExtension(p.protocol) || p.extensionAt(wire.NH_AUTHENTICATION) >= 0) return false
  if (p.isIcmp) return p.payloadAt === p.transportAt + wire.ICMP_HEADER_SIZE
  if (p.protocol === wire.IPPROTO_ICMP || p.protocol === wire.IPPROTO_ICMPV6) return false
  // Fragment offsets count the extension headers behind the fragment header.
  return (
    p.family === 4 ||
    !p.isFragment ||
    p.extensionAt(wire.NH_FRAGMENT) + wire.FRAGMENT_HEADER_SIZE === dataAt(p)
  )
}

/** @param length - bytes behind the new IP headers. @param id - for IPv4, unless the packet is a fragment */
function emitIp(
  p: PacketCursor,
  at: number,
  from: Int32Array,
  to: Int32Array,
  length: number,
  id: number,
): void {
  const { trafficClass, hopLimit, isFragment, fragmentOffset, moreFragments } = p
  if (p.family === 6) {
    const total = wire.IPV4_HEADER_SIZE + length
    const dontFragment = total > FRAGMENTABLE_BYTES_MAX ? wire.IPV4_DF : 0
    const flags = isFragment ? (fragmentOffset >> 3) | (moreFragments ? wire.IPV4_MF : 0) : dontFragment
    const protocol = p.isIcmp ? wire.IPPROTO_ICMP : p.protocol
    const number = (isFragment ? p.identification : id) & 0xffff
    emitIpv4(front, at, trafficClass, total & 0xffff, number, flags, hopLimit, protocol, from[0]!, to[0]!)
    return
  }
  const protocol = p.isIcmp ? wire.IPPROTO_ICMPV6 : p.protocol
  const payloadBytes = newIpBytes(p) - wire.IPV6_HEADER_SIZE + length
  emitIpv6Between(
    front,
    at,
    trafficClass,
    payloadBytes,
    isFragment ? wire.NH_FRAGMENT : protocol,
    hopLimit,
    from,
    to,
  )
  if (!isFragment) return
  const header = at + wire.IPV6_HEADER_SIZE
  putU16(front, header, protocol << 8)
  putU16(front, header + wire.FRAGMENT_OFFSET, fragmentOffset | (moreFragments ? wire.FRAGMENT_MORE : 0))
  putU16(front, header + wire.FRAGMENT_IDENTIFICATION, 0)
  putU16(front, header + wire.FRAGMENT_IDENTIFICATION + 2, p.identification)
}

/**
 * Writes the transport header behind the new IP header at `ipAt`, and updates its checksum without verifying it.
 * @returns false for an ICMP message that the other version lacks
 */
function emitTransport(p: PacketCursor, mp: Mblk, ipAt: number): boolean {
  if (p.checksumAt < 0) return true
  const at = ipAt + newIpBytes(p)
  const oldAddresses = fold(sumMessage(mp, p.sourceAt, 2 * (p.destinationAt - p.sourceAt)))
  const newAddresses =
    p.family === 4
      ? sumBytes(front, ipAt + wire.IPV6_SOURCE, ipAt + wire.IPV6_HEADER_SIZE)
      : sumBytes(front, ipAt + wire.IPV4_SOURCE, ipAt + wire.IPV4_HEADER_SIZE)
  const field = p.u16(p.checksumAt)
  let delta = newAddresses + (oldAddresses ^ 0xffff)
  if (p.isIcmp) {
    if (!emitTranslatedIcmp(p, front, at)) return false
    // Only ICMPv6 has a pseudo-header.
    const rest = wire.IPPROTO_ICMPV6 + p.end - p.transportAt
    delta = p.family === 4 ? newAddresses + rest : fold(oldAddresses + rest) ^ 0xffff
    delta += u16(front, at) + (p.u16(p.transportAt) ^ 0xffff)
  } else for (let i = transportBytes(p) - 1; i >= 0; i--) front[at + i] = p.u8(p.transportAt + i)
  if (hasNoUdpChecksum(p) && !isPartial(p, mp)) return true
  const sum = isPartial(p, mp) ? fold(field + delta) : fold((field ^ 0xffff) + delta) ^ 0xffff
  // In UDP, 0 means "no checksum". An echo reply of IPv4 may be all zeros, and then only 0xffff is right.
  const mayBeZero = p.protocol === wire.IPPROTO_TCP || (p.isIcmp && p.family === 4)
  putU16(
    front,
    at + (p.isIcmp ? ICMP_CHECKSUM : p.checksumAt - p.transportAt),
    sum === 0 && !mayBeZero ? 0xffff : sum,
  )
  return true
}

const isPartial = (p: PacketCursor, mp: Mblk): boolean =>
  (mp.offload & OFFLOAD_CSUM_NEEDED) !== 0 && mp.csumStart === p.transportAt

/** @returns the reason to drop the packet, or null */
function findDropReason(p: PacketWriter, mp: Mblk): string | null {
  if (p.fault !== null || p.family === 0) return p.fault ?? 'not-ip'
  // IPv6 has no header checksum that could show the damage, and IPv4 would accept a UDP checksum of 0.
  const isUnchecked = hasNoUdpChecksum(p) && !isPartial(p, mp)
  if (headerDamageOf(p, mp) !== 0 || (isUnchecked && p.family === 6)) return 'bad-checksum'
  // The new checksum would need the whole datagram.
  if (p.isFragment && (p.isIcmp || isUnchecked)) return 'fragment'
  const { quoted } = p
  if (quoted !== null && headerDamageOf(quoted, mp) !== 0) return 'bad-checksum'
  if (!isTranslatable(p) || (quoted !== null && !isTranslatable(quoted))) return 'untranslatable'
  return p.family === 6 && p.end - dataAt(p) + wire.IPV4_HEADER_SIZE > wire.PACKET_BYTES_MAX
    ? 'too-big'
    : null
}

/** Replaces all before `restAt` by the link header and `size` bytes of {@link front}, and cuts the packet at `end`. */
function replaceFront(packet: PacketWriter, restAt: number, end: number, size: number): boolean {
  if (!link.save(packet)) return packet.drop('header-size')
  const old = packet.take()!
  const { offload, csumStart, gsoSize } = old
  if (end < packet.size) adjmsg(old, end - packet.size)
  const mp = prepend(unprepend(old, restAt), size)
  if (mp === null) return packet.drop('no-memory')
  for (let i = 0; i < size; i++) mp.dblk.bytes[mp.rptr + i] = front[i]!
  mp.offload = offload & ~OFFLOAD_CSUM_VALID
  mp.csumStart = (offload & OFFLOAD_CSUM_NEEDED) === 0 ? 0 : csumStart - restAt + size
  mp.gsoSize = gsoSize
  reroute(mp)
  const frame = link.prependTo(mp)
  if (frame === null) return packet.drop('no-memory')
  packet.reopen(frame, packet.etherType >= 0)
  packet.matchGsoToFamily()
  return true
}

const wordsFor = ({ family }: PacketCursor, address: PacketAddress): Int32Array | null =>
  family === 4 ? address.v6 : address.v4

/**
 * @param quotedDestination - the new destination of the packet that an ICMP error quotes
 * @returns false if the packet was dropped
 */
export function translateIp(
  packet: PacketWriter,
  source: PacketAddress,
  destination: PacketAddress,
  quotedDestination: PacketAddress,
): boolean {
  if (packet.isIcmp) packet.finishChecksum()
  const mp = packet.message
  if (mp === null) return packet.drop('untranslatable')
  const dropReason = findDropReason(packet, mp)
  if (dropReason !== null) return packet.drop(dropReason)
  const { quoted } = packet
  const from = wordsFor(packet, source)
  const to = wordsFor(packet, destination)
  const quotedTo = quoted === null ? from : wordsFor(packet, quotedDestination)
  if (from === null || to === null || quotedTo === null) return packet.drop('address-family')
  const last = quoted ?? packet
  const restAt = dataAt(last) + transportBytes(last)
  let size = newIpBytes(packet) + transportBytes(packet)
  let { end } = packet
  if (quoted !== null) {
    emitIp(quoted, size, to, quotedTo, quoted.end - dataAt(quoted), 0)
    if (!emitTransport(quoted, mp, size)) return packet.drop('untranslatable')
    size += newIpBytes(quoted) + transportBytes(quoted)
    const room = (packet.family === 4 ? wire.IPV6_MTU_MIN : ICMP4_ERROR_BYTES_MAX) - size
    end = Math.max(restAt, Math.min(quoteEnd(packet), restAt + room))
  }
  const id = packet.family === 6 ? nextIdentification(mp.dblk.arena) : 0
  emitIp(packet, 0, from, to, size - newIpBytes(packet) + end - restAt, id)
  if (!emitTransport(packet, mp, 0)) return packet.drop('untranslatable')
  const needsSum = quoted !== null || (hasNoUdpChecksum(packet) && !isPartial(packet, mp))
  if (needsSum) packet.noteDamage()
  return replaceFront(packet, restAt, end, size) && (!needsSum || packet.computeChecksum())
}
