/** Adds and removes headers, and splits super-packets. A call that returns false has dropped the packet. */

import type { PacketAddress } from '../base/address/packet-address.ts'
import { putI32, putU16, u16 } from '../base/bytes.ts'
import { fold } from '../base/checksum.ts'
import { partsOf } from '../base/quotient.ts'
import * as wire from '../base/wire.ts'
import { emitIpv4 } from '../inet/wire/ipv4.ts'
import { emitIpv6 } from '../inet/wire/ipv6.ts'
import { emitUdp } from '../inet/wire/udp.ts'
import { HEADROOM_BYTES } from '../streams/mblk/arena.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_CSUM_VALID, OFFLOAD_GSO } from '../streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead, prepend } from '../streams/mblk/message.ts'
import { pseudoHeaderSum, segment } from '../streams/mblk/segmentation.ts'
import { sumMessage } from '../streams/mblk/sum.ts'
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
  if (!packet.finishChecksum()) return packet.drop('super-packet')
  const mp = prepend(packet.take()!, size)
  if (mp === null) return packet.drop('no-memory')
  for (let i = 0; i < size; i++) mp.dblk.bytes[mp.rptr + i] = 0
  mp.offload = 0
  packet.openRaw(mp)
  return true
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
  if (!pushHeader(packet, isV4 ? wire.IPV4_HEADER_SIZE : wire.IPV6_HEADER_SIZE)) return false
  if (length > wire.PACKET_BYTES_MAX) return packet.drop('too-big')
  const mp = packet.message!
  const { bytes } = mp.dblk
  if (isV4) emitIpv4(bytes, mp.rptr, 0, length, 0, wire.IPV4_DF, HOP_LIMIT, protocol, from[0]!, to[0]!)
  else {
    emitIpv6(bytes, mp.rptr, 0, length, protocol, HOP_LIMIT)
    for (let i = 0; i < 4; i++) {
      putI32(bytes, mp.rptr + wire.IPV6_SOURCE + 4 * i, from[i]!)
      putI32(bytes, mp.rptr + wire.IPV6_DESTINATION + 4 * i, to[i]!)
    }
  }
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
  if (!pushHeader(packet, wire.UDP_HEADER_SIZE)) return false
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
  if ((mp.offload & OFFLOAD_CSUM_NEEDED) !== 0 && mp.csumStart > size) mp.csumStart -= size
  else if ((mp.offload & OFFLOAD_GSO) !== 0) return packet.drop('super-packet')
  else mp.offload &= ~OFFLOAD_CSUM_NEEDED
  // The device verified the outer checksum only.
  if (size > packet.networkAt) mp.offload &= ~OFFLOAD_CSUM_VALID
  if (packet.end < packet.size) adjmsg(mp, packet.end - packet.size)
  adjmsg(mp, size)
  packet.open(dropEmptyHead(packet.take()!), framed)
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
  const isSound = csumStart === packet.transportAt && csumStart + mp.csumOffset === packet.checksumAt
  if (
    packet.fault !== null ||
    !isSound ||
    gsoSize < 1 ||
    packet.payloadBytes === 0 ||
    packet.finalDestinationAt < 0
  )
    return packet.drop(packet.fault ?? 'super-packet')
  if (packet.end < packet.size) adjmsg(mp, packet.end - packet.size)
  packet.open(mp, packet.etherType >= 0)
  if (!packet.writable()) return false
  const parts = partsOf(packet.payloadBytes, gsoSize)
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
