/** Builds packets for tests. It allocates freely, and shares no code with the setters that its packets test. */
import { addressBytes } from '../base/address/address.ts'
import { parseMac } from '../base/address/mac.ts'
import { putU16 } from '../base/bytes.ts'
import { fold, sumBytes } from '../base/checksum.ts'
import { StackError } from '../base/errors.ts'
import * as wire from '../base/wire.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Arena } from '../streams/mblk/arena.ts'
import {
  byProgram,
  type Mblk,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_GSO_TCP4,
  OFFLOAD_GSO_TCP6,
  OFFLOAD_GSO_UDP,
} from '../streams/mblk/mblk.ts'
import { linkb } from '../streams/mblk/message.ts'
import { messageFrom } from '../streams/mblk/pullup.ts'
import type { PacketSpec, TcpOptionSpec } from './build-spec.ts'

const CHECKSUMS = ['finished', 'unfinished', 'none', 'wrong']
const OPTION_BYTES_MAX = 40
/** Protocol number for experiments (RFC 3692). */
const IPPROTO_TEST = 253

function refuse(reason: string): never {
  throw new StackError('ERR_BAD_CONFIG', reason)
}

/** A field of `size` bytes in network order. */
function field(size: 1 | 2 | 4, value = 0): number[] {
  // A reader gives fields of 32 bits as signed numbers.
  if (size === 4 && value === (value | 0)) value >>>= 0
  if (!Number.isInteger(value) || value < 0 || value >= 256 ** size)
    refuse(
      `${typeof value === 'string' ? `the text "${value}"` : value} does not fit a field of ${8 * size} bits`,
    )
  return [value >>> 24, (value >>> 16) & 0xff, (value >>> 8) & 0xff, value & 0xff].slice(-size)
}

const lengthField = (bytes: number): number[] =>
  bytes > wire.PACKET_BYTES_MAX ? refuse(`a packet of ${bytes} bytes is too long`) : field(2, bytes)

function join(...parts: readonly ArrayLike<number>[]): Uint8Array {
  const all = new Uint8Array(parts.reduce((size, part) => size + part.length, 0))
  let at = 0
  for (const part of parts) {
    all.set(part, at)
    at += part.length
  }
  return all
}

const padded = (bytes: ArrayLike<number>, unit: number): Uint8Array =>
  join(bytes, new Uint8Array(-bytes.length & (unit - 1)))
const optionSpace = (bytes: ArrayLike<number>): Uint8Array =>
  bytes.length > OPTION_BYTES_MAX ? refuse('the options are longer than 40 bytes') : padded(bytes, 4)
const isIpv6 = (spec: PacketSpec): boolean => spec.source.includes(':')
const checksumMode = (spec: PacketSpec) => spec.checksum ?? (spec.gsoSize ? 'unfinished' : 'finished')
const checksumOffset = ({ tcp, udp }: PacketSpec): number =>
  tcp ? wire.TCP_CSUM_OFFSET : udp ? wire.UDP_CSUM_OFFSET : 2

/** Returns the test data byte at an offset. Adjacent bytes differ, as do bytes 256 and 65,536 apart. */
export const patternByte = (position: number): number =>
  (position ^ (position >>> 8) ^ (position >>> 16)) & 0xff

/** @param position - stream offset of the first byte */
export function patternBytes(length: number, position = 0): Uint8Array {
  const bytes = new Uint8Array(length)
  for (let i = 0; i < length; i++) bytes[i] = patternByte(position + i)
  return bytes
}

function check(spec: PacketSpec): void {
  if (!spec.source || !spec.destination) refuse('a packet needs a source and a destination')
  const isPartial = checksumMode(spec) === 'unfinished'
  if (isIpv6(spec) !== spec.destination.includes(':'))
    refuse('source and destination are of different families')
  if ([spec.arp, spec.tcp, spec.udp, spec.icmp].filter(Boolean).length > 1)
    refuse('give only one of arp, tcp, udp and icmp')
  if (isIpv6(spec) && (spec.arp || spec.ipOptions?.length)) refuse('arp and ipOptions need IPv4 addresses')
  if (!isIpv6(spec) && spec.extensions?.length) refuse('extensions need IPv6 addresses')
  if (spec.checksum !== undefined && !CHECKSUMS.includes(spec.checksum))
    refuse(`checksum must be one of ${CHECKSUMS.join(', ')}`)
  if (isPartial && !spec.tcp && !spec.udp) refuse('only tcp and udp can leave work to the device')
  if (spec.gsoSize && !isPartial) refuse('the checksum of a GSO packet must be unfinished')
}

function protocolOf(spec: PacketSpec): number {
  if (spec.protocol !== undefined) return spec.protocol
  if (spec.icmp) return isIpv6(spec) ? wire.IPPROTO_ICMPV6 : wire.IPPROTO_ICMP
  return spec.tcp ? wire.IPPROTO_TCP : spec.udp ? wire.IPPROTO_UDP : IPPROTO_TEST
}

/** RFC 9293 §3.2, RFC 7323 and RFC 2018. */
function tcpOptionBytes(option: TcpOptionSpec): readonly number[] {
  const words = (values: readonly number[]): number[] => values.flatMap(value => field(4, value))
  if ('mss' in option) return [2, 4, ...field(2, option.mss)]
  if ('windowScale' in option) return [3, 3, ...field(1, option.windowScale)]
  if ('sackPermitted' in option) return [4, 2]
  if ('sack' in option) return [5, 2 + 8 * option.sack.length, ...words(option.sack.flat())]
  if ('timestamps' in option) return [8, 10, ...words(option.timestamps)]
  return Array.isArray(option) ? option : refuse(`unknown TCP option ${JSON.stringify(option)}`)
}

function transportHeader({ tcp, udp, icmp }: PacketSpec, payloadBytes: number): Uint8Array {
  if (icmp) return join(field(1, icmp.type), field(1, icmp.code), field(2), field(4, icmp.word))
  const { sourcePort = 40_000, destinationPort = 7 } = tcp ?? udp ?? {}
  const ports = join(field(2, sourcePort), field(2, destinationPort))
  if (!tcp) return join(ports, lengthField(wire.UDP_HEADER_SIZE + payloadBytes), field(2))
  const options = optionSpace((tcp.options ?? []).flatMap(tcpOptionBytes))
  const numbers = join(field(4, tcp.sequence), field(4, tcp.acknowledgment))
  const control = field(2, ((wire.TCP_HEADER_SIZE + options.length) << 10) + (tcp.flags ?? wire.ACK))
  return join(
    ports,
    numbers,
    control,
    field(2, tcp.window ?? 0xffff),
    field(2),
    field(2, tcp.urgent),
    options,
  )
}

/** The last address of IPv4's loose or strict source route, if any hop remains (RFC 791 §3.1). */
function lastHopOf(options: readonly number[]): readonly number[] | null {
  const [kind = 0, size = 0, pointer = 0] = options
  if (kind === 1) return lastHopOf(options.slice(1))
  if (kind === 0 || size < 2 || size > options.length) return null
  if (kind !== 131 && kind !== 137) return lastHopOf(options.slice(size))
  return size >= 7 && pointer <= size ? options.slice(size - 4, size) : null
}

/** The destination in the pseudo-header: a routing header's last stop, if any remains (RFC 8200 §8.1, RFC 8754). */
function finalDestination(spec: PacketSpec): ArrayLike<number> {
  if (!isIpv6(spec))
    return lastHopOf([...optionSpace(spec.ipOptions ?? [])]) ?? addressBytes(spec.destination)
  const route = Array.from(spec.extensions?.find(({ type }) => type === wire.NH_ROUTING)?.data ?? [])
  const [kind, segmentsLeft] = route
  if (!segmentsLeft) return addressBytes(spec.destination)
  return kind === 4 ? route.slice(6, 22) : route.slice(-16)
}

/** The bytes that follow IP's headers. */
function ipPayload(spec: PacketSpec): Uint8Array {
  check(spec)
  const { payload = 0 } = spec
  const given = typeof payload === 'string' ? new TextEncoder().encode(payload) : payload
  const data = typeof given === 'number' ? patternBytes(given) : given
  if (!spec.tcp && !spec.udp && !spec.icmp) return data
  const all = join(transportHeader(spec, data.length), data)
  const ends = join(addressBytes(spec.source), finalDestination(spec))
  const protocol = protocolOf(spec)
  const partialSum =
    protocol === wire.IPPROTO_ICMP ? 0 : sumBytes(ends, 0, ends.length, fold(protocol + all.length))
  const finished = ~sumBytes(all, 0, all.length, partialSum) & 0xffff || (spec.udp ? 0xffff : 0)
  putU16(
    all,
    checksumOffset(spec),
    { finished, unfinished: partialSum, none: 0, wrong: finished ^ 0x5555 }[checksumMode(spec)],
  )
  return all
}

/** @param fragment - offset in bytes, plus 1 if more fragments follow */
function ipv4Header(spec: PacketSpec, payloadBytes: number, fragment = 0): Uint8Array {
  const options = optionSpace(spec.ipOptions ?? [])
  const size = wire.IPV4_HEADER_SIZE + options.length
  const flags = (spec.dontFragment ? wire.IPV4_DF : 0) | (fragment & wire.FRAGMENT_MORE ? wire.IPV4_MF : 0)
  const header = join(
    join([0x40 | (size >> 2)], field(1, spec.trafficClass), lengthField(size + payloadBytes)),
    join(field(2, spec.identification), field(2, flags | (fragment >> 3))),
    join(field(1, spec.hopLimit ?? 64), field(1, protocolOf(spec)), field(2)),
    join(addressBytes(spec.source), addressBytes(spec.destination), options),
  )
  putU16(header, wire.IPV4_CHECKSUM, ~sumBytes(header, 0, size))
  return header
}

function ipv6Header(spec: PacketSpec, payloadBytes: number, fragment?: number): Uint8Array {
  const extensions = [...(spec.extensions ?? [])]
  if (fragment !== undefined)
    extensions.push({ type: wire.NH_FRAGMENT, data: join(field(2, fragment), field(4, spec.identification)) })
  let next = protocolOf(spec)
  let chain = join()
  for (const { type, data = [] } of extensions.reverse()) {
    const header = padded(join(field(1, next), [0], data), 8)
    header.set(field(1, type === wire.NH_AUTHENTICATION ? header.length / 4 - 2 : header.length / 8 - 1), 1)
    chain = join(header, chain)
    next = type
  }
  return join(
    field(4, 0x6000_0000 | (field(1, spec.trafficClass)[0]! << 20)),
    join(lengthField(chain.length + payloadBytes), field(1, next), field(1, spec.hopLimit ?? 64)),
    join(addressBytes(spec.source), addressBytes(spec.destination), chain),
  )
}

function macBytes(text: string): Uint8Array {
  const { high, low } = parseMac(text) ?? refuse(`"${text}" is not a MAC address`)
  return join(field(2, high), field(4, low >>> 0))
}

/** The Ethernet header with its tags, and the message if it is ARP. */
function linkHeader(spec: PacketSpec): Uint8Array {
  const isRequest = spec.arp === 'request'
  const from = macBytes(spec.ethernet?.source ?? '02:00:00:00:00:01')
  const to = macBytes(spec.ethernet?.destination ?? (isRequest ? 'ff:ff:ff:ff:ff:ff' : '02:00:00:00:00:02'))
  const vlans = spec.ethernet?.vlans ?? []
  const tags = vlans.map((tag, i) => join(field(2, i < vlans.length - 1 ? 0x88a8 : 0x8100), field(2, tag)))
  const type = field(2, isIpv6(spec) ? wire.ETHERTYPE_IPV6 : wire.ETHERTYPE_IPV4)
  if (!spec.arp) return join(to, from, ...tags, type)
  return join(
    join(to, from, ...tags, field(2, wire.ETHERTYPE_ARP)),
    join(field(2, 1), type, [6, 4], field(2, isRequest ? wire.ARP_REQUEST : wire.ARP_REPLY)),
    join(from, addressBytes(spec.source), isRequest ? new Uint8Array(6) : to, addressBytes(spec.destination)),
  )
}

const ipHeader = (spec: PacketSpec, payloadBytes: number, fragment?: number): Uint8Array =>
  (isIpv6(spec) ? ipv6Header : ipv4Header)(spec, payloadBytes, fragment)

function withHeaders(spec: PacketSpec, payload: Uint8Array, fragment?: number): Uint8Array {
  if (spec.arp) return linkHeader(spec)
  return join(spec.ethernet ? linkHeader(spec) : [], ipHeader(spec, payload.length, fragment), payload)
}

/**
 * Builds the bytes of a packet from its description.
 * @throws StackError if the description contradicts itself, or a value does not fit its field
 */
export const buildPacket = (spec: PacketSpec): Uint8Array => withHeaders(spec, ipPayload(spec))

/**
 * Builds a packet as IP fragments of at most `mtu` bytes each, not counting an Ethernet header. Each fragment repeats
 * all options and extension headers.
 */
export function buildFragments(spec: PacketSpec, mtu: number): Uint8Array[] {
  if (checksumMode(spec) === 'unfinished') refuse('a device cannot finish the checksum of fragments')
  const payload = ipPayload(spec)
  if (ipHeader(spec, 0).length + payload.length <= mtu) return [withHeaders(spec, payload)]
  const step = (mtu - ipHeader(spec, 0, 0).length) & ~7
  if (step <= 0) refuse(`an MTU of ${mtu} leaves no room for data`)
  const fragments: Uint8Array[] = []
  for (let at = 0; at < payload.length; at += step)
    fragments.push(
      withHeaders(spec, payload.subarray(at, at + step), at + Number(at + step < payload.length)),
    )
  return fragments
}

/**
 * Builds a packet as a message in `arena`, with the offload fields that its description implies. The caller owns the
 * message.
 * @param cuts - offsets at which a new block begins; those outside the packet have no effect
 */
export function buildMessage(
  arena: Arena,
  packet: PacketSpec | Uint8Array,
  cuts: readonly number[] = [],
): Mblk {
  const bytes = packet instanceof Uint8Array ? packet : buildPacket(packet)
  const starts = [0, ...cuts.filter(at => at > 0 && at < bytes.length)].sort((a, b) => a - b)
  const parts = starts
    .map((at, i) => messageFrom(arena, bytes, at, starts[i + 1] ?? bytes.length, 'edge'))
    .filter(part => part !== null)
  if (parts.length < starts.length) {
    for (const part of parts) freemsg(part)
    refuse('the arena has no free block')
  }
  const mp = parts[0]!
  for (const part of parts.slice(1)) linkb(mp, part)
  byProgram(mp)
  if (packet instanceof Uint8Array || checksumMode(packet) !== 'unfinished') return mp
  const ofTcp = isIpv6(packet) ? OFFLOAD_GSO_TCP6 : OFFLOAD_GSO_TCP4
  mp.offload = OFFLOAD_CSUM_NEEDED
  mp.csumStart = withHeaders(packet, join()).length
  mp.csumOffset = checksumOffset(packet)
  mp.gsoSize = packet.gsoSize ?? 0
  if (mp.gsoSize > 0) mp.offload |= packet.udp ? OFFLOAD_GSO_UDP : ofTcp
  return mp
}
