/** Adds and removes bytes in the midst of the headers: VLAN tags and TCP options. The payload stays where it is. */

import { putU16 } from '../base/bytes.ts'
import { fold } from '../base/checksum.ts'
import { TAG_AT, TAG_BYTES } from '../base/vlan.ts'
import * as wire from '../base/wire.ts'
import { OFFLOAD_CSUM_NEEDED } from '../streams/mblk/mblk.ts'
import { prepend } from '../streams/mblk/message.ts'
import { OPTION_NOP } from './layout.ts'
import { VLAN_MASK } from './reader.ts'
import type { PacketWriter } from './writer.ts'

const TCP_HEADER_BYTES_MAX = 60

/** Adds an outermost tag of priority 0: 802.1Q, or 802.1ad with the type 0x88a8. @returns false if it is no frame */
export function pushVlan(packet: PacketWriter, id: number, type: 0x8100 | 0x88a8 = 0x8100): boolean {
  if (packet.etherType < 0 || !insertZeros(packet, TAG_AT, TAG_BYTES)) return false
  packet.set16(TAG_AT, type)
  packet.set16(TAG_AT + 2, id & VLAN_MASK)
  packet.open(packet.message!, true)
  return true
}

/** Removes the outermost tag. @returns false if there is none */
export function popVlan(packet: PacketWriter): boolean {
  if (packet.vlan < 0 || !packet.writable()) return false
  const mp = packet.message!
  mp.dblk.bytes.copyWithin(mp.rptr + TAG_BYTES, mp.rptr, mp.rptr + TAG_AT)
  mp.rptr += TAG_BYTES
  if ((mp.offload & OFFLOAD_CSUM_NEEDED) !== 0) mp.csumStart -= TAG_BYTES
  packet.open(mp, true)
  return true
}

/**
 * Adds or changes a TCP option. An option that is new, or whose length changes, is placed before the other options.
 * @param value - the bytes that follow the option's kind and length
 * @returns false if the header would have to grow, and cannot
 */
export function setTcpOption(packet: PacketWriter, kind: number, value: ArrayLike<number>): boolean {
  if (kind <= OPTION_NOP || kind !== (kind & 0xff)) return false
  const length = 2 + value.length
  let at = packet.tcpOptionAt(kind)
  if (at < 0 || packet.u8(at + 1) !== length) {
    const padding = -length & 3
    if (!growTcpHeader(packet, padding + length)) return false
    packet.removeTcpOption(kind)
    at = packet.transportAt + wire.TCP_HEADER_SIZE + padding
  }
  if (!packet.set16(at, (kind << 8) | length)) return false
  for (let i = 0; i < value.length; i++) packet.set8(at + 2 + i, value[i]!)
  return true
}

/** Puts `size` no-operations, a multiple of 4, in front of the options. */
function growTcpHeader(packet: PacketWriter, size: number): boolean {
  if (packet.protocol !== wire.IPPROTO_TCP || packet.fault !== null || packet.isFragment) return false
  const { transportAt, checksumAt } = packet
  const lengthAt =
    packet.networkAt + (packet.family === 4 ? wire.IPV4_TOTAL_LENGTH : wire.IPV6_PAYLOAD_LENGTH)
  const length = packet.u16(lengthAt) + size
  const headerBytes = packet.payloadAt - transportAt + size
  if (length > wire.PACKET_BYTES_MAX || headerBytes > TCP_HEADER_BYTES_MAX) return false
  const optionsAt = transportAt + wire.TCP_HEADER_SIZE
  if (!insertZeros(packet, optionsAt, size)) return false
  const mp = packet.message!
  // The pseudo-header has the length too. Only a finished sum is complemented.
  const flip = (mp.offload & OFFLOAD_CSUM_NEEDED) === 0 ? 0xffff : 0
  putU16(mp.dblk.bytes, mp.rptr + checksumAt, fold((packet.u16(checksumAt) ^ flip) + size) ^ flip)
  packet.set16(lengthAt, length)
  const offsetAt = transportAt + wire.TCP_DATA_OFFSET
  packet.set8(offsetAt, packet.u8(offsetAt) + (size << 2))
  packet.open(mp, packet.etherType >= 0)
  for (let i = 0; i < size; i++) packet.set8(optionsAt + i, OPTION_NOP)
  return true
}

/** Leaves all headers writable. @returns false for a quoted packet, or if it was dropped */
function insertZeros(packet: PacketWriter, at: number, size: number): boolean {
  if (packet.message === null || !packet.writable()) return false
  const { payloadAt, etherType } = packet
  const { csumStart, offload } = packet.message
  const longer = prepend(packet.take()!, size)
  if (longer === null) return packet.drop('no-memory')
  packet.reopenRaw(longer)
  if (!packet.writable(payloadAt + size)) return false
  const mp = packet.message
  const gap = mp.rptr + at
  mp.dblk.bytes.copyWithin(mp.rptr, mp.rptr + size, gap + size).fill(0, gap, gap + size)
  if ((offload & OFFLOAD_CSUM_NEEDED) !== 0) mp.csumStart = csumStart < at ? csumStart : csumStart + size
  packet.open(mp, etherType >= 0)
  return true
}
