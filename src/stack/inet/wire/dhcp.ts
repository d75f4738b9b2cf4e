/** A client's side of DHCP for IPv4: RFC 2131 §2, RFC 2132, RFC 3442. `at` is the index of the message's first byte. */
import { isMulticastV4, isThisNetworkV4, LIMITED_BROADCAST, maskWord } from '../../base/address/address.ts'
import type { MacAddress } from '../../base/address/mac.ts'
import { i32, putI32, putU16, u16 } from '../../base/bytes.ts'
import type { ReadonlyBytes } from '../../base/checksum.ts'
import {
  BOOT_REPLY,
  BOOT_REQUEST,
  COOKIE,
  DHCP_BOOT_URL,
  DHCP_DECLINE,
  DHCP_SIZE_MIN,
  type DhcpOptions,
  ETHERNET,
  FIELD,
  MESSAGE_BYTES_MIN,
  OPTION,
  readDhcpOptions,
} from '../../base/dhcp.ts'
import { isDomain, readDomainNames } from './domain-names.ts'
import { putMac } from './ethernet.ts'

/** Maximum routers, and maximum name servers, read from one lease. */
const HOSTS_MAX = 8
/** Maximum length of a DNS label (RFC 1035 §2.3.4). */
export const HOST_NAME_MAX = 63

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
  /** Set if the message has no subnet mask, so that the prefix length is that of the address's class. */
  readonly hasNoMask?: true
  readonly server: number
  readonly leaseSeconds: number
  readonly renewalSeconds: number
  readonly rebindingSeconds: number
  readonly routes: readonly DhcpRoute[]
  readonly dns: readonly number[]
  /** Domains that short names are looked up in. */
  readonly search: readonly string[]
  /** The interface MTU in bytes, if the server names one (RFC 2132 §5.1). */
  readonly mtu?: number
  /** URL of a boot service, if the server names one. */
  readonly bootUrl?: string
}

/**
 * Writes a message.
 * @param bytes - must be zeroed from `at` on
 * @param maxReplyBytes - size of the largest reply that the client can receive
 * @returns the message size
 */
export function emitDhcp(
  bytes: Uint8Array,
  at: number,
  request: DhcpRequest,
  mac: MacAddress,
  hostName: string,
  maxReplyBytes = MESSAGE_BYTES_MIN,
): number {
  bytes[at] = BOOT_REQUEST
  bytes[at + 1] = ETHERNET
  bytes[at + 2] = 6
  putI32(bytes, at + FIELD.xid, request.xid)
  putU16(bytes, at + FIELD.seconds, request.seconds)
  putI32(bytes, at + FIELD.client, request.client)
  putMac(bytes, at + FIELD.hardware, mac.high, mac.low)
  putI32(bytes, at + FIELD.magic, COOKIE)
  let end = at + FIELD.options
  const option = (code: number, ...values: number[]): void => {
    for (const value of [code, values.length, ...values]) bytes[end++] = value
  }
  const word = (value: number): number[] => [value >>> 24, value >>> 16, value >>> 8, value]
  option(OPTION.type, request.type)
  if (request.requested !== 0) option(OPTION.requested, ...word(request.requested))
  if (request.server !== 0) option(OPTION.server, ...word(request.server))
  if (request.type !== DHCP_DECLINE) {
    option(OPTION.messageSize, ...word(Math.max(maxReplyBytes, MESSAGE_BYTES_MIN)).slice(2))
    // RFC 3442: request classless routes before the two options that they replace.
    option(
      OPTION.wanted,
      OPTION.mask,
      OPTION.classlessRoutes,
      OPTION.router,
      OPTION.staticRoutes,
      OPTION.dns,
      OPTION.domain,
      OPTION.mtu,
      OPTION.renewal,
      OPTION.rebinding,
      OPTION.search,
      DHCP_BOOT_URL,
    )
    if (hostName !== '')
      option(OPTION.hostName, ...new TextEncoder().encode(hostName).subarray(0, HOST_NAME_MAX))
  }
  bytes[end++] = OPTION.end
  return Math.max(end - at, DHCP_SIZE_MIN)
}

/**
 * @param end - end offset of the message
 * @param mac - the client's MAC address
 * @returns null if the message is malformed or not a reply to that client
 */
export function readDhcp(bytes: ReadonlyBytes, at: number, end: number, mac: MacAddress): DhcpReply | null {
  if (end - at < FIELD.options || bytes[at] !== BOOT_REPLY || i32(bytes, at + FIELD.magic) !== COOKIE)
    return null
  if (u16(bytes, at + FIELD.hardware) !== mac.high || i32(bytes, at + FIELD.hardware + 2) !== mac.low)
    return null
  const options = readDhcpOptions(bytes, at, end)
  if (options === null) return null
  const word = (code: number): number => {
    const found = options.get(code)
    return found === undefined || found.length < 4 ? 0 : i32(found, 0)
  }
  const address = i32(bytes, at + FIELD.yours)
  const mask = options.has(OPTION.mask) ? word(OPTION.mask) : maskWord(classLength(address))
  const prefixLength = Math.clz32(~mask)
  const type = options.get(OPTION.type)?.[0]
  if (type === undefined || maskWord(prefixLength) !== mask) return null
  const mtu = options.get(OPTION.mtu)
  return {
    type,
    xid: i32(bytes, at + FIELD.xid),
    address,
    prefixLength,
    ...(options.has(OPTION.mask) ? {} : { hasNoMask: true }),
    server: word(OPTION.server),
    leaseSeconds: word(OPTION.lease) >>> 0,
    renewalSeconds: word(OPTION.renewal) >>> 0,
    rebindingSeconds: word(OPTION.rebinding) >>> 0,
    routes: readClasslessRoutes(options.get(OPTION.classlessRoutes)) ?? readLegacyRoutes(options),
    dns: hosts(options.get(OPTION.dns)),
    search: readSearch(options.get(OPTION.search), options.get(OPTION.domain)),
    ...(mtu?.length === 2 ? { mtu: u16(mtu, 0) } : {}),
    ...readBootUrl(options.get(DHCP_BOOT_URL)),
  }
}

const words = (option: Uint8Array = new Uint8Array()): number[] =>
  Array.from({ length: option.length >> 2 }, (_, i) => i32(option, 4 * i))

/** Whether an address can be a host's. Filters out 0.0.0.0, with which some servers pad address lists. */
const isHost = (word: number): boolean =>
  !isThisNetworkV4(word) && !isMulticastV4(word) && word !== LIMITED_BROADCAST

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

function readBootUrl(option: Uint8Array | undefined): Pick<DhcpReply, 'bootUrl'> {
  const bootUrl = new TextDecoder('latin1').decode(option).replace(/\0+$/, '')
  return /^http:\/\/[!-~]+$/.test(bootUrl) ? { bootUrl } : {}
}

/** Parses classless routes (RFC 3442). The message size bounds their number. @returns null if there are none */
function readClasslessRoutes(option: Uint8Array = new Uint8Array()): DhcpRoute[] | null {
  const routes: DhcpRoute[] = []
  for (let i = 0; i < option.length;) {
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
function readLegacyRoutes(options: DhcpOptions): DhcpRoute[] {
  const routes = hosts(options.get(OPTION.router)).map(gateway => ({ destination: 0, length: 0, gateway }))
  const pairs = words(options.get(OPTION.staticRoutes))
  for (let i = 0; i + 1 < pairs.length; i += 2) {
    const [destination, gateway] = [pairs[i]!, pairs[i + 1]!]
    const length = destination << classLength(destination) === 0 ? classLength(destination) : 32
    if (isHost(destination) && isHost(gateway)) routes.push({ destination, length, gateway })
  }
  return routes
}
