/**
 * IPv6 zones (RFC 4007): `fe80::1` is a different host on every link, so the text form also names the link,
 * `fe80::1%eth0`. Inside the stack the zone is a number in the second word of the address, which is always zero on the
 * wire (RFC 4291 §2.5.6). Code that compares, hashes or stores four words thus distinguishes links, and no table needs
 * an extra field; BSD's KAME stack did the same. The number is derived from the link's name alone, so that two
 * processes agree on it.
 */

import { BoundedMap } from '../bounded-map.ts'
import { i32, u16 } from '../bytes.ts'
import type { ReadonlyBytes } from '../checksum.ts'
import { sharedValue } from '../shared-table.ts'
import { IPV6_DESTINATION, IPV6_SOURCE } from '../wire.ts'

/** fe80::/32: the first word of every link-local address that a host may have. */
export const LINK_LOCAL_WORD = 0xfe800000 | 0
/** ff02::/32 and ff01::/32: link-local and interface-local multicast groups. */
const LINK_GROUP_WORD = 0xff020000 | 0
const INTERFACE_GROUP_WORD = 0xff010000 | 0

/**
 * Maximum number of zone names (parsed from text or reported by the kernel) kept for printing. The oldest is dropped
 * first.
 */
export const ZONE_NAMES_MAX = 4_096
const NAME = /^[^\s/%]{1,15}$/

/**
 * Link names in this process by zone number, each with a count of the links that use it. A protocol may come from
 * another copy of Putnext than the node's, so all copies share them.
 */
const linkZones = sharedValue(
  'linkedZones',
  () => new Map<number, { readonly name: string; count: number }>(),
)
const parsedZoneNames = new BoundedMap<number, string>(ZONE_NAMES_MAX)

/** Whether an address that begins with this word is valid on one link only, and has room for its zone. */
export function hasZone(w0: number): boolean {
  return w0 === LINK_LOCAL_WORD || w0 === LINK_GROUP_WORD || w0 === INTERFACE_GROUP_WORD
}

/** The zone number for a link name: its FNV-1a hash, never 0. */
export function zoneNumber(name: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193)
  return hash | 0 || 1
}

/** The zone number for a name parsed from text. @returns 0 if it is not a valid link name */
export function readZone(name: string): number {
  if (!NAME.test(name)) return 0
  const number = zoneNumber(name)
  if (linkZones.has(number)) return number
  parsedZoneNames.setNewest(number, name)
  return number
}

/** Registers a link's name for as long as the link exists. @returns the link's zone number */
export function linkZone(name: string): number {
  const number = zoneNumber(name)
  const known = linkZones.get(number)
  if (known === undefined) linkZones.set(number, { name, count: 1 })
  else known.count++
  return number
}

/** Called when a link is removed. Addresses that still have its zone remain printable. */
export function unlinkZone(number: number): void {
  const known = linkZones.get(number)
  if (known === undefined || --known.count > 0) return
  linkZones.delete(number)
  readZone(known.name)
}

/** Names of all links in this process. Another process needs them to print their zones. */
export function linkNames(): string[] {
  return [...linkZones.values()].map(({ name }) => name)
}

/** The name of a zone number; null if it is unknown. */
export function zoneName(number: number): string | null {
  return linkZones.get(number)?.name ?? parsedZoneNames.get(number) ?? null
}

/**
 * The amount that the zones of two addresses add to a sum over their words. Checksums must exclude this amount.
 * @param at - index of the first address
 */
export function zoneSum(words: Int32Array, at: number, other: number): number {
  return (
    (words[at] === LINK_LOCAL_WORD ? sumHalves(words[at + 1]!) : 0) +
    (words[other] === LINK_LOCAL_WORD ? sumHalves(words[other + 1]!) : 0)
  )
}

const sumHalves = (word: number): number => (word >>> 16) + (word & 0xffff)

/**
 * The contribution of a header's two addresses to a checksum; below 2^20. Zones, which appear only on loopback, add
 * nothing.
 */
export function addressSum6(bytes: ReadonlyBytes, at: number): number {
  return addressSum(bytes, at + IPV6_SOURCE) + addressSum(bytes, at + IPV6_DESTINATION)
}

function addressSum(bytes: ReadonlyBytes, at: number): number {
  const rest = i32(bytes, at) === LINK_LOCAL_WORD ? at + 8 : at + 4
  let sum = u16(bytes, at) + u16(bytes, at + 2)
  for (let i = rest; i < at + 16; i += 2) sum += u16(bytes, i)
  return sum
}
