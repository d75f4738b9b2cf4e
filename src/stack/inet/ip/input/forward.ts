/** Forwards packets for other hosts, if forwarding is enabled: RFC 1812 §4 and §5, RFC 8200. */

import { MAPPED_WORD } from '../../../base/address/address.ts'
import {
  IPPROTO_TCP,
  IPPROTO_UDP,
  IPV4_DF,
  IPV4_MF,
  IPV4_OFFSET_MASK,
  IPV6_HEADER_SIZE,
  NH_HOP_BY_HOP,
} from '../../../base/wire.ts'
import { datagramsIn } from '../../../streams/mblk/datagrams.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO } from '../../../streams/mblk/mblk.ts'
import { segment } from '../../../streams/mblk/segmentation.ts'
import { ERROR_HOP_LIMIT, ERROR_NET_UNREACHABLE, ERROR_TOO_BIG } from '../../../transport/path-errors.ts'
import { sendIcmpError } from '../../icmp/send-error.ts'
import {
  decrementTimeToLive,
  ipv4Destination,
  ipv4FragmentField,
  ipv4Protocol,
  ipv4Source,
  ipv4TimeToLive,
} from '../../wire/ipv4.ts'
import {
  ipv6DestinationWord,
  ipv6HopLimit,
  ipv6NextHeader,
  ipv6SourceWord,
  setIpv6HopLimit,
} from '../../wire/ipv6.ts'
import type { IpInterface } from '../addresses/interfaces.ts'
import type { Ip } from '../ip.ts'
import { makeWritable, offloadFits } from '../output/checksum-offload.ts'
import { largestPacket, transmitUnfiltered } from '../output/transmit.ts'
import { pullUpOrDrop } from '../pullup.ts'
import { DEST_INTERFACE, HOP_BLACKHOLE, isLinkScoped, nextHopOf } from '../routing/destinations.ts'
import { drop } from './deliver.ts'
import { HEADERS_BYTES_MAX, walkHeaders } from './extension-headers.ts'

/**
 * @param mp - consumed: a validated packet to a unicast address that is not ours
 * @param headerBytes - size of the IPv4 header with options, or of the fixed IPv6 header
 */
export function forward(
  ip: Ip,
  from: IpInterface,
  mp: Mblk,
  family: number,
  headerBytes: number,
  size: number,
): void {
  if (!ip.forwarding || from.loopback) return drop(ip, mp, 'not-ours')
  if (isLinkScopedPacket(mp, family)) return drop(ip, mp, 'forward-not-allowed')
  const pulledUp = family === 4 ? mp : checkHopByHop(ip, mp, size)
  if (pulledUp === null) return
  if (pulledUp.offload !== 0 && !offloadCanPass(pulledUp, family, headerBytes, size))
    return drop(ip, pulledUp, 'offload-mismatch')
  const { table } = ip.destinations
  const at = findDestination(ip, pulledUp, family)
  const shared = ip.destinations.sharedAt(at)
  const route = shared === null ? null : ip.multipath!.forPacket(shared, pulledUp)
  const out = route === null ? (ip.numbered[table[at + DEST_INTERFACE]!] ?? null) : route.interface
  const nextHop = route === null ? nextHopOf(table, at) : route.nextHop
  if (!mayForward(ip, pulledUp, family, headerBytes, size, out, false, from)) return
  if (ip.filter !== null && !ip.filter.forward(pulledUp, size, from, out!)) return
  const writable = makeWritable(pulledUp, headerBytes)
  if (writable === null) ip.counters['no-buffers']++
  else pass(ip, writable, family, size, out!, nextHop)
}

/**
 * Whether a packet can be forwarded on a link. If not, the reason is reported to its sender, and the packet is
 * consumed.
 * @param wasCut - it arrived in fragments, so it may leave in fragments
 * @param from - if given, a GSO packet whose segments need fragmenting is consumed, and they are forwarded one by one
 */
export function mayForward(
  ip: Ip,
  mp: Mblk,
  family: number,
  headerBytes: number,
  size: number,
  out: IpInterface | null,
  wasCut: boolean,
  from?: IpInterface,
): boolean {
  const hops = family === 4 ? ipv4TimeToLive(mp.bytes, mp.rptr) : ipv6HopLimit(mp.bytes, mp.rptr)
  if (out === null) refuseUnrouted(ip, mp, family)
  else if (hops <= 1) refuse(ip, mp, 'forward-hop-limit', ERROR_HOP_LIMIT, 0)
  else if (wasCut || largestPacket(mp, headerBytes, size) <= out.mtuOf(family)) return true
  else if (mayFragment(mp, family) && (mp.offload & OFFLOAD_GSO) === 0) return true
  else if (mayFragment(mp, family) && from !== undefined) forwardSegments(ip, from, mp, headerBytes, size)
  else refuse(ip, mp, 'forward-too-big', ERROR_TOO_BIG, out.mtuOf(family))
  return false
}

/** No link fragments the segments of a GSO packet, and a sender without DF expects no error. @param mp - consumed */
function forwardSegments(ip: Ip, from: IpInterface, mp: Mblk, headerBytes: number, size: number): void {
  ip.counters['segmented-in-software']++
  const count = segment(mp, 0, size, (one, bytes) => forward(ip, from, one, 4, headerBytes, bytes))
  if (count === 0) ip.counters['no-buffers']++
}

/** Forwards a packet that {@link mayForward} has accepted. @param mp - consumed; its IP header is unshared */
export function pass(
  ip: Ip,
  mp: Mblk,
  family: number,
  size: number,
  out: IpInterface,
  nextHop: number,
): void {
  const { bytes } = mp.dblk
  if (family === 4) decrementTimeToLive(bytes, mp.rptr)
  else setIpv6HopLimit(bytes, mp.rptr, ipv6HopLimit(bytes, mp.rptr) - 1)
  mp.nextHop = nextHop
  ip.counters['packets-forwarded'] += datagramsIn(mp)
  transmitUnfiltered(ip, out, mp, family, size, out.mtuOf(family))
}

function refuseUnrouted(ip: Ip, mp: Mblk, family: number): void {
  if (nextHopOf(ip.destinations.table, findDestination(ip, mp, family)) === HOP_BLACKHOLE)
    drop(ip, mp, 'forward-blackhole')
  else refuse(ip, mp, 'forward-no-route', ERROR_NET_UNREACHABLE, 0)
}

function refuse(
  ip: Ip,
  mp: Mblk,
  reason: 'forward-hop-limit' | 'forward-no-route' | 'forward-too-big',
  error: number,
  detail: number,
): void {
  ip.counters[reason] += datagramsIn(mp)
  sendIcmpError(ip, mp, error, detail)
}

/** Whether a packet has a link-scoped address, and so must not be forwarded (RFC 3927 §7, RFC 4291 §2.5.6). */
function isLinkScopedPacket(mp: Mblk, family: number): boolean {
  const { bytes, rptr } = mp
  return family === 4
    ? isLinkScoped(0, 0, MAPPED_WORD, ipv4Source(bytes, rptr)) ||
        isLinkScoped(0, 0, MAPPED_WORD, ipv4Destination(bytes, rptr))
    : isLinkScoped(ipv6SourceWord(bytes, rptr, 0), 0, 0, 0) ||
        isLinkScoped(ipv6DestinationWord(bytes, rptr, 0), 0, 0, 0)
}

/** RFC 8200 §4: the hop-by-hop options are the only extension header that routers process. */
function checkHopByHop(ip: Ip, mp: Mblk, size: number): Mblk | null {
  if (ipv6NextHeader(mp.bytes, mp.rptr) !== NH_HOP_BY_HOP) return mp
  const pulledUp = pullUpOrDrop(ip, mp, Math.min(size, IPV6_HEADER_SIZE + HEADERS_BYTES_MAX))
  if (pulledUp === null) return null
  const end = Math.min(pulledUp.wptr, pulledUp.rptr + size)
  const fault = walkHeaders(pulledUp.bytes, pulledUp.rptr, end, true, false, ip.walk)
  if (fault === null) return pulledUp
  ip.counters[fault]++
  sendIcmpError(ip, pulledUp, ip.walk.error, ip.walk.pointer)
  return null
}

/**
 * Whether a packet's offload state allows forwarding. An unfinished checksum must be where the offload fields say. A
 * GSO packet with extension headers is refused, because it could not be segmented.
 */
export function offloadCanPass(mp: Mblk, family: number, headerBytes: number, size: number): boolean {
  const { bytes, rptr, offload } = mp
  if ((offload & OFFLOAD_GSO) !== 0 && (offload & OFFLOAD_CSUM_NEEDED) === 0) return false
  if (family === 4) {
    const isFragment = (ipv4FragmentField(bytes, rptr) & (IPV4_MF | IPV4_OFFSET_MASK)) !== 0
    if (isFragment) return (offload & (OFFLOAD_CSUM_NEEDED | OFFLOAD_GSO)) === 0
    return offloadFits(mp, 4, ipv4Protocol(bytes, rptr), headerBytes, size)
  }
  const next = ipv6NextHeader(bytes, rptr)
  if (next === IPPROTO_TCP || next === IPPROTO_UDP) return offloadFits(mp, 6, next, headerBytes, size)
  if ((offload & OFFLOAD_GSO) !== 0) return false
  if ((offload & OFFLOAD_CSUM_NEEDED) === 0) return true
  return mp.csumStart >= headerBytes && mp.csumStart + mp.csumOffset + 2 <= size
}

function mayFragment(mp: Mblk, family: number): boolean {
  return family === 4 && (ipv4FragmentField(mp.bytes, mp.rptr) & IPV4_DF) === 0
}

/** @returns where the entry of a packet's destination begins in the route cache */
export function findDestination(ip: Ip, mp: Mblk, family: number): number {
  const { bytes, rptr } = mp
  if (family === 4) return ip.destinations.find4(ipv4Destination(bytes, rptr))
  return ip.destinations.find(
    ipv6DestinationWord(bytes, rptr, 0),
    ipv6DestinationWord(bytes, rptr, 1),
    ipv6DestinationWord(bytes, rptr, 2),
    ipv6DestinationWord(bytes, rptr, 3),
    0,
  )
}
