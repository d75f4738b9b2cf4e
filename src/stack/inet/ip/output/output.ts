/**
 * Turns a transport's request into a packet on a link: route, source address, header and pseudo-header checksum.
 *
 * A datagram to 255.255.255.255 uses the link that has the socket's address, or else the default route, or the node's
 * only link. One to 127.255.255.255 stays on the loopback. A UDP socket that is bound to a broadcast address receives
 * only datagrams for that address, and sends from one of the node's addresses. IPv4 IDs are sequential per destination
 * (RFC 6864).
 */

import { isMapped, isMulticastV4, LIMITED_BROADCAST } from '../../../base/address/address.ts'
import { hasZone, LINK_LOCAL_WORD } from '../../../base/address/zone.ts'
import { putU16 } from '../../../base/bytes.ts'
import { fold } from '../../../base/checksum.ts'
import { ceilDiv } from '../../../base/quotient.ts'
import {
  IPPROTO_ICMP,
  IPPROTO_TCP,
  IPV4_DF,
  IPV4_HEADER_SIZE,
  IPV6_HEADER_SIZE,
  PACKET_BYTES_MAX,
  UDP_SEGMENTS_MAX,
} from '../../../base/wire.ts'
import { freeb, freemsg } from '../../../streams/mblk/alloc.ts'
import {
  type Mblk,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_GSO,
  OFFLOAD_GSO_UDP,
  type UniqueMblk,
} from '../../../streams/mblk/mblk.ts'
import { messageBytes, prepend } from '../../../streams/mblk/message.ts'
import { segmentHeaderBytes } from '../../../streams/mblk/segmentation.ts'
import type { AnyQueue } from '../../../streams/module.ts'
import { qreply } from '../../../streams/putnext.ts'
import { canputnext } from '../../../streams/queue.ts'
import {
  ERROR_BROADCAST,
  ERROR_HOST_UNREACHABLE,
  ERROR_MALFORMED,
  ERROR_MULTICAST,
  ERROR_NET_UNREACHABLE,
  ERROR_NO_BUFFERS,
  ERROR_SOURCE_NOT_OURS,
  ERROR_TOO_BIG,
  ERROR_ZONE,
} from '../../../transport/path-errors.ts'
import {
  ERROR_CODE,
  ERROR_IND,
  ERROR_MTU,
  FAMILY,
  FLAGS,
  HOP_LIMIT,
  INTERFACE,
  isUnitdata,
  KIND,
  LOCAL,
  PROTOCOL,
  REMOTE,
  TRAFFIC_CLASS,
  UD_BROADCAST,
  UD_DONT_FRAGMENT,
  UD_GROUP,
  UD_REFUSED_HERE,
} from '../../../transport/unitdata.ts'
import { addressSum4, emitIpv4 } from '../../wire/ipv4.ts'
import { emitIpv6, putIpv6Destination, putIpv6Source } from '../../wire/ipv6.ts'
import {
  KIND_BROADCAST,
  KIND_FOREIGN,
  KIND_INVALID,
  KIND_JOINED_GROUP,
  KIND_LOCAL,
  KIND_LOOPBACK,
  KIND_MULTICAST,
  KIND_UNREACHABLE,
  KIND_ZONE_UNKNOWN,
} from '../addresses/addresses.ts'
import type { IpInterface } from '../addresses/interfaces.ts'
import type { Ip } from '../ip.ts'
import {
  DEST_HOP,
  DEST_ID,
  DEST_INTERFACE,
  DEST_KIND,
  DEST_MTU,
  DEST_SOURCE,
  nextHopOf,
  SENT,
} from '../routing/destinations.ts'
import { PATH_MTU_MIN4 } from '../routing/path-mtu.ts'
import { makeWritable } from './checksum-offload.ts'
import { transmitNonUnicast } from './group-output.ts'
import type { OutputRequest } from './output-request.ts'
import { transmitWithRoom } from './transmit.ts'

/**
 * Sends a transport's datagram, or reports an error to the transport.
 * @param q - write queue on which the request arrived
 * @param mp - an UNITDATA_REQ and the transport's message; consumed if the result is true
 * @returns false if the link is full; the caller then queues `mp`, and the link's queue enables `q` again later
 */
export function output(ip: Ip, q: AnyQueue, mp: Mblk): boolean {
  const data = mp.cont
  if (!isUnitdata(mp) || data === null) {
    ip.counters['request-malformed']++
    freemsg(mp)
    return true
  }
  const { request } = ip
  const error = readRequest(ip, mp, data)
  if (error !== 0) return refuse(ip, q, mp, error, 0)
  const at = ip.destinations.find(
    request.remote0,
    request.remote1,
    request.remote2,
    request.remote3,
    request.scope,
  )
  const { table } = ip.destinations
  const { flags } = request
  const kind = table[at + DEST_KIND]!
  const kindError = checkKind(kind, request.family, flags)
  if (kindError !== 0) return refuse(ip, q, mp, kindError, 0)
  const shared = ip.destinations.sharedAt(at)
  const route = shared === null ? null : ip.multipath!.forRequest(shared, request, data)
  const out = route === null ? ip.numbered[table[at + DEST_INTERFACE]!] : route.interface
  request.nextHop = route === null ? nextHopOf(table, at) : route.nextHop
  if (out === undefined || out === null || !out.up)
    return refuse(ip, q, mp, kind === KIND_BROADCAST ? ERROR_NET_UNREACHABLE : ERROR_HOST_UNREACHABLE, 0)
  if (!canputnext(out.out)) return false
  const fitError = checkSize(ip, data, flags, table[at + DEST_MTU]!)
  if (fitError !== 0) return refuse(ip, q, mp, fitError, table[at + DEST_MTU]!)
  if (!applyRoute(ip, at, out)) return refuse(ip, q, mp, ERROR_SOURCE_NOT_OURS, 0)
  mp.cont = null
  send(ip, q, mp, data, out, kind === KIND_BROADCAST)
  return true
}

/** Reads the control block. @returns an error, or 0 */
function readRequest(ip: Ip, mp: Mblk, data: Mblk): number {
  const { request, words } = ip
  const at = mp.rptr >> 2
  request.family = words[at + FAMILY]!
  request.protocol = words[at + PROTOCOL]! & 0xff
  request.scope = words[at + INTERFACE]!
  request.remote0 = words[at + REMOTE]!
  request.remote1 = words[at + REMOTE + 1]!
  request.remote2 = words[at + REMOTE + 2]!
  request.remote3 = words[at + REMOTE + 3]!
  request.local0 = words[at + LOCAL]!
  request.local1 = words[at + LOCAL + 1]!
  request.local2 = words[at + LOCAL + 2]!
  request.local3 = words[at + LOCAL + 3]!
  request.hopLimit = words[at + HOP_LIMIT]! & 0xff
  request.trafficClass = words[at + TRAFFIC_CLASS]! & 0xff
  request.flags = words[at + FLAGS]!
  request.payloadBytes = messageBytes(data)
  const mapped = isMapped(request.remote0, request.remote1, request.remote2)
  // As on Linux: a destination that names no link is reached by the link of the source address.
  if ((request.flags & (UD_BROADCAST | UD_GROUP)) !== 0 && mapped && request.scope === 0) {
    const isOnEveryLink = request.remote3 === LIMITED_BROADCAST || isMulticastV4(request.remote3)
    if (isOnEveryLink) request.scope = ip.addresses.ownerOf4(request.local3)?.index ?? 0
  }
  return mapped === (request.family === 4) && (mapped || request.family === 6) ? 0 : ERROR_MALFORMED
}

function checkKind(kind: number, family: number, flags: number): number {
  switch (kind) {
    case KIND_UNREACHABLE:
    case KIND_FOREIGN:
    case KIND_INVALID:
      return ERROR_NET_UNREACHABLE
    case KIND_ZONE_UNKNOWN:
      return ERROR_ZONE
    case KIND_JOINED_GROUP:
    case KIND_MULTICAST:
      return (flags & UD_GROUP) !== 0 ? 0 : ERROR_MULTICAST
    case KIND_BROADCAST:
      return family === 4 && (flags & UD_BROADCAST) !== 0 ? 0 : ERROR_BROADCAST
    default:
      return 0
  }
}

/** Checks that the packet fits the path MTU, split if necessary. @returns an error, or 0 */
function checkSize(ip: Ip, data: Mblk, flags: number, mtu: number): number {
  const { request } = ip
  const headerBytes = request.family === 4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE
  const size = headerBytes + request.payloadBytes
  request.mtu = mtu
  request.largestBytes = size
  request.segments = 1
  if ((request.family === 4 ? size : request.payloadBytes) > PACKET_BYTES_MAX) return ERROR_TOO_BIG
  if ((data.offload & OFFLOAD_GSO) !== 0) return checkSuperPacket(request, data, headerBytes, mtu)
  return size > mtu && (flags & UD_DONT_FRAGMENT) !== 0 ? ERROR_TOO_BIG : 0
}

function checkSuperPacket(request: OutputRequest, data: Mblk, headerBytes: number, mtu: number): number {
  const transport = segmentHeaderBytes(data, 0)
  const payload = request.payloadBytes - transport
  if (transport === 0 || payload <= 0 || data.gsoSize <= 0 || (data.offload & OFFLOAD_CSUM_NEEDED) === 0)
    return ERROR_MALFORMED
  request.segments = ceilDiv(payload, data.gsoSize)
  if ((data.offload & OFFLOAD_GSO_UDP) !== 0 && request.segments > UDP_SEGMENTS_MAX) return ERROR_MALFORMED
  request.largestBytes = headerBytes + transport + Math.min(data.gsoSize, payload)
  return request.largestBytes > mtu ? ERROR_TOO_BIG : 0
}

/** Chooses or checks the source address, and assigns the identification. @returns false if the source is not ours */
function applyRoute(ip: Ip, at: number, out: IpInterface): boolean {
  const { request, destinations } = ip
  const { table } = destinations
  table[at + DEST_HOP]! |= SENT
  request.id = table[at + DEST_ID]! & 0xffff
  table[at + DEST_ID] = request.id + request.segments
  const source3 = table[at + DEST_SOURCE + 3]!
  const sourceBits =
    source3 | table[at + DEST_SOURCE]! | table[at + DEST_SOURCE + 1]! | table[at + DEST_SOURCE + 2]!
  if ((request.local0 | request.local1 | request.local2 | request.local3) === 0) {
    request.local0 = table[at + DEST_SOURCE]!
    request.local1 = table[at + DEST_SOURCE + 1]!
    request.local2 = table[at + DEST_SOURCE + 2]!
    request.local3 = source3
    return sourceBits !== 0
  }
  if (
    request.local3 === source3 &&
    request.local2 === table[at + DEST_SOURCE + 2] &&
    request.local1 === table[at + DEST_SOURCE + 1] &&
    request.local0 === table[at + DEST_SOURCE]
  ) {
    return true
  }
  if (isMapped(request.local0, request.local1, request.local2) !== (request.family === 4)) return false
  // RFC 4291 §2.5.6: a link-local address never leaves by another link.
  if (request.local0 === LINK_LOCAL_WORD && request.local1 !== out.zone && !out.loopback) return false
  const own = destinations.find(request.local0, request.local1, request.local2, request.local3, 0)
  const kind = table[own + DEST_KIND]
  return kind === KIND_LOCAL || kind === KIND_FOREIGN || (kind === KIND_LOOPBACK && out.loopback)
}

/** Prepends the header and sends. @param mp - consumed: the control block alone; @param data - consumed */
function send(ip: Ip, q: AnyQueue, mp: Mblk, data: Mblk, out: IpInterface, isBroadcast: boolean): void {
  const { request } = ip
  const isV4 = request.family === 4
  const needed = (data.offload & OFFLOAD_CSUM_NEEDED) !== 0
  if (needed && data.csumStart + data.csumOffset + 2 > request.payloadBytes) {
    freemsg(data)
    refuse(ip, q, mp, ERROR_MALFORMED, 0)
    return
  }
  const writable = needed ? makeWritable(data, data.csumStart + data.csumOffset + 2) : data
  const packet = writable === null ? null : prepend(writable, isV4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE)
  if (packet === null) {
    refuse(ip, q, mp, ERROR_NO_BUFFERS, 0)
    return
  }
  freeb(mp)
  packet.nextHop = request.nextHop
  if (isV4) emitHeader4(ip, packet)
  else emitHeader6(ip, packet, out)
  const size = request.payloadBytes + (isV4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE)
  const { family, mtu } = request
  const isToMany = isBroadcast || (request.flags & UD_GROUP) !== 0
  if (ip.filter !== null && !ip.filter.output(packet, size, out)) return
  if (isToMany) transmitNonUnicast(ip, out, packet, size)
  else transmitWithRoom(ip, out, packet, family, size, mtu)
}

/** The path may be narrower than the lowest MTU that IP believes. TCP would stall there with DF, so it gives DF up. */
const forcesDf = ({ flags, protocol }: Ip['request']): boolean =>
  (flags & UD_DONT_FRAGMENT) !== 0 && protocol !== IPPROTO_TCP

function emitHeader4(ip: Ip, packet: UniqueMblk): void {
  const { request } = ip
  const { bytes } = packet.dblk
  const at = packet.rptr
  const size = IPV4_HEADER_SIZE + request.payloadBytes
  // RFC 1191: set DF on a packet that fits the path. Any other packet may be fragmented again on its way, and gets an
  // unpredictable identification (RFC 7739).
  const fits = request.largestBytes <= request.mtu && (request.mtu > PATH_MTU_MIN4 || forcesDf(request))
  const fragment = fits ? IPV4_DF : 0
  const id = fits ? request.id : ip.random.int32() & 0xffff
  const { local3, remote3, protocol } = request
  emitIpv4(
    bytes,
    at,
    request.trafficClass,
    size,
    id,
    fragment,
    request.hopLimit || ip.hopLimit,
    protocol,
    local3,
    remote3,
  )
  if ((packet.offload & OFFLOAD_CSUM_NEEDED) === 0) return
  const sum = protocol === IPPROTO_ICMP ? 0 : addressSum4(local3, remote3) + protocol + request.payloadBytes
  putPseudoSum(packet, sum)
}

function emitHeader6(ip: Ip, packet: UniqueMblk, out: IpInterface): void {
  const { request } = ip
  const { bytes } = packet.dblk
  const at = packet.rptr
  const { payloadBytes, protocol } = request
  emitIpv6(bytes, at, request.trafficClass, payloadBytes, protocol, request.hopLimit || ip.hopLimit6(out))
  const { local0, local1, local2, local3, remote0, remote1, remote2, remote3 } = request
  putIpv6Source(bytes, at, local0, out.wireWord(local0, local1), local2, local3)
  putIpv6Destination(bytes, at, remote0, out.wireWord(remote0, remote1), remote2, remote3)
  if ((packet.offload & OFFLOAD_CSUM_NEEDED) !== 0)
    putPseudoSum(packet, addressSum(request) + protocol + payloadBytes)
}

/** The contribution of both addresses to a checksum, without their zones; below 2^20. */
function addressSum(request: OutputRequest): number {
  const { local0, local1, local2, local3, remote0, remote1, remote2, remote3 } = request
  return (
    sumHalves(local0) +
    (local0 === LINK_LOCAL_WORD ? 0 : sumHalves(local1)) +
    sumHalves(local2) +
    sumHalves(local3) +
    sumHalves(remote0) +
    (hasZone(remote0) ? 0 : sumHalves(remote1)) +
    sumHalves(remote2) +
    sumHalves(remote3)
  )
}

const sumHalves = (word: number): number => (word >>> 16) + (word & 0xffff)

/** The checksum field gets the pseudo-header's sum, which is included when the checksum is finished. */
function putPseudoSum(packet: UniqueMblk, sum: number): void {
  // If the IP header has its own block, the transport header is in the next one, which makeWritable left writable.
  const own = packet.wptr - packet.rptr > packet.csumStart
  const block = own ? packet : packet.cont!
  const start = own ? packet.rptr + packet.csumStart : block.rptr
  putU16(block.dblk.bytes, start + packet.csumOffset, fold(sum))
}

/**
 * Turns a request into an ERROR_IND for its sender.
 * @param mp - consumed; its data is freed
 * @returns true: the request is done with
 */
function refuse(ip: Ip, q: AnyQueue, mp: Mblk, error: number, mtu: number): true {
  countRefusal(ip, error)
  if (mp.cont !== null) {
    freemsg(mp.cont)
    mp.cont = null
  }
  if (!canputnext(q.other)) {
    freeb(mp)
    return true
  }
  const at = mp.rptr >> 2
  ip.words[at + KIND] = ERROR_IND
  ip.words[at + ERROR_CODE] = error
  ip.words[at + ERROR_MTU] = mtu
  ip.words[at + FLAGS]! |= UD_REFUSED_HERE
  qreply(q, mp)
  return true
}

function countRefusal(ip: Ip, error: number): void {
  if (error === ERROR_NO_BUFFERS) ip.counters['no-buffers']++
  else if (error === ERROR_TOO_BIG) ip.counters['request-too-big']++
  else if (error === ERROR_MALFORMED) ip.counters['request-malformed']++
  else if (error === ERROR_NET_UNREACHABLE || error === ERROR_HOST_UNREACHABLE)
    ip.counters['request-unreachable']++
  else ip.counters['request-refused']++
}
