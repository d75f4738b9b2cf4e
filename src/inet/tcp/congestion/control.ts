/** The interface that recovery and output use for any congestion control. */

import { CONGESTION_CONTROLS } from '../../../transport/congestion/controls.ts'
import { initialWindow } from '../open/start.ts'
import type { Flight } from '../send/flight.ts'
import type { Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { hystart, slowStartAcked } from './slow-start.ts'

/** Larger windows than any buffer of ours, and small enough to count with. */
export const CWND_MAX = 1 << 30

/**
 * Data was delivered in a state in which the window may grow; it does if it was what limited the sender (RFC 7661, RFC 9438 §5.8).
 * @param bytes - newly delivered; @param rttUs - of the latest transmission among them, -1: unknown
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

/** In slow start the window may be twice what is used, so that a program which is a little slower than the path does not stop it. */
function isLimiting(tcb: Tcb, flight: Flight): boolean {
  return flight.cwndLimited || (tcb.cwnd < tcb.ssthresh && tcb.cwnd < 2 * flight.maxFlight)
}

/** The window is to be reduced: what it shall come down to. */
export function congestionSsthresh(tcb: Tcb, flight: Flight): number {
  const out = (tcb.sndNxt - tcb.sndUna) | 0
  // RFC 5681 §3.1: not what the window allowed but what was in flight.
  const bytes = flight.cwndLimited ? tcb.cwnd : Math.min(tcb.cwnd, Math.max(out, flight.maxFlight))
  flight.cssRounds = 0
  return CONGESTION_CONTROLS[tcb.settings.congestion].ssthresh(tcb, flight, bytes)
}

/**
 * Nothing was sent for longer than a timeout: what the path took then it need not take now. Half the window for each
 * timeout that passed, not below the initial one (RFC 2861 §2; RFC 5681 §4.1 would go there at once). RFC 7661, which
 * replaces RFC 2861, keeps the window for minutes; what it says of a window that is not used is {@link isLimiting}'s.
 */
export function congestionIdle(tcp: Tcp, tcb: Tcb): void {
  const idleMs = (tcp.nowMs - tcb.lastOutAt) | 0
  if (idleMs <= tcb.rtoMs) return
  const least = Math.min(initialWindow(tcp, tcb), tcb.cwnd)
  // RFC 2861 §2: what was reached may be reached again quickly.
  tcb.ssthresh = Math.max(tcb.ssthresh, (tcb.cwnd >> 1) + (tcb.cwnd >> 2))
  let { cwnd } = tcb
  for (let left = idleMs - tcb.rtoMs; left >= 0 && cwnd > least; left -= tcb.rtoMs) cwnd >>= 1
  tcb.cwnd = Math.max(cwnd, least)
  const { flight } = tcb
  if (flight !== null) flight.inEpoch = false
}

/** Bytes that are taken to be in the network (RFC 6675 §4 "pipe"; without SACK each duplicate ACK stands for a segment). */
export function pipe(tcb: Tcb, flight: Flight): number {
  const { board } = flight
  const out = ((tcb.sndNxt - tcb.sndUna) | 0) - board.sackedBytes - board.lostBytes + board.retransmittedBytes
  if (flight.duplicateAcks === 0) return out
  return Math.max(0, out - flight.duplicateAcks * tcb.sndMss)
}
