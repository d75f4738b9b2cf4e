/** TCP's part of congestion control: when the window grows, shrinks and decays. */

import type { CongestionCause } from '../../../transport/congestion/control.ts'
import { initialWindow } from '../open/start.ts'
import { capAges } from '../recover/old-marks.ts'
import type { Flight } from '../send/flight.ts'
import type { Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { attachControl, CWND_MAX } from './controller.ts'
import { hystart, slowStartAcked } from './slow-start.ts'

/**
 * Grows the window for delivered data, in a state that allows growth. The window grows only if it was limiting the
 * sender (RFC 7661, RFC 9438 §5.8).
 * @param bytes - newly delivered bytes
 * @param rttUs - RTT of the most recent transmission among them; -1 if unknown
 */
export function congestionAcked(tcp: Tcp, tcb: Tcb, flight: Flight, bytes: number, rttUs: number): void {
  const slow = tcb.cwnd < tcb.ssthresh
  if (slow) hystart(tcb, flight, rttUs)
  if (!isCwndLimited(tcb, flight)) return
  let left = bytes
  if (tcb.cwnd < tcb.ssthresh) left = slowStartAcked(tcb, flight, bytes)
  if (left > 0 && tcb.cwnd >= tcb.ssthresh) callControl(tcp, tcb, flight, 'grow', left)
  if (tcb.cwnd > CWND_MAX) tcb.cwnd = CWND_MAX
}

/**
 * Whether the congestion window limits the sender. In slow start, the window may grow to twice the bytes in flight, so
 * that a slightly slow program does not stop the growth.
 */
function isCwndLimited(tcb: Tcb, flight: Flight): boolean {
  return flight.cwndLimited || (tcb.cwnd < tcb.ssthresh && tcb.cwnd < 2 * flight.maxFlight)
}

/** Sets the new slow start threshold for a window reduction. */
export function congestionSsthresh(tcp: Tcp, tcb: Tcb, flight: Flight, cause: CongestionCause): void {
  const out = (tcb.sndNxt - tcb.sndUna) | 0
  // RFC 5681 §3.1: use the bytes in flight, not the congestion window.
  const bytes = flight.cwndLimited ? tcb.cwnd : Math.min(tcb.cwnd, Math.max(out, flight.maxFlight))
  flight.cssRounds = 0
  callControl(tcp, tcb, flight, 'ssthresh', bytes, cause)
}

/**
 * Decays the window after more than one RTO of idleness, because the path may have changed. Halves the window per
 * elapsed RTO, down to the initial window (RFC 2861 §2; RFC 5681 §4.1 would go to the initial window at once). RFC
 * 7661, which replaces RFC 2861, keeps the window for minutes; {@link isCwndLimited} implements that RFC's rule for unused
 * windows.
 */
export function congestionIdle(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  const idleMs = tcp.clockMs - tcb.lastOutAt
  if (idleMs <= tcb.rtoMs) return
  capAges(tcp, tcb, flight)
  if (flight.controller?.isPacingLimited) return
  flight.controller?.notify('idle')
  if (flight.ownsWindow) return
  const least = Math.min(initialWindow(tcp, tcb), tcb.cwnd)
  // RFC 2861 §2: raise ssthresh, so that slow start can quickly regain the previous window.
  tcb.ssthresh = Math.max(tcb.ssthresh, (tcb.cwnd >> 1) + (tcb.cwnd >> 2))
  let { cwnd } = tcb
  for (let left = idleMs - tcb.rtoMs; left >= 0 && cwnd > least; left -= tcb.rtoMs) cwnd >>= 1
  tcb.cwnd = Math.max(cwnd, least)
}

/** Calls the connection's control, which is started if it is lazy. If it fails, CUBIC is asked in its place. */
function callControl(
  tcp: Tcp,
  tcb: Tcb,
  flight: Flight,
  hook: 'grow' | 'ssthresh',
  bytes: number,
  cause?: CongestionCause,
): void {
  for (let attempts = 0; attempts < 2; attempts++) {
    if (flight.controller === null) attachControl(tcp, tcb, flight, true)
    if (flight.ownsWindow || flight.controller?.call(hook, bytes, cause)) return
  }
}
