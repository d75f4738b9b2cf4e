/** Adds and removes headers, and splits GSO packets. A call that returns false has dropped the packet. */

import type { PacketAddress } from '../base/address/packet-address.ts'
import { putI32, putU16, u16 } from '../base/bytes.ts'
import { fold } from '../base/checksum.ts'
import { ceilDiv } from '../base/quotient.ts'
import * as wire from '../base/wire.ts'
import { NEXT_HOP_UNKNOWN } from '../inet/wire/ethernet.ts'
import { emitIpv4 } from '../inet/wire/ipv4.ts'
import { emitIpv6 } from '../inet/wire/ipv6.ts'
import { emitUdp } from '../inet/wire/udp.ts'
import { HEADROOM_BYTES } from '../streams/mblk/arena.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_CSUM_VALID, OFFLOAD_GSO } from '../streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead, prepend } from '../streams/mblk/message.ts'
import { pseudoHeaderSum, segment } from '../streams/mblk/segmentation.ts'
import { sumMessage } from '../streams/mblk/sum.ts'
import { hasNoUdpChecksum } from './damage.ts'
import { NOT_NOTED } from './editor.ts'
import { LinkHeader } from './link-header.ts'
import type { PacketWriter } from './writer.ts'

const HOP_LIMIT = 64

/**
 * Prepends `size` zero bytes, at most 128, which you then fill with `set8`, `set16` and `set32`.
 *
 * A device cannot apply offloads behind an unknown header. This function therefore finishes the checksum first, and a
 * GSO packet must already have been split.
 * @returns false if the packet was dropped
 */
export function pushHeader(packet: PacketWriter, size: number): boolean {
  if (!Number.isInteger(size) || size < 0 || size > HEADROOM_BYTES) return packet.drop('header-size')
  // The user may go on to overwrite the old IP header with a longer one.
  packet.noteDamage()
  // A fragment cannot be verified, which must not spoil the checksum of a tunnel around it.
  if (packet.isFragment) packet.damage = 0
  return prependZeros(packet, size)
}

/** As {@link pushHeader}, for a header around the packet. A whole IP packet inside keeps its own checksums. */
function wrap(packet: PacketWriter, size: number): boolean {
  if (packet.family !== 0 || packet.damage === NOT_NOTED) packet.assumeIntact()
  return prependZeros(packet, size)
}

function prependZeros(packet: PacketWriter, size: number): boolean {
  if (!packet.finishChecksum()) return packet.drop('super-packet')
  const mp = prepend(packet.take()!, size)
  if (mp === null) return packet.drop('no-memory')
  for (let i = 0; i < size; i++) mp.dblk.bytes[mp.rptr + i] = 0
  mp.offload = 0
  packet.reopenRaw(mp)
  return true
}

export function emitIpv6Between(
  bytes: Uint8Array,
  at: number,
  trafficClass: number,
  payloadBytes: number,
  nextHeader: number,
  hopLimit: number,
  from: Int32Array,
  to: Int32Array,
): void {
  emitIpv6(bytes, at, trafficClass, payloadBytes, nextHeader, hopLimit)
  for (let i = 0; i < 4; i++) {
    putI32(bytes, at + wire.IPV6_SOURCE + 4 * i, from[i]!)
    putI32(bytes, at + wire.IPV6_DESTINATION + 4 * i, to[i]!)
  }
}

/** IP found the old destination on the link, but the new one may need a gateway. */
export function reroute(mp: Mblk): void {
  if (mp.nextHop === 0) mp.nextHop = NEXT_HOP_UNKNOWN
}

/**
 * Prepends an IP header. It is IPv4 with "don't fragment" set if both arguments have an IPv4 address, and IPv6
 * otherwise.
 * @returns false if the packet was dropped
 */
export function pushIp(
  packet: PacketWriter,
  source: PacketAddress,
  destination: PacketAddress,
  protocol: number,
): boolean {
  const isV4 = source.v4 !== null && destination.v4 !== null
  const from = isV4 ? source.v4 : source.v6
  const to = isV4 ? destination.v4 : destination.v6
  if (from === null || to === null) return packet.drop('address-family')
  const length = packet.size + (isV4 ? wire.IPV4_HEADER_SIZE : 0)
  if (!wrap(packet, isV4 ? wire.IPV4_HEADER_SIZE : wire.IPV6_HEADER_SIZE)) return false
  if (length > wire.PACKET_BYTES_MAX) return packet.drop('too-big')
  const mp = packet.message!
  const { bytes } = mp.dblk
  if (isV4) emitIpv4(bytes, mp.rptr, 0, length, 0, wire.IPV4_DF, HOP_LIMIT, protocol, from[0]!, to[0]!)
  else emitIpv6Between(bytes, mp.rptr, 0, length, protocol, HOP_LIMIT, from, to)
  packet.open(mp)
  return true
}

/**
 * Prepends a UDP header with a finished checksum, and then an IP header as {@link pushIp} does.
 * @returns false if the packet was dropped
 */
export function pushUdp(
  packet: PacketWriter,
  source: PacketAddress,
  destination: PacketAddress,
  sourcePort: number,
  destinationPort: number,
): boolean {
  const length = packet.size + wire.UDP_HEADER_SIZE
  if (!wrap(packet, wire.UDP_HEADER_SIZE)) return false
  emitUdp(packet.message!.dblk.bytes, packet.message!.rptr, sourcePort, destinationPort, length, 0)
  if (!pushIp(packet, source, destination, wire.IPPROTO_UDP)) return false
  const mp = packet.message!
  const sum = sumMessage(
    mp,
    packet.transportAt,
    length,
    pseudoHeaderSum(mp.bytes, mp.rptr, wire.IPPROTO_UDP, length),
  )
  return packet.set16(packet.checksumAt, sum ^ 0xffff || 0xffff)
}

/**
 * Decapsulates a packet: removes the first `size` bytes and any padding, and parses the rest as the new packet.
 * @param framed - true if the rest is an Ethernet frame
 * @returns false if the packet was dropped
 */
export function popHeaders(packet: PacketWriter, size: number, framed = false): boolean {
  const mp = packet.message
  if (mp === null || !Number.isInteger(size) || size < 0 || size > Math.min(packet.size, packet.end))
    return packet.drop('header-size')
  const losesIpHeader = packet.family !== 0 && size > packet.networkAt
  // The transport header stays, and waits for a new IP header.
  const isTranslated =
    losesIpHeader && size <= packet.transportAt && (packet.checksumAt >= 0 || isAnyIcmp(packet))
  if (size > 0 && hidesDamage(packet, size, isTranslated))
    return packet.drop(packet.fault ?? (packet.isFragment ? 'fragment' : 'bad-checksum'))
  if (losesIpHeader && packet.etherType >= 0) {
    packet.poppedLink ??= new LinkHeader()
    packet.isUnframed = packet.poppedLink.save(packet)
  }
  if (isTranslated) reroute(mp)
  if ((mp.offload & OFFLOAD_CSUM_NEEDED) !== 0 && mp.csumStart > size) mp.csumStart -= size
  else if ((mp.offload & OFFLOAD_GSO) !== 0) return packet.drop('super-packet')
  else mp.offload &= ~OFFLOAD_CSUM_NEEDED
  // The device verified the outer checksum only.
  if (size > packet.networkAt) mp.offload &= ~OFFLOAD_CSUM_VALID
  if (packet.end < packet.size) adjmsg(mp, packet.end - packet.size)
  adjmsg(mp, size)
  const isNewPacket = !isTranslated && size > 0 && (losesIpHeader || packet.family === 0)
  const rest = dropEmptyHead(packet.take()!)
  // A port can look like the start of an IP header.
  if (isTranslated) packet.reopenRaw(rest)
  else packet.reopen(rest, framed)
  if (isNewPacket) packet.damage = NOT_NOTED
  return true
}

const isAnyIcmp = ({ protocol }: PacketWriter): boolean =>
  protocol === wire.IPPROTO_ICMP || protocol === wire.IPPROTO_ICMPV6

/** True if the first `size` bytes hold a wrong checksum, without which the rest would look intact. */
function hidesDamage(packet: PacketWriter, size: number, isTranslated: boolean): boolean {
  // The rest of a packet whose IP header is already gone.
  if (packet.family === 0) return packet.damage > 0
  if (size <= packet.networkAt) return false
  packet.noteDamage()
  if (packet.headerDamage !== 0) return true
  // RFC 6935 lets a tunnel omit the UDP checksum over IPv6 too.
  return !isTranslated && packet.checksumAt >= 0 && packet.damage !== 0 && !hasNoUdpChecksum(packet)
}

/**
 * Gives an IP packet that came in a frame its link header back, unless the module has framed it.
 * @returns false if the packet was dropped
 */
export function restoreFrame(packet: PacketWriter): boolean {
  packet.isUnframed = false
  if (packet.message === null || packet.networkAt !== 0) return packet.message !== null
  const frame = packet.poppedLink!.prependTo(packet.take()!)
  if (frame === null) return packet.drop('no-memory')
  packet.reopen(frame, true)
  return true
}

/**
 * Splits a GSO packet into ordinary packets, without copying the payload, and calls `emit` with each. Any other packet
 * is passed to `emit` unchanged.
 * @param emit - owns each message, and may open it with the same cursor
 */
export function splitPacket(packet: PacketWriter, emit: (mp: Mblk) => void): boolean {
  const mp = packet.message
  if (mp === null) return false
  if ((mp.offload & OFFLOAD_GSO) === 0) {
    emit(packet.take()!)
    return true
  }
  const { gsoSize, csumStart } = mp
  const isValid = csumStart === packet.transportAt && csumStart + mp.csumOffset === packet.checksumAt
  if (
    packet.fault !== null ||
    !isValid ||
    gsoSize < 1 ||
    packet.payloadBytes === 0 ||
    packet.finalDestinationAt < 0
  )
    return packet.drop(packet.fault ?? 'super-packet')
  if (packet.end < packet.size) adjmsg(mp, packet.end - packet.size)
  packet.open(mp, packet.etherType >= 0)
  if (!packet.writable()) return false
  const parts = ceilDiv(packet.payloadBytes, gsoSize)
  const each = packet.finalDestinationAt === packet.destinationAt ? emit : withFinalDestination(packet, emit)
  return segment(packet.take()!, packet.networkAt, packet.size, each) === parts || packet.drop('no-memory')
}

/** Segmentation sums the IP header's destination, which with a source route is only the next hop. */
function withFinalDestination(packet: PacketWriter, emit: (mp: Mblk) => void): (mp: Mblk) => void {
  const { destinationAt, finalDestinationAt, checksumAt } = packet
  const size = destinationAt - packet.sourceAt
  return mp => {
    const delta = sumMessage(mp, finalDestinationAt, size) + (sumMessage(mp, destinationAt, size) ^ 0xffff)
    putU16(mp.dblk.bytes, mp.rptr + checksumAt, fold(u16(mp.bytes, mp.rptr + checksumAt) + delta))
    emit(mp)
  }
}
