/** Chooses which timer uses `retransmitAt`: retransmission, tail loss probe, or RACK's reordering timer. */

import { CA_CWR, CA_OPEN, type Flight } from '../send/flight.ts'
import { isFlightSpare } from '../send/flight-pool.ts'
import { setTimer } from '../tables/deadlines.ts'
import { F_SACK, T_IDLE, T_LOSS, T_PERSIST, T_RETRANSMIT, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { backedOffRto } from './rtt.ts'
import { withinUserTimeout } from './user-timeout.ts'

/** Minimum probe timeout in ms, set by the timer's granularity (RFC 8985 §7.2). */
const PROBE_MIN_MS = 2
/** How long a flight record is kept when nothing is in flight. */
export const IDLE_MS = 500

/** Arms the retransmission timer for a full RTO from now, including backoff (RFC 6298 §5.1, §5.3). */
export function armRetransmit(tcp: Tcp, tcb: Tcb): void {
  setTimer(tcp, tcb, T_RETRANSMIT, (tcp.nowMs + withinUserTimeout(tcp, tcb, backedOffRto(tcp, tcb))) | 0)
}

/** Replaces a cancelled probe with the retransmission timer, counted from when the first record was sent. */
function armRetransmitFromFirst(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  const { board } = flight
  const ageMs = Math.floor(((tcp.nowUs - board.xmitUs(board.slot(0))) | 0) / 1_000)
  const left = Math.max(1, backedOffRto(tcp, tcb) - Math.max(0, ageMs))
  setTimer(tcp, tcb, T_RETRANSMIT, (tcp.nowMs + withinUserTimeout(tcp, tcb, left)) | 0)
}

/** Arms the tail loss probe timer, if a probe is allowed (RFC 8985 §7.2). */
function armProbe(tcp: Tcp, tcb: Tcb, flight: Flight): boolean {
  const { board } = flight
  // If the path became longer, a probe for every flight would leave none that gives an RTT sample.
  if ((tcb.flags & F_SACK) === 0 || tcb.srtt === 0 || tcb.awaitsSample) return false
  if (flight.caState !== CA_OPEN && flight.caState !== CA_CWR) return false
  if (board.sackedBytes > 0 || board.lostBytes > 0 || flight.isProbeInFlight) return false
  const rto = backedOffRto(tcp, tcb)
  // Allow for the peer delaying its ACK of a lone segment.
  const extra = board.segments === 1 ? tcp.settings.rtoMinMs : PROBE_MIN_MS
  const timeout = Math.min(rto, Math.ceil((2 * tcb.srtt) / 1_000) + extra)
  setTimer(tcp, tcb, T_LOSS, (tcp.nowMs + withinUserTimeout(tcp, tcb, timeout)) | 0)
  flight.reorderTimer = false
  return true
}

/** Updates the timer after new data was sent. */
export function timerAfterSending(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  if (flight.probing || ((tcb.timers & T_LOSS) !== 0 && flight.reorderTimer)) return
  if (armProbe(tcp, tcb, flight)) return
  if ((tcb.timers & (T_RETRANSMIT | T_LOSS)) === 0) armRetransmit(tcp, tcb)
}

/**
 * Updates the timer after an ACK (RFC 6298 §5.2, §5.3).
 * @param advanced - whether `sndUna` advanced
 * @param reorderUs - delay until RACK's next check; 0 for none
 */
export function timerAfterAck(
  tcp: Tcp,
  tcb: Tcb,
  flight: Flight,
  advanced: boolean,
  reorderUs: number,
): void {
  const { board } = flight
  if (board.count === 0) return timerWhenIdle(tcp, tcb, flight)
  if (flight.probing) return
  if (reorderUs > 0) {
    setTimer(tcp, tcb, T_LOSS, (tcp.nowMs + Math.ceil(reorderUs / 1_000)) | 0)
    flight.reorderTimer = true
    return
  }
  if (advanced) {
    if (!armProbe(tcp, tcb, flight)) armRetransmit(tcp, tcb)
    return
  }
  const { timers } = tcb
  if ((timers & T_RETRANSMIT) !== 0) return
  if (
    (timers & T_LOSS) !== 0 &&
    !flight.reorderTimer &&
    flight.caState === CA_OPEN &&
    board.sackedBytes === 0
  )
    return
  armRetransmitFromFirst(tcp, tcb, flight)
}

/**
 * Updates the timer when nothing is in flight: probes a closed window, or else releases the flight record once idle.
 */
function timerWhenIdle(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  if (flight.queue.endSeq !== tcb.sndNxt) {
    // Output runs next, and either sends or starts probing.
    tcb.timers &= ~(T_RETRANSMIT | T_LOSS | T_IDLE)
    return
  }
  tcb.timers &= ~T_PERSIST
  setTimer(tcp, tcb, T_IDLE, (tcp.nowMs + (isFlightSpare(tcp, flight) ? 0 : IDLE_MS)) | 0)
}
