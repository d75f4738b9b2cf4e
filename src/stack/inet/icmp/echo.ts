/**
 * Answers an echo request by reusing its message, without copying: RFC 792, RFC 1122 §3.2.2.6, RFC 4443 §4.2.
 *
 * Replies have no DF, so routers can fragment them. An error about a reply still updates the path MTU.
 */

import { MAPPED_WORD } from '../../base/address/address.ts'
import { u16 } from '../../base/bytes.ts'
import { fold, updateChecksum } from '../../base/checksum.ts'
import {
  ICMP_HEADER_SIZE,
  IPPROTO_ICMP,
  IPPROTO_ICMPV6,
  IPV4_HEADER_SIZE,
  IPV6_HEADER_SIZE,
} from '../../base/wire.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { KIND_LOCAL, KIND_LOOPBACK, KIND_UNICAST } from '../ip/addresses/addresses.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import { drop } from '../ip/input/deliver.ts'
import type { Ip } from '../ip/ip.ts'
import { makeWritable } from '../ip/output/checksum-offload.ts'
import { transmit } from '../ip/output/transmit.ts'
import {
  DEST_HOP,
  DEST_INTERFACE,
  DEST_KIND,
  DEST_MTU,
  DEST_SOURCE,
  isLinkScoped,
  nextHopOf,
  nextIpId,
  SENT,
} from '../ip/routing/destinations.ts'
import { replyRoute } from '../ip/routing/own-route.ts'
import {
  ICMP4_ECHO_REPLY,
  ICMP6_ECHO_REPLY,
  icmpChecksum,
  setIcmpChecksum,
  setIcmpType,
} from '../wire/icmp.ts'
import { emitIpv4, ipv4TypeOfService } from '../wire/ipv4.ts'
import { addressSum6, emitIpv6, ipv6TrafficClass, putIpv6Destination, putIpv6Source } from '../wire/ipv6.ts'

/**
 * Turns a request into its reply and sends it, using the addresses in `ip.packet`. Options and extension headers are
 * not echoed.
 * @param mp - consumed: an echo request to one of our addresses with a valid checksum; IP header first, contiguous with
 * the ICMP header
 */
export function answerEcho(
  ip: Ip,
  from: IpInterface,
  mp: Mblk,
  family: number,
  headerBytes: number,
  size: number,
): void {
  const writable = makeWritable(mp, headerBytes + ICMP_HEADER_SIZE)
  if (writable === null) {
    ip.counters['no-buffers']++
    return
  }
  writable.offload = writable.markBits = 0
  setType(writable, headerBytes, family === 4 ? ICMP4_ECHO_REPLY : ICMP6_ECHO_REPLY)
  if (family === 4) answer4(ip, writable, headerBytes, size)
  else answer6(ip, from, writable, headerBytes, size)
}

function setType(mp: Mblk, headerBytes: number, type: number): void {
  const { bytes } = mp.dblk
  const at = mp.rptr + headerBytes
  const before = u16(bytes, at)
  setIcmpType(bytes, at, type)
  setIcmpChecksum(bytes, at, updateChecksum(icmpChecksum(bytes, at), before, u16(bytes, at)))
}

/** Looks up the route for a reply. @returns -1 if there is none */
function pathTo(ip: Ip, w0: number, w1: number, w2: number, w3: number, scope: number): number {
  const { destinations } = ip
  const at = destinations.find(w0, w1, w2, w3, scope)
  const kind = destinations.table[at + DEST_KIND]
  if (kind !== KIND_UNICAST && kind !== KIND_LOCAL && kind !== KIND_LOOPBACK) return -1
  return destinations.table[at + DEST_INTERFACE] === 0 ? -1 : at
}

function answer4(ip: Ip, mp: Mblk, headerBytes: number, size: number): void {
  const { bytes } = mp.dblk
  const source = ip.packet.destination3
  const destination = ip.packet.source3
  const service = ipv4TypeOfService(bytes, mp.rptr)
  const at = pathTo(ip, 0, 0, MAPPED_WORD, destination, 0)
  if (at < 0) return drop(ip, mp, 'icmp-unanswerable')
  const { table } = ip.destinations
  const route = replyRoute(ip, at, mp)
  const out = route?.interface ?? ip.numbered[table[at + DEST_INTERFACE]!]!
  const mtu = table[at + DEST_MTU]!
  mp.rptr += headerBytes - IPV4_HEADER_SIZE
  const total = size - headerBytes + IPV4_HEADER_SIZE
  const nextId = nextIpId(table, at)
  // Fragments get an unpredictable identification, as in `output.ts`.
  const id = total <= mtu ? nextId : ip.random.int32() & 0xffff
  // A reply is never resent, so it has no DF: a router in front of a narrower link must cut it, and not drop it.
  emitIpv4(bytes, mp.rptr, service, total, id, 0, ip.hopLimit, IPPROTO_ICMP, source, destination)
  ip.counters['echo-replies-out']++
  mp.nextHop = route?.nextHop ?? nextHopOf(table, at)
  transmit(ip, out, mp, 4, total, mtu)
}

function answer6(ip: Ip, from: IpInterface, mp: Mblk, headerBytes: number, size: number): void {
  const { bytes } = mp.dblk
  const { rptr } = mp
  const trafficClass = ipv6TrafficClass(bytes, rptr)
  const { source0, source1, source2, source3 } = ip.packet
  let { destination0, destination1, destination2, destination3 } = ip.packet
  // A link-local peer is on the link that its request arrived on.
  const scope = !from.loopback && isLinkScoped(source0, source1, source2, source3) ? from.index : 0
  const at = pathTo(ip, source0, source1, source2, source3, scope)
  if (at < 0) return drop(ip, mp, 'icmp-unanswerable')
  const { table } = ip.destinations
  const route = replyRoute(ip, at, mp)
  const out = route?.interface ?? ip.numbered[table[at + DEST_INTERFACE]!]!
  const mtu = table[at + DEST_MTU]!
  table[at + DEST_HOP]! |= SENT
  const isAnycast =
    ip.forwarding && ip.addresses.isAnycast(destination0, destination1, destination2, destination3)
  if (isAnycast) {
    // RFC 4443 §4.2: the reply comes from a unicast address, which tells the routers of a subnet apart.
    destination0 = table[at + DEST_SOURCE]!
    destination1 = table[at + DEST_SOURCE + 1]!
    destination2 = table[at + DEST_SOURCE + 2]!
    destination3 = table[at + DEST_SOURCE + 3]!
  }
  const requestSum = isAnycast ? fold(addressSum6(bytes, rptr)) : 0
  mp.rptr += headerBytes - IPV6_HEADER_SIZE
  const length = size - headerBytes
  emitIpv6(bytes, mp.rptr, trafficClass, length, IPPROTO_ICMPV6, ip.hopLimit6(out))
  const asked1 = out.wireWord(destination0, destination1)
  putIpv6Source(bytes, mp.rptr, destination0, asked1, destination2, destination3)
  putIpv6Destination(bytes, mp.rptr, source0, out.wireWord(source0, source1), source2, source3)
  if (isAnycast) {
    const icmp = mp.rptr + IPV6_HEADER_SIZE
    const sum = fold(addressSum6(bytes, mp.rptr))
    setIcmpChecksum(bytes, icmp, updateChecksum(icmpChecksum(bytes, icmp), requestSum, sum))
  }
  ip.counters['echo-replies-out']++
  mp.nextHop = route?.nextHop ?? nextHopOf(table, at)
  transmit(ip, out, mp, 6, IPV6_HEADER_SIZE + length, mtu)
}
