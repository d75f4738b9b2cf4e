/**
 * IP addresses for display and configuration: parsing (RFC 4291 §2.2), formatting (RFC 5952), prefixes and
 * classification. The data path uses the int32 words directly.
 */

import { i32 } from '../bytes.ts'
import { StackError } from '../errors.ts'
import { hasZone, readZone, zoneName } from './zone.ts'

/** The IP version of an address. */
export type Family = 4 | 6

/** The third word of an IPv4-mapped address (::ffff:a.b.c.d). */
export const MAPPED_WORD = 0x0000ffff

/** Four int32 words, most significant first. */
export type AddressWords = readonly [number, number, number, number]

/**
 * An IP address. IPv4 is stored v4-mapped (::ffff:a.b.c.d), so its value is `words[3]`. A link-local address includes
 * its zone (`zone.ts`).
 */
export interface IpAddress {
  readonly family: Family
  readonly words: AddressWords
}

/** An address with a prefix length: 0 to 32 bits for IPv4, 0 to 128 for IPv6. Host bits may be set. */
export interface Prefix {
  readonly address: IpAddress
  readonly length: number
}

/** The address `0.0.0.0`. */
export const UNSPECIFIED_V4: IpAddress = { family: 4, words: [0, 0, MAPPED_WORD, 0] }
/** The address `::`. */
export const UNSPECIFIED_V6: IpAddress = { family: 6, words: [0, 0, 0, 0] }
/** The address `127.0.0.1`. */
export const LOOPBACK_V4: IpAddress = { family: 4, words: [0, 0, MAPPED_WORD, 0x7f000001] }
/** The address `::1`. */
export const LOOPBACK_V6: IpAddress = { family: 6, words: [0, 0, 0, 1] }
/** 255.255.255.255 */
export const LIMITED_BROADCAST = -1

/** Converts an IPv4 address from an int32 word. */
export function fromV4Word(word: number): IpAddress {
  return { family: 4, words: [0, 0, MAPPED_WORD, word | 0] }
}

/** Builds an address of the given family from four words. */
export function fromWords(family: Family, w0: number, w1: number, w2: number, w3: number): IpAddress {
  return family === 4 ? fromV4Word(w3) : { family, words: [w0 | 0, w1 | 0, w2 | 0, w3 | 0] }
}

const [DOT, ZERO] = [0x2e, 0x30]
const DECIMAL = /^(?:0|[1-9][0-9]{0,2})$/
const V6_PART = /^[0-9a-fA-F]{1,4}$/
const TEXT_MAX = 45

/**
 * Parses an address: dotted decimal without leading zeros, or RFC 4291 text. IPv6 may have a zone (`fe80::1%eth0`, RFC
 * 4007 §11), which is ignored unless the address is scoped to a link.
 * @returns null if the text is not an address
 */
export function parseAddress(text: string): IpAddress | null {
  const percent = text.indexOf('%')
  if (percent >= 0) return parseZoned(text.slice(0, percent), text.slice(percent + 1))
  if (text.length > TEXT_MAX) return null
  if (text.includes(':')) {
    const words = parseV6(text)
    return words === null ? null : { family: 6, words }
  }
  const word = parseV4(text)
  return word === null ? null : fromV4Word(word)
}

function parseZoned(text: string, name: string): IpAddress | null {
  const words = text.includes(':') && text.length <= TEXT_MAX ? parseV6(text) : null
  const zone = words === null ? 0 : readZone(name)
  if (words === null || zone === 0) return null
  const [w0, w1, w2, w3] = words
  return { family: 6, words: hasZone(w0) && w1 === 0 ? [w0, zone, w2, w3] : words }
}

/** Reads the characters one by one, as a gateway does this several times for each connection. */
function parseV4(text: string): number | null {
  let word = 0
  let dots = 0
  let part = -1
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code === DOT && part >= 0) {
      word = (word << 8) | part
      dots++
      part = -1
      continue
    }
    // Some programs read a leading zero as the sign of an octal number.
    if (code < ZERO || code > ZERO + 9 || part === 0) return null
    part = 10 * Math.max(part, 0) + code - ZERO
    if (part > 255) return null
  }
  return dots === 3 && part >= 0 ? (word << 8) | part : null
}

function parseV6(text: string): AddressWords | null {
  const halves = text.split('::')
  if (halves.length > 2) return null
  const head = hextets(halves[0]!, halves.length === 1)
  const tail = halves.length === 2 ? hextets(halves[1]!, true) : []
  if (head === null || tail === null) return null
  const missing = 8 - head.length - tail.length
  // "::" stands for at least one group (RFC 4291 §2.2).
  if (halves.length === 1 ? missing !== 0 : missing < 1) return null
  const all = [...head, ...new Array<number>(missing).fill(0), ...tail]
  const word = (i: number): number => (all[2 * i]! << 16) | all[2 * i + 1]!
  return [word(0), word(1), word(2), word(3)]
}

/** Parses the 16-bit groups on one side of "::". If `atEnd` is set, the last group may be an IPv4 address. */
function hextets(text: string, atEnd: boolean): number[] | null {
  if (text === '') return []
  const parts = text.split(':')
  const groups: number[] = []
  for (let i = 0; i < parts.length; i++) {
    const part = parts[i]!
    if (V6_PART.test(part)) {
      groups.push(Number.parseInt(part, 16))
      continue
    }
    const word = atEnd && i === parts.length - 1 ? parseV4(part) : null
    if (word === null) return null
    groups.push(word >>> 16, word & 0xffff)
  }
  return groups
}

/** Formats an address as text. An IPv6 address has the form of RFC 5952, followed by its zone if it has one. */
export function formatAddress(address: IpAddress): string {
  const [w0, w1, w2, w3] = address.words
  return address.family === 4 ? formatV4Word(w3) : formatV6Words(w0, w1, w2, w3)
}

/** Formats an IPv4 address, given as one 32-bit word, in dotted decimal. */
export function formatV4Word(word: number): string {
  return `${word >>> 24}.${(word >>> 16) & 0xff}.${(word >>> 8) & 0xff}.${word & 0xff}`
}

/** Formats an IPv6 address in the canonical form of RFC 5952. `w0` is the most significant of its four 32-bit words. */
export function formatV6Words(w0: number, w1: number, w2: number, w3: number): string {
  // RFC 5952 §5: print the embedded IPv4 address of a well-known prefix in dotted decimal.
  if (isMapped(w0, w1, w2)) return `::ffff:${formatV4Word(w3)}`
  if (w1 !== 0 && hasZone(w0)) {
    const zone = zoneName(w1)
    if (zone !== null) return `${formatV6Words(w0, 0, w2, w3)}%${zone}`
  }
  const groups: number[] = []
  for (const word of [w0, w1, w2, w3]) groups.push((word >>> 16) & 0xffff, word & 0xffff)
  const gap = longestZeros(groups)
  const text = (part: number[]): string => part.map(group => group.toString(16)).join(':')
  if (gap.length < 2) return text(groups)
  return `${text(groups.slice(0, gap.start))}::${text(groups.slice(gap.start + gap.length))}`
}

/** Finds the longest run of zero groups. The first run wins a tie (RFC 5952 §4.2). */
function longestZeros(groups: readonly number[]): { start: number; length: number } {
  let best = { start: 0, length: 0 }
  for (let start = 0; start < 8; start++) {
    let end = start
    while (end < 8 && groups[end] === 0) end++
    if (end - start > best.length) best = { start, length: end - start }
  }
  return best
}

/** Address length in bits. */
export const addressBits = (family: Family): number => (family === 4 ? 32 : 128)

/**
 * Parses `address/length`, without a zone. The length defaults to the full address.
 * @returns null if the text is not a prefix
 */
export function parsePrefix(text: string): Prefix | null {
  if (text.includes('%')) return null
  const slash = text.indexOf('/')
  const address = parseAddress(slash < 0 ? text : text.slice(0, slash))
  if (address === null) return null
  if (slash < 0) return { address, length: addressBits(address.family) }
  const length = text.slice(slash + 1)
  if (!DECIMAL.test(length) || Number(length) > addressBits(address.family)) return null
  return { address, length: Number(length) }
}

/** Formats a prefix in CIDR notation, such as `10.0.0.0/8`. */
export function formatPrefix(prefix: Prefix): string {
  return `${formatAddress(prefix.address)}/${prefix.length}`
}

/** Compares two addresses by value. An IPv4 address differs from its IPv4-mapped IPv6 form. */
export function sameAddress(a: IpAddress, b: IpAddress): boolean {
  return a.family === b.family && sameWords(a.words, b.words)
}

export function sameWords(a: AddressWords, b: AddressWords): boolean {
  return a[3] === b[3] && a[2] === b[2] && a[1] === b[1] && a[0] === b[0]
}

/** A 32-bit mask with the top `bits` bits set. `bits` is clamped to the range 0 to 32. */
export function maskWord(bits: number): number {
  return bits <= 0 ? 0 : bits >= 32 ? -1 : -1 << (32 - bits)
}

/** Returns the prefix with its host bits cleared, as in a route's destination. */
export function network(prefix: Prefix): Prefix {
  const { address } = prefix
  const length = address.family === 4 ? prefix.length + 96 : prefix.length
  const [w0, w1, w2, w3] = address.words
  const mask = (i: number): number => maskWord(length - 32 * i)
  return {
    address: fromWords(address.family, w0 & mask(0), w1 & mask(1), w2 & mask(2), w3 & mask(3)),
    length: prefix.length,
  }
}

/** Returns true if the address is within the prefix. An address of the other family is never within it. */
export function prefixContains(prefix: Prefix, address: IpAddress): boolean {
  if (prefix.address.family !== address.family) return false
  return sameAddress(network(prefix).address, network({ address, length: prefix.length }).address)
}

/** Whether four words hold an IPv4 address. */
export function isMapped(w0: number, w1: number, w2: number): boolean {
  return w0 === 0 && w1 === 0 && w2 === MAPPED_WORD
}

/** Turns a v4-mapped IPv6 address into its IPv4 address. */
export function unmapped(address: IpAddress): IpAddress {
  const [w0, w1, w2, w3] = address.words
  return address.family === 6 && isMapped(w0, w1, w2) ? fromV4Word(w3) : address
}

// ---- kinds of IPv4 addresses, by their word

/** 127.0.0.0/8 (RFC 1122 §3.2.1.3 g) */
export const isLoopbackV4 = (word: number): boolean => word >>> 24 === 127
/** 224.0.0.0/4 */
export const isMulticastV4 = (word: number): boolean => word >>> 28 === 14
/** 169.254.0.0/16 (RFC 3927) */
export const isLinkLocalV4 = (word: number): boolean => word >>> 16 === 0xa9fe
/** 0.0.0.0/8, "this network" (RFC 1122 §3.2.1.3 a, b) */
export const isThisNetworkV4 = (word: number): boolean => word >>> 24 === 0

// ---- kinds of IPv6 addresses, by their words

/** ff00::/8 */
export const isMulticastV6 = (w0: number): boolean => w0 >>> 24 === 0xff
/** fe80::/10 */
export const isLinkLocalV6 = (w0: number): boolean => w0 >>> 22 === 0xfe80 >>> 6
/** Returns true if the four words of an IPv6 address are `::`. */
export const isUnspecifiedV6 = (w0: number, w1: number, w2: number, w3: number): boolean =>
  (w0 | w1 | w2 | w3) === 0
/** ::1 */
export const isLoopbackV6 = (w0: number, w1: number, w2: number, w3: number): boolean =>
  (w0 | w1 | w2) === 0 && w3 === 1

// ---- kinds, for callers off the data path

/** Returns true for `0.0.0.0` and `::`. */
export function isUnspecified({ family, words }: IpAddress): boolean {
  return family === 4 ? words[3] === 0 : isUnspecifiedV6(...words)
}

/**
 * Resolves a destination: as on Linux, the unspecified address means this host. Users often paste that address from a
 * server's output.
 * @param local - the address the program is bound to; null for any
 */
export function resolveDestination(remote: IpAddress, local: IpAddress | null): IpAddress {
  if (!isUnspecified(remote)) return remote
  if (remote.family === 6) return LOOPBACK_V6
  return local?.family === 4 && !isUnspecified(local) ? local : LOOPBACK_V4
}

/**
 * Gives a link-local `address` the zone of `reference`, a link-local address on the same link.
 * If `reference` is null, strips the zone, so that the address can be used on another machine.
 */
export function withZoneOf(address: IpAddress, reference: IpAddress | null): IpAddress {
  const [w0, w1, w2, w3] = address.words
  const zone = reference === null ? 0 : w1 === 0 && reference.words[0] === w0 ? reference.words[1] : w1
  return address.family === 4 || !hasZone(w0) || zone === w1
    ? address
    : { family: 6, words: [w0, zone, w2, w3] }
}

/** Returns true for an address in `127.0.0.0/8`, and for `::1`. */
export function isLoopback({ family, words }: IpAddress): boolean {
  return family === 4 ? isLoopbackV4(words[3]) : isLoopbackV6(...words)
}

/** Returns true for an address in `224.0.0.0/4` or `ff00::/8`. */
export function isMulticast({ family, words }: IpAddress): boolean {
  return family === 4 ? isMulticastV4(words[3]) : isMulticastV6(words[0])
}

/** Returns true for an address in `169.254.0.0/16` or `fe80::/10`. */
export function isLinkLocal({ family, words }: IpAddress): boolean {
  return family === 4 ? isLinkLocalV4(words[3]) : isLinkLocalV6(words[0])
}

/** Whether an address can be reached from beyond its link. */
export function isReachable(prefix: string): boolean {
  const parsed = parsePrefix(prefix)
  return parsed !== null && !isLinkLocal(parsed.address)
}

/** A prefix whose address is bytes in network order, as in netlink messages and packets. */
export interface IpPrefix {
  /** 4 or 16 bytes */
  readonly address: Uint8Array
  /** Prefix length in bits. */
  readonly length: number
}

/**
 * @param text - an IP address without zone or prefix length
 * @throws {@link StackError} `ERR_BAD_ADDRESS`
 */
export function addressBytes(text: string): Uint8Array {
  const address = text.includes('%') ? null : parseAddress(text)
  if (address === null)
    throw new StackError('ERR_BAD_ADDRESS', `${JSON.stringify(text)} is not an IP address`)
  const words = address.family === 4 ? address.words.slice(3) : address.words
  const bytes = new Uint8Array(4 * words.length)
  for (let i = 0; i < bytes.length; i++) bytes[i] = words[i >> 2]! >>> (24 - 8 * (i & 3))
  return bytes
}

/**
 * @param text - a prefix such as `10.0.0.1/24`; the length defaults to 32 (IPv4) or 128 (IPv6)
 * @throws {@link StackError} `ERR_BAD_ADDRESS`
 */
export function prefixBytes(text: string): IpPrefix {
  const host = text.split('/', 1)[0]!
  const address = addressBytes(host)
  const prefix = parsePrefix(text)
  if (prefix !== null) return { address, length: prefix.length }
  const most = address.length * 8
  throw new StackError('ERR_BAD_ADDRESS', `${JSON.stringify(text)} has no prefix length from 0 to ${most}`)
}

/** Formats an address of 4 or 16 bytes. IPv6 follows RFC 5952. */
export function addressText(bytes: Uint8Array): string {
  if (bytes.length === 4) return formatV4Word(i32(bytes, 0))
  return formatV6Words(i32(bytes, 0), i32(bytes, 4), i32(bytes, 8), i32(bytes, 12))
}
