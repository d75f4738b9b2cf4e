/**
 * Super-datagrams: many equal-sized datagrams, the last possibly shorter, that a device delivers as one (UDP
 * segmentation offload). An endpoint either receives them whole, or they are split without copying.
 */
import { ceilDiv } from '../../base/quotient.ts'
import { UDP_SEGMENTS_OUT_MAX } from '../../base/wire.ts'
import { dupmsg, freemsg } from '../../streams/mblk/alloc.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO, OFFLOAD_GSO_UDP } from '../../streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead, messageBytes } from '../../streams/mblk/message.ts'
import { copyUnitdata, SEGMENT_SIZE_FIELD } from '../../transport/unitdata.ts'
import { deliver } from './deliver.ts'
import type { UdpState } from './endpoint.ts'
import type { Udp } from './state.ts'

/** Maximum datagrams per incoming super-datagram, as sent by the newest kernels (`UDP_MAX_SEGMENTS`). */
export const SEGMENTS_IN_MAX = 128
/** Maximum datagrams per outgoing super-datagram. Every kernel with this offload accepts that many. */
export const SEGMENTS_OUT_MAX = UDP_SEGMENTS_OUT_MAX

/**
 * Whether the offload fields of a super-datagram are plausible. A device may report wrong values.
 * @param data - borrowed: header and data
 * @param payload - bytes after the UDP header
 */
export function isSuperDatagram(data: Mblk, payload: number): boolean {
  // Accept only a super-datagram whose checksums are still to be computed, which only the local kernel can deliver.
  if ((data.offload & OFFLOAD_GSO) !== OFFLOAD_GSO_UDP || (data.offload & OFFLOAD_CSUM_NEEDED) === 0)
    return false
  const size = data.gsoSize
  return size > 0 && payload > 0 && payload <= size * SEGMENTS_IN_MAX
}

/**
 * Delivers a super-datagram to an endpoint as single datagrams, using views of its blocks. An endpoint that accepts
 * super-datagrams gets parts that it can resend unchanged.
 * @param mp - consumed: control block and data, without the UDP header
 * @param segmentBytes - payload bytes per datagram
 */
export function deliverSuper(udp: Udp, e: UdpState, mp: Mblk, segmentBytes: number): void {
  let left = messageBytes(mp.cont!)
  let partBytes = segmentBytes
  if (e.superDatagrams) {
    partBytes *= SEGMENTS_OUT_MAX
    e.counters['in-super-datagrams']++
  } else {
    udp.counters['super-datagrams-split']++
  }
  for (; left > partBytes; left -= partBytes) {
    const part = copyUnitdata(mp)
    const data = part === null ? null : dupmsg(mp.cont!)
    if (part === null || data === null) {
      // Drop the datagrams, but do not leak their blocks.
      udp.counters['no-buffers']++
      if (part !== null) freemsg(part)
      freemsg(mp)
      return
    }
    adjmsg(data, partBytes - left)
    part.cont = data
    adjmsg(mp.cont!, partBytes)
    mp.cont = dropEmptyHead(mp.cont!)
    setSegmentBytes(part, segmentBytes, partBytes)
    deliver(udp, e, part, partBytes / segmentBytes)
  }
  setSegmentBytes(mp, segmentBytes, left)
  deliver(udp, e, mp, ceilDiv(left, segmentBytes))
}

function setSegmentBytes(mp: Mblk, segmentBytes: number, size: number): void {
  mp.dblk.arena.words[(mp.rptr >> 2) + SEGMENT_SIZE_FIELD] = size > segmentBytes ? segmentBytes : 0
}
