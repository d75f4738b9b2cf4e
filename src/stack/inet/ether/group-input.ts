/**
 * Membership queries from routers and switches: IGMP (RFC 3376 §5.2) and MLD (RFC 3810 §6.2). Reports of other hosts
 * are ignored.
 */

import { MAPPED_WORD } from '../../base/address/address.ts'
import { LINK_LOCAL_WORD } from '../../base/address/zone.ts'
import { fold } from '../../base/checksum.ts'
import { IPPROTO_ICMPV6, IPPROTO_IGMP, IPV6_HEADER_SIZE, NH_HOP_BY_HOP } from '../../base/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { type Mblk, OFFLOAD_CSUM_VALID } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { pullupmsg } from '../../streams/mblk/pullup.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { DEST_INTERFACE, nextHopOf } from '../ip/routing/destinations.ts'
import type { GroupQuery } from '../wire/group-records.ts'
import { ICMP6_MLD_DONE, ICMP6_MLD_QUERY, ICMP6_MLD2_REPORT, icmpType } from '../wire/icmp.ts'
import { readIgmpQuery } from '../wire/igmp.ts'
import {
  checkIpv4,
  ipv4Destination,
  ipv4HeaderBytes,
  ipv4Protocol,
  ipv4Source,
  ipv4TotalLength,
} from '../wire/ipv4.ts'
import { addressSum6, ipv6HopLimit, ipv6NextHeader, ipv6PayloadLength, ipv6SourceWord } from '../wire/ipv6.ts'
import { MLD_SIZE, ROUTER_ALERT_HEADER_SIZE, readMldQuery } from '../wire/mld.ts'
import type { Ether } from './ether.ts'

/** Whether an IPv4 packet is IGMP. @param mp - borrowed; the header contiguous */
export const isIgmp = ({ bytes, rptr }: Mblk): boolean => ipv4Protocol(bytes, rptr) === IPPROTO_IGMP

/**
 * RFC 3376 §4.1.12: a query may come by unicast. Only a neighbour's counts, or any host could force an old version on us.
 * @param mp - borrowed: an IPv4 packet, the header contiguous
 */
export function isFromNeighbourToUs({ claims, ip, link }: Ether, { bytes, rptr }: Mblk): boolean {
  if (claims.find(0, 0, MAPPED_WORD, ipv4Destination(bytes, rptr)) === null) return false
  const at = ip.destinations.find4(ipv4Source(bytes, rptr))
  const { table } = ip.destinations
  return table[at + DEST_INTERFACE] === link?.index && nextHopOf(table, at) === 0
}

/** @param mp - consumed: a packet for which {@link isIgmp} is true; also passed up if a program handles IGMP itself */
export function igmpInput(ether: Ether, up: AnyQueue, mp: Mblk): void {
  const pulledUp = pullupmsg(mp, -1)
  if (pulledUp === null) {
    ether.counters['no-buffers']++
    return
  }
  const { bytes, rptr } = pulledUp
  const size = messageBytes(pulledUp)
  const headerBytes = ipv4HeaderBytes(bytes, rptr)
  const length = ipv4TotalLength(bytes, rptr) - headerBytes
  const isGood =
    checkIpv4(bytes, rptr, size, size) === null &&
    fold(sumMessage(pulledUp, headerBytes, length, 0)) === 0xffff
  const query = isGood ? readIgmpQuery(bytes, rptr + headerBytes, length) : null
  if (query !== null) ether.groups.igmp.onQuery(query, ether.now)
  if (ether.ip.bound[IPPROTO_IGMP] !== null) return putnext(up, pulledUp)
  finishInput(ether, pulledUp, query)
}

/**
 * Whether an IPv6 packet is MLD, which concerns only the link and not the modules above. @param mp - borrowed; the
 * header contiguous
 */
export function isMld({ bytes, rptr, wptr }: Mblk): boolean {
  if (ipv6NextHeader(bytes, rptr) !== NH_HOP_BY_HOP) return false
  const at = rptr + IPV6_HEADER_SIZE
  if (wptr <= at + ROUTER_ALERT_HEADER_SIZE || bytes[at] !== IPPROTO_ICMPV6 || bytes[at + 1] !== 0)
    return false
  const type = icmpType(bytes, at + ROUTER_ALERT_HEADER_SIZE)
  return (type >= ICMP6_MLD_QUERY && type <= ICMP6_MLD_DONE) || type === ICMP6_MLD2_REPORT
}

/** @param mp - consumed: a packet for which {@link isMld} is true */
export function mldInput(ether: Ether, mp: Mblk): void {
  const pulledUp = pullupmsg(mp, -1)
  if (pulledUp === null) {
    ether.counters['no-buffers']++
    return
  }
  const { bytes, rptr } = pulledUp
  const headerBytes = IPV6_HEADER_SIZE + ROUTER_ALERT_HEADER_SIZE
  const length = ipv6PayloadLength(bytes, rptr) - ROUTER_ALERT_HEADER_SIZE
  // RFC 3810 §6.2: accept queries only from on-link senders.
  const isGood =
    length >= MLD_SIZE &&
    headerBytes + length <= messageBytes(pulledUp) &&
    ipv6HopLimit(bytes, rptr) === 1 &&
    ipv6SourceWord(bytes, rptr, 0) === LINK_LOCAL_WORD &&
    hasChecksum(pulledUp, headerBytes, length)
  const query = isGood ? readMldQuery(bytes, rptr + headerBytes, length) : null
  if (query !== null) ether.groups.mld.onQuery(query, ether.now)
  finishInput(ether, pulledUp, query)
}

function hasChecksum(mp: Mblk, headerBytes: number, length: number): boolean {
  if ((mp.offload & OFFLOAD_CSUM_VALID) !== 0) return true
  const pseudo = fold(addressSum6(mp.bytes, mp.rptr) + IPPROTO_ICMPV6 + length)
  return fold(sumMessage(mp, headerBytes, length, pseudo)) === 0xffff
}

function finishInput(ether: Ether, mp: Mblk, query: GroupQuery | null): void {
  ether.counters[query === null ? 'group-messages-ignored' : 'group-queries-in']++
  freemsg(mp)
}
