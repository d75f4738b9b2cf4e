/** The packet tests behind the words of a capture filter, and the parsing of their values. */
import { type IpPrefix, prefixBytes } from '../../base/address/address-bytes.ts'
import { IPV4_DESTINATION, IPV4_SOURCE, IPV6_DESTINATION, IPV6_SOURCE } from '../../base/wire.ts'
import type { PacketCursor } from '../../packet/reader.ts'
import type { BorrowedMblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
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

const named = (table: Readonly<Record<string, number>>, word: string): number | null =>
  Object.hasOwn(table, word) ? table[word]! : null

function readNumber(word: string, most: number): number | null {
  const value = /^\d{1,5}$/.test(word) ? Number(word) : Number.NaN
  return value <= most ? value : null
}

export function readPort(word: string): Range | null {
  const port = readNumber(word, PORT_MAX) ?? named(SERVICES, word)
  return port === null ? null : [port, port]
}

export function readPortRange(word: string): Range | null {
  const [from = '', to = from, ...rest] = word.split('-')
  const [first, last] = [readNumber(from, PORT_MAX), readNumber(to, PORT_MAX)]
  if (first === null || last === null || rest.length > 0) return null
  return first <= last ? [first, last] : [last, first]
}

/** Parses a protocol: `17`, `udp`, or `\udp` as in pcap-filter(7). */
export function readProtocol(word: string): number | null {
  return readNumber(word, 255) ?? named(PROTOCOLS, word.replace(/^\\/, ''))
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
  const whole = octets === 0 ? word : `${word}${'.0'.repeat(4 - octets)}/${8 * octets}`
  const prefix = readFilterPrefix(whole)
  if (prefix === null || mask === undefined) return prefix
  const bits = readFilterPrefix(mask)
  if (bits === null || bits.address.length !== prefix.address.length) return null
  const text = Array.from(bits.address, byte => byte.toString(2).padStart(8, '0')).join('')
  const length = text.indexOf('0') < 0 ? text.length : text.indexOf('0')
  return text.lastIndexOf('1') < length ? { address: prefix.address, length } : null
}

// ---- tests

export const never: Test = () => false

export const opposite =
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

export const hasProtocol =
  (wanted: number): Test =>
  (_mp, { protocol }) =>
    protocol === wanted

/** Tests the length of the whole packet; both bounds are inclusive. */
export const hasLength =
  (least: number, most: number): Test =>
  mp => {
    const bytes = messageBytes(mp)
    return bytes >= least && bytes <= most
  }

/** Combines the source and destination tests according to `side`. */
function sided(side: FilterDirection, source: Test, destination: Test): Test {
  if (side === 'src') return source
  if (side === 'dst') return destination
  return side === 'either' ? any(source, destination) : all(source, destination)
}

export const hasPort = ([first, last]: Range, side: FilterDirection): Test =>
  sided(
    side,
    (_mp, { sourcePort }) => sourcePort >= first && sourcePort <= last,
    (_mp, { destinationPort }) => destinationPort >= first && destinationPort <= last,
  )

export function fromTo(prefix: IpPrefix, side: FilterDirection): Test {
  const version = prefix.address.length === 4 ? 4 : 6
  const [source, destination] =
    version === 4 ? [IPV4_SOURCE, IPV4_DESTINATION] : [IPV6_SOURCE, IPV6_DESTINATION]
  const has =
    (offset: number): Test =>
    (mp, fields) =>
      fields.family === version && hasPrefix(mp, offset, prefix)
  return sided(side, has(source), has(destination))
}

/** The fixed start of ARP and RARP for IPv4 on Ethernet (RFC 826, RFC 903). No IP packet begins like it. */
const ARP_START = [0, 1, 8, 0, 6, 4, 0]
const [ARP_SENDER, ARP_TARGET, ARP_BYTES] = [14, 24, 28]

/** @param isReverse - true for RARP, whose operations are 3 and 4 */
export const isArp =
  (isReverse: boolean): Test =>
  ({ bytes, rptr, wptr }) =>
    wptr - rptr >= ARP_BYTES &&
    ARP_START.every((byte, at) => bytes[rptr + at] === byte) &&
    (isReverse ? [3, 4] : [1, 2]).includes(bytes[rptr + ARP_START.length]!)

/** Tests the addresses of a packet that has passed {@link isArp}. */
export function arpFromTo(prefix: IpPrefix, side: FilterDirection): Test {
  if (prefix.address.length !== 4) return never
  return sided(
    side,
    mp => hasPrefix(mp, ARP_SENDER, prefix),
    mp => hasPrefix(mp, ARP_TARGET, prefix),
  )
}

const MULTICAST = {
  ip: fromTo(prefixBytes('224.0.0.0/4'), 'dst'),
  ip6: fromTo(prefixBytes('ff00::/8'), 'dst'),
}

/** @param family - null for both IPv4 and IPv6 */
export const toMulticast = (family: 'ip' | 'ip6' | null): Test =>
  family === null ? any(MULTICAST.ip, MULTICAST.ip6) : MULTICAST[family]
