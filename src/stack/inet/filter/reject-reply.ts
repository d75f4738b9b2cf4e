/** Builds the answer of `reject`: a TCP reset, or an ICMP Destination Unreachable. */
import {
  isMulticastV4,
  isMulticastV6,
  isThisNetworkV4,
  LIMITED_BROADCAST,
} from '../../base/address/address.ts'
import { i32, putU16 } from '../../base/bytes.ts'
import { fold, sumBytes } from '../../base/checksum.ts'
import {
  ACK,
  FIN,
  ICMP_HEADER_SIZE,
  IPPROTO_ICMP,
  IPPROTO_ICMPV6,
  IPPROTO_TCP,
  IPV4_DF,
  IPV4_HEADER_SIZE,
  IPV6_HEADER_SIZE,
  RST,
  SYN,
  TCP_CSUM_OFFSET,
  TCP_DATA_OFFSET,
  TCP_FLAGS,
  TCP_HEADER_SIZE,
  TCP_SEQUENCE,
} from '../../base/wire.ts'
import { allocb } from '../../streams/mblk/alloc.ts'
import { type Arena, HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import { copyBytes } from '../../streams/mblk/copy.ts'
import type { UniqueMblk } from '../../streams/mblk/mblk.ts'
import { HOP_LIMIT_DEFAULT } from '../ip/ip.ts'
import { emitIcmp, ICMP4_UNREACHABLE, ICMP6_UNREACHABLE, setIcmpChecksum } from '../wire/icmp.ts'
import { addressSum4, emitIpv4 } from '../wire/ipv4.ts'
import { addressSum6, emitIpv6, putIpv6Destination, putIpv6Source } from '../wire/ipv6.ts'
import { emitTcp } from '../wire/tcp.ts'
import { F_PACKET_TYPE, F_SOURCE, TO_HOST } from './fields.ts'
import type { FilteredPacket } from './packet.ts'
import type { Rejection } from './rules/rule-set.ts'
import { isIcmpError } from './tracker.ts'

/** Bytes behind the IP headers that an ICMP error quotes: enough for any transport, too few to amplify a flood. */
const QUOTED_BYTES = 64

/** Highest type of ICMP that is known to be no error. */
const ICMP4_TYPE_MAX = 18

/** RFC 1122 §3.2.2, RFC 4443 §2.4 e and RFC 9293 §3.5.2: errors and packets for many get no answer, a reset no reset. */
export function canSendReject(packet: FilteredPacket, fields: Int32Array, rejection: Rejection): boolean {
  const { source } = packet
  if (fields[F_PACKET_TYPE] !== TO_HOST || (packet.isIcmp && isIcmpError(packet))) return false
  if (rejection === 'reset' && (packet.bytes[packet.transport + TCP_FLAGS]! & RST) !== 0) return false
  if (packet.family === 4 && packet.isIcmp && packet.ports >>> 24 > ICMP4_TYPE_MAX) return false
  if (packet.family === 4)
    return !(isMulticastV4(source) || isThisNetworkV4(source) || source === LIMITED_BROADCAST)
  const first = fields[F_SOURCE]!
  return !isMulticastV6(first) && (first | fields[F_SOURCE + 1]! | fields[F_SOURCE + 2]! | source) !== 0
}

/**
 * @param from - holds the four words of the answer's source address, at `fromAt`
 * @returns an IP packet for the sender of `packet`; null when no block is left
 */
export function makeRejectReply(
  arena: Arena,
  packet: FilteredPacket,
  rejection: Rejection,
  from: ArrayLike<number>,
  fromAt: number,
): UniqueMblk | null {
  const isV4 = packet.family === 4
  const quoted = Math.min(packet.size, packet.end - packet.at, packet.transport - packet.at + QUOTED_BYTES)
  const length = rejection === 'reset' ? TCP_HEADER_SIZE : ICMP_HEADER_SIZE + quoted
  const headerBytes = isV4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE
  const mp = allocb(arena, headerBytes + length, HEADROOM_BYTES)
  if (mp === null) return null
  const { bytes } = mp.dblk
  const { rptr } = mp
  const at = rptr + headerBytes
  mp.wptr = at + length
  const protocol = rejection === 'reset' ? IPPROTO_TCP : isV4 ? IPPROTO_ICMP : IPPROTO_ICMPV6
  const own = from[fromAt + 3]!
  if (isV4)
    emitIpv4(
      bytes,
      rptr,
      0,
      headerBytes + length,
      0,
      IPV4_DF,
      HOP_LIMIT_DEFAULT,
      protocol,
      own,
      packet.source,
    )
  else {
    emitIpv6(bytes, rptr, 0, length, protocol, HOP_LIMIT_DEFAULT)
    putIpv6Source(bytes, rptr, from[fromAt]!, from[fromAt + 1]!, from[fromAt + 2]!, own)
    putIpv6Destination(
      bytes,
      rptr,
      packet.sourceWord(0),
      packet.sourceWord(1),
      packet.sourceWord(2),
      packet.source,
    )
  }
  const pseudo = fold((isV4 ? addressSum4(own, packet.source) : addressSum6(bytes, rptr)) + protocol + length)
  if (rejection === 'reset') {
    emitReset(bytes, at, packet)
    putU16(bytes, at + TCP_CSUM_OFFSET, ~fold(sumBytes(bytes, at, mp.wptr, pseudo)))
    return mp
  }
  emitIcmp(
    bytes,
    at,
    isV4 ? ICMP4_UNREACHABLE : ICMP6_UNREACHABLE,
    isV4 ? rejection.code4 : rejection.code6,
    0,
  )
  copyBytes(arena, 'stack', bytes, at + ICMP_HEADER_SIZE, packet.bytes, packet.at, quoted)
  setIcmpChecksum(bytes, at, ~fold(sumBytes(bytes, at, mp.wptr, isV4 ? 0 : pseudo)))
  return mp
}

/** RFC 9293 §3.10.7.1. */
function emitReset(
  into: Uint8Array,
  at: number,
  { bytes, transport, ports, size, at: start }: FilteredPacket,
): void {
  const flags = bytes[transport + TCP_FLAGS]!
  const data = size - (transport - start) - ((bytes[transport + TCP_DATA_OFFSET]! >> 4) << 2)
  const next = (i32(bytes, transport + TCP_SEQUENCE) + data + ((flags & SYN) >> 1) + (flags & FIN)) | 0
  const isAck = (flags & ACK) !== 0
  const sequence = isAck ? i32(bytes, transport + TCP_SEQUENCE + 4) : 0
  emitTcp(
    into,
    at,
    ports & 0xffff,
    ports >>> 16,
    sequence,
    isAck ? 0 : next,
    TCP_HEADER_SIZE,
    isAck ? RST : RST | ACK,
    0,
  )
}
