/** Decodes an IP packet into {@link PacketFields}, for display and for comparing fields. The stack does not use it. */

import { formatAddress } from '../../../stack/base/address/address.ts'
import { i32, u16 } from '../../../stack/base/bytes.ts'
import { fold, sumBytes } from '../../../stack/base/checksum.ts'
import {
  IPPROTO_TCP,
  IPV4_DF,
  IPV6_HEADER_SIZE,
  TCP_DATA_OFFSET,
  TCP_HEADER_SIZE,
} from '../../../stack/base/wire.ts'
import { ipv4FragmentField, ipv4HeaderBytes } from '../../../stack/inet/wire/ipv4.ts'
import { ipv6NextHeader } from '../../../stack/inet/wire/ipv6.ts'
import { URGENT } from '../../../stack/inet/wire/tcp.ts'
import { PacketCursor } from '../../../stack/packet/reader.ts'
import {
  FLAG_LETTERS,
  OPTION_KINDS,
  type OptionFields,
  PacketError,
  type PacketFields,
  toHex,
} from './packet-fields.ts'

const packet = new PacketCursor()

type IpFields = Pick<PacketFields, 'family' | 'source' | 'destination' | 'ttl' | 'tos'>

/**
 * Decodes an IP packet into the JSON fields that TCP scripts use.
 * @param bytes - a whole IP packet
 * @throws PacketError if it is not an IP packet, or is truncated
 */
export function decodePacket(bytes: Uint8Array): PacketFields {
  if (packet.readBytes(bytes) === 'not-ip') throw new PacketError('the packet is neither IPv4 nor IPv6')
  const { family, end } = packet
  const start = family === 4 ? ipv4HeaderBytes(bytes, 0) : IPV6_HEADER_SIZE
  if (family === 0 || end < start || end > bytes.length)
    throw new PacketError(`the IPv${bytes[0]! >> 4} header does not fit the packet`)
  const source = formatAddress(packet.source()!)
  const destination = formatAddress(packet.destination()!)
  const ip = { family, source, destination, ttl: packet.hopLimit, tos: packet.trafficClass }
  const headerOk = family === 6 || fold(sumBytes(bytes, 0, start)) === 0xffff
  // The fields have no place for fragments or extension headers, so these stay payload.
  const isPlain = packet.transportAt === start && !packet.isFragment
  if (isPlain && packet.protocol === IPPROTO_TCP) return readTcp(bytes, ip, headerOk)
  if (isPlain && packet.isIcmp) return readIcmp(bytes, ip, headerOk)
  const protocol = family === 4 ? packet.protocol : ipv6NextHeader(bytes, 0)
  return { protocol, ...ip, payload: toHex(bytes, start, end), checksumOk: headerOk }
}

/** Checks the transport's checksum, with or without the pseudo-header. */
function sumOk(bytes: Uint8Array, pseudo: boolean): boolean {
  const { family, sourceAt, transportAt, end, protocol } = packet
  const addresses = sumBytes(bytes, sourceAt, sourceAt + (family === 4 ? 8 : 32))
  const first = pseudo ? fold(addresses + protocol + (end - transportAt)) : 0
  return fold(sumBytes(bytes, transportAt, end, first)) === 0xffff
}

function readTcp(bytes: Uint8Array, ip: IpFields, headerOk: boolean): PacketFields {
  if (packet.fault !== null) throw new PacketError('the TCP header does not fit the packet')
  const { transportAt, payloadAt, identification, tcpFlags } = packet
  const dontFragment = (ipv4FragmentField(bytes, 0) & IPV4_DF) !== 0
  const reserved = bytes[transportAt + TCP_DATA_OFFSET]! & 15
  return {
    protocol: 'tcp',
    ...ip,
    ...(ip.family === 4 ? { identification, dontFragment } : {}),
    sourcePort: packet.sourcePort,
    destinationPort: packet.destinationPort,
    seq: packet.sequence >>> 0,
    ack: packet.acknowledgment >>> 0,
    flags: [...FLAG_LETTERS].filter((_, bit) => (tcpFlags & (1 << bit)) !== 0).join(''),
    ...(reserved === 0 ? {} : { reserved }),
    window: packet.window,
    urgent: u16(bytes, transportAt + URGENT),
    options: readOptions(bytes, transportAt + TCP_HEADER_SIZE, payloadAt),
    payloadBytes: packet.payloadBytes,
    payload: toHex(bytes, payloadAt, packet.end),
    checksumOk: headerOk && sumOk(bytes, true),
  }
}

function readOptions(bytes: Uint8Array, at: number, end: number): OptionFields[] {
  const all: OptionFields[] = []
  while (at < end) {
    const kind = bytes[at]!
    if (kind === OPTION_KINDS.eol || kind === OPTION_KINDS.nop) {
      all.push({ kind: kind === OPTION_KINDS.eol ? 'eol' : 'nop' })
      at++
      continue
    }
    const size = at + 1 < end ? bytes[at + 1]! : 0
    // Invalid option length: the rest cannot be parsed.
    if (size < 2 || at + size > end) {
      all.push({ kind: 'raw', hex: toHex(bytes, at, end) })
      break
    }
    all.push(readOption(bytes, at, kind, size))
    at += size
  }
  return all
}

function readOption(bytes: Uint8Array, at: number, kind: number, size: number): OptionFields {
  const word = (offset: number): number => i32(bytes, at + offset) >>> 0
  if (kind === OPTION_KINDS.mss && size === 4) return { kind: 'mss', value: u16(bytes, at + 2) }
  if (kind === OPTION_KINDS.windowScale && size === 3) return { kind: 'windowScale', value: bytes[at + 2]! }
  if (kind === OPTION_KINDS.sackPermitted && size === 2) return { kind: 'sackPermitted' }
  if (kind === OPTION_KINDS.timestamps && size === 10)
    return { kind: 'timestamps', value: word(2), echo: word(6) }
  if (kind === OPTION_KINDS.sack && size > 2 && (size - 2) % 8 === 0) {
    const count = (size - 2) / 8
    const blocks = Array.from({ length: count }, (_, i) => [word(2 + 8 * i), word(6 + 8 * i)] as const)
    return { kind: 'sack', blocks }
  }
  return { kind, hex: toHex(bytes, at + 2, at + size) }
}

function readIcmp(bytes: Uint8Array, ip: IpFields, headerOk: boolean): PacketFields {
  if (packet.fault !== null) throw new PacketError('the ICMP header does not fit the packet')
  return {
    protocol: 'icmp',
    ...ip,
    type: packet.icmpType,
    code: packet.icmpCode,
    word: packet.i32(packet.transportAt + 4) >>> 0,
    payload: toHex(bytes, packet.payloadAt, packet.end),
    checksumOk: headerOk && sumOk(bytes, ip.family === 6),
  }
}
