/** Writes what a packet caused as text, without the values that a sender may choose freely. */
import { createHash } from 'node:crypto'
import { formatAddress, fromWords, MAPPED_WORD } from '../../../src/stack/base/address/address.ts'
import { fold, sumBytes } from '../../../src/stack/base/checksum.ts'
import { VIRTIO_HEADER_SIZE } from '../../../src/stack/driver/virtio.ts'
import { flagsOf } from '../../support/inet/tcp/segments.ts'
import { pseudoSum } from './sender.ts'
import type { Effects } from './sides.ts'

/** `what` names the kind of an effect in a few words. `details` has all the rest. */
export interface Outline {
  readonly what: string
  readonly details: string
}

const digest = (bytes: Uint8Array): string =>
  `${bytes.length}#${createHash('sha1').update(bytes).digest('hex').slice(0, 6)}`

function addressOf(bytes: Buffer): string {
  const word = (i: number): number => bytes.readInt32BE(4 * i)
  if (bytes.length === 4) return formatAddress(fromWords(4, 0, 0, MAPPED_WORD, word(0)))
  return formatAddress(fromWords(6, word(0), word(1), word(2), word(3)))
}

interface Header {
  readonly addresses: Buffer
  readonly hopLimit: number
  readonly trafficClass: number
  readonly id: number
  /** DF, or the flow label. */
  readonly flags: string
  readonly options: Buffer
  readonly fragment: { readonly offset: number; readonly more: boolean } | null
  readonly protocol: number
  readonly payload: Buffer
  readonly isValid: boolean
}

function header4(packet: Buffer): Header {
  const size = 4 * (packet[0]! & 15)
  const field = packet.readUInt16BE(6)
  return {
    addresses: packet.subarray(12, 20),
    hopLimit: packet[8]!,
    trafficClass: packet[1]!,
    id: packet.readUInt16BE(4),
    flags: ['', 'DF', 'reserved', 'reserved DF'][field >> 14]!,
    options: packet.subarray(20, size),
    fragment: (field & 0x3fff) === 0 ? null : { offset: 8 * (field & 0x1fff), more: (field & 0x2000) !== 0 },
    protocol: packet[9]!,
    payload: packet.subarray(size),
    isValid: fold(sumBytes(packet, 0, size)) === 0xffff && packet.readUInt16BE(2) === packet.length,
  }
}

function header6(packet: Buffer): Header {
  let [protocol, end] = [packet[6]!, 40]
  while ([0, 43, 60].includes(protocol) && end < packet.length)
    [protocol, end] = [packet[end]!, end + 8 * (packet[end + 1]! + 1)]
  const field = protocol === 44 ? packet.readUInt16BE(end + 2) : null
  const label = packet.readUInt32BE(0) & 0xfffff
  return {
    addresses: packet.subarray(8, 40),
    hopLimit: packet[7]!,
    trafficClass: (packet.readUInt16BE(0) >> 4) & 0xff,
    id: field === null ? 0 : packet.readUInt32BE(end + 4),
    flags: label === 0 ? '' : `label ${label}`,
    options: packet.subarray(40, end),
    fragment: field === null ? null : { offset: field & ~7, more: (field & 1) !== 0 },
    protocol: field === null ? protocol : packet[end]!,
    payload: packet.subarray(field === null ? end : end + 8),
    isValid: 40 + packet.readUInt16BE(4) === packet.length,
  }
}

/** A link would finish the checksum in this way. */
function finished(sent: Buffer): Buffer {
  const packet = Buffer.from(sent.subarray(VIRTIO_HEADER_SIZE))
  if ((sent[0]! & 1) === 0) return packet
  const start = sent.readUInt16LE(6)
  const sum = fold(sumBytes(packet, start, packet.length))
  packet.writeUInt16BE(~sum & 0xffff || 0xffff, start + sent.readUInt16LE(8))
  return packet
}

function kindOf({ fragment, payload, protocol }: Header): string {
  if (fragment !== null) return 'fragment'
  if (protocol === 1 || protocol === 58) {
    const isReply = payload[0] === (protocol === 1 ? 0 : 129)
    return isReply ? 'echo reply' : `icmp ${payload[0]}/${payload[1]}`
  }
  if (protocol === 6) return `tcp ${flagsOf(payload[13]!)}`
  return protocol === 17 ? 'udp' : `protocol ${protocol}`
}

function outlinePacket(link: string, sent: Buffer): Outline {
  const packet = finished(sent)
  const header = packet[0]! >> 4 === 4 ? header4(packet) : header6(packet)
  const { addresses, fragment, hopLimit, options, payload, protocol } = header
  // No case is forwarded with one of these.
  const isOwn = hopLimit === 64 || hopLimit === 255
  const half = addresses.length / 2
  const pseudo = protocol === 1 ? 0 : pseudoSum(addresses, protocol, payload.length)
  const hasSum = fragment === null && [1, 6, 17, 58].includes(protocol)
  const details = [
    `${link} ${addressOf(addresses.subarray(0, half))} > ${addressOf(addresses.subarray(half))}`,
    `hops ${hopLimit} class ${header.trafficClass}`,
    header.flags,
    isOwn ? '' : `id ${header.id}`,
    options.length === 0 ? '' : `options ${options.toString('hex')}`,
    fragment === null ? '' : `at ${fragment.offset}${fragment.more ? '+' : ''}`,
    sent[1] === 0 ? '' : `gso ${sent[1]! & 0x7f}/${sent.readUInt16LE(4)}`,
    header.isValid ? '' : 'BAD HEADER',
    hasSum && fold(pseudo + sumBytes(payload, 0, payload.length)) !== 0xffff ? 'BAD SUM' : '',
    `${payload.subarray(0, 8).toString('hex')} ${digest(payload)}`,
  ]
  return { what: isOwn ? kindOf(header) : 'forwarded', details: details.filter(Boolean).join(', ') }
}

export function outline({ received, sent }: Effects): Outline[] {
  return [
    ...received.map(({ from, data }) => ({ what: 'delivered', details: `${from}, ${digest(data)}` })),
    ...sent.map(({ link, packet }) => outlinePacket(link, packet)),
  ]
}
