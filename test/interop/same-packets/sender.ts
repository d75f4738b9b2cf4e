/** Builds the packets of one case, each behind a virtio header. */
import { parseAddress } from '../../../src/stack/base/address/address.ts'
import { fold, sumBytes } from '../../../src/stack/base/checksum.ts'
import { VIRTIO_HEADER_SIZE } from '../../../src/stack/driver/virtio.ts'
import {
  fragmentHeader,
  type Ipv4Fields,
  type Ipv6Fields,
  icmpMessage,
  ipv4Packet,
  ipv6Packet,
  pattern,
  udpDatagram,
} from '../../support/inet/packets.ts'
import { controlOf } from '../../support/inet/tcp/segments.ts'

export const ECHO_PORT = 7
export const CLOSED_PORT = 9

export interface Fields extends Omit<Ipv4Fields & Ipv6Fields, 'source' | 'destination'> {
  readonly from?: string
  readonly to?: string
  readonly ports?: readonly [source: number, destination: number]
  /** Leaves the checksum to the receiver. A number is the segment size of a super-packet. */
  readonly offload?: 'checksum' | number
  /** Changes the transport's message after its checksum was computed. */
  readonly edit?: (message: Buffer) => unknown
}

export function bytesOf(text: string): number[] {
  const { family, words } = parseAddress(text)!
  return words
    .slice(family === 4 ? 3 : 0)
    .flatMap(word => [24, 16, 8, 0].map(shift => (word >>> shift) & 0xff))
}

export function pseudoSum(addresses: Uint8Array, protocol: number, length: number): number {
  return fold(sumBytes(addresses, 0, addresses.length) + protocol + length)
}

export class Sender {
  readonly family: 4 | 6
  /** Each case has a peer of its own, so that none meets the fragments or the path MTU of another. */
  readonly peer: string
  readonly self: string
  /** A host behind the narrow link. */
  readonly far: string

  constructor(family: 4 | 6, index: number) {
    this.family = family
    this.peer = this.pick(
      `10.1.${1 + (index >> 7)}.${1 + (index & 127)}`,
      `fd00:1::1:${(index + 1).toString(16)}`,
    )
    this.self = this.pick('10.1.0.1', 'fd00:1::1')
    this.far = this.pick('10.2.0.2', 'fd00:2::2')
  }

  pick<T>(four: T, six: T): T {
    return this.family === 4 ? four : six
  }

  get headerBytes(): number {
    return this.pick(20, 40)
  }

  private ends({ from = this.peer, to = this.self }: Fields): [number[], number[]] {
    return [bytesOf(from), bytesOf(to)]
  }

  ip(protocol: number, payload: Uint8Array, fields: Fields = {}): Buffer {
    const [source, destination] = this.ends(fields)
    const message = Buffer.from(payload)
    const { offload } = fields
    const checksumAt = protocol === 6 ? 16 : 6
    if (offload !== undefined)
      message.writeUInt16BE(
        pseudoSum(Uint8Array.of(...source, ...destination), protocol, message.length),
        checksumAt,
      )
    fields.edit?.(message)
    const all = {
      typeOfService: fields.trafficClass ?? 0,
      ...fields,
      source,
      destination,
      protocol,
      nextHeader: protocol,
    }
    const packet = this.family === 4 ? ipv4Packet(message, all) : ipv6Packet(message, all)
    const virtio = Buffer.alloc(VIRTIO_HEADER_SIZE)
    if (offload !== undefined) {
      virtio[0] = 1
      virtio.writeUInt16LE(packet.length - message.length, 6)
      virtio.writeUInt16LE(checksumAt, 8)
    }
    if (typeof offload === 'number') {
      virtio[1] = protocol === 17 ? 5 : this.pick(1, 4)
      virtio.writeUInt16LE(offload, 4)
    }
    return Buffer.concat([virtio, packet])
  }

  /** @param body - begins behind the checksum */
  icmp(type: number, code: number, body: Uint8Array, fields: Fields = {}): Buffer {
    return this.ip(this.pick(1, 58), icmpMessage(this.family, type, code, body, ...this.ends(fields)), fields)
  }

  ping(size: number, fields: Fields = {}): Buffer {
    return this.icmp(this.pick(8, 128), 0, pattern(4 + size), fields)
  }

  udp(size: number, fields: Fields = {}): Buffer {
    return this.ip(
      17,
      udpDatagram(pattern(size), ...this.ends(fields), fields.ports ?? [4_000, ECHO_PORT]),
      fields,
    )
  }

  /** A segment for a closed port. */
  tcp(flags: string, size: number, fields: Fields = {}): Buffer {
    const segment = Buffer.concat([Buffer.alloc(20), pattern(size)])
    segment.writeUInt16BE(4_000, 0)
    segment.writeUInt16BE(CLOSED_PORT, 2)
    segment.writeUInt32BE(0xffff_ff00, 4)
    segment.writeUInt32BE(77, 8)
    segment.writeUInt16BE(0x5000 | controlOf(flags), 12)
    segment.writeUInt16BE(1_000, 14)
    const pseudo = pseudoSum(Uint8Array.from(this.ends(fields).flat()), 6, segment.length)
    segment.writeUInt16BE(~fold(pseudo + sumBytes(segment, 0, segment.length)) & 0xffff, 16)
    return this.ip(6, segment, fields)
  }

  /** The fragment of a packet without options that has the bytes from `start` to `end` of its payload. */
  fragment(whole: Buffer, start: number, end?: number, fields: Fields = {}): Buffer {
    const payload = whole.subarray(VIRTIO_HEADER_SIZE + this.headerBytes)
    const protocol = whole[VIRTIO_HEADER_SIZE + this.pick(9, 6)]!
    const more = end !== undefined
    const headers = [...(fields.headers ?? []), fragmentHeader(start, more)]
    return this.ip(protocol, payload.subarray(start, end), { ...fields, offset: start, more, headers })
  }

  /** All fragments of a packet, in order. */
  fragments(whole: Buffer, size: number, fields: Fields = {}): Buffer[] {
    const count = Math.ceil((whole.length - VIRTIO_HEADER_SIZE - this.headerBytes) / size)
    return Array.from({ length: count }, (_, i) =>
      this.fragment(whole, i * size, i === count - 1 ? undefined : (i + 1) * size, fields),
    )
  }

  /** A router's report that a packet was too big. */
  tooBig(packet: Buffer, mtu: number, quotedBytes = 520): Buffer {
    const quote = packet.subarray(VIRTIO_HEADER_SIZE, VIRTIO_HEADER_SIZE + quotedBytes)
    const body = Buffer.concat([Uint8Array.of(0, 0, mtu >> 8, mtu), quote])
    return this.icmp(this.pick(3, 2), this.pick(4, 0), body, { from: this.pick('10.1.0.9', 'fd00:1::9') })
  }
}
