/**
 * The round trip as a receiver sees it, for auto-tuning: the time from an ACK to the first data that the peer sent
 * after it. A sender that pauses makes a sample too long, so the least of each period counts, and the retransmission
 * timer uses none (RFC 7323 §4.1).
 */
import type { Segment } from '../segment.ts'
import { F_TIMESTAMPS, type Intake, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'

/** Longest round trip that a receiver measures, in ms. */
export const RECEIVE_RTT_MAX_MS = 5_000
/** Shortest period in ms. A period also lasts for a round trip. */
const PERIOD_MIN_MS = 100

/** Called for in-order data, after `rcvNxt` advanced. */
export function measureRtt(tcp: Tcp, tcb: Tcb, intake: Intake, seg: Segment): void {
  if (seg.tsEcho !== intake.lastEcho && seg.hasTimestamps && (tcb.flags & F_TIMESTAMPS) !== 0) {
    intake.lastEcho = seg.tsEcho
    intake.hasEdge = false
    addSample(tcp, intake, (tcp.nowMs + tcb.tsOffset - seg.tsEcho) | 0)
  } else if (intake.hasEdge && ((tcb.rcvNxt - intake.edge) | 0) > 0) {
    intake.hasEdge = false
    addSample(tcp, intake, (tcp.nowMs - intake.edgeAtMs) | 0)
  }
}

/**
 * Called before an ACK moves the window's right edge. If the peer echoes no timestamps, only data beyond the old edge is
 * known to be sent after this ACK. That sample is exact if the window limits the sender, and too long otherwise.
 */
export function onWindowEdgeAdvance(tcp: Tcp, tcb: Tcb, intake: Intake): void {
  if (intake.hasEdge) return
  intake.hasEdge = true
  intake.edge = tcb.rcvAdv
  intake.edgeAtMs = tcp.nowMs
}

function addSample(tcp: Tcp, intake: Intake, ms: number): void {
  if (ms < 0 || ms > RECEIVE_RTT_MAX_MS) return
  if (ms < intake.rttMs) intake.rttMs = ms
  if (intake.periodRttMs < 0) intake.periodAtMs = tcp.nowMs
  if (intake.periodRttMs < 0 || ms < intake.periodRttMs) intake.periodRttMs = ms
  if ((tcp.nowMs - intake.periodAtMs) >>> 0 < Math.max(PERIOD_MIN_MS, intake.periodRttMs)) return
  intake.rttMs = intake.periodRttMs
  intake.periodRttMs = -1
}
