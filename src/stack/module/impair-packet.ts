/** Packet helpers for impair: counting segments, matching the other end's address, and flipping a bit. */

import type { IpPrefix } from '../base/address/address.ts'
import type { MacAddress } from '../base/address/mac.ts'
import type { Random } from '../base/prng.ts'
import { ceilDiv } from '../base/quotient.ts'
import { IPV4_DESTINATION, IPV4_SOURCE, IPV6_DESTINATION, IPV6_SOURCE } from '../base/wire.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import { byteAt } from '../streams/mblk/byte-at.ts'
import { completeChecksum } from '../streams/mblk/complete-checksum.ts'
import {
  type BorrowedMblk,
  type Mblk,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_CSUM_VALID,
  OFFLOAD_GSO,
} from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { copymsg } from '../streams/mblk/pullup.ts'
import { headerBytesOf } from '../streams/mblk/segmentation.ts'

const FRAME_SOURCE = 6

/** The number of packets on the wire that a message stands for. @param mp - borrowed */
export function packetsIn(mp: BorrowedMblk): number {
  if ((mp.offload & OFFLOAD_GSO) === 0 || (mp.offload & OFFLOAD_CSUM_NEEDED) === 0) return 1
  const payload = messageBytes(mp) - headerBytesOf(mp)
  return Math.max(1, ceilDiv(payload, mp.gsoSize))
}

/** The bytes that a message of this many packets gains when it is cut into them. @param mp - borrowed */
export const repeatedBytes = (mp: BorrowedMblk, packets: number): number =>
  packets === 1 ? 0 : (packets - 1) * headerBytesOf(mp)

/** Whether the address at `offset` is in a prefix of its family. @param mp - borrowed */
export function hasPrefix(mp: BorrowedMblk, offset: number, { address, length }: IpPrefix): boolean {
  const fullBytes = length >> 3
  for (let i = 0; i < fullBytes; i++) if (byteAt(mp, offset + i) !== address[i]) return false
  const bits = length & 7
  if (bits === 0) return true
  const mask = (0xff << (8 - bits)) & 0xff
  const byte = byteAt(mp, offset + fullBytes)
  return byte >= 0 && (byte & mask) === (address[fullBytes]! & mask)
}

/**
 * Whether the remote address of a packet is in one of the prefixes.
 * @param mp - borrowed
 * @param out - the packet goes out, so that the remote address is its destination
 */
export function remoteMatches(mp: BorrowedMblk, out: boolean, prefixes: readonly IpPrefix[]): boolean {
  const version = byteAt(mp, 0) >> 4
  if (version !== 4 && version !== 6) return false
  const addressBytes = version === 4 ? 4 : 16
  const source = version === 4 ? IPV4_SOURCE : IPV6_SOURCE
  const destination = version === 4 ? IPV4_DESTINATION : IPV6_DESTINATION
  for (let i = 0; i < prefixes.length; i++) {
    const prefix = prefixes[i]!
    if (prefix.address.length !== addressBytes) continue
    if (hasPrefix(mp, out ? destination : source, prefix)) return true
  }
  return false
}

/** Whether an Ethernet frame is from one of these senders. @param mp - borrowed */
export function isFrom(mp: BorrowedMblk, senders: readonly MacAddress[]): boolean {
  const high = (byteAt(mp, FRAME_SOURCE) << 8) | byteAt(mp, FRAME_SOURCE + 1)
  const middle = (byteAt(mp, FRAME_SOURCE + 2) << 8) | byteAt(mp, FRAME_SOURCE + 3)
  const low = (middle << 16) | (byteAt(mp, FRAME_SOURCE + 4) << 8) | byteAt(mp, FRAME_SOURCE + 5)
  for (let i = 0; i < senders.length; i++)
    if (senders[i]!.low === low && senders[i]!.high === high) return true
  return false
}

/**
 * Flips one random bit of a packet. Its checksum is finished first and not marked as verified afterwards, so that the
 * receiver can detect the damage.
 * @param mp - consumed; copied, since others may share its bytes
 * @returns null when no block is left (`mp` is freed)
 */
export function corruptPacket(mp: Mblk, random: Random): Mblk | null {
  const finished = completeChecksum(mp)
  if (finished === null) return null
  const copy = copymsg(finished)
  freemsg(finished)
  if (copy === null) return null
  copy.offload &= ~OFFLOAD_CSUM_VALID
  const size = messageBytes(copy)
  if (size === 0) return copy
  let bit = random.below(size * 8)
  let bp: Mblk = copy
  while (bit >= 8 * (bp.wptr - bp.rptr)) {
    bit -= 8 * (bp.wptr - bp.rptr)
    bp = bp.cont!
  }
  const at = bp.rptr + (bit >> 3)
  bp.dblk.bytes[at] = bp.dblk.bytes[at]! ^ (1 << (bit & 7))
  return copy
}
