/**
 * The UDP header (RFC 768; RFC 8200 §8.1 for IPv6): offsets, checks, accessors and emission. Nothing here allocates.
 */

import { zoneSum } from '../../base/address/zone.ts'
import { u16, viewOf } from '../../base/bytes.ts'
import { fold, type ReadonlyBytes } from '../../base/checksum.ts'
import { IPPROTO_UDP, UDP_CSUM_OFFSET, UDP_HEADER_SIZE, UDP_LENGTH } from '../../base/wire.ts'
import { FAMILY, LOCAL, REMOTE } from '../../transport/unitdata.ts'

export const DESTINATION_PORT = 2

/** Why {@link checkUdp} refuses a datagram. */
export type UdpHeaderDrop = 'header-truncated' | 'length-short' | 'length-beyond'

/**
 * Checks the header's length field against the size of the IP payload.
 * @param start - offset of the header
 * @param end - end of the contiguous bytes after `start`
 * @param total - bytes from `start` to the end of the IP payload, over all blocks
 * @returns the drop reason, or null
 */
export function checkUdp(
  bytes: ReadonlyBytes,
  start: number,
  end: number,
  total: number,
): UdpHeaderDrop | null {
  if (end - start < UDP_HEADER_SIZE || total < UDP_HEADER_SIZE) return 'header-truncated'
  const length = u16(bytes, start + UDP_LENGTH)
  // A length of 0 would mean a jumbogram (RFC 2675), which no link of ours carries.
  if (length < UDP_HEADER_SIZE) return 'length-short'
  if (length > total) return 'length-beyond'
  return null
}

export function sourcePort(bytes: ReadonlyBytes, start: number): number {
  return u16(bytes, start)
}

export function destinationPort(bytes: ReadonlyBytes, start: number): number {
  return u16(bytes, start + DESTINATION_PORT)
}

/** Bytes of header and data. */
export function udpLength(bytes: ReadonlyBytes, start: number): number {
  return u16(bytes, start + UDP_LENGTH)
}

/** The checksum field. 0 means that the sender computed none. */
export function udpChecksum(bytes: ReadonlyBytes, start: number): number {
  return u16(bytes, start + UDP_CSUM_OFFSET)
}

/** Writes a header. @param checksum - the value to store in the checksum field */
export function emitUdp(
  to: Uint8Array,
  start: number,
  source: number,
  destination: number,
  length: number,
  checksum: number,
): void {
  const view = viewOf(to)
  view.setInt32(start, (source << 16) | destination)
  view.setInt32(start + UDP_LENGTH, (length << 16) | checksum)
}

/**
 * The folded sum of the pseudo-header (RFC 768, RFC 9293 §3.1, RFC 8200 §8.1) for the addresses of a control block.
 * It is the same in both directions.
 * @param words - the arena's words
 * @param at - index of the control block's first word
 * @param length - bytes of header and data
 */
export function pseudoHeaderSum(
  words: Int32Array,
  at: number,
  length: number,
  protocol = IPPROTO_UDP,
): number {
  let sum = protocol + (length >>> 16) + (length & 0xffff)
  const first = words[at + FAMILY] === 4 ? 3 : 0
  for (let i = first; i < 4; i++) {
    const remote = words[at + REMOTE + i]!
    const local = words[at + LOCAL + i]!
    sum += (remote >>> 16) + (remote & 0xffff) + (local >>> 16) + (local & 0xffff)
  }
  return fold(sum - zoneSum(words, at + REMOTE, at + LOCAL))
}
