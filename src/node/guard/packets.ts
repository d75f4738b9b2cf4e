/**
 * The few packets that a guard reads and writes. It avoids the stack's own code, which needs an arena and takes several
 * times as long to load while peers are waiting.
 */
import { fold, sumBytes } from '../../stack/base/checksum.ts'
import {
  ARP_REPLY,
  ARP_REQUEST,
  ETHERTYPE_ARP,
  ETHERTYPE_IPV4,
  ETHERTYPE_IPV6,
  IPPROTO_ICMP,
  IPPROTO_ICMPV6,
  IPPROTO_TCP,
  NDP_ADVERTISEMENT,
  NDP_SOLICITATION,
} from '../../stack/base/wire.ts'
import type { Address } from './plan.ts'

const MAPPED = 0xffffn << 32n

export const isV4 = (address: Address): boolean => address >> 32n === 0xffffn
export const isUnspecified = (address: Address): boolean => address === 0n || address === MAPPED

/** Whether an address is unicast: not unspecified, multicast or the limited broadcast. */
export const isUnicast = (address: Address): boolean =>
  !isUnspecified(address) && (isV4(address) ? address - MAPPED < 0xe0000000n : address >> 120n !== 0xffn)

export const readV4 = (bytes: Buffer, at: number): Address => MAPPED | BigInt(bytes.readUInt32BE(at))
export const readV6 = (bytes: Buffer, at: number): Address =>
  (bytes.readBigUInt64BE(at) << 64n) | bytes.readBigUInt64BE(at + 8)

const addressBytes = (address: Address): Buffer =>
  Buffer.from(
    address
      .toString(16)
      .padStart(32, '0')
      .slice(isV4(address) ? 24 : 0),
    'hex',
  )

export interface IpPacket {
  readonly source: Address
  readonly destination: Address
  readonly protocol: number
  readonly hopLimit: number
  readonly payload: Buffer
  readonly bytes: Buffer
}

/**
 * Parses an IP packet without verifying checksums, which devices leave unfinished for local traffic.
 * @returns null if the packet is malformed or a non-first fragment
 */
export function readIp(bytes: Buffer): IpPacket | null {
  const version = bytes.length < 20 ? 0 : bytes[0]! >> 4
  if (version === 4) {
    const [start, end] = [4 * (bytes[0]! & 15), bytes.readUInt16BE(2)]
    if (start < 20 || end < start || end > bytes.length || (bytes.readUInt16BE(6) & 0x1fff) !== 0) return null
    const ends = { source: readV4(bytes, 12), destination: readV4(bytes, 16) }
    const packet = bytes.subarray(0, end)
    return {
      ...ends,
      protocol: bytes[9]!,
      hopLimit: bytes[8]!,
      payload: packet.subarray(start),
      bytes: packet,
    }
  }
  if (version !== 6 || bytes.length < 40 + bytes.readUInt16BE(4)) return null
  const ends = { source: readV6(bytes, 8), destination: readV6(bytes, 24) }
  if (isV4(ends.source) || isV4(ends.destination)) return null
  const packet = bytes.subarray(0, 40 + bytes.readUInt16BE(4))
  return { ...ends, protocol: bytes[6]!, hopLimit: bytes[7]!, payload: packet.subarray(40), bytes: packet }
}

const checksum = (bytes: Buffer, sum = 0): number => ~sumBytes(bytes, 0, bytes.length, sum) & 0xffff

/** Puts the IP header in front of a TCP segment or an ICMP message, and fills in the checksums. */
function ipPacket(from: Address, to: Address, protocol: number, payload: Buffer, hopLimit = 64): Buffer {
  const ends = Buffer.concat([addressBytes(from), addressBytes(to)])
  const pseudo =
    protocol === IPPROTO_ICMP ? 0 : sumBytes(ends, 0, ends.length, fold(protocol + payload.length))
  payload.writeUInt16BE(checksum(payload, pseudo), protocol === IPPROTO_TCP ? 16 : 2)
  const fixed = isV4(from)
    ? [0x45, 0, 0, 0, 0, 0, 0x40, 0, hopLimit, protocol, 0, 0]
    : [0x60, 0, 0, 0, 0, 0, protocol, hopLimit]
  const header = Buffer.concat([Buffer.from(fixed), ends])
  if (isV4(from)) {
    header.writeUInt16BE(header.length + payload.length, 2)
    header.writeUInt16BE(checksum(header), 10)
  } else header.writeUInt16BE(payload.length, 4)
  return Buffer.concat([header, payload])
}

export interface SegmentFields {
  /** `sourcePort << 16 | destinationPort` */
  readonly ports: number
  readonly seq: number
  readonly ack: number
  readonly flags: number
}

export function tcpPacket(from: Address, to: Address, { ports, seq, ack, flags }: SegmentFields): Buffer {
  const segment = Buffer.alloc(20)
  segment.writeInt32BE(ports | 0, 0)
  segment.writeInt32BE(seq | 0, 4)
  segment.writeInt32BE(ack | 0, 8)
  segment.writeUInt16BE(0x5000 | flags, 12)
  return ipPacket(from, to, IPPROTO_TCP, segment)
}

/** Bytes of a datagram quoted in an ICMP error, which make the error 576 bytes long (RFC 1812 §4.3.2.3). */
const QUOTED_BYTES = 548

export function portUnreachable({ source, destination, bytes }: IpPacket): Buffer {
  const [protocol, type, code] = isV4(source) ? [IPPROTO_ICMP, 3, 3] : [IPPROTO_ICMPV6, 1, 4]
  const header = Buffer.from([type, code, 0, 0, 0, 0, 0, 0])
  return ipPacket(destination, source, protocol, Buffer.concat([header, bytes.subarray(0, QUOTED_BYTES)]))
}

/** Hardware addresses are 12 hexadecimal digits. */
export function ethernetFrame(from: string, to: string, payload: Buffer, type?: number): Buffer {
  const header = Buffer.from(`${to}${from}0000`, 'hex')
  header.writeUInt16BE(type ?? (payload[0]! >> 4 === 4 ? ETHERTYPE_IPV4 : ETHERTYPE_IPV6), 12)
  return Buffer.concat([header, payload])
}

/** One end of an exchange between neighbours. */
export interface Station {
  readonly mac: string
  readonly address: Address
}

/** Hardware and protocol types and sizes of ARP for IPv4 on an Ethernet. */
export const ARP_KIND = '000108000604'

function arpFrame(operation: number, from: Station, to: Station): Buffer {
  const station = ({ mac, address }: Station): string => mac + addressBytes(address).toString('hex')
  const target = operation === ARP_REQUEST ? { ...to, mac: '000000000000' } : to
  const message = Buffer.from(`${ARP_KIND}000${operation}${station(from)}${station(target)}`, 'hex')
  return ethernetFrame(from.mac, to.mac, message, ETHERTYPE_ARP)
}

function ndpFrame(type: number, target: Address, from: Station, to: Station): Buffer {
  // Advertisements set the Solicited and Override flags. The option holds the sender's MAC address (RFC 4861 §4.3,
  // §4.4).
  const [flags, option] = type === NDP_SOLICITATION ? [0, '0101'] : [0x60, '0201']
  const header = Buffer.from([type, 0, 0, 0, flags, 0, 0, 0])
  const message = Buffer.concat([header, addressBytes(target), Buffer.from(option + from.mac, 'hex')])
  return ethernetFrame(from.mac, to.mac, ipPacket(from.address, to.address, IPPROTO_ICMPV6, message, 255))
}

/** Asks for the hardware address of `target`. */
export function neighbourRequest(from: Station, target: Address): Buffer {
  if (isV4(target)) return arpFrame(ARP_REQUEST, from, { mac: 'ffffffffffff', address: target })
  const low = (target & 0xffffffn) | 0xff000000n
  const group = { mac: `3333${low.toString(16)}`, address: (0xff02n << 112n) | (1n << 32n) | low }
  return ndpFrame(NDP_SOLICITATION, target, from, group)
}

export const neighbourReply = (from: Station, to: Station): Buffer =>
  isV4(from.address) ? arpFrame(ARP_REPLY, from, to) : ndpFrame(NDP_ADVERTISEMENT, from.address, from, to)
