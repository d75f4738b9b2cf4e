/**
 * Turns a kernel's frames into the messages that modules get in a stack, and back.
 *
 * Modules see IP packets with up to two VLAN tags. IP in another encapsulation, such as MPLS or PPPoE, is dropped, so that
 * it cannot bypass a module.
 */
import { putU16 } from '../../stack/base/bytes.ts'
import { isTagType, TAG_BYTES, TAGS_MAX } from '../../stack/base/vlan.ts'
import {
  ETHERNET_HEADER_SIZE,
  ETHERTYPE_ARP,
  ETHERTYPE_IPV4,
  ETHERTYPE_IPV6,
  IPPROTO_ICMPV6,
  IPV6_HEADER_SIZE,
  IPV6_NEXT_HEADER,
} from '../../stack/base/wire.ts'
import { LINK_CSUM, LINK_TSO4, LINK_TSO6, LINK_USO } from '../../stack/streams/link-info.ts'
import { freemsg } from '../../stack/streams/mblk/alloc.ts'
import { byteAt } from '../../stack/streams/mblk/byte-at.ts'
import { completeChecksum } from '../../stack/streams/mblk/complete-checksum.ts'
import { type BorrowedMblk, type Mblk, OFFLOAD_GSO } from '../../stack/streams/mblk/mblk.ts'
import { messageBytes, prepend } from '../../stack/streams/mblk/message.ts'
import { pullupmsg } from '../../stack/streams/mblk/pullup.ts'
import { segment } from '../../stack/streams/mblk/segmentation.ts'
import { EVICTED, type MacPairs, SENT } from './mac-pairs.ts'
import type { CableStage, FrameSink } from './stage.ts'

export const OFFLOADS = LINK_CSUM | LINK_TSO4 | LINK_TSO6 | LINK_USO
const HEADER_BYTES_MAX = ETHERNET_HEADER_SIZE + TAGS_MAX * TAG_BYTES
/** The EtherTypes behind which a readable IP packet can follow further headers. */
const ENCAPSULATIONS = new Map([
  [0x8100, 'three VLAN tags'],
  [0x88a8, 'three VLAN tags'],
  [0x9100, 'a VLAN tag of type 0x9100'],
  [0x8847, 'MPLS'],
  [0x8848, 'MPLS'],
  [0x8864, 'PPPoE'],
  [0x88e7, 'a backbone tag (802.1ah)'],
  [0x894f, 'NSH'],
])
/** ICMPv6 types of neighbour discovery (RFC 4861), which modules above "ether" never see. */
const [NDP_FIRST, NDP_LAST] = [133, 137]

/** Splits frames and finishes their checksums, if a module of the stage refuses these offloads. */
export function withinOffloads(stage: CableStage, next: FrameSink): FrameSink {
  const finish: FrameSink = mp => {
    const finished = (stage.capabilities & LINK_CSUM) === 0 ? completeChecksum(mp) : mp
    if (finished !== null) next(finished)
  }
  return mp => {
    if ((mp.offload & OFFLOAD_GSO) === 0 || (stage.capabilities & OFFLOADS) === OFFLOADS) finish(mp)
    else segment(mp, payloadAt(mp), messageBytes(mp), finish)
  }
}

/** The offset of a frame's payload. Its EtherType is in the two bytes before. */
function payloadAt(mp: BorrowedMblk): number {
  let at = ETHERNET_HEADER_SIZE
  while (at < HEADER_BYTES_MAX && isTagType(typeBefore(mp, at))) at += TAG_BYTES
  return at
}

const typeBefore = (mp: BorrowedMblk, at: number): number => (byteAt(mp, at - 2) << 8) | byteAt(mp, at - 1)

/** True for ARP and neighbour discovery. */
export function isNeighbourDiscovery(mp: BorrowedMblk): boolean {
  const at = payloadAt(mp)
  const type = typeBefore(mp, at)
  if (type !== ETHERTYPE_IPV6) return type === ETHERTYPE_ARP
  if (byteAt(mp, at + IPV6_NEXT_HEADER) !== IPPROTO_ICMPV6) return false
  const icmp = byteAt(mp, at + IPV6_HEADER_SIZE)
  return icmp >= NDP_FIRST && icmp <= NDP_LAST
}

/** Drops a frame whose packet would go around the modules. The first such frame of a stage is logged. */
function dropEncapsulated(stage: CableStage, mp: Mblk, wrapping: string): void {
  stage.countDrop('wrapped')
  freemsg(mp)
  if (stage.hasWarned) return
  stage.hasWarned = true
  const { runtime, name } = stage.stream
  const text = `${name}: frames with ${wrapping} are dropped, since modules for packets cannot see into them`
  runtime.event('warn', 'cable.wrapped-packet', `${text}; list the modules after "ether"`)
}

/**
 * Takes the header off IP packets, whatever their addresses and VLAN.
 * @param direction - `SENT` or `RECEIVED`
 * @param nonIp - gets the frames that modules for packets do not see
 */
export function unframing(macs: MacPairs, direction: number, stage: CableStage, nonIp: FrameSink): FrameSink {
  const packets = direction === SENT ? stage.down : stage.up
  return mp => {
    const size = payloadAt(mp)
    const type = typeBefore(mp, size)
    const isPacket = type === ETHERTYPE_IPV4 || (type === ETHERTYPE_IPV6 && !isNeighbourDiscovery(mp))
    if (!isPacket && ENCAPSULATIONS.has(type)) return dropEncapsulated(stage, mp, ENCAPSULATIONS.get(type)!)
    // A module for frames may have left the header in a block of its own, or split it.
    const frame = mp.wptr - mp.rptr > size || mp.cont === null ? mp : pullupmsg(mp, -1)
    if (frame === null) return stage.countDrop('behind')
    if (frame.wptr - frame.rptr <= size) return nonIp(frame)
    const pair = macs.read(frame.bytes, frame.rptr, direction, size - ETHERNET_HEADER_SIZE)
    if (!isPacket) return nonIp(frame)
    frame.rptr += size
    frame.csumStart -= size
    const outer = macs.current
    frame.nextHop = pair
    macs.current = pair
    packets(frame)
    macs.current = outer
  }
}

/** Puts the header back. @param stage - counts the packets whose addresses are forgotten */
export const framing =
  (macs: MacPairs, direction: number, stage: CableStage, next: FrameSink): FrameSink =>
  mp => {
    const slot = macs.find(mp.nextHop)
    if (slot === EVICTED) {
      stage.countDrop('behind')
      return freemsg(mp)
    }
    const type = byteAt(mp, 0) >> 4 === 6 ? ETHERTYPE_IPV6 : ETHERTYPE_IPV4
    const size = ETHERNET_HEADER_SIZE + macs.tagBytes(slot)
    const frame = prepend(mp, size)
    if (frame === null) return stage.countDrop('behind')
    const { bytes } = frame.dblk
    frame.nextHop = 0
    macs.write(bytes, frame.rptr, direction, slot)
    putU16(bytes, frame.rptr + size - 2, type)
    next(frame)
  }
