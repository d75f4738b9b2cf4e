/** Builds the packets that a flow of datagrams sends to the guest. Each function consumes its message. */
import { isLinkLocalV6, isLoopbackV4, isMapped } from '../../../stack/base/address/address.ts'
import * as wire from '../../../stack/base/wire.ts'
import { icmpOfError } from '../../../stack/inet/foreign.ts'
import { emitIcmp, ICMP_CHECKSUM } from '../../../stack/inet/wire/icmp.ts'
import { emitIpv4 } from '../../../stack/inet/wire/ipv4.ts'
import { emitIpv6, putIpv6Destination, putIpv6Source } from '../../../stack/inet/wire/ipv6.ts'
import { emitUdp } from '../../../stack/inet/wire/udp.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED } from '../../../stack/streams/mblk/mblk.ts'
import { adjmsg, messageBytes, prepend } from '../../../stack/streams/mblk/message.ts'
import * as unit from '../../../stack/transport/unitdata.ts'

/** Number of a control block's first words, which hold protocol, ports and addresses. A copy is a flow's `tuple`. */
export const TUPLE_WORDS: number = unit.LOCAL + 4
/** Bytes after the IP header that an error quotes, so that it fits into 576 (RFC 1812 §4.3.2.3). */
const QUOTED_BYTES = 520

export const familyAt = (words: Int32Array, at: number): 4 | 6 =>
  isMapped(words[at]!, words[at + 1]!, words[at + 2]!) ? 4 : 6
/** Whether the address at the start of `words` has a meaning beyond the host and its links. */
export const isRoutable = (words: Int32Array): boolean =>
  familyAt(words, 0) === 4 ? !isLoopbackV4(words[3]!) : words[0] !== 0 && !isLinkLocalV6(words[0]!)
export const icmpProtocol = (family: number): number =>
  family === 4 ? wire.IPPROTO_ICMP : wire.IPPROTO_ICMPV6

export function withUdp(data: Mblk, from: number, to: number): Mblk | null {
  const mp = prepend(data, wire.UDP_HEADER_SIZE)
  if (mp !== null) emitUdp(mp.dblk.bytes, mp.rptr, from, to, messageBytes(mp), 0)
  return mp
}

export function withIcmp(data: Mblk, type: number, code: number, rest: number): Mblk | null {
  const mp = prepend(data, wire.ICMP_HEADER_SIZE)
  if (mp !== null) emitIcmp(mp.dblk.bytes, mp.rptr, type, code, rest)
  return mp
}

/** Puts a request to IP in front of a transport's message. */
export function withRequest(data: Mblk, tuple: Int32Array, protocol: number): Mblk | null {
  const { arena } = data.dblk
  const mp = unit.allocUnitdata(arena, unit.UNITDATA_REQ)
  if (mp === null) {
    freemsg(data)
    return null
  }
  for (let i = unit.FAMILY; i < TUPLE_WORDS; i++) arena.words[(mp.rptr >> 2) + i] = tuple[i]!
  arena.words[(mp.rptr >> 2) + unit.PROTOCOL] = protocol
  data.offload = OFFLOAD_CSUM_NEEDED
  data.csumStart = data.markBits = 0
  data.csumOffset = protocol === wire.IPPROTO_UDP ? wire.UDP_CSUM_OFFSET : ICMP_CHECKSUM
  mp.cont = data
  return mp
}

/** Makes an ICMP error. @param sent - the guest's message from its transport header on; its IP header is rebuilt */
export function icmpErrorFor(sent: Mblk, tuple: Int32Array, error: number, mtu: number): Mblk | null {
  const family = tuple[unit.FAMILY]!
  const protocol = tuple[unit.PROTOCOL]!
  const size = messageBytes(sent)
  if (size > QUOTED_BYTES) adjmsg(sent, QUOTED_BYTES - size)
  const quote = prepend(sent, family === 4 ? wire.IPV4_HEADER_SIZE : wire.IPV6_HEADER_SIZE)
  if (quote === null) return null
  const { bytes } = quote.dblk
  const from = unit.REMOTE
  const to = unit.LOCAL
  if (family === 4)
    emitIpv4(
      bytes,
      quote.rptr,
      0,
      wire.IPV4_HEADER_SIZE + size,
      0,
      0,
      1,
      protocol,
      tuple[from + 3]!,
      tuple[to + 3]!,
    )
  else {
    emitIpv6(bytes, quote.rptr, 0, size, protocol, 1)
    putIpv6Source(bytes, quote.rptr, tuple[from]!, tuple[from + 1]!, tuple[from + 2]!, tuple[from + 3]!)
    putIpv6Destination(bytes, quote.rptr, tuple[to]!, tuple[to + 1]!, tuple[to + 2]!, tuple[to + 3]!)
  }
  const kind = icmpOfError(family, error)
  const message = withIcmp(quote, kind >> 8, kind & 0xff, mtu)
  return message && withRequest(message, tuple, icmpProtocol(family))
}
