/** The IPv4 header: RFC 791 §3.1. `at` is always the index of the header's first byte. */

import { i32, putI32, putU16, u16, viewOf } from '../../base/bytes.ts'
import { fold, type ReadonlyBytes, updateChecksum } from '../../base/checksum.ts'
import {
  IPV4_CHECKSUM,
  IPV4_DESTINATION,
  IPV4_FRAGMENT,
  IPV4_HEADER_SIZE,
  IPV4_IDENTIFICATION,
  IPV4_PROTOCOL,
  IPV4_SOURCE,
  IPV4_TOTAL_LENGTH,
  IPV4_TYPE_OF_SERVICE,
} from '../../base/wire.ts'

export const TIME_TO_LIVE = 8
export const IPV4_HEADER_SIZE_MAX = 60

export type Ipv4Drop =
  'ipv4-truncated' | 'ipv4-version' | 'ipv4-header-length' | 'ipv4-total-length' | 'ipv4-checksum'

/**
 * Validates a packet's IPv4 header (RFC 791, RFC 1122 §3.2.1).
 * @param contiguous - number of contiguous bytes starting at `at`
 * @param size - bytes of the whole packet, padding included
 */
export function checkIpv4(
  bytes: ReadonlyBytes,
  at: number,
  contiguous: number,
  size: number,
): Ipv4Drop | null {
  if (contiguous < IPV4_HEADER_SIZE) return 'ipv4-truncated'
  const first = bytes[at]!
  if (first !== 0x45) {
    if (first >> 4 !== 4) return 'ipv4-version'
    if ((first & 0x0f) < 5 || (first & 0x0f) << 2 > contiguous) return 'ipv4-header-length'
  }
  const headerSize = (first & 0x0f) << 2
  const view = viewOf(bytes)
  const total = view.getUint16(at + IPV4_TOTAL_LENGTH)
  if (total < headerSize || total > size) return 'ipv4-total-length'
  if (fold(headerSum(view, at, headerSize)) !== 0xffff) return 'ipv4-checksum'
  return null
}

function headerSum(view: DataView, at: number, headerSize: number): number {
  let sum = 0
  for (let i = at; i < at + headerSize; i += 4) sum += view.getUint16(i) + view.getUint16(i + 2)
  return sum
}

export const ipv4HeaderBytes = (bytes: ReadonlyBytes, at: number): number => (bytes[at]! & 0x0f) << 2
export const ipv4TypeOfService = (bytes: ReadonlyBytes, at: number): number =>
  bytes[at + IPV4_TYPE_OF_SERVICE]!
export const ipv4TotalLength = (bytes: ReadonlyBytes, at: number): number =>
  u16(bytes, at + IPV4_TOTAL_LENGTH)
export const ipv4Id = (bytes: ReadonlyBytes, at: number): number => u16(bytes, at + IPV4_IDENTIFICATION)
/** Flags and offset; the offset counts 8-byte units. */
export const ipv4FragmentField = (bytes: ReadonlyBytes, at: number): number => u16(bytes, at + IPV4_FRAGMENT)
export const ipv4TimeToLive = (bytes: ReadonlyBytes, at: number): number => bytes[at + TIME_TO_LIVE]!
export const ipv4Protocol = (bytes: ReadonlyBytes, at: number): number => bytes[at + IPV4_PROTOCOL]!
export const ipv4Source = (bytes: ReadonlyBytes, at: number): number => i32(bytes, at + IPV4_SOURCE)
export const ipv4Destination = (bytes: ReadonlyBytes, at: number): number => i32(bytes, at + IPV4_DESTINATION)

/**
 * Writes a header without options, checksum included.
 * @param total - bytes of the packet
 * @param fragment - flags and offset
 */
export function emitIpv4(
  bytes: Uint8Array,
  at: number,
  typeOfService: number,
  total: number,
  id: number,
  fragment: number,
  timeToLive: number,
  protocol: number,
  source: number,
  destination: number,
): void {
  const service = 0x4500 | typeOfService
  const ttlAndProtocol = (timeToLive << 8) | protocol
  const sum = service + total + id + fragment + ttlAndProtocol + addressSum4(source, destination)
  const view = viewOf(bytes)
  view.setInt32(at, (service << 16) | (total & 0xffff))
  view.setInt32(at + IPV4_IDENTIFICATION, (id << 16) | fragment)
  view.setInt32(at + TIME_TO_LIVE, (ttlAndProtocol << 16) | (fold(sum) ^ 0xffff))
  view.setInt32(at + IPV4_SOURCE, source)
  view.setInt32(at + IPV4_DESTINATION, destination)
}

/** Size in bytes of a header with the Router Alert option. */
export const IPV4_ALERT_HEADER_SIZE = IPV4_HEADER_SIZE + 4
const ROUTER_ALERT = 0x94040000 | 0

/**
 * Adds the Router Alert option (RFC 2113) to a header from {@link emitIpv4}, whose total length must already include
 * it.
 */
export function emitIpv4RouterAlert(bytes: Uint8Array, at: number): void {
  bytes[at] = 0x46
  putI32(bytes, at + IPV4_HEADER_SIZE, ROUTER_ALERT)
  putU16(bytes, at + IPV4_CHECKSUM, 0)
  putU16(bytes, at + IPV4_CHECKSUM, ~fold(headerSum(viewOf(bytes), at, IPV4_ALERT_HEADER_SIZE)))
}

/** The contribution of two addresses to a checksum; below 2^18. */
export function addressSum4(source: number, destination: number): number {
  return (source >>> 16) + (source & 0xffff) + (destination >>> 16) + (destination & 0xffff)
}

/** Decrements the TTL and updates the checksum (RFC 1624). */
export function decrementTimeToLive(bytes: Uint8Array, at: number): void {
  const before = u16(bytes, at + TIME_TO_LIVE)
  const after = before - 0x100
  putU16(bytes, at + TIME_TO_LIVE, after)
  putU16(bytes, at + IPV4_CHECKSUM, updateChecksum(u16(bytes, at + IPV4_CHECKSUM), before, after))
}
