/** Fragments a packet or a frame for a module. */
import * as wire from '../base/wire.ts'
import { fragment } from '../inet/ip/fragments/fragment.ts'
import type { Arena } from '../streams/mblk/arena.ts'
import { type Mblk, OFFLOAD_GSO } from '../streams/mblk/mblk.ts'
import { adjmsg, unprepend } from '../streams/mblk/message.ts'
import { headerDamageOf } from './damage.ts'
import { LinkHeader } from './link-header.ts'
import type { PacketWriter } from './writer.ts'

/** A counter for each stack, so that a simulation repeats. */
const identifications = new WeakMap<Arena, number>()

/** The high bits keep it apart from the identifications that were translated from IPv4. */
export function nextIdentification(arena: Arena): number {
  const count = ((identifications.get(arena) ?? 0) + 1) & 0x1fff_ffff
  identifications.set(arena, count)
  return count | 0x2000_0000
}

function chooseIdentification(packet: PacketWriter): number {
  // RFC 6864 §4.1: the field has no meaning if "don't fragment" is set.
  const hasOwn = packet.isFragment || (packet.family === 4 && !packet.dontFragment)
  const id = hasOwn ? packet.identification : nextIdentification(packet.message!.dblk.arena)
  return packet.family === 4 ? id & 0xffff : id
}

/** Size of the IP packet, or of the largest segment of a GSO packet. */
function largestBytes({ message, payloadAt, networkAt, end }: PacketWriter): number {
  const isGso = (message!.offload & OFFLOAD_GSO) !== 0
  return (isGso ? Math.min(end, payloadAt + message!.gsoSize) : end) - networkAt
}

/**
 * Calls `emit` with each fragment, or with the packet itself if it fits or is not IP.
 * @returns false if the packet was dropped
 */
export function fragmentPacket(packet: PacketWriter, mtu: number, emit: (mp: Mblk) => void): boolean {
  if (packet.message === null) return false
  const { family } = packet
  if (family === 0 || largestBytes(packet) <= mtu) {
    emit(packet.take()!)
    return true
  }
  if (packet.fault !== null) return packet.drop(packet.fault)
  // Each fragment gets a new header checksum.
  if (headerDamageOf(packet, packet.message) !== 0) return packet.drop('bad-checksum')
  if (!packet.finishChecksum()) return packet.drop('super-packet')
  if (!packet.writable()) return false
  const link = packet.networkAt === 0 ? null : new LinkHeader()
  if (link?.save(packet) === false) return packet.drop('header-size')
  const headerBytes = (packet.transportAt < 0 ? packet.payloadAt : packet.transportAt) - packet.networkAt
  if (headerBytes + 2 * wire.FRAGMENT_HEADER_SIZE > mtu && family === 6) return packet.drop('too-big')
  const id = chooseIdentification(packet)
  if (packet.end < packet.size) adjmsg(packet.message, packet.end - packet.size)
  const each = link === null ? emit : framing(link, emit)
  const count = fragment(unprepend(packet.take()!, packet.networkAt), family, mtu, id, each)
  return count > 0 || packet.drop('no-memory')
}

function framing(link: LinkHeader, emit: (mp: Mblk) => void): (mp: Mblk) => void {
  return mp => {
    const frame = link.prependTo(mp)
    if (frame !== null) emit(frame)
  }
}
