/**
 * Source address selection by RFC 6724 §5, rules 1 (same address), 2 (scope), 3 (deprecation), 5 (outgoing
 * interface), 5.5 (prefix of the next hop), 6 (label) and 8 (longest matching prefix). IPv4 uses the same rules. Ties go
 * by configuration order. It does not allocate, because a flood from forged addresses triggers a selection per
 * packet.
 */
import {
  type AddressWords,
  type Family,
  type IpAddress,
  isLinkLocalV4,
  isLinkLocalV6,
  isLoopbackV4,
  isLoopbackV6,
  isMapped,
  isMulticastV6,
  type Prefix,
  sameWords,
} from '../../../base/address/address.ts'
import type { AddressTable, OwnAddress } from '../addresses/addresses.ts'
import type { AdvertisedSettings, IpInterface } from '../addresses/interfaces.ts'

const SCOPE_HOST = 1
const SCOPE_LINK = 2
const SCOPE_GLOBAL = 14

function scopeOf(family: Family, words: AddressWords): number {
  if (family === 4) {
    if (isLoopbackV4(words[3])) return SCOPE_HOST
    return isLinkLocalV4(words[3]) ? SCOPE_LINK : SCOPE_GLOBAL
  }
  if (isLoopbackV6(words[0], words[1], words[2], words[3])) return SCOPE_HOST
  // RFC 4291 §2.7: a multicast address encodes its scope with the same numbers.
  if (isMulticastV6(words[0])) return (words[0] >>> 16) & 0x0f
  return isLinkLocalV6(words[0]) ? SCOPE_LINK : SCOPE_GLOBAL
}

/** RFC 6724 §2.1, the default policy table's labels. */
function labelOf(family: Family, words: AddressWords): number {
  const w0 = words[0]
  if (family === 4) return 4
  if ((w0 | words[1] | words[2]) === 0) return words[3] === 1 ? 0 : 3
  if (w0 >>> 16 === 0x2002) return 2
  if (w0 === 0x20010000) return 5
  if (w0 >>> 25 === 0xfc >>> 1) return 13
  if (w0 >>> 22 === 0xfec0 >>> 6) return 11
  if (w0 >>> 16 === 0x3ffe) return 12
  return 1
}

/** How many leading bits two addresses share, at most the prefix length of the source (RFC 6724 §2.2). */
function commonPrefix({ address, length }: Prefix, destination: AddressWords): number {
  let bits = 0
  for (let i = address.family === 4 ? 3 : 0; i < 4; i++) {
    const same = Math.clz32(address.words[i]! ^ destination[i]!)
    bits += same
    if (same < 32) break
  }
  return Math.min(bits, length)
}

/**
 * @param candidates - all addresses of the stack
 * @param out - the outgoing interface
 * @param gateway - the route's gateway, if it has one
 * @returns null if no address of that family is usable
 */
export function selectSource(
  candidates: readonly OwnAddress[],
  family: Family,
  destination: AddressWords,
  out: IpInterface,
  gateway: AddressWords | null = null,
): OwnAddress | null {
  let best: OwnAddress | null = null
  for (const candidate of candidates) {
    const { address } = candidate.prefix
    if (address.family !== family || candidate.role !== 'own') continue
    // A host-scoped address is usable only on the loopback, and a link-scoped one only on its own link.
    const scope = scopeOf(family, address.words)
    if (scope === SCOPE_HOST && !out.loopback) continue
    if (scope === SCOPE_LINK && candidate.interface !== out && !out.loopback) continue
    if (best === null || isBetter(candidate, best, family, destination, out, gateway)) best = candidate
  }
  return best
}

/**
 * As {@link selectSource} among all addresses. Those of other links are not looked at if one of `out` has the right
 * scope and is not deprecated: they could win only by rule 1, whose destinations go by the loopback.
 */
export function selectAmongAll(
  addresses: AddressTable,
  family: Family,
  destination: AddressWords,
  out: IpInterface,
  gateway: AddressWords | null,
): OwnAddress | null {
  const near = out.loopback ? null : selectSource(addresses.onLink(out), family, destination, out, gateway)
  const fits = near !== null && scopeOf(family, near.prefix.address.words) === scopeOf(family, destination)
  if (fits && advertisedSource(near)?.isDeprecated !== true) return near
  return selectSource(addresses.all, family, destination, out, gateway)
}

/**
 * Selects among the addresses of the link that `out.source` names, for a unicast destination.
 * @returns null if none has the destination's scope, or if the destination is on a subnet of `out`
 */
function selectBorrowed(
  addresses: AddressTable,
  family: Family,
  destination: AddressWords,
  out: IpInterface,
): OwnAddress | null {
  const { source } = out
  if (source === null || scopeOf(family, destination) !== SCOPE_GLOBAL) return null
  for (const { prefix } of addresses.onLink(out)) if (contains(prefix, family, destination)) return null
  for (const prefix of source.except) if (contains(prefix, family, destination)) return null
  for (const { interface: lender } of addresses.all)
    if (lender.name === source.link) return selectSource(addresses.onLink(lender), family, destination, out)
  return null
}

/** The source of packets to a unicast address that leave by `out`. */
export function selectForPath(
  addresses: AddressTable,
  family: Family,
  destination: AddressWords,
  out: IpInterface,
  gateway: AddressWords | null,
): OwnAddress | null {
  return (
    selectBorrowed(addresses, family, destination, out) ??
    selectAmongAll(addresses, family, destination, out, gateway)
  )
}

/** How well a path suits a source: 2 if its gateway is on the source's subnet, 1 if its link has the source, or 0. */
export function sourceAffinity(
  addresses: AddressTable,
  source: AddressWords,
  out: IpInterface,
  gateway: IpAddress | null,
): number {
  const own = addresses.onLink(out)
  for (let i = 0; i < own.length; i++) {
    const { prefix } = own[i]!
    if (sameWords(prefix.address.words, source))
      return gateway !== null && contains(prefix, gateway.family, gateway.words) ? 2 : 1
  }
  return 0
}

const contains = (prefix: Prefix, family: Family, address: AddressWords): boolean =>
  prefix.address.family === family && commonPrefix(prefix, address) === prefix.length

/** What routers have advertised about an address; null if it was not derived from their prefixes. */
function advertisedSource(own: OwnAddress): AdvertisedSettings['sources'][number] | null {
  for (const source of own.interface.advertised.sources)
    if (sameWords(source.words, own.prefix.address.words)) return source
  return null
}

function isAdvertisedBy(own: OwnAddress, gateway: AddressWords): boolean {
  const source = advertisedSource(own)
  if (source === null) return false
  // Routers' addresses are link-local, so they differ only in the last 64 bits.
  for (const router of source.routers) if (router[2] === gateway[2] && router[3] === gateway[3]) return true
  return false
}

function isBetter(
  a: OwnAddress,
  b: OwnAddress,
  family: Family,
  destination: AddressWords,
  out: IpInterface,
  gateway: AddressWords | null,
): boolean {
  const of = a.prefix.address.words
  const other = b.prefix.address.words
  // Rule 1: prefer the same address.
  if (sameWords(of, destination)) return true
  if (sameWords(other, destination)) return false
  // Rule 2: prefer the appropriate scope.
  const scopeA = scopeOf(family, of)
  const scopeB = scopeOf(family, other)
  const wanted = scopeOf(family, destination)
  if (scopeA < scopeB) return scopeA >= wanted
  if (scopeB < scopeA) return scopeB < wanted
  // Rule 3: avoid deprecated addresses.
  const isDeprecated = advertisedSource(a)?.isDeprecated === true
  if (isDeprecated !== (advertisedSource(b)?.isDeprecated === true)) return !isDeprecated
  // Rule 5: prefer the outgoing interface.
  if ((a.interface === out) !== (b.interface === out)) return a.interface === out
  // Rule 5.5: prefer a prefix that the next hop advertised. It may have no route back to another router's prefix (RFC
  // 8028).
  if (gateway !== null && a.interface === out) {
    const isAdvertised = isAdvertisedBy(a, gateway)
    if (isAdvertised !== isAdvertisedBy(b, gateway)) return isAdvertised
  }
  // As in Linux, IPv4 prefers the gateway's subnet for the same reason.
  if (family === 4 && gateway !== null && isMapped(gateway[0], gateway[1], gateway[2])) {
    const isNear = contains(a.prefix, 4, gateway)
    if (isNear !== contains(b.prefix, 4, gateway)) return isNear
  }
  // Rule 6: prefer a matching label.
  const label = labelOf(family, destination)
  const fits = labelOf(family, of) === label
  if (fits !== (labelOf(family, other) === label)) return fits
  // Rule 8: prefer the longest matching prefix.
  return commonPrefix(a.prefix, destination) > commonPrefix(b.prefix, destination)
}
