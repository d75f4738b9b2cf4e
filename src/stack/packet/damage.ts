/**
 * Measures how wrong a packet's checksums are. The *damage* of a checksum is the ones-complement sum of all that it
 * covers, itself included, or 0 if the checksum is right. An incremental update (RFC 1624) does not change it.
 */
import { fold } from '../base/checksum.ts'
import * as wire from '../base/wire.ts'
import { type BorrowedMblk, OFFLOAD_CSUM_NEEDED } from '../streams/mblk/mblk.ts'
import { sumMessage } from '../streams/mblk/sum.ts'
import type { PacketCursor } from './reader.ts'

/** The damage of a packet that is malformed, or of which too little is present to verify it. */
export const UNVERIFIABLE = 0x5555

const damageOf = (sum: number): number => (sum === 0xffff ? 0 : sum || UNVERIFIABLE)

/** Bytes that the transport's checksum covers. */
export const coveredBytes = (p: PacketCursor): number =>
  p.protocol === wire.IPPROTO_UDP ? p.u16(p.transportAt + wire.UDP_LENGTH) : p.end - p.transportAt

export function pseudoHeaderSumOf(p: PacketCursor, mp: BorrowedMblk, length: number): number {
  if (p.protocol === wire.IPPROTO_ICMP) return 0
  const size = p.destinationAt - p.sourceAt
  const addresses = sumMessage(mp, p.sourceAt, size) + sumMessage(mp, p.finalDestinationAt, size)
  return fold(addresses + p.protocol + length)
}

export function headerDamageOf(p: PacketCursor, mp: BorrowedMblk): number {
  if (p.family !== 4) return 0
  const size = p.transportAt < 0 ? p.payloadAt - p.networkAt : p.transportAt - p.networkAt
  return damageOf(fold(sumMessage(mp, p.networkAt, size)))
}

export const hasNoUdpChecksum = (p: PacketCursor): boolean =>
  p.protocol === wire.IPPROTO_UDP && p.u16(p.checksumAt) === 0

/** `OFFLOAD_CSUM_VALID` is not trusted: Linux's WireGuard sets it for packets that were damaged before the tunnel. */
export function transportDamageOf(p: PacketCursor, mp: BorrowedMblk): number {
  if (p.family === 0) return 0
  // A translation would turn it into ICMP.
  const isForeignIcmp = p.protocol === (p.family === 4 ? wire.IPPROTO_ICMPV6 : wire.IPPROTO_ICMP)
  if (p.fault !== null || isForeignIcmp) return UNVERIFIABLE
  if (p.checksumAt < 0) return 0
  if (p.isFragment || p.finalDestinationAt < 0) return UNVERIFIABLE
  // Such a packet has not crossed a wire yet.
  if ((mp.offload & OFFLOAD_CSUM_NEEDED) !== 0) return 0
  if (hasNoUdpChecksum(p)) return p.family === 4 ? 0 : UNVERIFIABLE
  const length = coveredBytes(p)
  return damageOf(sumMessage(mp, p.transportAt, length, pseudoHeaderSumOf(p, mp, length)))
}
