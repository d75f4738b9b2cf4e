/** The packet tests behind the words of a capture filter, and the parsing of their values. */
import { type IpPrefix, prefixBytes } from '../../base/address/address.ts'
import { isTagType, TAG_AT, TAG_BYTES } from '../../base/vlan.ts'
import { ETHERTYPE_ARP, IPV6_NEXT_HEADER } from '../../base/wire.ts'
import { type PacketCursor, VLAN_MASK } from '../../packet/reader.ts'
import type { BorrowedMblk } from '../../streams/mblk/mblk.ts'
import { hasPrefix } from '../impair-packet.ts'

export type Test = (mp: BorrowedMblk, fields: PacketCursor) => boolean
export type FilterDirection = 'src' | 'dst' | 'either' | 'both'
type Range = readonly [first: number, last: number]

/** Protocols that have their own filter keyword. */
export const PROTOCOLS: Readonly<Record<string, number>> = {
  icmp: 1,
  igmp: 2,
  tcp: 6,
  udp: 17,
  esp: 50,
  ah: 51,
  icmp6: 58,
  pim: 103,
  vrrp: 112,
  sctp: 132,
}

/** Port numbers by service name. */
const SERVICES: Readonly<Record<string, number>> = {
  echo: 7,
  discard: 9,
  chargen: 19,
  'ftp-data': 20,
  ftp: 21,
  ssh: 22,
  telnet: 23,
  smtp: 25,
  domain: 53,
  bootps: 67,
  bootpc: 68,
  tftp: 69,
  http: 80,
  pop3: 110,
  sunrpc: 111,
  ntp: 123,
  imap2: 143,
  snmp: 161,
  bgp: 179,
  ldap: 389,
  https: 443,
  syslog: 514,
  nfs: 2_049,
  mysql: 3_306,
}

const PORT_MAX = 65_535

// ---- values; null for what is none

const lookUpName = (table: Readonly<Record<string, number>>, word: string): number | null =>
  Object.hasOwn(table, word) ? table[word]! : null

/** Parses a number as in C, like tcpdump: `80`, `0x50` or `0120`. */
export function readNumber(word: string, most: number): number | null {
  const isNumber = /^(?:0x[\da-f]+|0[0-7]*|[1-9]\d*)$/.test(word)
  const value = isNumber ? Number(word.replace(/^0(?=\d)/, '0o')) : Number.NaN
  return value <= most ? value : null
}

export function readPort(word: string): Range | null {
  const port = readNumber(word, PORT_MAX) ?? lookUpName(SERVICES, word)
  return port === null ? null : [port, port]
}

export function readPortRange(word: string): Range | null {
  const [from = '', to = from, ...rest] = word.split('-')
  // In a range, tcpdump reads leading zeros as decimal.
  const read = (end: string): number | null => readNumber(end.replace(/^0+(?=\d)/, ''), PORT_MAX)
  const [first, last] = [read(from), read(to)]
  if (first === null || last === null || rest.length > 0) return null
  return first <= last ? [first, last] : [last, first]
}

/** Parses a protocol: `17`, `udp`, or `\udp` as in pcap-filter(7). */
export function readProtocol(word: string): number | null {
  return readNumber(word, 255) ?? lookUpName(PROTOCOLS, word.replace(/^\\/, ''))
}

export function readFilterPrefix(word: string): IpPrefix | null {
  try {
    return prefixBytes(word)
  } catch {
    return null
  }
}

/** Parses a network: a prefix, a short form such as `10` or `192.168.1`, or an address with a mask. */
export function readNet(word: string, mask: string | undefined): IpPrefix | null {
  const octets = /^\d{1,3}(?:\.\d{1,3}){0,2}$/.test(word) ? word.split('.').length : 0
  const cidr = octets === 0 ? word : `${word}${'.0'.repeat(4 - octets)}/${8 * octets}`
  const prefix = readFilterPrefix(cidr)
  if (prefix === null || mask === undefined) return prefix
  const bits = readFilterPrefix(mask)
  if (bits === null || bits.address.length !== prefix.address.length) return null
  const text = Array.from(bits.address, byte => byte.toString(2).padStart(8, '0')).join('')
  const length = text.indexOf('0') < 0 ? text.length : text.indexOf('0')
  return text.lastIndexOf('1') < length ? { address: prefix.address, length } : null
}

// ---- tests

export const never: Test = () => false

export const negate =
  (test: Test): Test =>
  (mp, fields) =>
    !test(mp, fields)

export const all =
  (a: Test, b: Test): Test =>
  (mp, fields) =>
    a(mp, fields) && b(mp, fields)

export const any =
  (a: Test, b: Test): Test =>
  (mp, fields) =>
    a(mp, fields) || b(mp, fields)

export const hasVersion =
  (wanted: 4 | 6): Test =>
  (_mp, { family }) =>
    family === wanted

/** Matches the transport protocol, and each IPv6 extension header before it. */
export const hasProtocol =
  (wanted: number): Test =>
  (_mp, fields) =>
    fields.protocol === wanted ||
    (fields.family === 6 &&
      (fields.u8(fields.networkAt + IPV6_NEXT_HEADER) === wanted || fields.extensionAt(wanted) >= 0))

/** Tests the length of the whole packet or frame; both bounds are inclusive. */
export const hasLength =
  (least: number, most: number): Test =>
  (_mp, { size }) =>
    size >= least && size <= most

/** @param depth - 0 for a frame's outermost tag @param id - null for any VLAN */
export const hasTag =
  (depth: number, id: number | null): Test =>
  (_mp, fields) => {
    const last = TAG_AT + depth * TAG_BYTES
    for (let at = TAG_AT; at <= last; at += TAG_BYTES) if (!isTagType(fields.u16(at))) return false
    return id === null || (last + TAG_BYTES <= fields.size && (fields.u16(last + 2) & VLAN_MASK) === id)
  }

/** Combines the source and destination tests according to `side`. */
function byDirection(side: FilterDirection, source: Test, destination: Test): Test {
  if (side === 'src') return source
  if (side === 'dst') return destination
  return side === 'either' ? any(source, destination) : all(source, destination)
}

export const hasPort = ([first, last]: Range, side: FilterDirection): Test =>
  byDirection(
    side,
    (_mp, { sourcePort }) => sourcePort >= first && sourcePort <= last,
    (_mp, { destinationPort }) => destinationPort >= first && destinationPort <= last,
  )

export function hasAddress(prefix: IpPrefix, side: FilterDirection): Test {
  const version = prefix.address.length === 4 ? 4 : 6
  return byDirection(
    side,
    (mp, { family, sourceAt }) => family === version && hasPrefix(mp, sourceAt, prefix),
    (mp, { family, destinationAt }) => family === version && hasPrefix(mp, destinationAt, prefix),
  )
}

const ETHERTYPE_RARP = 0x8035
/** Offsets of the IPv4 addresses in ARP and RARP on Ethernet (RFC 826, RFC 903). */
const [ARP_SENDER, ARP_TARGET] = [14, 24]

export const isArp =
  (isReverse: boolean): Test =>
  (_mp, { etherType }) =>
    etherType === (isReverse ? ETHERTYPE_RARP : ETHERTYPE_ARP)

/** Tests the addresses of a frame that has passed {@link isArp}. */
export function hasArpAddress(prefix: IpPrefix, side: FilterDirection): Test {
  if (prefix.address.length !== 4) return never
  // To the cursor, RARP is an unknown payload.
  const has =
    (offset: number): Test =>
    (mp, { networkAt, payloadAt }) =>
      hasPrefix(mp, (networkAt < 0 ? payloadAt : networkAt) + offset, prefix)
  return byDirection(side, has(ARP_SENDER), has(ARP_TARGET))
}

const MULTICAST = {
  ip: hasAddress(prefixBytes('224.0.0.0/4'), 'dst'),
  ip6: hasAddress(prefixBytes('ff00::/8'), 'dst'),
}

/** @param family - null for both IPv4 and IPv6 */
export const toMulticast = (family: 'ip' | 'ip6' | null): Test =>
  family === null ? any(MULTICAST.ip, MULTICAST.ip6) : MULTICAST[family]
