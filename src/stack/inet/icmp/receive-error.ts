/**
 * Handles a received ICMP error: finds the quoted packet, updates the path, and notifies the transport. RFC 1122
 * §3.2.2, RFC 1191, RFC 8201 §4, RFC 4443 §2.4. The error is trusted only as far as RFC 5927 advises.
 */

import { MAPPED_WORD } from '../../base/address/address.ts'
import { i32, u16 } from '../../base/bytes.ts'
import {
  FRAGMENT_HEADER_SIZE,
  FRAGMENT_OFFSET_MASK,
  ICMP_HEADER_SIZE,
  IPPROTO_ICMP,
  IPPROTO_ICMPV6,
  IPPROTO_TCP,
  IPV4_HEADER_SIZE,
  IPV4_OFFSET_MASK,
  IPV6_HEADER_SIZE,
  IPV6_MTU_MIN,
  MTU_MIN,
  NH_FRAGMENT,
  TCP_SEQUENCE,
} from '../../base/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { adjmsg } from '../../streams/mblk/message.ts'
import { putnext } from '../../streams/putnext.ts'
import { canputnext } from '../../streams/queue.ts'
import { ERROR_TOO_BIG } from '../../transport/path-errors.ts'
import {
  allocUnitdata,
  ERROR_CODE,
  ERROR_IND,
  ERROR_MTU,
  FAMILY,
  INTERFACE,
  LOCAL,
  LOCAL_PORT,
  PROTOCOL,
  QUOTED_SEQ,
  REMOTE,
  REMOTE_PORT,
} from '../../transport/unitdata.ts'
import { KIND_FOREIGN, KIND_LOCAL, KIND_LOOPBACK } from '../ip/addresses/addresses.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import type { IpCounter } from '../ip/counters.ts'
import { drop } from '../ip/input/deliver.ts'
import type { Ip } from '../ip/ip.ts'
import { pullUpOrDrop } from '../ip/pullup.ts'
import { DEST_KIND } from '../ip/routing/destinations.ts'
import { lowerPathMtu } from '../ip/routing/lower-path-mtu.ts'
import { plateauBelow } from '../ip/routing/path-mtu.ts'
import {
  ICMP4_ECHO_REQUEST,
  ICMP6_ECHO_REQUEST,
  icmp4NextHopMtu,
  icmp6Mtu,
  icmpCode,
  icmpIdentifier,
  icmpSequence,
  icmpType,
} from '../wire/icmp.ts'
import {
  IPV4_HEADER_SIZE_MAX,
  ipv4Destination,
  ipv4FragmentField,
  ipv4HeaderBytes,
  ipv4Protocol,
  ipv4Source,
  ipv4TotalLength,
} from '../wire/ipv4.ts'
import { ipv6DestinationWord, ipv6NextHeader, ipv6PayloadLength, ipv6SourceWord } from '../wire/ipv6.ts'
import { errorOfIcmp4, errorOfIcmp6 } from './errors.ts'
import { Quote } from './quote.ts'

/** Bytes of transport header that every error quotes. */
const QUOTED_TRANSPORT_BYTES = 8

const quote = new Quote()

/** @param mp - consumed: as in `icmpInput`, with a valid checksum; not an echo or an ignored type */
export function errorInput(
  ip: Ip,
  from: IpInterface,
  mp: Mblk,
  family: number,
  headerBytes: number,
  size: number,
): void {
  const icmpAt = mp.rptr + headerBytes
  const type = icmpType(mp.bytes, icmpAt)
  const code = icmpCode(mp.bytes, icmpAt)
  const error = family === 4 ? errorOfIcmp4(type, code) : errorOfIcmp6(type, code)
  if (error === 0) return drop(ip, mp, 'icmp-unknown')
  const quoteBytes =
    family === 4
      ? IPV4_HEADER_SIZE_MAX + QUOTED_TRANSPORT_BYTES
      : IPV6_HEADER_SIZE + FRAGMENT_HEADER_SIZE + QUOTED_TRANSPORT_BYTES
  let pulledUp = pullUpOrDrop(ip, mp, Math.min(size, headerBytes + ICMP_HEADER_SIZE + quoteBytes))
  if (pulledUp === null) return
  const fault = family === 4 ? readQuote4(pulledUp, headerBytes) : readQuote6(pulledUp, headerBytes)
  if (fault !== null) return drop(ip, pulledUp, fault)
  quote.local1 = from.zonedWord(quote.local0, quote.local1)
  quote.remote1 = from.zonedWord(quote.remote0, quote.remote1)
  if (ip.frontEnd !== null) {
    const unconsumed = ip.frontEnd.takeError(from, pulledUp, family, headerBytes, size, quote)
    if (unconsumed === null) return
    pulledUp = unconsumed
  }
  if (!isFromUs(ip, from)) return drop(ip, pulledUp, 'icmp-quote-not-ours')
  ip.counters['icmp-errors-in']++
  let mtu = 0
  if (error === ERROR_TOO_BIG) {
    mtu = claimedMtu(pulledUp, family, headerBytes)
    const fault = mtuFault(ip, mtu)
    if (fault !== null) return drop(ip, pulledUp, fault)
    // RFC 5927 §7.2: let TCP validate the error, since only TCP can check that it sent the quoted segment.
    if (quote.protocol !== IPPROTO_TCP)
      lowerPathMtu(ip, quote.family, quote.remote0, quote.remote1, quote.remote2, quote.remote3, mtu)
  }
  const control = quote.hasSender ? errorIndication(ip, from, error, mtu) : null
  if (control === null) return freemsg(pulledUp)
  const upper = ip.bound[quote.protocol]!
  if ((upper.state as { quotes: boolean }).quotes)
    control.cont = quotedPayload(pulledUp, family, headerBytes, size)
  else freemsg(pulledUp)
  putnext(upper, control)
}

/** Cuts an error down to what follows the quoted IP header. */
function quotedPayload(mp: Mblk, family: number, headerBytes: number, size: number): Mblk {
  // RFC 4884: padding and extensions may follow the quote, whose length is then given.
  const units = mp.bytes[mp.rptr + headerBytes + (family === 4 ? 5 : 4)]! * (family === 4 ? 4 : 8)
  const have = size - headerBytes - ICMP_HEADER_SIZE
  const quoted = Math.max(
    Math.min(have, units || have, quote.size),
    quote.headerBytes + QUOTED_TRANSPORT_BYTES,
  )
  if (quoted < have) adjmsg(mp, quoted - have)
  mp.rptr += headerBytes + ICMP_HEADER_SIZE + quote.headerBytes
  mp.offload = 0
  return mp
}

/** Whether the quoted packet is one that we sent, on a path where the reporter could have seen it. */
function isFromUs(ip: Ip, from: IpInterface): boolean {
  const { destinations } = ip
  const { table } = destinations
  const local =
    table[destinations.find(quote.local0, quote.local1, quote.local2, quote.local3, 0) + DEST_KIND]
  if (from.loopback) return local === KIND_LOCAL || local === KIND_LOOPBACK
  const remote =
    table[destinations.find(quote.remote0, quote.remote1, quote.remote2, quote.remote3, 0) + DEST_KIND]
  return (local === KIND_LOCAL || local === KIND_FOREIGN) && remote !== KIND_LOCAL && remote !== KIND_LOOPBACK
}

function readQuote4(mp: Mblk, headerBytes: number): IpCounter | null {
  const { bytes } = mp
  const at = mp.rptr + headerBytes + ICMP_HEADER_SIZE
  if (mp.wptr - at < IPV4_HEADER_SIZE || bytes[at]! >> 4 !== 4) return 'icmp-quote-malformed'
  const quotedHeader = ipv4HeaderBytes(bytes, at)
  if (quotedHeader < IPV4_HEADER_SIZE) return 'icmp-quote-malformed'
  if (mp.wptr - at < quotedHeader + QUOTED_TRANSPORT_BYTES) return 'icmp-quote-malformed'
  if ((ipv4FragmentField(bytes, at) & IPV4_OFFSET_MASK) !== 0) return 'icmp-quote-malformed'
  quote.family = 4
  quote.protocol = ipv4Protocol(bytes, at)
  quote.size = ipv4TotalLength(bytes, at)
  quote.local0 = 0
  quote.local1 = 0
  quote.local2 = MAPPED_WORD
  quote.local3 = ipv4Source(bytes, at)
  quote.remote0 = 0
  quote.remote1 = 0
  quote.remote2 = MAPPED_WORD
  quote.remote3 = ipv4Destination(bytes, at)
  quote.headerBytes = quotedHeader
  return readPorts(mp, at + quotedHeader)
}

function readQuote6(mp: Mblk, headerBytes: number): IpCounter | null {
  const { bytes } = mp
  const at = mp.rptr + headerBytes + ICMP_HEADER_SIZE
  const have = mp.wptr - at
  if (have < IPV6_HEADER_SIZE + QUOTED_TRANSPORT_BYTES || bytes[at]! >> 4 !== 6) return 'icmp-quote-malformed'
  quote.family = 6
  quote.protocol = ipv6NextHeader(bytes, at)
  quote.size = IPV6_HEADER_SIZE + ipv6PayloadLength(bytes, at)
  quote.local0 = ipv6SourceWord(bytes, at, 0)
  quote.local1 = ipv6SourceWord(bytes, at, 1)
  quote.local2 = ipv6SourceWord(bytes, at, 2)
  quote.local3 = ipv6SourceWord(bytes, at, 3)
  quote.remote0 = ipv6DestinationWord(bytes, at, 0)
  quote.remote1 = ipv6DestinationWord(bytes, at, 1)
  quote.remote2 = ipv6DestinationWord(bytes, at, 2)
  quote.remote3 = ipv6DestinationWord(bytes, at, 3)
  quote.headerBytes = IPV6_HEADER_SIZE
  if (quote.protocol !== NH_FRAGMENT) return readPorts(mp, at + IPV6_HEADER_SIZE)
  // The fragment header is the only extension header that we send.
  const fragmentAt = at + IPV6_HEADER_SIZE
  if (have < IPV6_HEADER_SIZE + FRAGMENT_HEADER_SIZE + QUOTED_TRANSPORT_BYTES) return 'icmp-quote-malformed'
  if ((u16(bytes, fragmentAt + 2) & FRAGMENT_OFFSET_MASK) !== 0) {
    // A later fragment has no ports, but reports on the path all the same.
    quote.hasSender = false
    quote.localPort = quote.remotePort = 0
    return null
  }
  quote.protocol = bytes[fragmentAt]!
  quote.headerBytes += FRAGMENT_HEADER_SIZE
  return readPorts(mp, fragmentAt + FRAGMENT_HEADER_SIZE)
}

/**
 * Reads the quoted ports, and for TCP the sequence number. For an echo request, the identifier and sequence number
 * replace the ports.
 * @param at - offset of the transport header, of which {@link QUOTED_TRANSPORT_BYTES} bytes are present
 */
function readPorts(mp: Mblk, at: number): null {
  const { bytes } = mp
  quote.sequence = quote.protocol === IPPROTO_TCP ? i32(bytes, at + TCP_SEQUENCE) : 0
  if (quote.protocol !== IPPROTO_ICMP && quote.protocol !== IPPROTO_ICMPV6) {
    quote.hasSender = true
    quote.localPort = u16(bytes, at)
    quote.remotePort = u16(bytes, at + 2)
    return null
  }
  const request = quote.protocol === IPPROTO_ICMP ? ICMP4_ECHO_REQUEST : ICMP6_ECHO_REQUEST
  quote.hasSender = icmpType(bytes, at) === request
  quote.localPort = icmpIdentifier(bytes, at)
  quote.remotePort = icmpSequence(bytes, at)
  return null
}

function claimedMtu(mp: Mblk, family: number, headerBytes: number): number {
  const at = mp.rptr + headerBytes
  if (family === 6) return icmp6Mtu(mp.bytes, at)
  const mtu = icmp4NextHopMtu(mp.bytes, at)
  // RFC 1191 §5: old routers do not report the MTU.
  return mtu === 0 ? Math.max(plateauBelow(quote.size), MTU_MIN) : mtu
}

/**
 * Checks that a smaller path MTU is plausible: the quoted packet must exceed it, and go to a recently used destination.
 * @returns why the error is not trusted, or null
 */
function mtuFault(ip: Ip, claimed: number): IpCounter | null {
  // RFC 8201 §4: a reported IPv6 MTU below 1280 is invalid.
  if (claimed < (quote.family === 4 ? MTU_MIN : IPV6_MTU_MIN)) return 'icmp-mtu-implausible'
  if (claimed >= quote.size) return 'icmp-mtu-implausible'
  const { remote0, remote1, remote2, remote3 } = quote
  return ip.destinations.wasSentTo(remote0, remote1, remote2, remote3) ? null : 'icmp-mtu-unsolicited'
}

/** Makes the control block for the transport that sent the quoted packet. @returns null if it cannot get one */
function errorIndication(ip: Ip, from: IpInterface, error: number, mtu: number): Mblk | null {
  const upper = ip.bound[quote.protocol]!
  if (upper === null) {
    ip.counters['icmp-quote-no-transport']++
    return null
  }
  if (!canputnext(upper)) {
    ip.counters['upper-full']++
    ip.runtime.drops.countOverrun(upper)
    return null
  }
  const control = allocUnitdata(ip.arena, ERROR_IND)
  if (control === null) {
    ip.counters['no-buffers']++
    return null
  }
  const { words } = ip
  const at = control.rptr >> 2
  words[at + FAMILY] = quote.family
  words[at + PROTOCOL] = quote.protocol
  words[at + LOCAL_PORT] = quote.localPort
  words[at + REMOTE_PORT] = quote.remotePort
  words[at + LOCAL] = quote.local0
  words[at + LOCAL + 1] = quote.local1
  words[at + LOCAL + 2] = quote.local2
  words[at + LOCAL + 3] = quote.local3
  words[at + REMOTE] = quote.remote0
  words[at + REMOTE + 1] = quote.remote1
  words[at + REMOTE + 2] = quote.remote2
  words[at + REMOTE + 3] = quote.remote3
  words[at + INTERFACE] = from.index
  words[at + ERROR_CODE] = error
  words[at + ERROR_MTU] = mtu
  words[at + QUOTED_SEQ] = quote.sequence
  return control
}
