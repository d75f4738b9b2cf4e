/**
 * Errors that ICMP, or IP itself, reports to a transport. Each is a small number, the same for both families, in the
 * `ERROR_CODE` word of a control block. This file gives their meaning for programs; `inet/icmp/errors.ts` gives their
 * ICMP types and codes.
 */
import type { ErrorCode } from '../base/errors.ts'

export const ERROR_NET_UNREACHABLE = 1
export const ERROR_HOST_UNREACHABLE = 2
export const ERROR_PROTOCOL_UNREACHABLE = 3
export const ERROR_PORT_UNREACHABLE = 4
/** The packet exceeds the path MTU, which is in `ERROR_MTU`. */
export const ERROR_TOO_BIG = 5
/** A router or firewall reported that the communication is administratively prohibited. */
export const ERROR_PROHIBITED = 6
/** The packet's TTL or hop limit ran out in transit. */
export const ERROR_HOP_LIMIT = 7
/** The destination did not receive all fragments of the datagram in time. */
export const ERROR_REASSEMBLY_TIME = 8
/** A header field was invalid. For a REJECT_REQ, the pointer is 0. */
export const ERROR_PARAMETER = 9
/** IPv6: a next header that is not known. */
export const ERROR_NEXT_HEADER = 10
/** IPv6: an option that is not known. */
export const ERROR_OPTION = 11
export const ERROR_SOURCE_ROUTE = 12
/** IPv6: a first fragment without all its headers (RFC 7112). */
export const ERROR_HEADER_CHAIN = 13
/** IPv4's form of {@link ERROR_PROHIBITED}. Linux reports it to programs as an unreachable host. */
export const ERROR_FILTERED = 14

/** Codes from here on are IP's local refusals of a request, and never appear on the wire. */
export const ERROR_SOURCE_NOT_OURS = 32
/** The destination is a broadcast address, but `UD_BROADCAST` is not set. */
export const ERROR_BROADCAST = 33
/** The destination is a multicast address. */
export const ERROR_MULTICAST = 34
/** The local stack had no free memory for the packet. */
export const ERROR_NO_BUFFERS = 35
/** The request is malformed. */
export const ERROR_MALFORMED = 36
/** The destination is a link-local address whose zone is not a link of this stack. */
export const ERROR_ZONE = 37
/** A user's protocol threw while it wrote the header. */
export const ERROR_MODULE_FAULT = 38

interface PathErrorInfo {
  readonly error: ErrorCode
  readonly text: string
  /** Whether this is a hard error, so that retrying is pointless (RFC 1122 §4.2.3.9). */
  readonly hard: boolean
}

const PATH_ERRORS: Readonly<Record<number, PathErrorInfo>> = {
  [ERROR_NET_UNREACHABLE]: { error: 'ERR_NETWORK_UNREACHABLE', text: 'no route to the network', hard: false },
  [ERROR_HOST_UNREACHABLE]: {
    error: 'ERR_HOST_UNREACHABLE',
    text: 'the host cannot be reached',
    hard: false,
  },
  [ERROR_PROTOCOL_UNREACHABLE]: {
    error: 'ERR_NOT_SUPPORTED',
    text: 'the host does not speak the protocol',
    hard: true,
  },
  [ERROR_PORT_UNREACHABLE]: { error: 'ERR_CONN_REFUSED', text: 'nothing listens on the port', hard: true },
  [ERROR_TOO_BIG]: { error: 'ERR_FRAGMENT_NEEDED', text: 'larger than the path takes', hard: false },
  [ERROR_PROHIBITED]: { error: 'ERR_ACCESS', text: 'a filter on the way forbids it', hard: false },
  [ERROR_HOP_LIMIT]: { error: 'ERR_HOST_UNREACHABLE', text: 'too many hops', hard: false },
  [ERROR_REASSEMBLY_TIME]: { error: 'ERR_HOST_UNREACHABLE', text: 'a fragment was lost', hard: false },
  [ERROR_PARAMETER]: { error: 'ERR_PROTOCOL', text: 'the host refused a header field', hard: false },
  [ERROR_NEXT_HEADER]: { error: 'ERR_NOT_SUPPORTED', text: 'the host does not know the header', hard: true },
  [ERROR_OPTION]: { error: 'ERR_NOT_SUPPORTED', text: 'the host does not know the option', hard: false },
  [ERROR_SOURCE_ROUTE]: { error: 'ERR_NOT_SUPPORTED', text: 'the source route failed', hard: false },
  [ERROR_HEADER_CHAIN]: { error: 'ERR_PROTOCOL', text: 'the first fragment lacked headers', hard: false },
  [ERROR_FILTERED]: { error: 'ERR_HOST_UNREACHABLE', text: 'a filter on the way forbids it', hard: false },
  [ERROR_SOURCE_NOT_OURS]: {
    error: 'ERR_ADDR_NOT_AVAILABLE',
    text: 'the source address does not belong to this stack',
    hard: false,
  },
  [ERROR_BROADCAST]: { error: 'ERR_ACCESS', text: 'broadcast was not allowed on this endpoint', hard: false },
  [ERROR_MULTICAST]: {
    error: 'ERR_NOT_SUPPORTED',
    text: 'only datagrams of UDP go to multicast groups',
    hard: false,
  },
  [ERROR_NO_BUFFERS]: { error: 'ERR_NO_BUFFERS', text: 'no block left', hard: false },
  [ERROR_MALFORMED]: { error: 'ERR_BAD_ARGUMENT', text: 'the request is invalid', hard: false },
  [ERROR_MODULE_FAULT]: { error: 'ERR_MODULE_FAULT', text: 'the protocol has failed', hard: false },
  [ERROR_ZONE]: { error: 'ERR_BAD_ADDRESS', text: 'this stack has no link of that name', hard: false },
}

const UNKNOWN: PathErrorInfo = { error: 'ERR_PROTOCOL', text: 'an error of an unknown kind', hard: false }

/** The meaning of an `ERROR_CODE` word, for programs and users. */
export function describePathError(code: number): PathErrorInfo {
  return PATH_ERRORS[code] ?? UNKNOWN
}
