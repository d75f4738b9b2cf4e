/** Checks and converts the arguments of the calls on packets. Text that was seen before costs no allocation. */
import { formatAddress as formatIp, type IpAddress, parseAddress } from '../../base/address/address.ts'
import { type MacAddress, parseMac } from '../../base/address/mac.ts'
import { type PacketAddress, packetAddress } from '../../base/address/packet-address.ts'
import { shown } from '../../base/user-code.ts'
import { ETHERNET_HEADER_SIZE } from '../../base/wire.ts'
import { mustBeBytes } from '../../checks/calls/arguments.ts'
import { type Call, misuse } from '../../checks/calls/misuse.ts'
import { PacketCursor } from '../reader.ts'

/**
 * An IP address: text, the result of `packetAddress`, or the result of a packet's `source()` or `destination()`. Text
 * costs a lookup in a cache of 4,096 addresses, so parse a longer list once, in `open`.
 */
export type AnyPacketAddress = PacketAddress | IpAddress | string

/** Most IP addresses, and most MAC addresses, whose parsed form is remembered. A full cache is emptied. */
export const TEXTS_MAX = 4_096

const addresses = new Map<string, PacketAddress>()
const macs = new Map<string, MacAddress>()
const NO_ADDRESS: PacketAddress = { v4: null, v6: null, word: 0 }
const probe = new PacketCursor()

/** A `PacketAddress` that is overwritten for each call. */
class ConvertedAddress {
  private readonly short = new Int32Array(1)
  private readonly long = new Int32Array(4)
  private readonly address: { v4: Int32Array | null; v6: Int32Array | null; word: number } = { ...NO_ADDRESS }

  from({ family, words }: IpAddress): PacketAddress {
    const { address, short, long } = this
    long.set(words)
    address.word = short[0] = long[3]!
    address.v4 = family === 4 ? short : null
    address.v6 = family === 6 ? long : null
    return address
  }
}

const converted = [new ConvertedAddress(), new ConvertedAddress(), new ConvertedAddress()] as const

function addToCache<Value>(cache: Map<string, Value>, text: string, value: Value): Value {
  if (cache.size >= TEXTS_MAX) cache.clear()
  cache.set(text, value)
  return value
}

const isIpAddress = (value: unknown): value is IpAddress =>
  (value as IpAddress | null)?.words?.length === 4 &&
  ((value as IpAddress).family === 4 || (value as IpAddress).family === 6)

function notAnAddress(call: Call, value: unknown): Error {
  const advice =
    typeof value === 'function'
      ? 'call it, as in packet.source()'
      : "pass one address, such as '10.0.0.1' or packetAddress('10.0.0.1', 'fd00::1')"
  return misuse(call, null, `${shown(value)} is not an IP address; ${advice}`)
}

/**
 * @param packet - the packet of the call
 * @param position - 1 for the second address of a call, and 2 for the third
 * @returns an address that is valid until the next call
 */
export function addressArgument(
  call: Call,
  given: AnyPacketAddress,
  packet: PacketCursor,
  position: 0 | 1 | 2 = 0,
): PacketAddress {
  return (given as PacketAddress | null)?.v4 === undefined
    ? convertAddress(call, given, packet, position)
    : (given as PacketAddress)
}

function convertAddress(
  call: Call,
  given: unknown,
  packet: PacketCursor,
  position: 0 | 1 | 2,
): PacketAddress {
  if (typeof given === 'string') {
    const known = addresses.get(given)
    if (known !== undefined) return known
    if (given.includes('%') || parseAddress(given) === null) throw notAnAddress(call, given)
    return addToCache(addresses, given, packetAddress(given))
  }
  if (isIpAddress(given)) return converted[position].from(given)
  // `source()` of a packet without addresses is null. Such a packet must not make a module fail.
  if (given === null && packet.sourceAt < 0) return NO_ADDRESS
  throw notAnAddress(call, given)
}

/** Formats an address, such as the result of `packet.source()`, as text. IPv6 has the form of RFC 5952. */
export function formatAddress(address: IpAddress | string): string {
  const parsed = typeof address === 'string' ? parseAddress(address) : address
  if (isIpAddress(parsed)) return formatIp(parsed)
  const advice =
    address === null
      ? 'a packet that is neither IP nor ARP has no address, so check packet.family first'
      : 'pass the result of packet.source() or packet.destination()'
  throw misuse(formatAddress, null, `${shown(address)} is not an IP address; ${advice}`)
}

export function macArgument(call: Call, given: MacAddress | string): MacAddress {
  if (typeof given === 'string') {
    const known = macs.get(given)
    if (known !== undefined) return known
    const mac = parseMac(given)
    if (mac !== null) return addToCache(macs, given, mac)
  } else if (Number.isInteger(given?.high) && Number.isInteger(given.low)) return given
  throw misuse(call, null, `${shown(given)} is not a MAC address; write it as in '02:00:00:00:00:01'`)
}

function wrongNumber(call: Call, name: string, kind: string, value: unknown): never {
  const advice = typeof value === 'string' ? '; convert text with Number()' : ''
  throw misuse(call, null, `${name} must be a ${kind}, not ${shown(value)}${advice}`)
}

/** Checks the value of a field. The setter truncates it. */
export function numberArgument(call: Call, value: number, name = 'the value'): number {
  return Number.isFinite(value) ? value : wrongNumber(call, name, 'number', value)
}

export function integerArgument(call: Call, name: string, value: number): number {
  return Number.isInteger(value) ? value : wrongNumber(call, name, 'whole number', value)
}

/** A number is accepted too, since callers pass a link's capability bit. */
export function framedArgument(call: Call, framed: boolean): boolean {
  if (typeof framed === 'boolean' || typeof framed === 'number' || framed === null) return framed
  throw misuse(call, null, `"framed" must be true or false, not ${shown(framed)}`)
}

export function reasonArgument(call: Call, reason: string): string {
  if (typeof reason === 'string') return reason
  if (reason === null || typeof reason === 'number') return String(reason ?? 'dropped')
  throw misuse(call, null, `the reason must be text, which names a counter, not ${shown(reason)}`)
}

export function payloadArgument(call: Call, payload: Uint8Array | string): Uint8Array {
  if (typeof payload === 'string') return Buffer.from(payload)
  mustBeBytes(call, 'a payload that is no text', payload)
  return payload
}

/** Checks bytes that are to be sent on a link. @param framed - the link carries frames */
export function packetArgument(call: Call, bytes: Uint8Array, framed: boolean): 'packet' | 'frame' {
  mustBeBytes(call, 'the packet', bytes)
  probe.readBytes(bytes)
  // A MAC address can begin like an IP header, but the length then does not fit.
  if (probe.family !== 0 && (!framed || probe.end === bytes.length)) return 'packet'
  if (framed && bytes.length >= ETHERNET_HEADER_SIZE) return 'frame'
  throw misuse(
    call,
    null,
    'the bytes are no IP packet; make one with buildPacket, or use packet.reply(payload)',
  )
}
