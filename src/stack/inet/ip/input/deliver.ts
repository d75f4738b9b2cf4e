/** Delivers a validated packet to its protocol's stream: skips the IP header and prepends a control block. */

import { IPV4_DF } from '../../../base/wire.ts'
import { allocb, freemsg } from '../../../streams/mblk/alloc.ts'
import { datagramsIn } from '../../../streams/mblk/datagrams.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED } from '../../../streams/mblk/mblk.ts'
import { M_PROTO } from '../../../streams/mblk/types.ts'
import type { AnyQueue } from '../../../streams/module.ts'
import { putnext } from '../../../streams/putnext.ts'
import { canputnext } from '../../../streams/queue.ts'
import {
  ERROR_CODE,
  ERROR_MTU,
  FAMILY,
  FLAGS,
  HEADER_SIZE_FIELD,
  HOP_LIMIT,
  INTERFACE,
  KIND,
  LOCAL,
  LOCAL_PORT,
  PROTOCOL,
  REMOTE,
  REMOTE_PORT,
  SEGMENT_SIZE_FIELD,
  TAG,
  TRAFFIC_CLASS,
  UD_MAY_FRAGMENT,
  UD_NOT_UNICAST,
  UNITDATA_BYTES,
  UNITDATA_IND,
} from '../../../transport/unitdata.ts'
import { ipv4FragmentField, ipv4TimeToLive, ipv4TypeOfService } from '../../wire/ipv4.ts'
import { ipv6HopLimit, ipv6TrafficClass } from '../../wire/ipv6.ts'
import type { IpInterface } from '../addresses/interfaces.ts'
import type { IpCounter } from '../counters.ts'
import type { Ip } from '../ip.ts'
import type { PacketAddresses } from '../packet-addresses.ts'

/** Counts the drop reason and frees the packet. @param mp - consumed */
export function drop(ip: Ip, mp: Mblk, reason: IpCounter): void {
  ip.counters[reason] += datagramsIn(mp)
  freemsg(mp)
}

/**
 * Passes a packet up as an UNITDATA_IND, using the addresses in `ip.packet`.
 * @param upper - read queue of the receiving stream
 * @param mp - consumed; IP header first, all headers contiguous, offload fields checked
 * @param headerBytes - offset of the transport header from the IP header
 */
export function indicate(
  ip: Ip,
  upper: AnyQueue,
  from: IpInterface,
  mp: Mblk,
  family: number,
  protocol: number,
  headerBytes: number,
  notUnicast: boolean,
): void {
  if (!canputnext(upper)) {
    ip.runtime.drops.countOverrun(upper)
    return drop(ip, mp, 'upper-full')
  }
  const control = allocb(ip.arena, UNITDATA_BYTES)
  if (control === null) return drop(ip, mp, 'no-buffers')
  control.type = M_PROTO
  control.wptr += UNITDATA_BYTES
  const { words } = ip
  const at = control.rptr >> 2
  words[at + KIND] = UNITDATA_IND
  words[at + FAMILY] = family
  words[at + PROTOCOL] = protocol
  words[at + REMOTE_PORT] = 0
  words[at + LOCAL_PORT] = 0
  fillAddresses(words, at, ip.packet)
  const { bytes, rptr } = mp
  words[at + HOP_LIMIT] = family === 4 ? ipv4TimeToLive(bytes, rptr) : ipv6HopLimit(bytes, rptr)
  words[at + TRAFFIC_CLASS] = family === 4 ? ipv4TypeOfService(bytes, rptr) : ipv6TrafficClass(bytes, rptr)
  words[at + INTERFACE] = from.index
  words[at + SEGMENT_SIZE_FIELD] = mp.gsoSize
  words[at + FLAGS] = notUnicast ? UD_NOT_UNICAST : 0
  if (
    ip.reportsMayFragment &&
    (family === 4 ? (ipv4FragmentField(bytes, rptr) & IPV4_DF) === 0 : ip.isReassembled6)
  )
    words[at + FLAGS]! |= UD_MAY_FRAGMENT
  words[at + ERROR_CODE] = 0
  words[at + ERROR_MTU] = 0
  words[at + HEADER_SIZE_FIELD] = headerBytes
  words[at + TAG] = 0
  words[at + TAG + 1] = 0
  words[at + TAG + 2] = 0
  mp.rptr += headerBytes
  // Keep the device's offload flags. An unfinished checksum needs no verification, because the packet came from this
  // host.
  if ((mp.offload & OFFLOAD_CSUM_NEEDED) !== 0) mp.csumStart -= headerBytes
  else mp.csumStart = 0
  control.cont = mp
  ip.counters['packets-delivered'] += datagramsIn(mp)
  putnext(upper, control)
}

function fillAddresses(words: Int32Array, at: number, packet: PacketAddresses): void {
  words[at + REMOTE] = packet.source0
  words[at + REMOTE + 1] = packet.source1
  words[at + REMOTE + 2] = packet.source2
  words[at + REMOTE + 3] = packet.source3
  words[at + LOCAL] = packet.destination0
  words[at + LOCAL + 1] = packet.destination1
  words[at + LOCAL + 2] = packet.destination2
  words[at + LOCAL + 3] = packet.destination3
}
