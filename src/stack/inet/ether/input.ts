/**
 * Dispatches received frames: IP packets go up, ARP and neighbour discovery are handled here. RFC 894, RFC 1122 §2.3
 * and §3.3.6, RFC 2464.
 */
import { isGroupMac } from '../../base/address/mac.ts'
import { isTagType, TAG_AT, TAG_BYTES, tagBytes, vlanOf } from '../../base/vlan.ts'
import {
  ETHERNET_HEADER_SIZE,
  ETHERTYPE_ARP,
  ETHERTYPE_IPV4,
  ETHERTYPE_IPV6,
  IPV4_HEADER_SIZE,
  IPV6_HEADER_SIZE,
} from '../../base/wire.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { pullupmsg, unshare } from '../../streams/mblk/pullup.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { KIND_BROADCAST, KIND_JOINED_GROUP, KIND_MULTICAST } from '../ip/addresses/addresses.ts'
import { DEST_KIND } from '../ip/routing/destinations.ts'
import {
  destinationHigh,
  destinationLow,
  ETHERTYPE_MIN,
  etherType,
  sourceHigh,
  sourceLow,
} from '../wire/ethernet.ts'
import { ipv4Destination } from '../wire/ipv4.ts'
import { ipv6DestinationWord } from '../wire/ipv6.ts'
import { arpInput } from './arp-input.ts'
import type { EtherCounter } from './counters.ts'
import { isDhcpReply } from './dhcp-packet.ts'
import type { Ether } from './ether.ts'
import { igmpInput, isFromNeighbourToUs, isIgmp, isMld, mldInput } from './group-input.ts'
import { isNdp, isToOwnAddress, ndpInput } from './ndp-input.ts'

/** Size of the Ethernet header plus the IP header. */
const HEADERS_BYTES = ETHERNET_HEADER_SIZE + IPV6_HEADER_SIZE

/** @param up - read queue of the module; @param mp - consumed: a frame */
export function frameInput(ether: Ether, up: AnyQueue, mp: Mblk): void {
  const frame = mp.wptr - mp.rptr >= HEADERS_BYTES ? mp : pullUpHeaders(ether, mp)
  if (frame === null) return
  const { bytes, rptr } = frame
  const high = sourceHigh(bytes, rptr)
  const low = sourceLow(bytes, rptr)
  const toHigh = destinationHigh(bytes, rptr)
  const { mac } = ether
  const isToGroup = isGroupMac(toHigh)
  if (!isToGroup && (toHigh !== mac.high || destinationLow(bytes, rptr) !== mac.low))
    return ether.drop(frame, 'frame-not-ours')
  if (high === mac.high && low === mac.low) return ether.drop(frame, 'frame-from-us')
  if (isGroupMac(high)) return ether.drop(frame, 'frame-source-group')
  const type = etherType(bytes, rptr)
  if (isTagType(type)) return taggedInput(ether, up, frame)
  frame.rptr += ETHERNET_HEADER_SIZE
  if ((frame.offload & OFFLOAD_CSUM_NEEDED) !== 0) frame.csumStart -= ETHERNET_HEADER_SIZE
  if (type === ETHERTYPE_IPV4) packet4(ether, up, frame, isToGroup)
  else if (type === ETHERTYPE_IPV6) packet6(ether, up, frame, isToGroup, high, low)
  else if (type === ETHERTYPE_ARP) arpInput(ether, frame, !isToGroup)
  else ether.drop(frame, unknownType(type))
}

/** IEEE 802.1Q §9.6: a tag of VLAN 0 only gives a priority, and the frame counts as untagged. */
function taggedInput(ether: Ether, up: AnyQueue, mp: Mblk): void {
  const { bytes, rptr, wptr } = mp
  if (tagBytes(bytes, rptr, wptr) !== TAG_BYTES || vlanOf(bytes, rptr, wptr) !== 0)
    return ether.drop(mp, 'frame-vlan')
  const frame = unshare(mp)
  if (frame === null) {
    ether.counters['no-buffers']++
    return
  }
  frame.dblk.bytes.copyWithin(frame.rptr + TAG_BYTES, frame.rptr, frame.rptr + TAG_AT)
  frame.rptr += TAG_BYTES
  if ((frame.offload & OFFLOAD_CSUM_NEEDED) !== 0) frame.csumStart -= TAG_BYTES
  frameInput(ether, up, frame)
}

/** Makes the headers contiguous, or the whole frame if it is shorter. @returns null if the frame was dropped */
function pullUpHeaders(ether: Ether, mp: Mblk): Mblk | null {
  const size = messageBytes(mp)
  if (size < ETHERNET_HEADER_SIZE) {
    ether.drop(mp, 'frame-truncated')
    return null
  }
  const pulledUp = pullupmsg(mp, Math.min(size, HEADERS_BYTES))
  if (pulledUp === null) ether.counters['no-buffers']++
  return pulledUp
}

function unknownType(type: number): EtherCounter {
  return type < ETHERTYPE_MIN ? 'frame-802.2' : 'frame-type-unknown'
}

function packet4(ether: Ether, up: AnyQueue, mp: Mblk, isToGroup: boolean): void {
  const { bytes, rptr } = mp
  if (mp.wptr - rptr < IPV4_HEADER_SIZE || bytes[rptr]! >> 4 !== 4) return ether.drop(mp, 'frame-version')
  if (ether.dhcp !== null && isDhcpReply(mp)) {
    ether.tapControl(mp, false)
    return ether.dhcp.input(mp)
  }
  if (isIgmp(mp) && (isToGroup || isFromNeighbourToUs(ether, mp))) return igmpInput(ether, up, mp)
  if (isToGroup) {
    // RFC 1122 §3.3.6: drop unicast packets in group frames, or every forwarding host would resend them.
    const { destinations } = ether.ip
    const kind = destinations.table[destinations.find4(ipv4Destination(bytes, rptr)) + DEST_KIND]
    if (kind !== KIND_BROADCAST && kind !== KIND_JOINED_GROUP && kind !== KIND_MULTICAST)
      return ether.drop(mp, 'frame-group-to-host')
  }
  putnext(up, mp)
}

function packet6(ether: Ether, up: AnyQueue, mp: Mblk, isToGroup: boolean, high: number, low: number): void {
  const { bytes, rptr } = mp
  if (mp.wptr - rptr < IPV6_HEADER_SIZE || bytes[rptr]! >> 4 !== 6) return ether.drop(mp, 'frame-version')
  if (isToGroup && ipv6DestinationWord(bytes, rptr, 0) >>> 24 !== 0xff)
    return ether.drop(mp, 'frame-group-to-host')
  if (isMld(mp) && (isToGroup || isToOwnAddress(ether, mp))) mldInput(ether, mp)
  else if (isNdp(mp)) ndpInput(ether, mp, high, low)
  else putnext(up, mp)
}
