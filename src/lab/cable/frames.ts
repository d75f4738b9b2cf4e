/** Turns a kernel's frames into the messages that modules get in a stack, and back. */
import { putU16, u16 } from '../../stack/base/bytes.ts'
import {
  ETHERNET_HEADER_SIZE,
  ETHERTYPE_ARP,
  ETHERTYPE_IPV4,
  ETHERTYPE_IPV6,
  IPPROTO_ICMPV6,
  IPV6_HEADER_SIZE,
  IPV6_NEXT_HEADER,
} from '../../stack/base/wire.ts'
import {
  type BorrowedMblk,
  freemsg,
  LINK_CSUM,
  LINK_TSO4,
  LINK_TSO6,
  LINK_USO,
  messageBytes,
  OFFLOAD_GSO,
  prepend,
  pullupmsg,
} from '../../stack/streams/index.ts'
import { byteAt } from '../../stack/streams/mblk/byte-at.ts'
import { completeChecksum } from '../../stack/streams/mblk/complete-checksum.ts'
import { segment } from '../../stack/streams/mblk/segmentation.ts'
import type { MacPairs } from './mac-pairs.ts'
import type { CableStage, FrameSink } from './stage.ts'

export const OFFLOADS = LINK_CSUM | LINK_TSO4 | LINK_TSO6 | LINK_USO
const MACS_BYTES = 12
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
    else segment(mp, ETHERNET_HEADER_SIZE, messageBytes(mp), finish)
  }
}

function isPacket(mp: BorrowedMblk): boolean {
  const { bytes, rptr } = mp
  const type = u16(bytes, rptr + MACS_BYTES)
  return type === ETHERTYPE_IPV4 || (type === ETHERTYPE_IPV6 && !findsNeighbours(mp))
}

/** Whether a frame is ARP or neighbour discovery. */
export function findsNeighbours(mp: BorrowedMblk): boolean {
  const type = (byteAt(mp, MACS_BYTES) << 8) | byteAt(mp, MACS_BYTES + 1)
  if (type !== ETHERTYPE_IPV6) return type === ETHERTYPE_ARP
  if (byteAt(mp, ETHERNET_HEADER_SIZE + IPV6_NEXT_HEADER) !== IPPROTO_ICMPV6) return false
  const icmp = byteAt(mp, ETHERNET_HEADER_SIZE + IPV6_HEADER_SIZE)
  return icmp >= NDP_FIRST && icmp <= NDP_LAST
}

/**
 * Takes the header off IP packets, whatever their addresses.
 * @param way - `SENT` or `RECEIVED`
 */
export const unframing =
  (macs: MacPairs, way: number, packets: FrameSink, others: FrameSink): FrameSink =>
  mp => {
    if (mp.wptr - mp.rptr < ETHERNET_HEADER_SIZE) return others(mp)
    const pair = macs.read(mp.bytes, mp.rptr, way)
    if (!isPacket(mp)) return others(mp)
    mp.rptr += ETHERNET_HEADER_SIZE
    mp.csumStart -= ETHERNET_HEADER_SIZE
    const packet = mp.rptr < mp.wptr || mp.cont === null ? mp : pullupmsg(mp, -1)
    if (packet === null) return
    const outer = macs.current
    packet.nextHop = pair
    macs.current = pair
    packets(packet)
    macs.current = outer
  }

/** Puts the header back. @param stage - counts the packets whose addresses are forgotten */
export const framing =
  (macs: MacPairs, way: number, stage: CableStage, next: FrameSink): FrameSink =>
  mp => {
    const type = byteAt(mp, 0) >> 4 === 6 ? ETHERTYPE_IPV6 : ETHERTYPE_IPV4
    const { nextHop } = mp
    const frame = prepend(mp, ETHERNET_HEADER_SIZE)
    if (frame === null) return
    const { bytes } = frame.dblk
    frame.nextHop = 0
    putU16(bytes, frame.rptr + MACS_BYTES, type)
    if (macs.write(bytes, frame.rptr, way, nextHop)) return next(frame)
    stage.lost++
    freemsg(frame)
  }
