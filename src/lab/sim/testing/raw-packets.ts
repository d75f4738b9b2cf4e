/** Builds the IP packets with which the rules for tunnels and protocols feed a node. */
import { fromV4Word, fromWords, type IpAddress, parseAddress } from '../../../stack/base/address/address.ts'
import { sumBytes } from '../../../stack/base/checksum.ts'
import type { Random } from '../../../stack/base/prng.ts'
import * as wire from '../../../stack/base/wire.ts'
import { PacketCursor } from '../../../stack/packet/reader.ts'

/** All of a packet but its payload. */
export interface PacketEnvelope {
  readonly source: Buffer
  readonly destination: Buffer
  readonly protocol: number
  /** The source and the destination port, if the payload is inside UDP. */
  readonly ports: readonly [number, number] | null
}

export const randomBytes = (random: Random, length: number): Buffer =>
  Buffer.from(Uint8Array.from({ length }, () => random.int32()))

export function addressBytes(text: string): Buffer {
  const { family, words } = parseAddress(text)!
  const bytes = Buffer.alloc(16)
  for (const [i, word] of words.entries()) bytes.writeInt32BE(word | 0, 4 * i)
  return family === 4 ? bytes.subarray(12) : bytes
}

export function decodeAddress(bytes: Buffer): IpAddress {
  const word = (i: number): number => bytes.readInt32BE(4 * i)
  return bytes.length === 4 ? fromV4Word(word(0)) : fromWords(6, word(0), word(1), word(2), word(3))
}

export function parseHeaders(packet: Buffer): PacketCursor {
  const p = new PacketCursor()
  p.readBytes(packet, 0, packet.length, false)
  return p
}

/** @param isUdp - false to count a UDP header as payload */
export function unwrap(packet: Buffer, isUdp = true): { envelope: PacketEnvelope; payload: Buffer } {
  const p = parseHeaders(packet)
  const { sourceAt, destinationAt, protocol, transportAt } = p
  const hasPorts = isUdp && protocol === wire.IPPROTO_UDP
  const envelope: PacketEnvelope = {
    source: packet.subarray(sourceAt, destinationAt),
    destination: packet.subarray(destinationAt, 2 * destinationAt - sourceAt),
    protocol,
    ports: hasPorts ? [p.sourcePort, p.destinationPort] : null,
  }
  return { envelope, payload: packet.subarray(transportAt + (hasPorts ? wire.UDP_HEADER_SIZE : 0)) }
}

export const pseudoSum = ({ source, destination, protocol }: PacketEnvelope, length: number): number =>
  sumBytes(Buffer.concat([source, destination]), 0, 2 * source.length, protocol + length)

/** Changes the word at an even offset, so that the Internet checksum of the bytes is right. */
export function withChecksum(bytes: Buffer, at: number, pseudo = 0): Buffer {
  bytes.writeUInt16BE(0, at)
  bytes.writeUInt16BE(~sumBytes(bytes, 0, bytes.length, pseudo) & 0xffff || 0xffff, at)
  return bytes
}

/** The hop limit is 255, which protocols between neighbours demand. */
export function wrap(envelope: PacketEnvelope, payload: Buffer): Buffer {
  const { source, destination, protocol, ports } = envelope
  const data = Buffer.concat([Buffer.alloc(ports === null ? 0 : wire.UDP_HEADER_SIZE), payload])
  if (ports !== null) {
    for (const [i, word] of [...ports, data.length].entries()) data.writeUInt16BE(word, 2 * i)
    withChecksum(data, wire.UDP_CSUM_OFFSET, pseudoSum(envelope, data.length))
  }
  const isV4 = source.length === 4
  const length = data.length + (isV4 ? wire.IPV4_HEADER_SIZE : 0)
  const first = isV4
    ? [0x45, 0, length >> 8, length, 0, 0, 0, 0, 255, protocol, 0, 0]
    : [0x60, 0, 0, 0, length >> 8, length, protocol, 255]
  const header = Buffer.concat([Buffer.from(first), source, destination])
  return Buffer.concat([isV4 ? withChecksum(header, 10) : header, data])
}

/** The type and code of each ICMP error, and the word behind its checksum, which holds an MTU or a pointer. */
const ICMP_ERRORS = {
  4: [
    [3, 0, 0],
    [3, 1, 0],
    [3, 2, 0],
    [3, 3, 0],
    [3, 13, 0],
    [11, 0, 0],
    [12, 0, 0],
    [3, 4, 1_300],
  ],
  6: [
    [1, 0, 0],
    [1, 1, 0],
    [1, 3, 0],
    [1, 4, 0],
    [3, 0, 0],
    [4, 1, 6],
    [2, 0, 1_300],
  ],
} as const

/** Every ICMP error about a packet, each with quotes of several lengths. */
export function icmpErrorsFor(packet: Buffer, router: Buffer): Buffer[] {
  const { family, transportAt } = parseHeaders(packet)
  const protocol = family === 4 ? wire.IPPROTO_ICMP : wire.IPPROTO_ICMPV6
  const envelope = { source: router, destination: unwrap(packet).envelope.source, protocol, ports: null }
  return ICMP_ERRORS[family as 4 | 6].flatMap(([type, code, word]) =>
    [0, 1, 8, 9, 500].map(quoted => {
      const header = Buffer.from([type, code, 0, 0, 0, 0, word >> 8, word])
      const error = Buffer.concat([header, packet.subarray(0, transportAt + quoted)])
      return wrap(envelope, withChecksum(error, 2, family === 4 ? 0 : pseudoSum(envelope, error.length)))
    }),
  )
}
