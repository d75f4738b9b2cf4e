/** Chooses the size of super-segments. */

import { PACKET_BYTES_MAX, TCP_HEADER_SIZE } from '../../../base/wire.ts'
import { ipHeaderBytes } from '../open/start.ts'
import { baseRtt } from '../recover/rtt.ts'
import { F_TIMESTAMPS, F_URGENT_OUT, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'

const TIMESTAMPS_BYTES = 12
/** A super-segment holds this many µs of data at the current rate. Larger ones would be too bursty for the path. */
const BURST_US = 1_000
/**
 * RTT unit for the extra burst allowance, as a shift (512 µs). The shorter the RTT, the less a burst matters and the
 * more is allowed.
 */
const SHORT_RTT_SHIFT = 9

/**
 * Super-segment size worth waiting for on a long path, in segments. Kept small because a large burst overflows a nearly
 * full queue by itself: this sender loses the whole burst, while others, even faster ones, lose nothing for a long
 * time.
 */
const LONG_PATH_SEGMENTS = 4

/**
 * Maximum size in bytes of the next super-segment: a multiple of `sndMss`, limited by the packet's length field. Slow
 * or long paths get less, but at least two segments. Never less than one segment.
 */
export function superBytes(tcp: Tcp, tcb: Tcb): number {
  const mss = tcb.sndMss
  // The urgent pointer is relative to each segment's sequence number, and segmentation does not adjust it.
  if (!tcp.offload || (tcb.flags & F_URGENT_OUT) !== 0) return mss
  const headers =
    ipHeaderBytes(tcb.family) + TCP_HEADER_SIZE + ((tcb.flags & F_TIMESTAMPS) !== 0 ? TIMESTAMPS_BYTES : 0)
  const most = PACKET_BYTES_MAX - headers
  let bytes = most
  const controller = tcb.flight?.controller
  if (controller && controller.pacingRate > 0) {
    bytes = Math.min(most, Math.max(2 * mss, (controller.pacingRate * BURST_US) / 1e6)) | 0
  } else if (tcb.srtt > 0) {
    // As in Linux, assume that the window is sent in one round trip, or in half of one during slow start.
    const rate = tcb.cwnd < tcb.ssthresh >> 1 ? 2 : 1.2
    const shift = baseRtt(tcb) >> SHORT_RTT_SHIFT
    bytes = (Math.min(most, (tcb.cwnd * rate * BURST_US) / tcb.srtt) | 0) + (shift < 16 ? most >> shift : 0)
    if (bytes < 2 * mss) bytes = 2 * mss
    if (bytes > most) bytes = most
  }
  bytes -= bytes % mss
  return Math.max(bytes, mss)
}

/**
 * The size at which a piece is sent at once. A smaller piece may wait for more window.
 * @param most - {@link superBytes}
 */
export function sendThreshold(tcb: Tcb, most: number): number {
  const shift = baseRtt(tcb) >> SHORT_RTT_SHIFT
  return Math.min(most, Math.max(LONG_PATH_SEGMENTS * tcb.sndMss, shift < 16 ? most >> shift : 0))
}
