/** Writes the packets of the wire from a packet of the stack: a whole one, or one segment of a TCP GSO packet. */
import { putU16, u16 } from '../../base/bytes.ts'
import { fold } from '../../base/checksum.ts'
import { TCP_DATA_OFFSET, UDP_CSUM_OFFSET } from '../../base/wire.ts'
import { byteAt } from '../../streams/mblk/byte-at.ts'
import { type BorrowedMblk, OFFLOAD_CSUM_NEEDED } from '../../streams/mblk/mblk.ts'
import { readMessage } from '../../streams/mblk/pullup.ts'
import { adaptIp } from '../../streams/mblk/segmentation.ts'
import { adaptTcp } from '../../streams/mblk/segments.ts'

/** Bytes of the IP and TCP headers of a GSO packet. */
export const headerBytesOf = (mp: BorrowedMblk): number =>
  mp.csumStart + 4 * (byteAt(mp, mp.csumStart + TCP_DATA_OFFSET) >> 4)

/** @param at - offset in the arena */
export function writePacket(mp: BorrowedMblk, size: number, at: number): void {
  readMessage(mp, 0, mp.dblk.arena.bytes, at, size, 'stack')
  if ((mp.offload & OFFLOAD_CSUM_NEEDED) !== 0) finishChecksum(mp, at, size)
}

/**
 * @param size - bytes of the GSO packet
 * @param start - offset in it of the segment's payload, which has `part` bytes
 * @param at - offset in the arena
 */
export function writeSegment(
  mp: BorrowedMblk,
  size: number,
  headerBytes: number,
  start: number,
  part: number,
  at: number,
): void {
  const { bytes } = mp.dblk.arena
  const length = headerBytes + part
  readMessage(mp, 0, bytes, at, headerBytes, 'stack')
  readMessage(mp, start, bytes, at + headerBytes, part, 'stack')
  adaptIp(bytes, at, length, (start - headerBytes) / mp.gsoSize)
  adaptTcp(bytes, at + mp.csumStart, start - headerBytes, start + part === size)
  // The field holds the sum of a pseudo-header with the GSO packet's length.
  const field = at + mp.csumStart + mp.csumOffset
  putU16(bytes, field, fold(u16(bytes, field) + (0xffff - (size - length))))
  finishChecksum(mp, at, length)
}

function finishChecksum({ dblk, csumStart, csumOffset }: BorrowedMblk, at: number, length: number): void {
  const { bytes, memory } = dblk.arena
  const checksum = ~fold(memory.sum(bytes, at + csumStart, at + length, 0)) & 0xffff
  // RFC 768: to UDP, 0 means that there is no checksum.
  putU16(
    bytes,
    at + csumStart + csumOffset,
    checksum === 0 && csumOffset === UDP_CSUM_OFFSET ? 0xffff : checksum,
  )
}
