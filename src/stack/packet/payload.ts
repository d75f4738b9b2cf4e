/** Reads and replaces the payload of a packet. */

import { fold } from '../base/checksum.ts'
import * as wire from '../base/wire.ts'
import { zeroedChunk } from '../memory/chunks.ts'
import { type CopyContext, makeCopyCounts, portableMemory } from '../streams/mblk/copy.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO, OFFLOAD_GSO_UDP } from '../streams/mblk/mblk.ts'
import { adjmsg, linkb } from '../streams/mblk/message.ts'
import { messageFrom } from '../streams/mblk/pullup.ts'
import { sumMessage } from '../streams/mblk/sum.ts'
import { NOT_NOTED } from './editor.ts'
import type { PacketWriter } from './writer.ts'

/** For copies of bytes that belong to no stack. */
const UNCOUNTED: CopyContext = { copies: makeCopyCounts(), memory: portableMemory }

/** The reason for dropping a TCP segment whose payload was to change its length. */
export const TCP_LENGTH = 'tcp-length'

const isCompleteUdp = (packet: PacketWriter): boolean =>
  packet.protocol === wire.IPPROTO_UDP && packet.fault === null && !packet.isFragment

/** Bytes of the payload that are present. A receiver ignores those beyond UDP's own length. */
export function presentPayloadBytes(packet: PacketWriter): number {
  const { transportAt } = packet
  const end = isCompleteUdp(packet) ? transportAt + packet.u16(transportAt + wire.UDP_LENGTH) : packet.end
  return Math.max(0, Math.min(end, packet.size) - packet.payloadAt)
}

/** @param context - null if the packet is in no arena */
export function copyRange(
  packet: PacketWriter,
  context: CopyContext | null,
  at: number,
  length: number,
): Buffer {
  const copy = zeroedChunk(length)
  packet.copyOut(context ?? UNCOUNTED, at, copy, 0, length)
  return copy
}

export const copyPayload = (packet: PacketWriter, context: CopyContext | null): Buffer =>
  copyRange(packet, context, packet.payloadAt, presentPayloadBytes(packet))

const isPartial = ({ offload }: Mblk): boolean => (offload & OFFLOAD_CSUM_NEEDED) !== 0

/**
 * A tunnel may leave the checksum of its inner packet to the device. That checksum is part of the payload, so it is
 * finished before the payload is copied or replaced.
 * @returns false for a GSO packet of that kind, or if the packet was dropped
 */
export function finishInnerChecksum(packet: PacketWriter): boolean {
  const mp = packet.message!
  const isOwn = mp.csumStart === packet.transportAt && packet.checksumAt >= 0 && !packet.isIcmp
  return !isPartial(mp) || isOwn || packet.finishChecksum()
}

/** @param growth - bytes by which the payload grows. @returns the reason to drop the packet, or null */
function findDropReason(packet: PacketWriter, growth: number): string | null {
  if (packet.fault !== null || packet.family === 0) return packet.fault ?? 'not-ip'
  // Only the first fragment has the checksum, and the others have fixed offsets.
  if (packet.isFragment && (growth !== 0 || packet.fragmentOffset > 0)) return 'fragment'
  // The boundaries between its datagrams would move.
  if ((packet.message!.offload & OFFLOAD_GSO_UDP) !== 0 && growth !== 0) return 'super-packet'
  const length = ipLength(packet, presentPayloadBytes(packet) + growth)
  return length > wire.PACKET_BYTES_MAX ? 'too-big' : null
}

/** The value of IP's length field for a payload of that size. */
const ipLength = ({ payloadAt, networkAt, family }: PacketWriter, payloadBytes: number): number =>
  payloadAt + payloadBytes - networkAt - (family === 4 ? 0 : wire.IPV6_HEADER_SIZE)

/**
 * Gives the headers the lengths and the checksum of a new payload. The checksum is adjusted and not computed, so that a
 * packet that was damaged on its way is still refused by its receiver.
 * @param tail - the new payload, which is not linked yet
 */
function fixHeaders(packet: PacketWriter, tail: Mblk | null, after: number): void {
  const mp = packet.message!
  const { payloadAt, transportAt, networkAt } = packet
  const before = presentPayloadBytes(packet)
  const headerBytes = payloadAt - transportAt
  if (isCompleteUdp(packet)) packet.set16(transportAt + wire.UDP_LENGTH, headerBytes + after)
  const lengthAt = networkAt + (packet.family === 4 ? wire.IPV4_TOTAL_LENGTH : wire.IPV6_PAYLOAD_LENGTH)
  packet.set16(lengthAt, ipLength(packet, after))
  if (packet.checksumAt < 0 || isPartial(mp)) return
  let delta =
    (fold(sumMessage(mp, payloadAt, before)) ^ 0xffff) + (tail === null ? 0 : sumMessage(tail, 0, after))
  // The pseudo-header has the length too, and ICMP over IPv4 has no pseudo-header.
  if (packet.protocol !== wire.IPPROTO_ICMP) delta += ((headerBytes + before) ^ 0xffff) + headerBytes + after
  packet.adjustFinishedSum(fold(delta))
}

/**
 * Replaces the payload, and removes any padding. A packet whose payload cannot be replaced is dropped, so that the old
 * payload never passes unnoticed.
 * @returns false for a quoted packet, or if the packet was dropped
 */
export function replacePayload(packet: PacketWriter, bytes: Uint8Array, mayResizeTcp: boolean): boolean {
  if (packet.message === null) return false
  // The user may have changed a length or a protocol with `set16`.
  if (packet.family !== 0) packet.read(packet.message, packet.etherType >= 0)
  const { length } = bytes
  const dropReason = findDropReason(packet, length - presentPayloadBytes(packet))
  if (dropReason !== null) return packet.drop(dropReason)
  if (packet.protocol === wire.IPPROTO_TCP && length !== presentPayloadBytes(packet) && !mayResizeTcp)
    return packet.drop(TCP_LENGTH)
  if (!finishInnerChecksum(packet)) return packet.drop('super-packet')
  if (!packet.writable()) return false
  const mp = packet.message
  const tail = length === 0 ? null : messageFrom(mp.dblk.arena, bytes, 0, length, 'stack')
  if (tail === null && length > 0) return packet.drop('no-memory')
  if (mayResizeTcp) packet.tcpBytes = NOT_NOTED
  fixHeaders(packet, tail, length)
  adjmsg(mp, packet.payloadAt - packet.size)
  if (tail !== null) linkb(mp, tail)
  if (length <= mp.gsoSize) {
    mp.offload &= ~OFFLOAD_GSO
    mp.gsoSize = 0
  }
  packet.open(mp, packet.etherType >= 0)
  return !isPartial(mp) || packet.computeChecksum() || packet.drop('checksum-offset')
}
