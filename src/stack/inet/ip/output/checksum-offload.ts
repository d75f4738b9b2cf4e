/** Finishes offloaded transport checksums, and checks that offload fields are consistent with their packet. */

import { putU16 } from '../../../base/bytes.ts'
import { fold } from '../../../base/checksum.ts'
import {
  IPPROTO_TCP,
  IPPROTO_UDP,
  TCP_CSUM_OFFSET,
  UDP_CSUM_OFFSET,
  UDP_HEADER_SIZE,
  UDP_SEGMENTS_MAX,
} from '../../../base/wire.ts'
import {
  type BorrowedMblk,
  type Mblk,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_GSO,
  OFFLOAD_GSO_TCP4,
  OFFLOAD_GSO_TCP6,
  OFFLOAD_GSO_UDP,
} from '../../../streams/mblk/mblk.ts'
import { pullupmsg, unshare } from '../../../streams/mblk/pullup.ts'
import { sumMessage } from '../../../streams/mblk/sum.ts'

/**
 * Makes the first `size` bytes of a message contiguous and its first block unshared.
 * @param mp - consumed; a message of at least `size` bytes
 * @returns null when no block is left (`mp` is freed)
 */
export function makeWritable(mp: Mblk, size: number): Mblk | null {
  const pulledUp = mp.wptr - mp.rptr >= size ? mp : pullupmsg(mp, size)
  if (pulledUp === null || pulledUp.dblk.ref === 1) return pulledUp
  return unshare(pulledUp)
}

/**
 * Sums a packet from `csumStart` to its end and writes the checksum (RFC 1071; RFC 768: 0 is sent as 0xFFFF).
 * @param mp - consumed; the field holds the pseudo-header's sum
 * @param size - bytes of the packet
 * @returns the packet, finished; null when no block is left (`mp` is freed)
 */
export function finishChecksum(mp: Mblk, size: number): Mblk | null {
  const { csumStart, csumOffset } = mp
  const done = makeWritable(mp, csumStart + csumOffset + 2)
  if (done === null) return null
  const checksum = ~fold(sumMessage(done, csumStart, size - csumStart)) & 0xffff
  const isUdp = csumOffset === UDP_CSUM_OFFSET
  putU16(done.dblk.bytes, done.rptr + csumStart + csumOffset, isUdp && checksum === 0 ? 0xffff : checksum)
  done.offload &= ~OFFLOAD_CSUM_NEEDED
  return done
}

/**
 * Whether a received packet's offload fields are consistent with it. A device may report wrong values.
 * @param mp - borrowed; IP header first, contiguous through the first 8 bytes of the transport header
 * @param headerBytes - offset of the transport header
 */
export function offloadFits(
  mp: BorrowedMblk,
  family: number,
  protocol: number,
  headerBytes: number,
  size: number,
): boolean {
  const { offload } = mp
  if ((offload & OFFLOAD_CSUM_NEEDED) !== 0) {
    const wanted =
      protocol === IPPROTO_UDP ? UDP_CSUM_OFFSET : protocol === IPPROTO_TCP ? TCP_CSUM_OFFSET : -1
    if (mp.csumStart !== headerBytes || mp.csumOffset !== wanted || headerBytes + wanted + 2 > size)
      return false
  }
  const gso = offload & OFFLOAD_GSO
  if (gso === 0) return true
  if (mp.gsoSize <= 0) return false
  if (gso === OFFLOAD_GSO_UDP) {
    const payload = size - headerBytes - UDP_HEADER_SIZE
    return protocol === IPPROTO_UDP && payload > 0 && payload <= mp.gsoSize * UDP_SEGMENTS_MAX
  }
  return protocol === IPPROTO_TCP && gso === (family === 4 ? OFFLOAD_GSO_TCP4 : OFFLOAD_GSO_TCP6)
}
