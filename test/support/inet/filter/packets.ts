/** Packets between two ends, for the tests of the filter. */
import { addressBytes } from '../../../../src/stack/base/address/address.ts'
import { putI32, putU16 } from '../../../../src/stack/base/bytes.ts'
import { fold, sumBytes } from '../../../../src/stack/base/checksum.ts'
import {
  type ExtensionHeader,
  icmpMessage,
  ipv4Packet,
  ipv6Packet,
  pattern,
  udpDatagram,
} from '../packets.ts'

export interface PacketEnds {
  readonly from: string
  readonly to: string
  readonly ports?: readonly [number, number]
  readonly hopLimit?: number
  readonly trafficClass?: number
  readonly headers?: readonly ExtensionHeader[]
  /** The identification of IPv4, the flow label of IPv6. */
  readonly id?: number
}

export const familyOf = ({ from }: PacketEnds): 4 | 6 => (from.includes(':') ? 6 : 4)
export const octetsOf = (address: string): number[] =>
  [...addressBytes(address)].slice(address.includes(':') ? 0 : -4)

export function reversed(ends: PacketEnds): PacketEnds {
  const [source, destination] = ends.ports ?? [0, 0]
  return { ...ends, from: ends.to, to: ends.from, ports: [destination, source] }
}

export function ipOf(ends: PacketEnds, protocol: number, payload: Uint8Array): Uint8Array {
  const { hopLimit = 64, trafficClass = 0, headers = [], id = 0 } = ends
  const common = { source: octetsOf(ends.from), destination: octetsOf(ends.to), hopLimit }
  if (familyOf(ends) === 4)
    return ipv4Packet(payload, { ...common, protocol, typeOfService: trafficClass, identification: id })
  const packet = ipv6Packet(payload, { ...common, nextHeader: protocol, trafficClass, headers })
  putU16(packet, 2, id)
  return packet
}

export function tcpOf(ends: PacketEnds, flags: number, sequence = 0, acked = 0, dataBytes = 0): Uint8Array {
  const segment = new Uint8Array(20 + dataBytes)
  putU16(segment, 0, ends.ports![0])
  putU16(segment, 2, ends.ports![1])
  putI32(segment, 4, sequence)
  putI32(segment, 8, acked)
  segment.set([0x50, flags, 0xff, 0xff], 12)
  const addresses = Uint8Array.from([...octetsOf(ends.from), ...octetsOf(ends.to)])
  const pseudo = fold(sumBytes(addresses, 0, addresses.length) + 6 + segment.length)
  putU16(segment, 16, ~fold(sumBytes(segment, 0, segment.length, pseudo)))
  return ipOf(ends, 6, segment)
}

export function udpOf(ends: PacketEnds, dataBytes = 4): Uint8Array {
  return ipOf(ends, 17, udpDatagram(pattern(dataBytes), octetsOf(ends.from), octetsOf(ends.to), ends.ports!))
}

export function icmpOf(ends: PacketEnds, type: number, code: number, body: Uint8Array): Uint8Array {
  const family = familyOf(ends)
  return ipOf(
    ends,
    family === 4 ? 1 : 58,
    icmpMessage(family, type, code, body, octetsOf(ends.from), octetsOf(ends.to)),
  )
}

export function echoOf(ends: PacketEnds, isReply: boolean, id: number): Uint8Array {
  const types = familyOf(ends) === 4 ? [8, 0] : [128, 129]
  return icmpOf(ends, types[Number(isReply)]!, 0, Uint8Array.of(id >> 8, id, 0, 1))
}

/** Type and code in IPv4, then in IPv6. */
const ERRORS = { port: [3, 3, 1, 4], size: [3, 4, 2, 0], hops: [11, 0, 3, 0] } as const

/** An ICMP error about `quoted`. */
export function errorOf(
  ends: PacketEnds,
  quoted: Uint8Array,
  kind: keyof typeof ERRORS = 'port',
): Uint8Array {
  const [type, code] = ERRORS[kind].slice(familyOf(ends) === 4 ? 0 : 2)
  const mtu = kind === 'size' ? [5, 120] : [0, 0]
  return icmpOf(ends, type!, code!, Uint8Array.of(0, 0, ...mtu, ...quoted))
}

/** A packet of TCP or UDP as its header and fragments of `size` bytes of data. Other packets stay whole. */
export function fragmentsOf(packet: Uint8Array, size: number, id: number): Uint8Array[] {
  const isV4 = packet[0]! >> 4 === 4
  let [next, data] = isV4 ? [9, 20] : [6, 40]
  while (!isV4 && [0, 60].includes(packet[next]!)) [next, data] = [data, data + 8 * (packet[data + 1]! + 1)]
  const protocol = packet[next]!
  const starts = [0]
  if (protocol === 6 || protocol === 17)
    for (let start = protocol === 6 ? 24 : 8; data + start < packet.length; start += size) starts.push(start)
  if (starts.length === 1) return [packet]
  return starts.map((start, i) => {
    const isLast = i === starts.length - 1
    const piece = packet.subarray(data + start, isLast ? packet.length : data + starts[i + 1]!)
    const fragment = Uint8Array.of(...packet.subarray(0, data), ...new Uint8Array(isV4 ? 0 : 8), ...piece)
    if (isV4) {
      putU16(fragment, 2, fragment.length)
      putU16(fragment, 6, (start >> 3) | (isLast ? 0 : 0x2000))
      putU16(fragment, 10, 0)
      putU16(fragment, 10, ~fold(sumBytes(fragment, 0, data)))
    } else {
      putU16(fragment, 4, fragment.length - 40)
      fragment[next] = 44
      fragment[data] = protocol
      putU16(fragment, data + 2, start | (isLast ? 0 : 1))
      putI32(fragment, data + 4, id)
    }
    return fragment
  })
}
