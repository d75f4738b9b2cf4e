/** Router solicitations and advertisements: RFC 4861 §4.1, §4.2 and §4.6. `at` is the index of the ICMPv6 message's first byte. */
import { type AddressWords, formatV6Words, maskWord } from '../../base/address/address.ts'
import { isGroupMac, type MacAddress } from '../../base/address/mac.ts'
import { i32, u16 } from '../../base/bytes.ts'
import type { ReadonlyBytes } from '../../base/checksum.ts'
import { readDomainNames } from './domain-names.ts'

const HOP_LIMIT = 4
const FLAGS = 5
const LIFETIME = 6
const OPTIONS = 16
/** Size of an advertisement without options. */
export const ADVERTISEMENT_SIZE = OPTIONS
/** Size of a solicitation without options. */
export const ROUTER_SOLICITATION_SIZE = 8

export const ROUTER_SOLICITATION = 133
export const ROUTER_ADVERTISEMENT = 134

const OPTION_MAC = 1
const OPTION_PREFIX = 3
const OPTION_MTU = 5
/** RFC 4191 §2.3. */
const OPTION_ROUTE = 24
/** RFC 8106 §5.1 and §5.2. */
const OPTION_SERVERS = 25
const OPTION_SEARCH = 31
const PREFIX_SIZE = 32
const ON_LINK = 0x80
const AUTONOMOUS = 0x40
/** Maximum prefixes read from one advertisement. */
const PREFIXES_MAX = 16
/** Maximum name servers read from one option. */
const SERVERS_MAX = 4

/** An IPv6 prefix of the link. */
export interface AdvertisedPrefix {
  readonly words: AddressWords
  readonly length: number
  /** Whether addresses in the prefix are on the link. */
  readonly onLink: boolean
  /** Whether hosts may derive addresses from the prefix. */
  readonly autonomous: boolean
  /** Valid lifetime in seconds. May be infinite. */
  readonly validSeconds: number
  /** How long new connections should use an address of the prefix, in seconds. May be infinite. */
  readonly preferredSeconds: number
}

/** RFC 4191 §2.1: low, medium, high. */
export type Preference = -1 | 0 | 1

/** A prefix that is reachable through the advertising router. */
export interface AdvertisedRoute {
  readonly words: AddressWords
  readonly length: number
  readonly preference: Preference
  /** Lifetime in seconds. May be infinite; 0 withdraws the route. */
  readonly lifetimeSeconds: number
}

/** An address or domain with its lifetime in seconds. The lifetime may be infinite; 0 withdraws the entry. */
export interface TimedName {
  readonly name: string
  readonly lifetimeSeconds: number
}

export interface Advertisement {
  /** The sender's lifetime as a default router, in seconds. 0 if it is not one. */
  readonly lifetimeSeconds: number
  /** The sender's preference as a default router. */
  readonly preference: Preference
  readonly routes: readonly AdvertisedRoute[]
  /** MTU of the link; 0 if none is advertised. */
  readonly mtu: number
  /** Hop limit for outgoing packets; 0 if none is advertised. */
  readonly hopLimit: number
  /** The router's link-layer address; null if none is advertised. */
  readonly mac: MacAddress | null
  readonly prefixes: readonly AdvertisedPrefix[]
  /** Addresses of name servers. */
  readonly servers: readonly TimedName[]
  /** Domains that short names are looked up in. */
  readonly search: readonly TimedName[]
}

/** @param end - end offset of the message @returns null if the message is malformed */
export function readAdvertisement(bytes: ReadonlyBytes, at: number, end: number): Advertisement | null {
  const prefixes: AdvertisedPrefix[] = []
  const servers: TimedName[] = []
  const search: TimedName[] = []
  const routes: AdvertisedRoute[] = []
  let mtu = 0
  let mac: MacAddress | null = null
  for (let i = at + OPTIONS; i < end;) {
    const size = i + 1 < end ? 8 * bytes[i + 1]! : 0
    if (size === 0 || i + size > end) return null
    if (bytes[i] === OPTION_MAC && size === 8 && !isGroupMac(u16(bytes, i + 2)))
      mac ??= { high: u16(bytes, i + 2), low: i32(bytes, i + 4) }
    if (bytes[i] === OPTION_MTU && size === 8) mtu = i32(bytes, i + 4) >>> 0
    if (bytes[i] === OPTION_PREFIX && size === PREFIX_SIZE && prefixes.length < PREFIXES_MAX)
      prefixes.push(readPrefix(bytes, i))
    if (bytes[i] === OPTION_ROUTE) routes.push(...readRoute(bytes, i, size))
    if (bytes[i] === OPTION_SERVERS && servers.length < SERVERS_MAX)
      servers.push(...readServers(bytes, i, size))
    if (bytes[i] === OPTION_SEARCH && search.length === 0) search.push(...readSearch(bytes, i, size))
    i += size
  }
  const preference = preferenceIn(bytes[at + FLAGS]!) ?? 0
  return {
    lifetimeSeconds: u16(bytes, at + LIFETIME),
    preference,
    routes,
    mtu,
    hopLimit: bytes[at + HOP_LIMIT]!,
    mac,
    prefixes,
    servers,
    search,
  }
}

/** @returns undefined for the reserved value */
const preferenceIn = (flags: number): Preference | undefined =>
  ([0, 1, undefined, -1] as const)[(flags >> 3) & 3]

/** RFC 4191 §2.3: an option with the reserved preference, or too short for its prefix, is ignored. */
function readRoute(bytes: ReadonlyBytes, at: number, size: number): AdvertisedRoute[] {
  const length = bytes[at + 2]!
  const preference = preferenceIn(bytes[at + 3]!)
  if (preference === undefined || size > 24 || length > 8 * (size - 8)) return []
  const word = (i: number): number =>
    length > 32 * i ? i32(bytes, at + 8 + 4 * i) & maskWord(length - 32 * i) : 0
  return [
    {
      words: [word(0), word(1), word(2), word(3)],
      length,
      preference,
      lifetimeSeconds: secondsAt(bytes, at + 4),
    },
  ]
}

const secondsAt = (bytes: ReadonlyBytes, at: number): number => {
  const seconds = i32(bytes, at) >>> 0
  return seconds === 0xffffffff ? Number.POSITIVE_INFINITY : seconds
}

function readServers(bytes: ReadonlyBytes, at: number, size: number): TimedName[] {
  const servers: TimedName[] = []
  for (let i = at + 8; i + 16 <= at + size && servers.length < SERVERS_MAX; i += 16) {
    const name = formatV6Words(i32(bytes, i), i32(bytes, i + 4), i32(bytes, i + 8), i32(bytes, i + 12))
    if (name !== '::' && bytes[i] !== 0xff) servers.push({ name, lifetimeSeconds: secondsAt(bytes, at + 4) })
  }
  return servers
}

function readSearch(bytes: ReadonlyBytes, at: number, size: number): TimedName[] {
  const names = Uint8Array.from({ length: size - 8 }, (_, i) => bytes[at + 8 + i]!)
  return readDomainNames(names).map(name => ({ name, lifetimeSeconds: secondsAt(bytes, at + 4) }))
}

function readPrefix(bytes: ReadonlyBytes, at: number): AdvertisedPrefix {
  return {
    words: [i32(bytes, at + 16), i32(bytes, at + 20), i32(bytes, at + 24), i32(bytes, at + 28)],
    length: bytes[at + 2]!,
    onLink: (bytes[at + 3]! & ON_LINK) !== 0,
    autonomous: (bytes[at + 3]! & AUTONOMOUS) !== 0,
    validSeconds: secondsAt(bytes, at + 4),
    preferredSeconds: secondsAt(bytes, at + 8),
  }
}
