/**
 * Maps our errors (`transport/path-errors.ts`) to and from ICMP types and codes (RFC 792, RFC 1122 §3.2.2, RFC 1812
 * §5.2.7, RFC 4443 §3).
 */
import {
  ERROR_FILTERED,
  ERROR_HEADER_CHAIN,
  ERROR_HOP_LIMIT,
  ERROR_HOST_UNREACHABLE,
  ERROR_NET_UNREACHABLE,
  ERROR_NEXT_HEADER,
  ERROR_OPTION,
  ERROR_PARAMETER,
  ERROR_PORT_UNREACHABLE,
  ERROR_PROHIBITED,
  ERROR_PROTOCOL_UNREACHABLE,
  ERROR_REASSEMBLY_TIME,
  ERROR_SOURCE_ROUTE,
  ERROR_TOO_BIG,
} from '../../transport/path-errors.ts'
import {
  ICMP4_PARAMETER_PROBLEM,
  ICMP4_TIME_EXCEEDED,
  ICMP4_UNREACHABLE,
  ICMP6_PARAMETER_PROBLEM,
  ICMP6_TIME_EXCEEDED,
  ICMP6_TOO_BIG,
  ICMP6_UNREACHABLE,
} from '../wire/icmp.ts'

/** Codes of an ICMP Destination Unreachable, 0 to 15 (RFC 792, RFC 1122 §3.2.2.1, RFC 1812 §5.2.7.1). */
const UNREACHABLE4 = [
  ERROR_NET_UNREACHABLE,
  ERROR_HOST_UNREACHABLE,
  ERROR_PROTOCOL_UNREACHABLE,
  ERROR_PORT_UNREACHABLE,
  ERROR_TOO_BIG,
  ERROR_SOURCE_ROUTE,
  ERROR_NET_UNREACHABLE,
  ERROR_HOST_UNREACHABLE,
  ERROR_HOST_UNREACHABLE,
  ERROR_FILTERED,
  ERROR_FILTERED,
  ERROR_NET_UNREACHABLE,
  ERROR_HOST_UNREACHABLE,
  ERROR_FILTERED,
  ERROR_HOST_UNREACHABLE,
  ERROR_FILTERED,
]

/** Codes of an ICMPv6 Destination Unreachable, 0 to 6 (RFC 4443 §3.1). */
const UNREACHABLE6 = [
  ERROR_NET_UNREACHABLE,
  ERROR_PROHIBITED,
  ERROR_HOST_UNREACHABLE,
  ERROR_HOST_UNREACHABLE,
  ERROR_PORT_UNREACHABLE,
  ERROR_PROHIBITED,
  ERROR_NET_UNREACHABLE,
]

const PARAMETER6 = [ERROR_PARAMETER, ERROR_NEXT_HEADER, ERROR_OPTION, ERROR_HEADER_CHAIN]

/** The meaning of a received ICMP error; 0 for an undefined code. */
export function errorOfIcmp4(type: number, code: number): number {
  if (type === ICMP4_UNREACHABLE) return UNREACHABLE4[code] ?? 0
  if (type === ICMP4_TIME_EXCEEDED)
    return code === 0 ? ERROR_HOP_LIMIT : code === 1 ? ERROR_REASSEMBLY_TIME : 0
  if (type === ICMP4_PARAMETER_PROBLEM) return code <= 2 ? ERROR_PARAMETER : 0
  return 0
}

/** As {@link errorOfIcmp4}, for ICMPv6. */
export function errorOfIcmp6(type: number, code: number): number {
  if (type === ICMP6_UNREACHABLE) return UNREACHABLE6[code] ?? 0
  // RFC 4443 §3.2: the code of a Packet Too Big is ignored.
  if (type === ICMP6_TOO_BIG) return ERROR_TOO_BIG
  if (type === ICMP6_TIME_EXCEEDED)
    return code === 0 ? ERROR_HOP_LIMIT : code === 1 ? ERROR_REASSEMBLY_TIME : 0
  if (type === ICMP6_PARAMETER_PROBLEM) return PARAMETER6[code] ?? 0
  return 0
}

/** ICMP `type << 8 | code` for each of our errors. 0 if the address family has no equivalent. */
const WIRE4 = [
  0, 0x0300, 0x0301, 0x0302, 0x0303, 0x0304, 0x030d, 0x0b00, 0x0b01, 0x0c00, 0, 0, 0x0305, 0, 0x030d,
]
const WIRE6 = [
  0, 0x0100, 0x0103, 0x0401, 0x0104, 0x0200, 0x0101, 0x0300, 0x0301, 0x0400, 0x0401, 0x0402, 0, 0x0403,
  0x0101,
]

/** Type and code that report an error to a peer. @returns `type << 8 | code`, 0 if the family has no such error */
export function icmpOfError(family: number, code: number): number {
  return (family === 4 ? WIRE4[code] : WIRE6[code]) ?? 0
}
