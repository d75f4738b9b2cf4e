/**
 * Walks the IPv6 extension header chain, with bounds (RFC 8200 §4). See §4.2 for unknown options.
 *
 * A hop-by-hop header must come first. A routing header of type 0 is ignored if no segments are left, and otherwise
 * gets Parameter Problem.
 */

import { u16 } from '../../../base/bytes.ts'
import type { ReadonlyBytes } from '../../../base/checksum.ts'
import {
  FRAGMENT_HEADER_SIZE,
  FRAGMENT_OFFSET_MASK,
  IPV6_HEADER_SIZE,
  IPV6_NEXT_HEADER,
  NH_DESTINATION,
  NH_FRAGMENT,
  NH_HOP_BY_HOP,
  NH_ROUTING,
} from '../../../base/wire.ts'
import { ERROR_NEXT_HEADER, ERROR_OPTION, ERROR_PARAMETER } from '../../../transport/path-errors.ts'
import type { IpCounter } from '../counters.ts'

/** Most extension headers in one packet; legitimate packets have at most four. */
export const HEADERS_MAX = 8
/** Maximum total size of the extension headers, in bytes. */
export const HEADERS_BYTES_MAX = 512

const HEADER_LENGTH = 1
const ROUTING_TYPE = 2
const SEGMENTS_LEFT = 3
const OPTION_PAD1 = 0
const OPTION_PADN = 1
const OPTION_ROUTER_ALERT = 5

/** The result of a header walk. One instance is reused for all packets. */
export class HeaderWalk {
  /** Type of the header at which the walk stopped: the transport, a fragment header, or none. */
  nextHeader = 0
  /** Offset of that header from the IPv6 header, in bytes. */
  offset = 0
  /** Offset of the Next Header byte that holds `nextHeader`. */
  nextHeaderAt = 0
  /** `ERROR_*` to report to the sender, 0 for none; {@link pointer} goes with it. */
  error = 0
  pointer = 0
}

/**
 * Walks over hop-by-hop options, routing headers and destination options.
 * @param at - offset of the IPv6 header
 * @param end - end of the contiguous bytes or of the packet
 * @param hopByHopOnly - the packet is being forwarded, so the other headers must not be processed
 * @param toMulticast - the destination is multicast, which suppresses some errors
 * @param walk - receives the result
 * @returns the drop reason, or null
 */
export function walkHeaders(
  bytes: ReadonlyBytes,
  at: number,
  end: number,
  hopByHopOnly: boolean,
  toMulticast: boolean,
  walk: HeaderWalk,
): IpCounter | null {
  let offset = IPV6_HEADER_SIZE
  let nextHeaderAt = IPV6_NEXT_HEADER
  walk.error = 0
  for (let count = 0; ; count++) {
    const next = bytes[at + nextHeaderAt]!
    walk.nextHeader = next
    walk.offset = offset
    walk.nextHeaderAt = nextHeaderAt
    if (next !== NH_HOP_BY_HOP && (hopByHopOnly || (next !== NH_ROUTING && next !== NH_DESTINATION)))
      return null
    if (next === NH_HOP_BY_HOP && offset !== IPV6_HEADER_SIZE) {
      return setWalkError(walk, ERROR_NEXT_HEADER, nextHeaderAt, 'ipv6-header-order')
    }
    if (at + offset + 8 > end) return 'ipv6-headers-truncated'
    const size = (bytes[at + offset + HEADER_LENGTH]! + 1) << 3
    if (count >= HEADERS_MAX || offset + size > IPV6_HEADER_SIZE + HEADERS_BYTES_MAX)
      return 'ipv6-headers-too-many'
    if (at + offset + size > end) return 'ipv6-headers-truncated'
    const drop =
      next === NH_ROUTING
        ? checkRouting(bytes, at, offset, walk)
        : checkOptions(bytes, at, offset, size, toMulticast, walk)
    if (drop !== null) return drop
    nextHeaderAt = offset
    offset += size
  }
}

function setWalkError(walk: HeaderWalk, error: number, pointer: number, counter: IpCounter): IpCounter {
  walk.error = error
  walk.pointer = pointer
  return counter
}

/** RFC 8200 §4.4 and RFC 5095: no routing type is supported. A header with no segments left is skipped. */
function checkRouting(bytes: ReadonlyBytes, at: number, offset: number, walk: HeaderWalk): IpCounter | null {
  if (bytes[at + offset + SEGMENTS_LEFT] === 0) return null
  return setWalkError(walk, ERROR_PARAMETER, offset + ROUTING_TYPE, 'ipv6-routing-header')
}

function checkOptions(
  bytes: ReadonlyBytes,
  at: number,
  offset: number,
  size: number,
  toMulticast: boolean,
  walk: HeaderWalk,
): IpCounter | null {
  const end = offset + size
  for (let i = offset + 2; i < end;) {
    const option = bytes[at + i]!
    if (option === OPTION_PAD1) {
      i++
      continue
    }
    if (i + 2 > end || i + 2 + bytes[at + i + 1]! > end) return 'ipv6-option-length'
    if (option !== OPTION_PADN && option !== OPTION_ROUTER_ALERT) {
      // RFC 8200 §4.2: the two top bits select the action for an unknown option.
      const action = option >> 6
      if (action === 1 || (action === 3 && toMulticast)) return 'ipv6-option-unknown'
      if (action !== 0) return setWalkError(walk, ERROR_OPTION, i, 'ipv6-option-unknown')
    }
    i += 2 + bytes[at + i + 1]!
  }
  return null
}

/**
 * Skips all extension headers, including a first fragment's, without validating them.
 * @param walk - receives the result
 * @returns false if the headers are truncated or the packet is a non-first fragment
 */
export function skipHeaders(bytes: ReadonlyBytes, at: number, end: number, walk: HeaderWalk): boolean {
  walk.nextHeaderAt = IPV6_NEXT_HEADER
  walk.offset = IPV6_HEADER_SIZE
  for (let count = 0; count <= HEADERS_MAX + 1; count++) {
    const next = bytes[at + walk.nextHeaderAt]!
    const start = at + walk.offset
    walk.nextHeader = next
    if (next !== NH_HOP_BY_HOP && next !== NH_ROUTING && next !== NH_DESTINATION && next !== NH_FRAGMENT)
      return true
    if (start + 8 > end) return false
    if (next === NH_FRAGMENT && (u16(bytes, start + 2) & FRAGMENT_OFFSET_MASK) !== 0) return false
    walk.nextHeaderAt = walk.offset
    walk.offset += next === NH_FRAGMENT ? FRAGMENT_HEADER_SIZE : (bytes[start + HEADER_LENGTH]! + 1) << 3
  }
  return false
}
