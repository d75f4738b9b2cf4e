/** When received data is acknowledged (RFC 9293 §3.8.6.3; RFC 5681 §4.2). */

import { PSH } from '../../../base/wire.ts'
import type { Segment } from '../segment.ts'
import { clearTimer, setTimer } from '../tables/deadlines.ts'
import { F_ACK_DELAYED, F_ACK_NOW, type ReceiveState, T_DELAYED_ACK, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { QUICK_ACKS } from './receive-pool.ts'
import { measureRtt, onWindowEdgeAdvance } from './receive-rtt.ts'

/** Upper limit of the ACK delay in ms, regardless of the setting. MUST-40 requires less than half a second. */
export const DELAYED_ACK_MAX_MS = 499
/**
 * The default MSS (RFC 9293 §3.7.1). A smaller segment updates the estimate of the peer's MSS only if the previous
 * segment had the same size.
 */
const FULL_SEGMENT_MIN = 536
/** Lower bound on a peer's MSS, matching `mssMin`. */
const SMALL_SEGMENT_MIN = 48

/** Schedules an ACK for the next flush. One ACK covers all segments received until then (MUST-58, 59). */
export function ackNow(tcp: Tcp, tcb: Tcb): void {
  tcb.flags |= F_ACK_NOW
  tcp.schedule(tcb)
}

/**
 * Decides when to acknowledge in-order data. At least every second full-sized segment is acknowledged at once (SHLD-18,
 * 19). A super-segment counts as all its segments.
 * @param length - bytes by which `rcvNxt` advanced
 */
export function dataReceived(tcp: Tcp, tcb: Tcb, rcv: ReceiveState, seg: Segment, length: number): void {
  measureRcvMss(tcb, rcv, seg, length)
  measureRtt(tcp, tcb, rcv, seg)
  // RFC 5681 §4.1: a sender that was idle for an RTO is in slow start again and needs every ACK (as in Linux).
  if (tcp.clockMs - rcv.lastDataAt > tcb.rtoMs && !rcv.isPingPong) rcv.quickAcks = QUICK_ACKS
  rcv.lastDataAt = tcp.clockMs
  if (rcv.quickAcks > 0 || tcb.settings.quickAck) {
    rcv.quickAcks--
    return ackNow(tcp, tcb)
  }
  if (((tcb.rcvNxt - tcb.lastAckSent) | 0) >= 2 * tcb.rcvMss) return ackNow(tcp, tcb)
  delayAck(tcp, tcb)
}

/** Lets the ACK wait for the program's reply, for up to `delayedAckMs`. */
export function delayAck(tcp: Tcp, tcb: Tcb): void {
  if ((tcb.flags & (F_ACK_DELAYED | F_ACK_NOW)) !== 0) return
  const { delayedAckMs } = tcp.settings
  if (delayedAckMs <= 0) return ackNow(tcp, tcb)
  tcb.flags |= F_ACK_DELAYED
  tcp.counters['acks-delayed']++
  setTimer(tcp, tcb, T_DELAYED_ACK, (tcp.nowMs + Math.min(delayedAckMs, DELAYED_ACK_MAX_MS)) | 0)
}

/**
 * Estimates the peer's full segment size from received segments: the largest seen, lowered when segments without PSH
 * are smaller.
 */
function measureRcvMss(tcb: Tcb, rcv: ReceiveState, seg: Segment, length: number): void {
  const size = seg.gsoSize > 0 ? seg.gsoSize : length
  const { lastBytes } = rcv
  rcv.lastBytes = size
  if (size === tcb.rcvMss) return
  if (size > tcb.rcvMss) tcb.rcvMss = size
  else if ((seg.control & PSH) !== 0 || seg.gsoSize > 0) return
  else if (size >= FULL_SEGMENT_MIN || (size === lastBytes && size >= SMALL_SEGMENT_MIN)) tcb.rcvMss = size
}

/**
 * Updates the ACK state. `emit.ts` calls it for every segment sent with an ACK.
 * @param window - the advertised window in bytes, unscaled
 * @param data - the segment carried data, so the program is replying and later ACKs may wait for its replies
 */
export function ackSent(tcp: Tcp, tcb: Tcb, window: number, data: boolean): void {
  if ((tcb.timers & T_DELAYED_ACK) !== 0) clearTimer(tcb, T_DELAYED_ACK)
  tcb.flags &= ~(F_ACK_NOW | F_ACK_DELAYED)
  tcb.lastAckSent = tcb.rcvNxt
  const edge = (tcb.rcvNxt + window) | 0
  const { rcv } = tcb
  if (((edge - tcb.rcvAdv) | 0) > 0) {
    if (rcv !== null) onWindowEdgeAdvance(tcp, tcb, rcv)
    tcb.rcvAdv = edge
  }
  if (rcv === null) return
  rcv.hasDuplicate = false
  if (!data) return
  rcv.quickAcks = 0
  rcv.isPingPong = true
}

/** Sends the delayed ACK, because no reply from the program carried it in time. */
export function delayedAckFired(tcp: Tcp, tcb: Tcb): void {
  if (tcb.rcv !== null) tcb.rcv.isPingPong = false
  ackNow(tcp, tcb)
}
