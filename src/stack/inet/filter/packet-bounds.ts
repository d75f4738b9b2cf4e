/** Finds the packets in a message that IP has not checked yet. */
import {
  IPV4_HEADER_SIZE,
  IPV4_TOTAL_LENGTH,
  IPV6_HEADER_SIZE,
  IPV6_PAYLOAD_LENGTH,
  UDP_CSUM_OFFSET,
  UDP_HEADER_SIZE,
  UDP_SEGMENTS_MAX,
} from '../../base/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { byteAt } from '../../streams/mblk/byte-at.ts'
import {
  type BorrowedMblk,
  type Mblk,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_GSO,
  OFFLOAD_GSO_UDP,
} from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { segment } from '../../streams/mblk/segmentation.ts'
import type { FilterCounters } from './counters.ts'

export const shortAt = (mp: BorrowedMblk, at: number): number => (byteAt(mp, at) << 8) | byteAt(mp, at + 1)

/** The length of a packet by its header, without the padding of its frame; 0 if the message is shorter. */
export function packetBytes(mp: BorrowedMblk, offset: number, size: number): number {
  if (offset < 0 || size - offset < IPV4_HEADER_SIZE) return 0
  const isV4 = byteAt(mp, offset) >> 4 === 4
  const length = isV4
    ? shortAt(mp, offset + IPV4_TOTAL_LENGTH)
    : IPV6_HEADER_SIZE + shortAt(mp, offset + IPV6_PAYLOAD_LENGTH)
  return length <= size - offset ? length : 0
}

/**
 * Splits a super-datagram, so that limits, lengths and counters apply to each of its datagrams.
 * @param mp - consumed
 * @param offset - position of the IP header
 */
export function splitDatagrams(
  counters: FilterCounters,
  mp: Mblk,
  offset: number,
  emit: (mp: Mblk) => void,
): void {
  const size = messageBytes(mp)
  if (canSplit(mp, offset, size)) segment(mp, offset, size, emit)
  else {
    counters.malformed++
    freemsg(mp)
  }
}

function canSplit(mp: BorrowedMblk, offset: number, size: number): boolean {
  if ((mp.offload & OFFLOAD_GSO) !== OFFLOAD_GSO_UDP || (mp.offload & OFFLOAD_CSUM_NEEDED) === 0) return false
  const payload = size - mp.csumStart - UDP_HEADER_SIZE
  if (payload <= 0 || payload > mp.gsoSize * UDP_SEGMENTS_MAX) return false
  if (mp.csumOffset !== UDP_CSUM_OFFSET || packetBytes(mp, offset, size) !== size - offset) return false
  return mp.csumStart - offset >= (byteAt(mp, offset) >> 4 === 4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE)
}
