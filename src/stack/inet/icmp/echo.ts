/** Answers an echo request by reusing its message, without copying: RFC 792, RFC 1122 §3.2.2.6, RFC 4443 §4.2. */

import { MAPPED_WORD } from '../../base/address/address.ts'
import { u16 } from '../../base/bytes.ts'
import { updateChecksum } from '../../base/checksum.ts'
import {
  ICMP_HEADER_SIZE,
  IPPROTO_ICMP,
  IPPROTO_ICMPV6,
  IPV4_DF,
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
  DEST_ID,
  DEST_INTERFACE,
  DEST_KIND,
  DEST_MTU,
  isLinkScoped,
  nextHopOf,
  SENT,
} from '../ip/routing/destinations.ts'
import { PATH_MTU_MIN4 } from '../ip/routing/path-mtu.ts'
import {
  ICMP4_ECHO_REPLY,
  ICMP6_ECHO_REPLY,
  icmpChecksum,
  setIcmpChecksum,
  setIcmpType,
} from '../wire/icmp.ts'
import { emitIpv4, ipv4TypeOfService } from '../wire/ipv4.ts'
import { emitIpv6, ipv6TrafficClass, putIpv6Destination, putIpv6Source } from '../wire/ipv6.ts'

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
  writable.offload = 0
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
  const out = ip.interfaces[table[at + DEST_INTERFACE]!]!
  const mtu = table[at + DEST_MTU]!
  mp.rptr += headerBytes - IPV4_HEADER_SIZE
  const total = size - headerBytes + IPV4_HEADER_SIZE
  const fits = total <= mtu && mtu > PATH_MTU_MIN4
  const id = fits ? nextId(table, at) : ip.random.int32() & 0xffff
  const fragment = fits ? IPV4_DF : 0
  emitIpv4(bytes, mp.rptr, service, total, id, fragment, ip.hopLimit, IPPROTO_ICMP, source, destination)
  ip.counters['echo-replies-out']++
  mp.nextHop = nextHopOf(table, at)
  transmit(ip, out, mp, 4, total, mtu)
}

function nextId(table: Int32Array, at: number): number {
  const id = table[at + DEST_ID]! & 0xffff
  table[at + DEST_ID] = id + 1
  table[at + DEST_HOP]! |= SENT
  return id
}

function answer6(ip: Ip, from: IpInterface, mp: Mblk, headerBytes: number, size: number): void {
  const { bytes } = mp.dblk
  const { rptr } = mp
  const trafficClass = ipv6TrafficClass(bytes, rptr)
  const { source0, source1, source2, source3 } = ip.packet
  const { destination0, destination1, destination2, destination3 } = ip.packet
  // A link-local peer is on the link that its request arrived on.
  const scope = !from.loopback && isLinkScoped(source0, source1, source2, source3) ? from.index : 0
  const at = pathTo(ip, source0, source1, source2, source3, scope)
  if (at < 0) return drop(ip, mp, 'icmp-unanswerable')
  const { table } = ip.destinations
  const out = ip.interfaces[table[at + DEST_INTERFACE]!]!
  const mtu = table[at + DEST_MTU]!
  table[at + DEST_HOP]! |= SENT
  mp.rptr += headerBytes - IPV6_HEADER_SIZE
  const length = size - headerBytes
  emitIpv6(bytes, mp.rptr, trafficClass, length, IPPROTO_ICMPV6, ip.hopLimit6(out))
  const asked1 = out.wireWord(destination0, destination1)
  putIpv6Source(bytes, mp.rptr, destination0, asked1, destination2, destination3)
  putIpv6Destination(bytes, mp.rptr, source0, out.wireWord(source0, source1), source2, source3)
  ip.counters['echo-replies-out']++
  mp.nextHop = nextHopOf(table, at)
  transmit(ip, out, mp, 6, IPV6_HEADER_SIZE + length, mtu)
}
