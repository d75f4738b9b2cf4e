/** DHCP for IPv4: RFC 2131 §2, RFC 2132, RFC 3442. `at` is the index of the message's first byte. */
import {
  isMulticastV4,
  isReservedV4,
  isThisNetworkV4,
  LIMITED_BROADCAST,
  maskWord,
} from '../../base/address.ts'
import { i32, putI32, putU16, u16 } from '../../base/bytes.ts'
import type { ReadonlyBytes } from '../../base/checksum.ts'
import type { MacAddress } from '../../base/mac.ts'
import { isDomain, readDomainNames } from './domain-names.ts'
import { putMac } from './ethernet.ts'

const XID = 4
const SECONDS = 8
const CLIENT = 12
const YOURS = 16
const HARDWARE = 28
const SERVER_NAME = 44
const FILE = 108
const MAGIC = 236
const OPTIONS = 240
const COOKIE = 0x63825363
/** Minimum message size in bytes, because old relays drop shorter ones (RFC 1542 §2.1). */
export const DHCP_SIZE_MIN = 300
export const DHCP_CLIENT_PORT = 68
export const DHCP_SERVER_PORT = 67

const BOOT_REQUEST = 1
const BOOT_REPLY = 2
const ETHERNET = 1

export const DHCP_DISCOVER = 1
export const DHCP_OFFER = 2
export const DHCP_REQUEST = 3
export const DHCP_DECLINE = 4
export const DHCP_ACK = 5
export const DHCP_NAK = 6

const PAD = 0
const MASK = 1
const ROUTER = 3
const DNS = 6
const HOST_NAME = 12
const DOMAIN = 15
const STATIC_ROUTES = 33
const REQUESTED = 50
const LEASE = 51
const OVERLOAD = 52
const TYPE = 53
const SERVER = 54
const WANTED = 55
const MESSAGE_SIZE = 57
const RENEWAL = 58
const REBINDING = 59
const SEARCH = 119
const CLASSLESS_ROUTES = 121
const END = 255

/** Bits of the overload option, which selects the fields in which options continue (RFC 2132 §9.3). */
const IN_FILE = 1
const IN_SERVER_NAME = 2
/** Message size in bytes that every client must accept (RFC 2132 §9.10). */
const MESSAGE_BYTES_MIN = 576
/** Maximum routers, and maximum name servers, read from one lease. */
const HOSTS_MAX = 8
/** Maximum length of a DNS label (RFC 1035 §2.3.4). */
export const HOST_NAME_MAX = 63

type Options = Map<number, Uint8Array>

/** A client's message. Addresses are words; 0 for none. */
export interface DhcpRequest {
  readonly type: number
  readonly xid: number
  /** Seconds since the client started, at most 65,535. */
  readonly seconds: number
  /** The client's current address. */
  readonly client: number
  /** The address that the client requests or declines. */
  readonly requested: number
  readonly server: number
}

export interface DhcpRoute {
  readonly destination: number
  readonly length: number
  /** 0 if the destination is on the link. */
  readonly gateway: number
}

/** A server's message; absent fields are 0. */
export interface DhcpReply {
  readonly type: number
  readonly xid: number
  readonly address: number
  /** Prefix length of the subnet, 0 to 32. */
  readonly prefixLength: number
  readonly server: number
  readonly leaseSeconds: number
  readonly renewalSeconds: number
  readonly rebindingSeconds: number
  readonly routes: readonly DhcpRoute[]
  readonly dns: readonly number[]
  /** Domains that short names are looked up in. */
  readonly search: readonly string[]
}

/**
 * Writes a message.
 * @param bytes - must be zeroed from `at` on
 * @param answerBytes - size of the largest reply that the client can receive
 * @returns the message size
 */
export function emitDhcp(
  bytes: Uint8Array,
  at: number,
  request: DhcpRequest,
  mac: MacAddress,
  hostName: string,
  answerBytes = MESSAGE_BYTES_MIN,
): number {
  bytes[at] = BOOT_REQUEST
  bytes[at + 1] = ETHERNET
  bytes[at + 2] = 6
  putI32(bytes, at + XID, request.xid)
  putU16(bytes, at + SECONDS, request.seconds)
  putI32(bytes, at + CLIENT, request.client)
  putMac(bytes, at + HARDWARE, mac.high, mac.low)
  putI32(bytes, at + MAGIC, COOKIE)
  let end = at + OPTIONS
  const option = (code: number, ...values: number[]): void => {
    for (const value of [code, values.length, ...values]) bytes[end++] = value
  }
  const word = (value: number): number[] => [value >>> 24, value >>> 16, value >>> 8, value]
  option(TYPE, request.type)
  if (request.requested !== 0) option(REQUESTED, ...word(request.requested))
  if (request.server !== 0) option(SERVER, ...word(request.server))
  if (request.type !== DHCP_DECLINE) {
    option(MESSAGE_SIZE, ...word(Math.max(answerBytes, MESSAGE_BYTES_MIN)).slice(2))
    // RFC 3442: request classless routes before the two options that they replace.
    option(WANTED, MASK, CLASSLESS_ROUTES, ROUTER, STATIC_ROUTES, DNS, DOMAIN, RENEWAL, REBINDING, SEARCH)
    if (hostName !== '') option(HOST_NAME, ...new TextEncoder().encode(hostName).subarray(0, HOST_NAME_MAX))
  }
  bytes[end++] = END
  return Math.max(end - at, DHCP_SIZE_MIN)
}

/**
 * @param end - end offset of the message
 * @param mac - the client's MAC address
 * @returns null if the message is malformed or not a reply to that client
 */
export function readDhcp(bytes: ReadonlyBytes, at: number, end: number, mac: MacAddress): DhcpReply | null {
  if (end - at < OPTIONS || bytes[at] !== BOOT_REPLY || i32(bytes, at + MAGIC) !== COOKIE) return null
  if (u16(bytes, at + HARDWARE) !== mac.high || i32(bytes, at + HARDWARE + 2) !== mac.low) return null
  const options = readOptions(bytes, at, end)
  if (options === null) return null
  const word = (code: number): number => {
    const found = options.get(code)
    return found === undefined || found.length < 4 ? 0 : i32(found, 0)
  }
  const address = i32(bytes, at + YOURS)
  const mask = options.has(MASK) ? word(MASK) : maskWord(classLength(address))
  const prefixLength = Math.clz32(~mask)
  const type = options.get(TYPE)?.[0]
  if (type === undefined || maskWord(prefixLength) !== mask) return null
  return {
    type,
    xid: i32(bytes, at + XID),
    address,
    prefixLength,
    server: word(SERVER),
    leaseSeconds: word(LEASE) >>> 0,
    renewalSeconds: word(RENEWAL) >>> 0,
    rebindingSeconds: word(REBINDING) >>> 0,
    routes: readClasslessRoutes(options.get(CLASSLESS_ROUTES)) ?? readOlderRoutes(options),
    dns: hosts(options.get(DNS)),
    search: readSearch(options.get(SEARCH), options.get(DOMAIN)),
  }
}

/** RFC 2131 §4.1, RFC 3396 §5: options may continue in `file` and then in `sname`; parts of one option are joined. */
function readOptions(bytes: ReadonlyBytes, at: number, end: number): Options | null {
  const options: Options = new Map()
  if (!readField(options, bytes, at + OPTIONS, end)) return null
  const overload = options.get(OVERLOAD)?.[0] ?? 0
  if ((overload & IN_FILE) !== 0 && !readField(options, bytes, at + FILE, at + MAGIC)) return null
  if ((overload & IN_SERVER_NAME) !== 0 && !readField(options, bytes, at + SERVER_NAME, at + FILE))
    return null
  return options
}

/** @returns false if an option reaches beyond the field */
function readField(options: Options, bytes: ReadonlyBytes, at: number, end: number): boolean {
  for (let i = at; i < end && bytes[i] !== END; ) {
    if (bytes[i] === PAD) {
      i++
      continue
    }
    const size = i + 1 < end ? bytes[i + 1]! : end
    if (i + 2 + size > end) return false
    const before = options.get(bytes[i]!) ?? new Uint8Array()
    const whole = new Uint8Array(before.length + size)
    whole.set(before)
    for (let j = 0; j < size; j++) whole[before.length + j] = bytes[i + 2 + j]!
    options.set(bytes[i]!, whole)
    i += 2 + size
  }
  return true
}

const words = (option: Uint8Array = new Uint8Array()): number[] =>
  Array.from({ length: option.length >> 2 }, (_, i) => i32(option, 4 * i))

/** Whether an address can be a host's. Filters out 0.0.0.0, with which some servers pad address lists. */
const isHost = (word: number): boolean =>
  !isThisNetworkV4(word) && !isMulticastV4(word) && !isReservedV4(word) && word !== LIMITED_BROADCAST

const hosts = (option: Uint8Array | undefined): number[] =>
  [...new Set(words(option).filter(isHost))].slice(0, HOSTS_MAX)

/** RFC 791 §3.2: the prefix length of an address that comes without a mask. */
const classLength = (address: number): number => (address >= 0 ? 8 : address >>> 30 === 2 ? 16 : 24)

/** RFC 3397: a search list takes precedence over the domain name option. */
function readSearch(list: Uint8Array | undefined, domain: Uint8Array | undefined): string[] {
  const listed = list === undefined ? [] : readDomainNames(list)
  if (listed.length > 0) return listed
  // Some servers end the domain with a dot or with zero bytes.
  const own = new TextDecoder('latin1').decode(domain).replace(/\.?\0*$/, '')
  return isDomain(own) ? [own] : []
}

/** Parses classless routes (RFC 3442). The message size bounds their number. @returns null if there are none */
function readClasslessRoutes(option: Uint8Array = new Uint8Array()): DhcpRoute[] | null {
  const routes: DhcpRoute[] = []
  for (let i = 0; i < option.length; ) {
    const length = option[i]!
    const significant = (length + 7) >> 3
    if (length > 32 || i + 1 + significant + 4 > option.length) break
    let destination = 0
    for (let j = 0; j < significant; j++) destination |= option[i + 1 + j]! << (24 - 8 * j)
    routes.push({ destination, length, gateway: i32(option, i + 1 + significant) })
    i += 1 + significant + 4
  }
  return routes.length === 0 ? null : routes
}

/** Parses default routers, preferred first (RFC 2132 §3.5), and host and classful routes (§5.8). */
function readOlderRoutes(options: Options): DhcpRoute[] {
  const routes = hosts(options.get(ROUTER)).map(gateway => ({ destination: 0, length: 0, gateway }))
  const pairs = words(options.get(STATIC_ROUTES))
  for (let i = 0; i + 1 < pairs.length; i += 2) {
    const [destination, gateway] = [pairs[i]!, pairs[i + 1]!]
    const length = destination << classLength(destination) === 0 ? classLength(destination) : 32
    if (isHost(destination) && isHost(gateway)) routes.push({ destination, length, gateway })
  }
  return routes
}
