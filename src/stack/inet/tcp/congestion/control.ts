/** The interface that recovery and output use for any congestion control. */

import { CONGESTION_CONTROLS } from '../../../transport/congestion/controls.ts'
import { initialWindow } from '../open/start.ts'
import type { Flight } from '../send/flight.ts'
import type { Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { hystart, slowStartAcked } from './slow-start.ts'

/** Upper limit of the congestion window in bytes. Larger than any of our buffers, yet safe for arithmetic. */
export const CWND_MAX = 1 << 30

/**
 * Grows the window for delivered data, in a state that allows growth. The window grows only if it was limiting the
 * sender (RFC 7661, RFC 9438 §5.8).
 * @param bytes - newly delivered bytes
 * @param rttUs - RTT of the most recent transmission among them; -1 if unknown
 */
export function congestionAcked(tcp: Tcp, tcb: Tcb, flight: Flight, bytes: number, rttUs: number): void {
  const slow = tcb.cwnd < tcb.ssthresh
  if (slow) hystart(tcb, flight, rttUs)
  if (!isLimiting(tcb, flight)) return
  let left = bytes
  if (tcb.cwnd < tcb.ssthresh) left = slowStartAcked(tcb, flight, bytes)
  if (left > 0 && tcb.cwnd >= tcb.ssthresh)
    CONGESTION_CONTROLS[tcb.settings.congestion].acked(tcb, flight, left, tcp.nowUs)
  if (tcb.cwnd > CWND_MAX) tcb.cwnd = CWND_MAX
}

/**
 * Whether the congestion window limits the sender. In slow start, the window may grow to twice the bytes in flight, so
 * that a slightly slow program does not stop the growth.
 */
function isLimiting(tcb: Tcb, flight: Flight): boolean {
  return flight.cwndLimited || (tcb.cwnd < tcb.ssthresh && tcb.cwnd < 2 * flight.maxFlight)
}

/** Computes the new slow start threshold for a window reduction. */
export function congestionSsthresh(tcb: Tcb, flight: Flight): number {
  const out = (tcb.sndNxt - tcb.sndUna) | 0
  // RFC 5681 §3.1: use the bytes in flight, not the congestion window.
  const bytes = flight.cwndLimited ? tcb.cwnd : Math.min(tcb.cwnd, Math.max(out, flight.maxFlight))
  flight.cssRounds = 0
  return CONGESTION_CONTROLS[tcb.settings.congestion].ssthresh(tcb, flight, bytes)
}

/**
 * Decays the window after more than one RTO of idleness, because the path may have changed. Halves the window per
 * elapsed RTO, down to the initial window (RFC 2861 §2; RFC 5681 §4.1 would go to the initial window at once). RFC
 * 7661, which replaces RFC 2861, keeps the window for minutes; {@link isLimiting} implements that RFC's rule for unused
 * windows.
 */
export function congestionIdle(tcp: Tcp, tcb: Tcb): void {
  const idleMs = (tcp.nowMs - tcb.lastOutAt) | 0
  if (idleMs <= tcb.rtoMs) return
  const least = Math.min(initialWindow(tcp, tcb), tcb.cwnd)
  // RFC 2861 §2: raise ssthresh, so that slow start can quickly regain the previous window.
  tcb.ssthresh = Math.max(tcb.ssthresh, (tcb.cwnd >> 1) + (tcb.cwnd >> 2))
  let { cwnd } = tcb
  for (let left = idleMs - tcb.rtoMs; left >= 0 && cwnd > least; left -= tcb.rtoMs) cwnd >>= 1
  tcb.cwnd = Math.max(cwnd, least)
  const { flight } = tcb
  if (flight !== null) flight.inEpoch = false
}

/**
 * Estimated bytes in the network ("pipe" in RFC 6675 §4). Without SACK, each duplicate ACK counts as one delivered
 * segment.
 */
export function pipe(tcb: Tcb, flight: Flight): number {
  const { board } = flight
  const out = ((tcb.sndNxt - tcb.sndUna) | 0) - board.sackedBytes - board.lostBytes + board.retransmittedBytes
  if (flight.duplicateAcks === 0) return out
  return Math.max(0, out - flight.duplicateAcks * tcb.sndMss)
}
