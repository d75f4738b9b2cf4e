/**
 * The round trip as a receiver sees it, for auto-tuning: the time from an ACK to the first data that the peer sent
 * after it. A sender that pauses makes a sample too long, so the least of each period counts, and the retransmission
 * timer uses none (RFC 7323 §4.1).
 */
import type { Segment } from '../segment.ts'
import { F_TIMESTAMPS, type ReceiveState, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'

/** Longest round trip that a receiver measures, in ms. */
export const RECEIVE_RTT_MAX_MS = 5_000
/** Shortest period in ms. A period also lasts for a round trip. */
const PERIOD_MIN_MS = 100

/** Called for in-order data, after `rcvNxt` advanced. */
export function measureRtt(tcp: Tcp, tcb: Tcb, rcv: ReceiveState, seg: Segment): void {
  if (seg.tsEcho !== rcv.lastEcho && seg.hasTimestamps && (tcb.flags & F_TIMESTAMPS) !== 0) {
    rcv.lastEcho = seg.tsEcho
    rcv.hasEdge = false
    addSample(tcp, rcv, (tcp.nowMs + tcb.tsOffset - seg.tsEcho) | 0)
  } else if (rcv.hasEdge && ((tcb.rcvNxt - rcv.edge) | 0) > 0) {
    rcv.hasEdge = false
    addSample(tcp, rcv, (tcp.nowMs - rcv.edgeAtMs) | 0)
  }
}

/**
 * Called before an ACK moves the window's right edge. If the peer echoes no timestamps, only data beyond the old edge is
 * known to be sent after this ACK. That sample is exact if the window limits the sender, and too long otherwise.
 */
export function onWindowEdgeAdvance(tcp: Tcp, tcb: Tcb, rcv: ReceiveState): void {
  if (rcv.hasEdge) return
  rcv.hasEdge = true
  rcv.edge = tcb.rcvAdv
  rcv.edgeAtMs = tcp.nowMs
}

function addSample(tcp: Tcp, rcv: ReceiveState, ms: number): void {
  if (ms < 0 || ms > RECEIVE_RTT_MAX_MS) return
  if (ms < rcv.rttMs) rcv.rttMs = ms
  if (rcv.periodRttMs < 0) rcv.periodAtMs = tcp.nowMs
  if (rcv.periodRttMs < 0 || ms < rcv.periodRttMs) rcv.periodRttMs = ms
  if ((tcp.nowMs - rcv.periodAtMs) >>> 0 < Math.max(PERIOD_MIN_MS, rcv.periodRttMs)) return
  rcv.rttMs = rcv.periodRttMs
  rcv.periodRttMs = -1
}
