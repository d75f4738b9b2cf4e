/** The records that the processors of a node write into their rings. */
import type { AddressWords } from '../../base/address/address.ts'
import type { Arena } from '../../streams/mblk/arena.ts'
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import { messageFrom, readMessage } from '../../streams/mblk/pullup.ts'
import type { PacketAddresses } from '../ip/packet-addresses.ts'
import type { Gateways } from '../ip/routing/gateways.ts'
import { LENGTH, packetAt, type RecordRing } from './ring.ts'

/** To the first processor: a frame for its module `ether`. */
export const FRAME = 1
/** To the first processor: a packet as it came from a link. */
export const PACKET = 2
/** To the next processor: a complete datagram that IP has checked. */
export const DATAGRAM = 3
/** To the first processor: a question for the hardware address of a neighbour. */
export const WHO_HAS = 4
/** From the first processor: the hardware address of a neighbour. */
export const IS_AT = 5
/** To the next processor: a packet or frame for a filter that may know its connection. It names no link. */
export const UNFILTERED = 6

/** Words of every record: its kind, and the number and zone of its link. */
export const KIND = 1
export const LINK = 2
export const ZONE = 3
/** Words of a record with a packet: the fields of its first block. */
const OFFLOAD = 4
const CSUM_START = 5
const CSUM_OFFSET = 6
const GSO_SIZE = 7
const NEXT_HOP = 8
const MARK = 14
/** Words of a {@link DATAGRAM}: how many processors it has passed, and the arguments of `Sharing.steerToNext`. */
export const HOPS = 9
export const PROTOCOL = 10
export const OFFSET = 11
export const NEXT_HEADER_AT = 12
export const NOT_UNICAST = 13
/** Words of {@link UNFILTERED}, besides {@link HOPS}: the arguments of `Sharing.steerToFilter`. */
export const FILTER = 10
export const PATH_KEY = 11
/** Words of {@link IS_AT}. Confirmed means that the neighbour has just answered. */
export const MAC_HIGH = 9
export const MAC_LOW = 10
export const IS_CONFIRMED = 11
/** A neighbour's address, or a datagram's source and destination: four words each. */
const ADDRESS = 16

/** @param mp - borrowed; it has as many bytes as the record was reserved for */
export function writePacket({ words, bytes }: RecordRing, at: number, mp: BorrowedMblk): void {
  words[at + OFFLOAD] = mp.offload
  words[at + CSUM_START] = mp.csumStart
  words[at + CSUM_OFFSET] = mp.csumOffset
  words[at + GSO_SIZE] = mp.gsoSize
  words[at + NEXT_HOP] = mp.nextHop
  words[at + MARK] = (mp as Mblk).markBits
  readMessage(mp, 0, bytes, packetAt(at), words[at + LENGTH]!, 'stack')
}

/** @returns null if the arena has no block for it */
export function readPacket({ words, bytes }: RecordRing, at: number, arena: Arena): Mblk | null {
  const mp = messageFrom(arena, bytes, packetAt(at), packetAt(at) + words[at + LENGTH]!, 'stack')
  if (mp === null) return null
  mp.offload = words[at + OFFLOAD]!
  mp.csumStart = words[at + CSUM_START]!
  mp.csumOffset = words[at + CSUM_OFFSET]!
  mp.gsoSize = words[at + GSO_SIZE]!
  mp.nextHop = words[at + NEXT_HOP]!
  mp.markBits = words[at + MARK]!
  return mp
}

export function writeAddresses(words: Int32Array, at: number, packet: PacketAddresses): void {
  words[at + ADDRESS] = packet.source0
  words[at + ADDRESS + 1] = packet.source1
  words[at + ADDRESS + 2] = packet.source2
  words[at + ADDRESS + 3] = packet.source3
  words[at + ADDRESS + 4] = packet.destination0
  words[at + ADDRESS + 5] = packet.destination1
  words[at + ADDRESS + 6] = packet.destination2
  words[at + ADDRESS + 7] = packet.destination3
}

export function readAddresses(words: Int32Array, at: number, packet: PacketAddresses): void {
  packet.source0 = words[at + ADDRESS]!
  packet.source1 = words[at + ADDRESS + 1]!
  packet.source2 = words[at + ADDRESS + 2]!
  packet.source3 = words[at + ADDRESS + 3]!
  packet.destination0 = words[at + ADDRESS + 4]!
  packet.destination1 = words[at + ADDRESS + 5]!
  packet.destination2 = words[at + ADDRESS + 6]!
  packet.destination3 = words[at + ADDRESS + 7]!
}

/** Writes the address of a packet's gateway, since each processor has its own numbers for them. */
export function writeGateway(words: Int32Array, at: number, gateways: Gateways, nextHop: number): void {
  for (let i = 0; i < 4; i++) words[at + ADDRESS + i] = gateways.words[4 * nextHop + i]!
}

const gateway: [number, number, number, number] = [0, 0, 0, 0]

/** @returns its number here; 0 if no route has it */
export function readGateway(words: Int32Array, at: number, gateways: Gateways): number {
  for (let i = 0; i < 4; i++) gateway[i] = words[at + ADDRESS + i]!
  return gateways.find(gateway)
}

export const writeNeighbour = (words: Int32Array, at: number, address: AddressWords): void =>
  words.set(address, at + ADDRESS)

export const readNeighbour = (words: Int32Array, at: number): AddressWords => [
  words[at + ADDRESS]!,
  words[at + ADDRESS + 1]!,
  words[at + ADDRESS + 2]!,
  words[at + ADDRESS + 3]!,
]
