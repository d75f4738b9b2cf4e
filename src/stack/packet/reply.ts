/** Makes the answers to a packet: a UDP datagram, an echo reply, a TCP reset or an ICMP error. */
import { isGroupMac } from '../base/address/mac.ts'
import { putU16 } from '../base/bytes.ts'
import * as wire from '../base/wire.ts'
import * as ethernet from '../inet/wire/ethernet.ts'
import * as icmp from '../inet/wire/icmp.ts'
import { emitIpv4 } from '../inet/wire/ipv4.ts'
import { emitIpv6 } from '../inet/wire/ipv6.ts'
import { emitTcp } from '../inet/wire/tcp.ts'
import { emitUdp } from '../inet/wire/udp.ts'
import { allocb } from '../streams/mblk/alloc.ts'
import { type Arena, HEADROOM_BYTES } from '../streams/mblk/arena.ts'
import { copyBytes } from '../streams/mblk/copy.ts'
import { type Mblk, NEXT_HOP_ALL } from '../streams/mblk/mblk.ts'
import { etherTypeOf } from './link-header.ts'
import { finishInnerChecksum, presentPayloadBytes } from './payload.ts'
import { PacketWriter } from './writer.ts'

const HOP_LIMIT = 64
const MAC_BYTES = 6
/** Largest ICMP error over IPv4, in bytes (RFC 1812 §4.3.2.3). */
export const ICMP4_ERROR_BYTES_MAX = 576
const [PORT_UNREACHABLE4, PORT_UNREACHABLE6] = [3, 4]

/** The cursor on an answer while it is made. */
const replyCursor = new PacketWriter()

const ipHeaderBytes = ({ family }: PacketWriter): number =>
  family === 4 ? wire.IPV4_HEADER_SIZE : wire.IPV6_HEADER_SIZE

/** Returns true if the address at an offset is unicast: not multicast, broadcast or unspecified. */
function isUnicast(packet: PacketWriter, at: number): boolean {
  if (packet.family === 4) return packet.u8(at) > 0 && packet.u8(at) < 224
  const bits = packet.i32(at) | packet.i32(at + 4) | packet.i32(at + 8) | packet.i32(at + 12)
  return packet.u8(at) !== 0xff && bits !== 0
}

/** RFC 1122 §3.2.2 and RFC 4443 §2.4. A fragment has too little of its datagram. */
function mayReplyTo(packet: PacketWriter): boolean {
  if (packet.message === null || packet.family === 0 || packet.fault !== null || packet.isFragment)
    return false
  if (packet.etherType >= 0 && isGroupMac(packet.u16(ethernet.DESTINATION))) return false
  const to = packet.finalDestinationAt
  if (to < 0 || !isUnicast(packet, to) || !isUnicast(packet, packet.sourceAt)) return false
  // An answer has new checksums, and may repeat damaged bytes or go to a damaged address.
  packet.noteDamage()
  return packet.damage === 0 && packet.headerDamage === 0
}

/** Allocates a block for `size` bytes, behind a link header that leads back to the packet's sender. */
function allocate(arena: Arena, packet: PacketWriter, linkBytes: number, size: number): Mblk | null {
  const mp = allocb(arena, linkBytes + size, HEADROOM_BYTES)
  if (mp === null) return null
  const { bytes } = mp.dblk
  for (let at = 0; at < linkBytes; at++)
    bytes[mp.wptr++] = packet.u8(at < MAC_BYTES ? at + MAC_BYTES : at < 2 * MAC_BYTES ? at - MAC_BYTES : at)
  return mp
}

/**
 * Writes the link and IP headers of an answer.
 * @param length - bytes of the transport header and payload, which the caller writes at `wptr`
 */
function beginReply(packet: PacketWriter, protocol: number, length: number): Mblk | null {
  const { sourceAt: to, finalDestinationAt: from } = packet
  const size = ipHeaderBytes(packet) + length
  if ((packet.family === 4 ? size : length) > wire.PACKET_BYTES_MAX) return null
  const mp = allocate(packet.message!.dblk.arena, packet, packet.networkAt, size)
  if (mp === null) return null
  const { bytes } = mp.dblk
  const at = mp.wptr
  mp.wptr += size - length
  if (packet.family === 4)
    emitIpv4(bytes, at, 0, size, 0, wire.IPV4_DF, HOP_LIMIT, protocol, packet.i32(from), packet.i32(to))
  else {
    emitIpv6(bytes, at, 0, length, protocol, HOP_LIMIT)
    for (let i = 0; i < 16; i++) {
      bytes[at + wire.IPV6_SOURCE + i] = packet.u8(from + i)
      bytes[at + wire.IPV6_DESTINATION + i] = packet.u8(to + i)
    }
  }
  return mp
}

/** The next hop of the packet in {@link replyCursor}, for an `ether` module below. */
function replyNextHop(): number {
  const at = replyCursor.destinationAt
  if (replyCursor.family === 4 && replyCursor.i32(at) === -1) return NEXT_HOP_ALL
  // Groups and IPv6's link-local addresses are on the link.
  return replyCursor.family !== 0 && replyCursor.u8(at) < (replyCursor.family === 4 ? 224 : 0xfe)
    ? ethernet.NEXT_HOP_UNKNOWN
    : 0
}

/** @param length - bytes that were written behind `wptr` */
function finishReply(packet: PacketWriter, mp: Mblk, length: number): Mblk | null {
  mp.wptr += length
  replyCursor.open(mp, packet.etherType >= 0)
  replyCursor.assumeIntact()
  replyCursor.computeChecksum()
  if (packet.etherType < 0) mp.nextHop = replyNextHop()
  return replyCursor.take()
}

/**
 * Answers a UDP datagram or an echo request.
 * @param payload - null for that of the packet
 * @returns null for other packets, or if the answer is too large or no block is left
 */
export function makeReply(packet: PacketWriter, payload: Uint8Array | null): Mblk | null {
  const isV4 = packet.family === 4
  const isEcho = packet.icmpType === (isV4 ? icmp.ICMP4_ECHO_REQUEST : icmp.ICMP6_ECHO_REQUEST)
  if (!mayReplyTo(packet) || !(isEcho || packet.protocol === wire.IPPROTO_UDP)) return null
  // A UDP GSO packet is several datagrams.
  if (packet.message!.gsoSize !== 0 || !finishInnerChecksum(packet)) return null
  const headerBytes = packet.payloadAt - packet.transportAt
  const size = payload?.length ?? presentPayloadBytes(packet)
  const mp = beginReply(packet, packet.protocol, headerBytes + size)
  if (mp === null) return null
  const { bytes, arena } = mp.dblk
  if (isEcho) {
    const type = isV4 ? icmp.ICMP4_ECHO_REPLY : icmp.ICMP6_ECHO_REPLY
    icmp.emitIcmp(bytes, mp.wptr, type, 0, packet.i32(packet.transportAt + icmp.ICMP_IDENTIFIER))
  } else emitUdp(bytes, mp.wptr, packet.destinationPort, packet.sourcePort, headerBytes + size, 0)
  if (payload === null) packet.copyOut(arena, packet.payloadAt, bytes, mp.wptr + headerBytes, size)
  else copyBytes(arena, 'stack', bytes, mp.wptr + headerBytes, payload, 0, size)
  return finishReply(packet, mp, headerBytes + size)
}

/** RFC 9293 §3.10.7.1: the reset for a segment to a closed port. */
function makeReset(packet: PacketWriter): Mblk | null {
  const { tcpFlags, destinationPort: from, sourcePort: to } = packet
  const size = wire.TCP_HEADER_SIZE
  const mp = (tcpFlags & wire.RST) === 0 ? beginReply(packet, wire.IPPROTO_TCP, size) : null
  if (mp === null) return null
  const { bytes } = mp.dblk
  const length = packet.payloadBytes + (tcpFlags & wire.SYN ? 1 : 0) + (tcpFlags & wire.FIN ? 1 : 0)
  if ((tcpFlags & wire.ACK) !== 0)
    emitTcp(bytes, mp.wptr, from, to, packet.acknowledgment, 0, size, wire.RST, 0)
  else emitTcp(bytes, mp.wptr, from, to, 0, (packet.sequence + length) | 0, size, wire.RST | wire.ACK, 0)
  return finishReply(packet, mp, size)
}

function makeUnreachable(packet: PacketWriter): Mblk | null {
  const isV4 = packet.family === 4
  if (packet.isIcmp && (isV4 ? icmp.isIcmp4Error : icmp.isIcmp6Error)(packet.icmpType)) return null
  // The quote shows the packet as a device would have sent it.
  packet.finishChecksum()
  if (packet.message === null) return null
  const room = (isV4 ? ICMP4_ERROR_BYTES_MAX : wire.IPV6_MTU_MIN) - ipHeaderBytes(packet)
  const length = Math.min(room, wire.ICMP_HEADER_SIZE + packet.end - packet.networkAt)
  const mp = beginReply(packet, isV4 ? wire.IPPROTO_ICMP : wire.IPPROTO_ICMPV6, length)
  if (mp === null) return null
  const { bytes, arena } = mp.dblk
  if (isV4) icmp.emitIcmp(bytes, mp.wptr, icmp.ICMP4_UNREACHABLE, PORT_UNREACHABLE4, 0)
  else icmp.emitIcmp(bytes, mp.wptr, icmp.ICMP6_UNREACHABLE, PORT_UNREACHABLE6, 0)
  const quoteBytes = length - wire.ICMP_HEADER_SIZE
  packet.copyOut(arena, packet.networkAt, bytes, mp.wptr + wire.ICMP_HEADER_SIZE, quoteBytes)
  return finishReply(packet, mp, length)
}

/** Answers as a closed port does. @returns null if the packet must not be answered, or if no block is left */
export function makeRejection(packet: PacketWriter): Mblk | null {
  if (!mayReplyTo(packet)) return null
  return packet.protocol === wire.IPPROTO_TCP ? makeReset(packet) : makeUnreachable(packet)
}

/**
 * Makes a message of a user's bytes, which go back to the packet's sender.
 * @param needsFrame - the bytes are an IP packet, and get the link header of the packet with its addresses swapped
 * @returns null if no block is left, or if the packet has no link header that leads back
 */
export function makeReturnPacket(
  arena: Arena,
  packet: PacketWriter,
  bytes: Uint8Array,
  needsFrame: boolean,
): Mblk | null {
  if (needsFrame && (packet.networkAt <= 0 || isGroupMac(packet.u16(ethernet.DESTINATION)))) return null
  const mp = allocate(arena, packet, needsFrame ? packet.networkAt : 0, bytes.length)
  if (mp === null) return null
  replyCursor.readBytes(bytes)
  if (needsFrame) putU16(mp.dblk.bytes, mp.wptr - 2, etherTypeOf(replyCursor.family))
  else if (packet.etherType < 0) mp.nextHop = replyNextHop()
  copyBytes(arena, 'stack', mp.dblk.bytes, mp.wptr, bytes, 0, bytes.length)
  mp.wptr += bytes.length
  return mp
}
