/** ICMP and ICMPv6 messages: RFC 792, RFC 1191 §4, RFC 4443. `at` is the index of the message's first byte. */

import { i32, putI32, putU16, u16 } from '../../base/bytes.ts'
import type { ReadonlyBytes } from '../../base/checksum.ts'

export const ICMP_TYPE = 0
export const ICMP_CODE = 1
export const ICMP_CHECKSUM = 2
export const ICMP_IDENTIFIER = 4
export const ICMP_SEQUENCE = 6
/** The second word: unused, a pointer, or an MTU. */
const REST = 4

export const ICMP4_ECHO_REPLY = 0
export const ICMP4_UNREACHABLE = 3
export const ICMP4_SOURCE_QUENCH = 4
export const ICMP4_REDIRECT = 5
export const ICMP4_ECHO_REQUEST = 8
export const ICMP4_ROUTER_ADVERTISEMENT = 9
export const ICMP4_ROUTER_SOLICITATION = 10
export const ICMP4_TIME_EXCEEDED = 11
export const ICMP4_PARAMETER_PROBLEM = 12
export const ICMP4_TIMESTAMP = 13
export const ICMP4_TIMESTAMP_REPLY = 14
export const ICMP4_ADDRESS_MASK = 17
export const ICMP4_ADDRESS_MASK_REPLY = 18

export const ICMP6_UNREACHABLE = 1
export const ICMP6_TOO_BIG = 2
export const ICMP6_TIME_EXCEEDED = 3
export const ICMP6_PARAMETER_PROBLEM = 4
export const ICMP6_ECHO_REQUEST = 128
export const ICMP6_ECHO_REPLY = 129
export const ICMP6_MLD_QUERY = 130
export const ICMP6_MLD_REPORT = 131
export const ICMP6_MLD_DONE = 132
export const ICMP6_ROUTER_SOLICITATION = 133
export const ICMP6_REDIRECT = 137
export const ICMP6_MLD2_REPORT = 143

export const icmpType = (bytes: ReadonlyBytes, at: number): number => bytes[at + ICMP_TYPE]!
export const icmpCode = (bytes: ReadonlyBytes, at: number): number => bytes[at + ICMP_CODE]!
export const icmpChecksum = (bytes: ReadonlyBytes, at: number): number => u16(bytes, at + ICMP_CHECKSUM)
/** The identifier of an echo. */
export const icmpIdentifier = (bytes: ReadonlyBytes, at: number): number => u16(bytes, at + ICMP_IDENTIFIER)
/** The sequence number of an echo. */
export const icmpSequence = (bytes: ReadonlyBytes, at: number): number => u16(bytes, at + ICMP_SEQUENCE)
/** The next-hop MTU in a "fragmentation needed" message (RFC 1191). */
export const icmp4NextHopMtu = (bytes: ReadonlyBytes, at: number): number => u16(bytes, at + ICMP_SEQUENCE)
/** The MTU in a Packet Too Big message (RFC 4443 §3.2), clamped from 32 unsigned bits to 31. */
export const icmp6Mtu = (bytes: ReadonlyBytes, at: number): number => {
  const mtu = i32(bytes, at + REST)
  return mtu < 0 ? 0x7fffffff : mtu
}

export const setIcmpChecksum = (bytes: Uint8Array, at: number, checksum: number): void =>
  putU16(bytes, at + ICMP_CHECKSUM, checksum)

export const setIcmpType = (bytes: Uint8Array, at: number, type: number): void => {
  bytes[at + ICMP_TYPE] = type
}

/** Writes the first 8 bytes, checksum 0. @param rest - the second word */
export function emitIcmp(bytes: Uint8Array, at: number, type: number, code: number, rest: number): void {
  bytes[at + ICMP_TYPE] = type
  bytes[at + ICMP_CODE] = code
  putU16(bytes, at + ICMP_CHECKSUM, 0)
  putI32(bytes, at + REST, rest)
}

/** Whether an ICMP type is an error (RFC 792, RFC 1122 §3.2.2). */
export function isIcmp4Error(type: number): boolean {
  return (
    type === ICMP4_UNREACHABLE ||
    type === ICMP4_TIME_EXCEEDED ||
    type === ICMP4_PARAMETER_PROBLEM ||
    type === ICMP4_SOURCE_QUENCH ||
    type === ICMP4_REDIRECT
  )
}

/**
 * Whether an ICMPv6 type must not be answered with an error: errors (below 128, RFC 4443 §2.1) and redirects (§2.4
 * e.2).
 */
export function isIcmp6Error(type: number): boolean {
  return type < 128 || type === ICMP6_REDIRECT
}
