/**
 * Sends ICMP errors: RFC 792, RFC 1122 §3.2.2, RFC 1812 §4.3.2, RFC 4443 §2.4 and §3.
 *
 * Errors for oversized packets have a further 100,000 per second, unless `limits.icmpErrorsPerSecond` is set.
 */

import { isMapped, MAPPED_WORD } from '../../base/address/address.ts'
import { LINK_LOCAL_WORD } from '../../base/address/zone.ts'
import { fold } from '../../base/checksum.ts'
import { declareCounters, limit } from '../../base/counters.ts'
import {
  FRAGMENT_HEADER_SIZE,
  ICMP_HEADER_SIZE,
  IPPROTO_ICMP,
  IPPROTO_ICMPV6,
  IPV4_HEADER_SIZE,
  IPV4_OFFSET_MASK,
  IPV6_HEADER_SIZE,
  IPV6_MTU_MIN,
  NH_FRAGMENT,
} from '../../base/wire.ts'
import { allocb, freemsg } from '../../streams/mblk/alloc.ts'
import { HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { adjmsg, messageBytes } from '../../streams/mblk/message.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import { ERROR_OPTION, ERROR_PARAMETER, ERROR_TOO_BIG } from '../../transport/path-errors.ts'
import {
  KIND_BROADCAST,
  KIND_JOINED_GROUP,
  KIND_LOCAL,
  KIND_LOOPBACK,
  KIND_MULTICAST,
  KIND_UNICAST,
} from '../ip/addresses/addresses.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import { HeaderWalk, skipHeaders } from '../ip/input/extension-headers.ts'
import type { Ip } from '../ip/ip.ts'
import { transmitUnfiltered } from '../ip/output/transmit.ts'
import {
  DEST_INTERFACE,
  DEST_KIND,
  DEST_MTU,
  DEST_SOURCE,
  nextHopOf,
  nextIpId,
} from '../ip/routing/destinations.ts'
import { replyRoute } from '../ip/routing/own-route.ts'
import { emitIcmp, icmpType, isIcmp4Error, isIcmp6Error, setIcmpChecksum } from '../wire/icmp.ts'
import {
  emitIpv4,
  ipv4Destination,
  ipv4FragmentField,
  ipv4HeaderBytes,
  ipv4Protocol,
  ipv4Source,
} from '../wire/ipv4.ts'
import {
  addressSum6,
  emitIpv6,
  ipv6DestinationWord,
  ipv6SourceWord,
  putIpv6Destination,
  putIpv6Source,
} from '../wire/ipv6.ts'
import { icmpOfError } from './errors.ts'

/** An IPv4 ICMP error quotes as much of the packet as fits in 576 bytes (RFC 1812 §4.3.2.3). */
const ERROR4_BYTES_MAX = 576
/** RFC 1812 §4.3.2.5: errors travel with precedence "internetwork control". */
const ERROR4_TYPE_OF_SERVICE = 0xc0

/** 192.0.0.8: the source of the errors of a router that has no IPv4 address (RFC 7600, RFC 9229 §3). */
const DUMMY_ADDRESS = 0xc000_0008 | 0

/** Linux limits the other errors more than Putnext does, and these not at all. */
const LIMITS = declareCounters({
  'too-big': limit(
    'cap',
    'about oversized packets not sent, because too many were due',
    'give the senders the MTU of the path',
    'ICMP error',
  ),
})

/** Destination and source of an error. One instance is reused for all errors. */
class ErrorPath {
  to0 = 0
  to1 = 0
  to2 = 0
  to3 = 0
  from0 = 0
  from1 = 0
  from2 = 0
  from3 = 0
  out: IpInterface | null = null
  mtu = 0
  nextHop = 0
  /** Where the route back begins in the route cache. */
  entry = 0
}

const path = new ErrorPath()
const walk = new HeaderWalk()

/**
 * Answers a packet with an ICMP error, if the rules and the rate limit allow it.
 * @param mp - consumed: the packet, IP header first, with any headers contiguous
 * @param error - `ERROR_*`; nothing is sent for 0 or an error that the address family lacks
 * @param detail - the MTU for `ERROR_TOO_BIG`, the pointer for `ERROR_PARAMETER` and similar errors, otherwise 0
 * @param zone - zone of the incoming link, for a link-local sender; 0 lets routing choose
 */
export function sendIcmpError(ip: Ip, mp: Mblk, error: number, detail: number, zone = 0): void {
  const family = mp.bytes[mp.rptr]! >> 4
  const wire = icmpOfError(family, error)
  if (wire === 0) return freemsg(mp)
  const allowed = family === 4 ? maySendError4(ip, mp) : maySendError6(ip, mp, error, zone)
  if (!allowed) {
    ip.counters['icmp-error-suppressed']++
    return freemsg(mp)
  }
  const { errorLimit } = ip
  const now = ip.now()
  const isInRate = errorLimit.allow(path.to0 ^ path.to1 ^ path.to3, now)
  if (!isInRate && !(error === ERROR_TOO_BIG && errorLimit.allowTooBig(now))) {
    ip.counters['icmp-error-rate-limited']++
    if (error === ERROR_TOO_BIG && errorLimit.isDefault) ip.runtime.drops.at(LIMITS, 'ip')['too-big']++
    return freemsg(mp)
  }
  const rest = family === 4 && error === ERROR_PARAMETER ? detail << 24 : detail
  sendQuote(ip, mp, family, wire, rest)
}

/**
 * Notifies the kernel above the stack that its packet cannot leave. The error stands for a failed call, so no filter
 * or rate limit applies. @param mp - consumed
 */
export function sendErrorUp(ip: Ip, up: IpInterface, mp: Mblk, error: number, detail: number): void {
  const family = mp.bytes[mp.rptr]! >> 4
  if (!(family === 4 ? maySendError4(ip, mp) : maySendError6(ip, mp, error, 0))) return freemsg(mp)
  path.out = up
  sendQuote(ip, mp, family, icmpOfError(family, error), detail)
}

/** Whether an IPv4 packet may cause an ICMP error (RFC 1122 §3.2.2). If so, fills in {@link path}. */
function maySendError4(ip: Ip, mp: Mblk): boolean {
  const { bytes, rptr } = mp
  if ((ipv4FragmentField(bytes, rptr) & IPV4_OFFSET_MASK) !== 0) return false
  if (ipv4Protocol(bytes, rptr) === IPPROTO_ICMP) {
    const at = rptr + ipv4HeaderBytes(bytes, rptr)
    if (at >= mp.wptr || isIcmp4Error(icmpType(bytes, at))) return false
  }
  path.from0 = 0
  path.from1 = 0
  path.from2 = MAPPED_WORD
  path.from3 = ipv4Destination(bytes, rptr)
  path.to0 = 0
  path.to1 = 0
  path.to2 = MAPPED_WORD
  path.to3 = ipv4Source(bytes, rptr)
  return findPath(ip, mp, false)
}

/** Whether an IPv6 packet may cause an ICMP error (RFC 4443 §2.4 e). */
function maySendError6(ip: Ip, mp: Mblk, error: number, zone: number): boolean {
  const { bytes, rptr } = mp
  if (mayBeError6(mp)) return false
  path.from0 = ipv6DestinationWord(bytes, rptr, 0)
  path.from1 = ipv6DestinationWord(bytes, rptr, 1)
  path.from2 = ipv6DestinationWord(bytes, rptr, 2)
  path.from3 = ipv6DestinationWord(bytes, rptr, 3)
  path.to0 = ipv6SourceWord(bytes, rptr, 0)
  path.to1 = ipv6SourceWord(bytes, rptr, 1)
  path.to2 = ipv6SourceWord(bytes, rptr, 2)
  path.to3 = ipv6SourceWord(bytes, rptr, 3)
  if (path.to0 === LINK_LOCAL_WORD && path.to1 === 0) path.to1 = zone
  if (path.from0 === LINK_LOCAL_WORD && path.from1 === 0) path.from1 = zone
  return findPath(ip, mp, error === ERROR_TOO_BIG || error === ERROR_OPTION)
}

/** Whether the packet is, or may be, an ICMPv6 error. A later fragment is none, because errors fit every link. */
function mayBeError6(mp: Mblk): boolean {
  const { bytes, rptr, wptr } = mp
  if (!skipHeaders(bytes, rptr, wptr, walk))
    return walk.nextHeader !== NH_FRAGMENT || rptr + walk.offset + FRAGMENT_HEADER_SIZE > wptr
  if (walk.nextHeader !== IPPROTO_ICMPV6) return false
  const at = rptr + walk.offset
  return at >= wptr || isIcmp6Error(icmpType(bytes, at))
}

/**
 * Finds the route back to the sender, and the error's source address: the packet's destination, if that address is
 * ours.
 * @param multicastToo - this kind of error is also sent for multicast packets (RFC 4443 §2.4 e.3)
 */
function findPath(ip: Ip, mp: Mblk, multicastToo: boolean): boolean {
  const { destinations, numbered } = ip
  const { table } = destinations
  const destinationKind =
    table[destinations.find(path.from0, path.from1, path.from2, path.from3, 0) + DEST_KIND]
  if (destinationKind === KIND_BROADCAST) return false
  if ((destinationKind === KIND_JOINED_GROUP || destinationKind === KIND_MULTICAST) && !multicastToo)
    return false
  const at = destinations.find(path.to0, path.to1, path.to2, path.to3, 0)
  const kind = table[at + DEST_KIND]
  if (kind !== KIND_UNICAST && kind !== KIND_LOCAL && kind !== KIND_LOOPBACK) return false
  const route = replyRoute(ip, at, mp)
  path.out = route?.interface ?? numbered[table[at + DEST_INTERFACE]!] ?? null
  path.entry = at
  path.mtu = table[at + DEST_MTU]!
  path.nextHop = route?.nextHop ?? nextHopOf(table, at)
  if (destinationKind !== KIND_LOCAL && destinationKind !== KIND_LOOPBACK) {
    const source = route === null ? null : ip.multipath!.sourceOn(route)
    path.from0 = source?.[0] ?? table[at + DEST_SOURCE]!
    path.from1 = source?.[1] ?? table[at + DEST_SOURCE + 1]!
    path.from2 = source?.[2] ?? table[at + DEST_SOURCE + 2]!
    path.from3 = source?.[3] ?? table[at + DEST_SOURCE + 3]!
    if (path.from2 === 0 && isMapped(path.to0, path.to1, path.to2)) {
      path.from2 = MAPPED_WORD
      path.from3 = DUMMY_ADDRESS
    }
  }
  return path.out !== null && (path.from0 | path.from1 | path.from2 | path.from3) !== 0
}

/** Truncates the packet to the quotable length, prepends the error's headers and sends it, without copying. */
function sendQuote(ip: Ip, mp: Mblk, family: number, wire: number, rest: number): void {
  const head = allocb(ip.arena, ICMP_HEADER_SIZE, HEADROOM_BYTES)
  if (head === null) {
    ip.counters['no-buffers']++
    return freemsg(mp)
  }
  const headerBytes = family === 4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE
  const most = Math.min(family === 4 ? ERROR4_BYTES_MAX : IPV6_MTU_MIN, path.mtu)
  const size = messageBytes(mp)
  const quoted = Math.min(size, most - headerBytes - ICMP_HEADER_SIZE)
  if (quoted < size) adjmsg(mp, quoted - size)
  mp.offload = mp.markBits = 0
  head.cont = mp
  const bytes = head.dblk.bytes
  const length = ICMP_HEADER_SIZE + quoted
  head.wptr += ICMP_HEADER_SIZE
  emitIcmp(bytes, head.rptr, wire >> 8, wire & 0xff, rest)
  head.rptr -= headerBytes
  if (family === 4) {
    const { from3, to3 } = path
    const total = headerBytes + length
    // No DF: no router reports that an error was too big (RFC 1122 §3.2.2), so it would vanish on a narrow link.
    emitIpv4(
      bytes,
      head.rptr,
      ERROR4_TYPE_OF_SERVICE,
      total,
      nextIpId(ip.destinations.table, path.entry),
      0,
      ip.hopLimit,
      IPPROTO_ICMP,
      from3,
      to3,
    )
  } else {
    emitIpv6(bytes, head.rptr, 0, length, IPPROTO_ICMPV6, ip.hopLimit6(path.out!))
    const { from0, from1, from2, from3, to0, to1, to2, to3 } = path
    const out = path.out!
    putIpv6Source(bytes, head.rptr, from0, out.wireWord(from0, from1), from2, from3)
    putIpv6Destination(bytes, head.rptr, to0, out.wireWord(to0, to1), to2, to3)
  }
  const pseudo = family === 4 ? 0 : addressSum6(bytes, head.rptr) + IPPROTO_ICMPV6 + length
  setIcmpChecksum(bytes, head.rptr + headerBytes, ~fold(sumMessage(head, headerBytes, length, fold(pseudo))))
  ip.counters['icmp-errors-out']++
  head.nextHop = path.nextHop
  if (
    ip.filter !== null &&
    !path.out!.isKernelLink &&
    !ip.filter.error(head, headerBytes + length, path.out!)
  )
    return
  transmitUnfiltered(ip, path.out!, head, family, headerBytes + length, path.mtu)
}
