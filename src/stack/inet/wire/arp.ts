/** ARP between Ethernet and IPv4: RFC 826. `at` is the index of the message's first byte. */

import { i32, putI32, putU16, u16 } from '../../base/bytes.ts'
import type { ReadonlyBytes } from '../../base/checksum.ts'
import { ARP_REPLY, ARP_REQUEST, ETHERTYPE_IPV4 } from '../../base/wire.ts'
import { putMac } from './ethernet.ts'

const HARDWARE = 0
export const PROTOCOL = 2
export const LENGTHS = 4
export const OPERATION = 6
export const SENDER_MAC = 8
export const SENDER = 14
export const TARGET_MAC = 18
export const TARGET = 24
export const ARP_SIZE = 28

const HARDWARE_ETHERNET = 1
/** Some stations use this type for Ethernet too. */
const HARDWARE_IEEE_802 = 6
/** The two address length fields: 6 bytes for hardware and 4 for IPv4. */
export const LENGTHS_ETHERNET_IPV4 = 0x0604

/** @param contiguous - number of contiguous bytes starting at `at` */
export function isArp(bytes: ReadonlyBytes, at: number, contiguous: number): boolean {
  if (contiguous < ARP_SIZE) return false
  const hardware = u16(bytes, at + HARDWARE)
  if (hardware !== HARDWARE_ETHERNET && hardware !== HARDWARE_IEEE_802) return false
  if (u16(bytes, at + PROTOCOL) !== ETHERTYPE_IPV4 || u16(bytes, at + LENGTHS) !== LENGTHS_ETHERNET_IPV4)
    return false
  const operation = arpOperation(bytes, at)
  return operation === ARP_REQUEST || operation === ARP_REPLY
}

export const arpOperation = (bytes: ReadonlyBytes, at: number): number => u16(bytes, at + OPERATION)
export const arpSenderHigh = (bytes: ReadonlyBytes, at: number): number => u16(bytes, at + SENDER_MAC)
export const arpSenderLow = (bytes: ReadonlyBytes, at: number): number => i32(bytes, at + SENDER_MAC + 2)
export const arpSender = (bytes: ReadonlyBytes, at: number): number => i32(bytes, at + SENDER)
export const arpTarget = (bytes: ReadonlyBytes, at: number): number => i32(bytes, at + TARGET)

/** Writes an ARP message. In a request, the target hardware address is 0. */
export function emitArp(
  bytes: Uint8Array,
  at: number,
  operation: number,
  senderHigh: number,
  senderLow: number,
  sender: number,
  targetHigh: number,
  targetLow: number,
  target: number,
): void {
  putU16(bytes, at + HARDWARE, HARDWARE_ETHERNET)
  putU16(bytes, at + PROTOCOL, ETHERTYPE_IPV4)
  putU16(bytes, at + LENGTHS, LENGTHS_ETHERNET_IPV4)
  putU16(bytes, at + OPERATION, operation)
  putMac(bytes, at + SENDER_MAC, senderHigh, senderLow)
  putI32(bytes, at + SENDER, sender)
  putMac(bytes, at + TARGET_MAC, targetHigh, targetLow)
  putI32(bytes, at + TARGET, target)
}
