/** The header of an ICMP message in the other IP version: RFC 7915 §4.2 and §5.2. */
import * as wire from '../base/wire.ts'
import * as icmp from '../inet/wire/icmp.ts'
import type { PacketCursor } from './reader.ts'

const NONE = -1
const GROWTH = wire.IPV6_HEADER_SIZE - wire.IPV4_HEADER_SIZE
const [PROTOCOL_UNREACHABLE, FRAGMENTATION_NEEDED] = [2, 4]
const UNKNOWN_NEXT_HEADER = 1

/** The new codes of "destination unreachable", by the old ones. */
const UNREACHABLE_TO_6 = [0, 0, NONE, 4, NONE, 0, 0, 0, 0, 1, 1, 0, 0, 1, NONE, 1]
const UNREACHABLE_TO_4 = [1, 10, 1, 1, 3]
/** The new pointers of "parameter problem", by the old ones (figures 3 and 6). */
const POINTER_TO_6 = [0, 1, 4, 4, NONE, NONE, NONE, NONE, 7, 6, NONE, NONE, 8, 8, 8, 8, 24, 24, 24, 24]
const POINTER_TO_4 = [0, 1, NONE, NONE, 2, 2, 9, 8, ...Array(16).fill(12), ...Array(16).fill(16)]
/** RFC 1191 §7: the likely MTUs, for a router that reports none. */
const PLATEAUS = [32_000, 17_914, 8_166, 4_352, 2_002, 1_492]

function emit(out: Uint8Array, at: number, type: number, code: number | undefined, word: number): boolean {
  if (code === undefined || code === NONE) return false
  icmp.emitIcmp(out, at, type, code, word)
  return true
}

function mtuFor6(p: PacketCursor, word: number): number {
  const quoted = p.quoted!
  const mtu = word & 0xffff || (PLATEAUS.find(plateau => plateau < quoted.end - quoted.networkAt) ?? 0)
  return Math.max(wire.IPV6_MTU_MIN, mtu + GROWTH)
}

function emitError6(p: PacketCursor, out: Uint8Array, at: number, word: number): boolean {
  const { icmpType: type, icmpCode: code } = p
  if (type === icmp.ICMP4_TIME_EXCEEDED) return emit(out, at, icmp.ICMP6_TIME_EXCEEDED, code, 0)
  if (type === icmp.ICMP4_PARAMETER_PROBLEM) {
    const pointer = POINTER_TO_6[word >>> 24] ?? NONE
    return (
      (code === 0 || code === 2) &&
      pointer !== NONE &&
      emit(out, at, icmp.ICMP6_PARAMETER_PROBLEM, 0, pointer)
    )
  }
  if (type !== icmp.ICMP4_UNREACHABLE) return false
  if (code === FRAGMENTATION_NEEDED) return emit(out, at, icmp.ICMP6_TOO_BIG, 0, mtuFor6(p, word))
  if (code === PROTOCOL_UNREACHABLE)
    return emit(out, at, icmp.ICMP6_PARAMETER_PROBLEM, UNKNOWN_NEXT_HEADER, wire.IPV6_NEXT_HEADER)
  return emit(out, at, icmp.ICMP6_UNREACHABLE, UNREACHABLE_TO_6[code], 0)
}

function emitError4(p: PacketCursor, out: Uint8Array, at: number, word: number): boolean {
  const { icmpType: type, icmpCode: code } = p
  if (type === icmp.ICMP6_TIME_EXCEEDED) return emit(out, at, icmp.ICMP4_TIME_EXCEEDED, code, 0)
  if (type === icmp.ICMP6_UNREACHABLE) return emit(out, at, icmp.ICMP4_UNREACHABLE, UNREACHABLE_TO_4[code], 0)
  if (type === icmp.ICMP6_TOO_BIG) {
    const growth = GROWTH + (p.quoted!.isFragment ? wire.FRAGMENT_HEADER_SIZE : 0)
    const mtu = Math.min(0xffff, Math.max(wire.IPV6_MTU_MIN, word >>> 0) - growth)
    return emit(out, at, icmp.ICMP4_UNREACHABLE, FRAGMENTATION_NEEDED, mtu)
  }
  if (type !== icmp.ICMP6_PARAMETER_PROBLEM) return false
  if (code === UNKNOWN_NEXT_HEADER) return emit(out, at, icmp.ICMP4_UNREACHABLE, PROTOCOL_UNREACHABLE, 0)
  const pointer = POINTER_TO_4[word] ?? NONE
  return code === 0 && pointer !== NONE && emit(out, at, icmp.ICMP4_PARAMETER_PROBLEM, 0, pointer << 24)
}

/** Writes the translated header, without a checksum. @returns false if the other version has no such message */
export function emitTranslatedIcmp(p: PacketCursor, out: Uint8Array, at: number): boolean {
  const { icmpType: type, icmpCode: code } = p
  const word = p.i32(p.transportAt + icmp.ICMP_IDENTIFIER)
  if (p.family === 4) {
    if (type === icmp.ICMP4_ECHO_REQUEST) return emit(out, at, icmp.ICMP6_ECHO_REQUEST, code, word)
    if (type === icmp.ICMP4_ECHO_REPLY) return emit(out, at, icmp.ICMP6_ECHO_REPLY, code, word)
    return p.quoted !== null && emitError6(p, out, at, word)
  }
  if (type === icmp.ICMP6_ECHO_REQUEST) return emit(out, at, icmp.ICMP4_ECHO_REQUEST, code, word)
  if (type === icmp.ICMP6_ECHO_REPLY) return emit(out, at, icmp.ICMP4_ECHO_REPLY, code, word)
  return p.quoted !== null && emitError4(p, out, at, word)
}

/** Offset of the end of an error's quote. Extensions (RFC 4884) may follow it. */
export function quoteEnd(p: PacketCursor): number {
  const hasLength =
    p.family === 4 || p.icmpType === icmp.ICMP6_UNREACHABLE || p.icmpType === icmp.ICMP6_TIME_EXCEEDED
  const stated = !hasLength ? 0 : p.family === 4 ? 4 * p.u8(p.transportAt + 5) : 8 * p.u8(p.transportAt + 4)
  // An original datagram that extensions follow has at least 128 bytes.
  return stated < 128 ? p.end : Math.min(p.end, p.payloadAt + stated)
}
