/**
 * Validates and completes outgoing requests, and prepends the UDP header (RFC 768; RFC 1122 §4.1.4). The checksum is
 * left to IP, which knows the addresses and may offload it. A failed request returns to the program as an ERROR_IND
 * with its tag.
 */

import {
  isMapped,
  isMulticastV4,
  isUnspecifiedV6,
  LOOPBACK_V4,
  MAPPED_WORD,
} from '../../base/address/address.ts'
import { hasZone, LINK_LOCAL_WORD } from '../../base/address/zone.ts'
import { ceilDiv } from '../../base/quotient.ts'
import { IPPROTO_UDP, IPV4_HEADER_SIZE, UDP_CSUM_OFFSET, UDP_HEADER_SIZE } from '../../base/wire.ts'
import { allocHeader, freeb, freemsg } from '../../streams/mblk/alloc.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO_UDP } from '../../streams/mblk/mblk.ts'
import { hasHeadroom, messageBytes, prepend } from '../../streams/mblk/message.ts'
import { M_DATA } from '../../streams/mblk/types.ts'
import { putnext } from '../../streams/putnext.ts'
import { canputnext } from '../../streams/queue.ts'
import {
  ERROR_MALFORMED,
  ERROR_NET_UNREACHABLE,
  ERROR_NO_BUFFERS,
  ERROR_TOO_BIG,
} from '../../transport/path-errors.ts'
import { ACCEPT_EXACT, ACCEPT_NONE } from '../../transport/reuse-port.ts'
import {
  allocUnitdata,
  ERROR_CODE,
  ERROR_IND,
  ERROR_MTU,
  FAMILY,
  FLAGS,
  HEADER_SIZE_FIELD,
  HOP_LIMIT,
  INTERFACE,
  isUnitdata,
  KIND,
  LOCAL,
  LOCAL_PORT,
  PROTOCOL,
  REMOTE,
  REMOTE_PORT,
  SEGMENT_SIZE_FIELD,
  TRAFFIC_CLASS,
  UD_BROADCAST,
  UD_DONT_FRAGMENT,
  UD_GROUP,
  UD_GROUP_LOCAL,
  UD_GROUP_NO_LOOP,
  UD_REFUSED_HERE,
  UDP_PAYLOAD_MAX_V4,
  UDP_PAYLOAD_MAX_V6,
  UNITDATA_REQ,
} from '../../transport/unitdata.ts'
import { emitUdp } from '../wire/udp.ts'
import { bindEphemeral } from './bind.ts'
import type { UdpCounter } from './counters.ts'
import type { UdpState } from './endpoint.ts'
import { isToGroup } from './group-match.ts'
import type { Udp } from './state.ts'
import { SEGMENTS_OUT_MAX } from './super-datagram.ts'

/**
 * Sends a program's datagram: an UNITDATA_REQ with data, or plain data for the peer of a connected endpoint.
 * @param mp - consumed
 */
export function datagramOut(udp: Udp, e: UdpState, mp: Mblk): void {
  if (!trySendFastPath(udp, e, mp)) requestOut(udp, e, mp)
}

/** Sends one IPv4 datagram by the straight path. @param mp - consumed if the result is true, otherwise untouched */
function trySendFastPath(udp: Udp, e: UdpState, mp: Mblk): boolean {
  const { fastPath: straight, lower } = udp
  const data = mp.cont
  if (straight === null || lower === null || data === null || !isRequest(mp)) return false
  if (e.port === 0 || e.accept4 === ACCEPT_NONE || e.isBoundNonUnicast) return false
  const { words } = mp.dblk.arena
  const at = mp.rptr >> 2
  if ((words[at + SEGMENT_SIZE_FIELD]! | words[at + INTERFACE]!) !== 0) return false
  const isToPeer = words[at + FAMILY] === 0 && e.connected && isMapped(e.remote0, e.remote1, e.remote2)
  if (!isToPeer && (words[at + FAMILY] !== 4 || prefixAt(words, at + REMOTE) !== MAPPED_WORD)) return false
  const remote = isToPeer ? e.remote3 : words[at + REMOTE + 3]!
  const port = isToPeer ? e.remotePort : words[at + REMOTE_PORT]!
  const local = e.accept4 === ACCEPT_EXACT ? e.local3 : words[at + LOCAL + 3]!
  if (e.accept4 !== ACCEPT_EXACT && prefixAt(words, at + LOCAL) !== (local === 0 ? 0 : MAPPED_WORD))
    return false
  // Neither "this host" nor a group: looking those up here would change the route cache.
  if (port <= 0 || port > 0xffff || remote === 0 || isMulticastV4(remote)) return false
  const size = messageBytes(data)
  if (size > UDP_PAYLOAD_MAX_V4 || !hasHeadroom(data, IPV4_HEADER_SIZE + UDP_HEADER_SIZE)) return false
  if (!straight.takes(lower, local, remote, UDP_HEADER_SIZE + size)) return false
  const hopLimit = words[at + HOP_LIMIT] || e.ttl
  const trafficClass = words[at + TRAFFIC_CLASS] || e.trafficClass
  freeb(mp)
  data.rptr -= UDP_HEADER_SIZE
  writeHeader(udp, e, data, port, size, 0)
  const before = udp.sending
  udp.sending = e
  straight.send(data, UDP_HEADER_SIZE, size, hopLimit, trafficClass)
  udp.sending = before
  return true
}

/** The third word of an address if the first two are zero, otherwise -1. */
const prefixAt = (words: Int32Array, at: number): number =>
  (words[at]! | words[at + 1]!) === 0 ? words[at + 2]! : -1

/** Writes the header at `rptr`, and counts the datagram. */
function writeHeader(udp: Udp, e: UdpState, data: Mblk, port: number, size: number, segment: number): void {
  emitUdp(data.dblk.bytes, data.rptr, e.port, port, UDP_HEADER_SIZE + size, 0)
  data.offload = segment === 0 ? OFFLOAD_CSUM_NEEDED : OFFLOAD_CSUM_NEEDED | OFFLOAD_GSO_UDP
  data.csumStart = 0
  data.csumOffset = UDP_CSUM_OFFSET
  data.gsoSize = segment
  // The program may answer in the block that it has received.
  data.markBits = 0
  const count = segment === 0 ? 1 : ceilDiv(size, segment)
  udp.counters['datagrams-out'] += count
  udp.counters['bytes-out'] += size
  e.counters['out-datagrams'] += count
}

function requestOut(udp: Udp, e: UdpState, mp: Mblk): void {
  let request = mp
  if (mp.type === M_DATA) {
    const block = allocUnitdata(mp.dblk.arena, UNITDATA_REQ)
    if (block === null) {
      udp.counters['no-buffers']++
      return freemsg(mp)
    }
    block.cont = mp
    mp.at = null
    request = block
  } else if (!isRequest(mp)) {
    udp.counters['request-malformed']++
    return freemsg(mp)
  }
  if (udp.lower === null) return refuse(udp, e, request, 'request-no-ip', ERROR_NET_UNREACHABLE)
  if (e.port === 0 && !bindEphemeral(udp, e))
    return refuse(udp, e, request, 'request-no-port', ERROR_NO_BUFFERS)
  if (!setAddresses(udp, e, request) || !setSegments(udp, e, request)) return
  applySettings(e, request)
  if (udp.format === null) emit(udp, e, request)
  else udp.format.output(e, request)
}

function isRequest(mp: Mblk): boolean {
  if (!isUnitdata(mp) || (mp.cont !== null && mp.cont.type !== M_DATA)) return false
  return mp.dblk.arena.words[(mp.rptr >> 2) + KIND] === UNITDATA_REQ
}

/** Fills in the destination and source. @param mp - freed or sent back if the result is false */
function setAddresses(udp: Udp, e: UdpState, mp: Mblk): boolean {
  const { words } = mp.dblk.arena
  const at = mp.rptr >> 2
  if (words[at + FAMILY] === 0) {
    if (!e.connected) {
      refuse(udp, e, mp, 'request-no-destination', ERROR_MALFORMED)
      return false
    }
    words[at + FAMILY] = 6
    words[at + REMOTE] = e.remote0
    words[at + REMOTE + 1] = e.remote1
    words[at + REMOTE + 2] = e.remote2
    words[at + REMOTE + 3] = e.remote3
    words[at + REMOTE_PORT] = e.remotePort
  }
  const family = familyOf(words, at)
  if (family === 0 || (family === 6 && e.family === 4)) {
    refuse(udp, e, mp, 'request-family', ERROR_MALFORMED)
    return false
  }
  const accept = family === 4 ? e.accept4 : e.accept6
  if (accept === ACCEPT_NONE) {
    // The endpoint is IPv6-only or bound to the other family, so the destination is unreachable.
    refuse(udp, e, mp, 'request-family', ERROR_NET_UNREACHABLE)
    return false
  }
  const port = words[at + REMOTE_PORT]!
  if (port <= 0 || port > 0xffff) {
    refuse(udp, e, mp, 'request-port-zero', ERROR_MALFORMED)
    return false
  }
  if (words[at + REMOTE + 3] === 0) resolveUnspecified(e, words, at, family)
  // If the endpoint is bound to a link-local address, a destination without a zone is on that link.
  if (words[at + REMOTE] === LINK_LOCAL_WORD && words[at + REMOTE + 1] === 0 && e.local0 === LINK_LOCAL_WORD)
    words[at + REMOTE + 1] = e.local1
  words[at + LOCAL_PORT] = e.port
  // An endpoint bound to a group or a broadcast address lets IP choose the source address.
  if (accept === ACCEPT_EXACT && !e.isBoundNonUnicast) {
    words[at + LOCAL] = e.local0
    words[at + LOCAL + 1] = e.local1
    words[at + LOCAL + 2] = e.local2
    words[at + LOCAL + 3] = e.local3
  }
  return true
}

/** Replaces an unspecified destination with this host, like `destinationOf` but without allocating. */
function resolveUnspecified(e: UdpState, words: Int32Array, at: number, family: number): void {
  if (family === 4)
    words[at + REMOTE + 3] =
      e.accept4 === ACCEPT_EXACT && !e.isBoundNonUnicast ? e.local3 : LOOPBACK_V4.words[3]
  else if (isUnspecifiedV6(words[at + REMOTE]!, words[at + REMOTE + 1]!, words[at + REMOTE + 2]!, 0))
    words[at + REMOTE + 3] = 1
}

/**
 * Normalizes the addresses and returns the destination's family, with v4-mapped counted as IPv4. 0 if the family is
 * invalid.
 */
function familyOf(words: Int32Array, at: number): number {
  const family = words[at + FAMILY]!
  const mapped =
    words[at + REMOTE] === 0 && words[at + REMOTE + 1] === 0 && words[at + REMOTE + 2] === MAPPED_WORD
  if (family === 6 && !mapped) return 6
  if ((family !== 4 && family !== 6) || !mapped) return 0
  words[at + FAMILY] = 4
  // Clear an unspecified source completely, so that IP chooses one.
  if (words[at + LOCAL + 3] === 0) words[at + LOCAL + 2] = 0
  return 4
}

/** Checks the length, and a super-datagram's segments. @param mp - freed or sent back if the result is false */
function setSegments(udp: Udp, e: UdpState, mp: Mblk): boolean {
  const { words } = mp.dblk.arena
  const at = mp.rptr >> 2
  const size = mp.cont === null ? 0 : messageBytes(mp.cont)
  const segment = words[at + SEGMENT_SIZE_FIELD]!
  if (size > (words[at + FAMILY] === 4 || segment > 0 ? UDP_PAYLOAD_MAX_V4 : UDP_PAYLOAD_MAX_V6)) {
    refuse(udp, e, mp, 'request-too-long', ERROR_TOO_BIG)
    return false
  }
  if (segment < 0 || (segment > 0 && size > segment * SEGMENTS_OUT_MAX)) {
    refuse(udp, e, mp, 'request-segments', ERROR_MALFORMED)
    return false
  }
  if (segment >= size) words[at + SEGMENT_SIZE_FIELD] = 0
  return true
}

/** Writes the header and hands the datagram to IP. @param mp - consumed */
function emit(udp: Udp, e: UdpState, mp: Mblk): void {
  const { arena } = mp.dblk
  const { words } = arena
  const at = mp.rptr >> 2
  const size = mp.cont === null ? 0 : messageBytes(mp.cont)
  let data = mp.cont ?? allocHeader(arena)
  mp.cont = null
  if (data !== null) data = prepend(data, UDP_HEADER_SIZE)
  if (data === null) return refuse(udp, e, mp, 'no-buffers', ERROR_NO_BUFFERS)
  const segment = words[at + SEGMENT_SIZE_FIELD]!
  writeHeader(udp, e, data, words[at + REMOTE_PORT]!, size, segment)
  mp.cont = data
  words[at + PROTOCOL] = IPPROTO_UDP
  if (segment !== 0) {
    udp.counters['super-datagrams-out']++
    e.counters['out-super-datagrams']++
  }
  sendDown(udp, e, mp)
}

/** @param mp - consumed: a complete request */
export function sendDown(udp: Udp, e: UdpState, mp: Mblk): void {
  const before = udp.sending
  udp.sending = e
  putnext(udp.lower!, mp)
  udp.sending = before
}

/** Completes a request with the endpoint's settings. */
function applySettings(e: UdpState, mp: Mblk): void {
  const { words } = mp.dblk.arena
  const at = mp.rptr >> 2
  words[at + HEADER_SIZE_FIELD] = 0
  const toGroup = isToGroup(words, at)
  if (words[at + HOP_LIMIT] === 0) words[at + HOP_LIMIT] = toGroup ? e.multicastTtl : e.ttl
  if (words[at + TRAFFIC_CLASS] === 0) words[at + TRAFFIC_CLASS] = e.trafficClass
  let flags = words[at + FLAGS]! & (UD_DONT_FRAGMENT | UD_GROUP_NO_LOOP)
  if (e.broadcast) flags |= UD_BROADCAST
  if (e.dontFragment) flags |= UD_DONT_FRAGMENT
  if (toGroup) flags |= groupFlags(e, words, at)
  words[at + FLAGS] = flags
}

/** Completes a request to a group. @returns the `UD_GROUP*` bits */
function groupFlags(e: UdpState, words: Int32Array, at: number): number {
  const isV4 = words[at + FAMILY] === 4
  // Use the endpoint's multicast link, unless the request or the zone of the group address already names a link.
  if (
    words[at + INTERFACE] === 0 &&
    (isV4 || !hasZone(words[at + REMOTE]!) || words[at + REMOTE + 1] === 0)
  ) {
    words[at + INTERFACE] = e.multicastLink
    if (isV4 && e.multicastSource !== 0 && words[at + LOCAL + 3] === 0) {
      words[at + LOCAL + 2] = MAPPED_WORD
      words[at + LOCAL + 3] = e.multicastSource
    }
  }
  const noTransmitFlag = words[at + HOP_LIMIT] === 0 ? UD_GROUP_LOCAL : 0
  return UD_GROUP | noTransmitFlag | (e.multicastLoopback ? 0 : UD_GROUP_NO_LOOP)
}

/** Sends a request back as an ERROR_IND. @param mp - consumed: a control block with or without data */
export function refuse(udp: Udp, e: UdpState, mp: Mblk, reason: UdpCounter, code: number): void {
  udp.counters[reason]++
  e.counters['send-refused']++
  if (mp.cont !== null) {
    freemsg(mp.cont)
    mp.cont = null
  }
  const { words } = mp.dblk.arena
  const at = mp.rptr >> 2
  words[at + KIND] = ERROR_IND
  words[at + ERROR_CODE] = code
  words[at + ERROR_MTU] = 0
  words[at + FLAGS] = UD_REFUSED_HERE
  if (canputnext(e.q)) putnext(e.q, mp)
  else freemsg(mp)
}
