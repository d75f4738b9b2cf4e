/** The Ethernet header (RFC 894, RFC 2464), and the hardware addresses of multicast groups. `at` is where the frame begins. */

import { i32, putI32, putU16, u16 } from '../../base/bytes.ts'
import type { ReadonlyBytes } from '../../base/checksum.ts'

export const DESTINATION = 0
export const SOURCE = 6
const TYPE = 12

/** Smallest EtherType. A lower value is the length of an IEEE 802.2 frame. */
export const ETHERTYPE_MIN = 0x0600

/** Accessors for the two parts of a MAC address, as in `base/address/mac.ts`. */
export const destinationHigh = (bytes: ReadonlyBytes, at: number): number => u16(bytes, at + DESTINATION)
export const destinationLow = (bytes: ReadonlyBytes, at: number): number => i32(bytes, at + DESTINATION + 2)
export const sourceHigh = (bytes: ReadonlyBytes, at: number): number => u16(bytes, at + SOURCE)
export const sourceLow = (bytes: ReadonlyBytes, at: number): number => i32(bytes, at + SOURCE + 2)
export const etherType = (bytes: ReadonlyBytes, at: number): number => u16(bytes, at + TYPE)

export function putMac(bytes: Uint8Array, at: number, high: number, low: number): void {
  putU16(bytes, at, high)
  putI32(bytes, at + 2, low)
}

export function emitEthernet(
  bytes: Uint8Array,
  at: number,
  toHigh: number,
  toLow: number,
  fromHigh: number,
  fromLow: number,
  type: number,
): void {
  putMac(bytes, at + DESTINATION, toHigh, toLow)
  putMac(bytes, at + SOURCE, fromHigh, fromLow)
  putU16(bytes, at + TYPE, type)
}

/** RFC 1112 §6.4: 01:00:5e and the last 23 bits of the group. */
export const GROUP4_HIGH = 0x0100
export const group4Low = (word: number): number => 0x5e000000 | (word & 0x7fffff)
/** RFC 2464 §7: 33:33 and the last 32 bits of the group. */
export const GROUP6_HIGH = 0x3333

/** `Mblk.nextHop` of a unicast packet that IP has not routed. The module `ether` looks up the route. */
export const NEXT_HOP_UNKNOWN = -2
