/**
 * Checks incoming datagrams and errors, finds their endpoint and strips the header (RFC 768; RFC 1122 §4.1; RFC 8200
 * §8.1). The input is IP's control block followed by the IP payload. The program gets the same control block, filled
 * in, followed by the data.
 */

import { viewOf } from '../../base/bytes.ts'
import { UDP_HEADER_SIZE } from '../../base/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { datagramsIn } from '../../streams/mblk/datagrams.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_CSUM_VALID, OFFLOAD_GSO } from '../../streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead, messageBytes } from '../../streams/mblk/message.ts'
import { pullupmsg } from '../../streams/mblk/pullup.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import { putnext } from '../../streams/putnext.ts'
import { canputnext } from '../../streams/queue.ts'
import { ERROR_PORT_UNREACHABLE } from '../../transport/path-errors.ts'
import {
  ERROR_CODE,
  FAMILY,
  FLAGS,
  HEADER_SIZE_FIELD,
  KIND,
  LOCAL_PORT,
  REJECT_REQ,
  REMOTE_PORT,
  SEGMENT_SIZE_FIELD,
  UD_NOT_UNICAST,
  UD_REFUSED_HERE,
} from '../../transport/unitdata.ts'
import { checkUdp, pseudoHeaderSum, udpChecksum, udpLength } from '../wire/udp.ts'
import type { UdpCounter } from './counters.ts'
import { deliver, shareDatagram } from './deliver.ts'
import type { UdpState } from './endpoint.ts'
import { hasGroupMember } from './group-match.ts'
import type { Udp } from './state.ts'
import { deliverSuper, isSuperDatagram } from './super-datagram.ts'

/** Error codes from this one up are generated locally, not by ICMP (`transport/path-errors.ts`). */
const FIRST_OWN_ERROR = 32

/** @param mp - consumed: an UNITDATA_IND from IP */
export function datagramIn(udp: Udp, mp: Mblk): void {
  if (mp.cont === null) return drop(udp, mp, 'header-truncated')
  const total = messageBytes(mp.cont)
  if (mp.cont.wptr - mp.cont.rptr < UDP_HEADER_SIZE && total >= UDP_HEADER_SIZE && !pullUpHeader(mp))
    return drop(udp, mp, 'no-buffers')
  const data = mp.cont
  const { bytes, rptr } = data
  const reason = checkUdp(bytes, rptr, data.wptr, total)
  if (reason !== null) return drop(udp, mp, reason)
  const length = udpLength(bytes, rptr)
  if (length < total) {
    // RFC 768 allows the IP payload to be longer than the datagram, so trim the excess.
    adjmsg(data, length - total)
    udp.counters['padding-trimmed']++
  }
  const { words } = mp.dblk.arena
  const at = mp.rptr >> 2
  if ((data.offload & (OFFLOAD_CSUM_NEEDED | OFFLOAD_CSUM_VALID)) === 0) {
    const wrong = checksumDrop(words, at, data, length)
    if (wrong !== null) return drop(udp, mp, wrong)
  }
  if ((data.offload & OFFLOAD_GSO) !== 0 && !isSuperDatagram(data, length - UDP_HEADER_SIZE))
    return drop(udp, mp, 'gso-refused')
  const ports = viewOf(bytes).getInt32(rptr)
  words[at + REMOTE_PORT] = ports >>> 16
  words[at + LOCAL_PORT] = ports & 0xffff
  if ((words[at + FLAGS]! & UD_NOT_UNICAST) !== 0) return deliverNonUnicast(udp, mp, length)
  const e = udp.demux.find(words, at)
  if (e === null) return refuse(udp, mp)
  if (!e.isForTunnels) udp.counters['bytes-in'] += length - UDP_HEADER_SIZE
  const segmentBytes = stripHeader(mp, length - UDP_HEADER_SIZE)
  if (segmentBytes === 0) return deliver(udp, e, mp, 1)
  udp.counters['super-datagrams-in']++
  deliverSuper(udp, e, mp, segmentBytes)
}

/** Makes the UDP header contiguous again, in case a module between IP and UDP has split it. */
function pullUpHeader(mp: Mblk): boolean {
  const data = pullupmsg(mp.cont!, UDP_HEADER_SIZE)
  mp.cont = data
  mp.dblk.arena.words[(mp.rptr >> 2) + HEADER_SIZE_FIELD] = 0
  return data !== null
}

/** Verifies the checksum over the chain. */
function checksumDrop(words: Int32Array, at: number, data: Mblk, length: number): UdpCounter | null {
  if (udpChecksum(data.bytes, data.rptr) === 0) {
    // The checksum is optional over IPv4 (RFC 768), but mandatory over IPv6 (RFC 8200 §8.1).
    return words[at + FAMILY] === 4 ? null : 'checksum-missing'
  }
  const sum = sumMessage(data, 0, length, pseudoHeaderSum(words, at, length))
  return sum === 0xffff ? null : 'checksum-wrong'
}

/**
 * Strips the UDP header and clears the packet's offload fields.
 * @param payload - bytes after the header
 * @returns payload bytes per datagram for a super-datagram, otherwise 0
 */
export function stripHeader(mp: Mblk, payload: number): number {
  let data = mp.cont!
  const segmentBytes = (data.offload & OFFLOAD_GSO) !== 0 && payload > data.gsoSize ? data.gsoSize : 0
  data.rptr += UDP_HEADER_SIZE
  if (data.rptr === data.wptr && data.cont !== null) {
    data = dropEmptyHead(data)
    mp.cont = data
  }
  data.offload = 0
  data.csumStart = 0
  data.csumOffset = 0
  data.gsoSize = 0
  const { words } = mp.dblk.arena
  const at = mp.rptr >> 2
  words[at + SEGMENT_SIZE_FIELD] = segmentBytes
  words[at + HEADER_SIZE_FIELD] = 0
  return segmentBytes
}

/**
 * Delivers a broadcast or multicast datagram to every matching endpoint. Splits a super-datagram for those that need
 * it.
 */
export function deliverNonUnicast(udp: Udp, mp: Mblk, length: number): void {
  const { words } = mp.dblk.arena
  const at = mp.rptr >> 2
  const isAsLinux = udp.mimicsLinux && hasGroupMember(udp.endpoints, words, at)
  let e = udp.demux.nextNonUnicast(words, at, null, isAsLinux)
  // RFC 1122 §3.2.2: send no ICMP error for a broadcast or multicast datagram.
  if (e === null) return drop(udp, mp, 'no-listener-not-unicast')
  const segmentBytes = stripHeader(mp, length - UDP_HEADER_SIZE)
  if (segmentBytes !== 0) udp.counters['super-datagrams-in']++
  while (e !== null) {
    const next: UdpState | null = udp.demux.nextNonUnicast(words, at, e, isAsLinux)
    const own = next === null ? mp : shareDatagram(udp, mp)
    if (own !== null && segmentBytes === 0) deliver(udp, e, own, 1)
    else if (own !== null) deliverSuper(udp, e, own, segmentBytes)
    e = next
  }
}

/**
 * RFC 1122 §4.1.3.1: report to the sender that the port has no listener. That includes port 0, which cannot have one.
 */
export function refuse(udp: Udp, mp: Mblk): void {
  udp.counters['no-listener'] += datagramsIn(mp.cont!)
  const { lower } = udp
  if (lower === null || !canputnext(lower)) {
    freemsg(mp)
    return
  }
  const { words } = mp.dblk.arena
  const at = mp.rptr >> 2
  words[at + KIND] = REJECT_REQ
  words[at + ERROR_CODE] = ERROR_PORT_UNREACHABLE
  udp.counters['rejects-out']++
  putnext(lower, mp)
}

/**
 * Delivers an error. An ICMP error goes only to the connected endpoint whose tuple it quotes, so a forger must know the
 * tuple, or to one that wants all. An error that this stack raised for a request goes to the endpoint that sent it.
 * @param mp - consumed: an ERROR_IND
 */
export function errorIn(udp: Udp, mp: Mblk): void {
  udp.counters['errors-in']++
  const { words } = mp.dblk.arena
  const at = mp.rptr >> 2
  const own = (words[at + FLAGS]! & UD_REFUSED_HERE) !== 0 || words[at + ERROR_CODE]! >= FIRST_OWN_ERROR
  const e = own ? (udp.sending ?? udp.demux.find(words, at)) : errorReceiver(udp, words, at)
  if (e === null) return drop(udp, mp, 'errors-unmatched')
  if (own) e.counters['send-refused']++
  else e.counters['errors-indicated']++
  if (mp.cont !== null && e.wantsErrors) adjmsg(mp.cont, UDP_HEADER_SIZE)
  else if (mp.cont !== null) {
    freemsg(mp.cont)
    mp.cont = null
  }
  if (canputnext(e.q)) putnext(e.q, mp)
  else drop(udp, mp, 'receive-full')
}

function errorReceiver(udp: Udp, words: Int32Array, at: number): UdpState | null {
  const bound = udp.demux.find(words, at)
  return bound?.wantsErrors === true ? bound : udp.demux.findConnected(words, at)
}

function drop(udp: Udp, mp: Mblk, reason: UdpCounter): void {
  udp.counters[reason]++
  freemsg(mp)
}
