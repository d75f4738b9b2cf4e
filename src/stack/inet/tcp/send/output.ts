/** Decides when to send data, and how much at once (RFC 9293 §3.7.4, §3.8.6; RFC 1122 §4.2.3.4). */

import { ESTABLISHED, SYN_RECEIVED } from '../../../transport/states.ts'
import { congestionIdle } from '../congestion/control.ts'
import { failConnection } from '../host.ts'
import { timerAfterSending } from '../recover/loss-timer.ts'
import { pipe } from '../recover/pipe.ts'
import { LINK_FULL, NO_BUFFERS, retransmitLost, SENT_ALL } from '../recover/retransmit.ts'
import { setTimer } from '../tables/deadlines.ts'
import {
  F_ACK_NOW,
  F_APP_LIMITED,
  F_CWR_OUT,
  F_DIRTY,
  F_FIN_QUEUED,
  F_FIN_SENT,
  F_LINK_BLOCKED,
  F_RESET_LAST,
  T_DELAYED_ACK,
  T_PACE,
  type Tcb,
} from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { isCorked } from './cork.ts'
import { emitAck } from './emit.ts'
import { CA_OPEN, type Flight } from './flight.ts'
import { takeFlight } from './flight-pool.ts'
import { isPaced } from './pacing.ts'
import { searchPathMtu } from './path-mtu.ts'
import { sendFirstAgain, windowClosed, windowMayStay } from './persist.ts'
import { sendNewData } from './send-new-data.ts'
import { sendThreshold, superBytes } from './super-size.ts'

/** Data is sent without deferring once it fills 1/DEFER_DIVISOR of the window (as Linux's tso_win_divisor). */
const DEFER_DIVISOR = 3
/**
 * Reasons why {@link segmentLength} allows no data: the peer's window, the congestion window, or a small piece that waits
 * for more data.
 */
const BY_WINDOW = 0
const BY_CONGESTION = -1
const BY_SIZE = -2
/** Retry delay in ms after running out of blocks. */
const BUFFER_RETRY_MS = 10

/** Visits each scheduled connection once: sends what it can, then a pure ACK if one is still due. */
export function flush(tcp: Tcp): void {
  let tcb = tcp.dirtyFirst
  tcp.dirtyFirst = null
  tcp.dirtyLast = null
  while (tcb !== null) {
    const next: Tcb | null = tcb.dirtyNext
    tcb.dirtyNext = null
    tcb.flags &= ~F_DIRTY
    tcp.flushing = next !== null
    // In SYN-RECEIVED, only ACKs can be due.
    if (tcb.state >= SYN_RECEIVED) {
      try {
        output(tcp, tcb)
      } catch (error) {
        failConnection(tcp.host, tcb, error)
      }
      if ((tcb.flags & (F_ACK_NOW | F_LINK_BLOCKED)) === F_ACK_NOW) {
        if (!tcp.host.hasRoom()) waitForLink(tcp, tcb)
        else if (!emitAck(tcp, tcb)) retryAckLater(tcp, tcb)
      }
    }
    tcb = next
  }
}

/** Whether another connection wants to send, now or when the link has room. */
const hasOtherSenders = (tcp: Tcp): boolean =>
  tcp.flushing || tcp.dirtyFirst !== null || tcp.blockedFirst !== null

/** Called when the link has room again. Schedules the blocked connections ahead of all other scheduled ones. */
export function resume(tcp: Tcp): void {
  let tcb: Tcb | null = tcp.blockedFirst
  if (tcb === null) return
  const { dirtyFirst, dirtyLast } = tcp
  tcp.blockedFirst = null
  tcp.blockedLast = null
  tcp.dirtyFirst = null
  tcp.dirtyLast = null
  while (tcb !== null) {
    const next: Tcb | null = tcb.dirtyNext
    tcb.dirtyNext = null
    tcb.flags &= ~(F_DIRTY | F_LINK_BLOCKED)
    if (tcb.state >= SYN_RECEIVED) tcp.schedule(tcb)
    tcb = next
  }
  if (dirtyFirst === null) return
  const last = tcp.dirtyLast as Tcb | null
  if (last === null) tcp.dirtyFirst = dirtyFirst
  else last.dirtyNext = dirtyFirst
  tcp.dirtyLast = dirtyLast
}

/** Blocks a connection until {@link resume}. It counts as scheduled meanwhile, but is on the blocked list. */
function waitForLink(tcp: Tcp, tcb: Tcb): void {
  // Already scheduled for the next flush, which has the same effect.
  if ((tcb.flags & F_DIRTY) !== 0) return
  tcp.counters['link-blocked']++
  tcb.flags |= F_LINK_BLOCKED | F_DIRTY
  tcb.dirtyNext = null
  if (tcp.blockedLast === null) tcp.blockedFirst = tcb
  else tcp.blockedLast.dirtyNext = tcb
  tcp.blockedLast = tcb
}

/** Sends what the windows and the rules allow: lost data again first, then new data, then the FIN. */
export function output(tcp: Tcp, tcb: Tcb): void {
  if ((tcb.flags & F_LINK_BLOCKED) !== 0 || tcb.state < ESTABLISHED) return
  let { flight } = tcb
  if (flight === null) {
    if ((tcb.flags & (F_FIN_QUEUED | F_FIN_SENT)) !== F_FIN_QUEUED) return
    flight = takeFlight(tcp, tcb)
  }
  if (flight.board.waitingBytes > 0 && !flight.newDataFirst) {
    const outcome = retransmitLost(tcp, tcb, flight)
    if (outcome === LINK_FULL) return waitForLink(tcp, tcb)
    if (outcome === NO_BUFFERS) return retryLater(tcp, tcb)
    if (outcome !== SENT_ALL || tcb.flight !== flight) return
  }
  if (flight.newDataFirst) return frtoSendNew(tcp, tcb, flight)
  if (flight.sendFirst) sendFirstAgain(tcp, tcb, flight)
  if (tcb.flight === flight) sendNew(tcp, tcb, flight)
}

/**
 * RFC 5682 §3.1 step 2b: sends new data to test whether the timeout was spurious. If Nagle's rule or the window
 * prevents that, lost data is resent instead.
 */
function frtoSendNew(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  const { sndNxt } = tcb
  flight.newDataFirst = false
  sendNew(tcp, tcb, flight)
  if (tcb.flight !== flight || tcb.sndNxt !== sndNxt) return
  flight.frto = false
  tcp.schedule(tcb)
}

function retryLater(tcp: Tcp, tcb: Tcb): void {
  setTimer(tcp, tcb, T_PACE, (tcp.nowMs + BUFFER_RETRY_MS) | 0)
}

/**
 * Retries a failed ACK shortly. A peer that is blocked by the window, or has no more data, may send nothing to trigger
 * another ACK for a long time.
 */
function retryAckLater(tcp: Tcp, tcb: Tcb): void {
  setTimer(tcp, tcb, T_DELAYED_ACK, (tcp.nowMs + BUFFER_RETRY_MS) | 0)
}

/** Sends new data in pieces as large as possible. */
function sendNew(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  const { board, queue } = flight
  const idle = board.count === 0
  if (idle && queue.endSeq !== tcb.sndNxt) congestionIdle(tcp, tcb, flight)
  let sent = false
  let limited = false
  let waits = false
  if (tcp.clockMs >= flight.mtuProbeAtMs && queue.endSeq !== tcb.sndNxt && tcp.host.hasRoom())
    sent = searchPathMtu(tcp, tcb, flight)
  for (;;) {
    const fin = (tcb.flags & (F_FIN_QUEUED | F_FIN_SENT)) === F_FIN_QUEUED
    const unsent = (tcb.flags & F_FIN_SENT) !== 0 ? 0 : (queue.endSeq - tcb.sndNxt) | 0
    if (unsent === 0 && !fin) break
    const window = (tcb.sndUna + tcb.sndWnd - tcb.sndNxt) | 0
    const cwndSpace = tcb.cwnd - pipe(tcb, flight)
    const length = segmentLength(tcp, tcb, flight, unsent, window, cwndSpace)
    if (length < 0 || (length === BY_WINDOW && (unsent > 0 || window <= 0))) {
      limited = length === BY_CONGESTION
      if (length !== BY_WINDOW) break
      if (board.count === 0) windowClosed(tcp, tcb, flight)
      else if (tcb.sndWnd > 0) windowMayStay(tcp, tcb, flight)
      if (tcb.flight !== flight) return
      break
    }
    if (!tcp.host.hasRoom()) {
      // A connection that has just sent goes to the end of the line.
      if (sent && hasOtherSenders(tcp)) tcp.schedule(tcb)
      else waitForLink(tcp, tcb)
      waits = true
      break
    }
    waits = isPaced(tcp, tcb, flight)
    if (waits) break
    if (!sendNewData(tcp, tcb, flight, length, fin && length === unsent && window > length)) {
      retryLater(tcp, tcb)
      break
    }
    sent = true
    if (tcb.flight !== flight) return
  }
  if (!waits && flight.controller !== null) flight.controller.isPacingLimited = false
  updateCwndUsage(tcb, flight, sent, limited)
  if (!sent) return
  if (idle) tcb.troubleAt = tcp.clockMs
  timerAfterSending(tcp, tcb, flight)
}

/** Size in bytes of the next segment or super-segment, or a `BY_*` reason. Also 0 if only a FIN is left. */
function segmentLength(
  tcp: Tcp,
  tcb: Tcb,
  flight: Flight,
  unsent: number,
  window: number,
  cwndSpace: number,
): number {
  const mss = tcb.sndMss
  // RFC 3168 §6.1.2: CWR must be on one segment only, but a device copies the flags to every segment it splits off.
  const most = unsent <= mss || (tcb.flags & F_CWR_OUT) !== 0 ? mss : superBytes(tcp, tcb)
  const idle = flight.board.count === 0
  const congestion = cwndSpace < mss && idle ? mss : cwndSpace
  let length = Math.min(unsent, most)
  if (length > window) length = window
  const byWindow = length
  if (length > congestion) length = congestion
  if (length <= 0) return byWindow > 0 ? BY_CONGESTION : BY_WINDOW
  length = Math.min(length, flight.queue.fittingBytes(flight.queue.cursor, flight.queue.cursorOffset, length))
  if (length === unsent) {
    const tail = length % mss
    if (tail === 0 || maySendSmall(tcp, tcb, flight, idle)) return length
    return length > tail ? length - tail : BY_SIZE
  }
  if (length < mss) {
    if (length < byWindow) return length === congestion ? BY_CONGESTION : length
    // RFC 9293 §3.8.6.2.1 (MUST-38): send a partial segment only if it fills half of the largest window ever announced.
    return 2 * length >= tcb.sndWndMax ? length : BY_WINDOW
  }
  length -= length % mss
  if (length < sendThreshold(tcb, most) && length < unsent && mayDefer(tcp, tcb, flight, length))
    return congestion < byWindow ? BY_CONGESTION : BY_SIZE
  return length
}

/** Nagle's rule in Minshall's variant: a short last segment waits while another short segment is in flight. */
function maySendSmall(tcp: Tcp, tcb: Tcb, flight: Flight, idle: boolean): boolean {
  if ((tcb.flags & (F_FIN_QUEUED | F_RESET_LAST)) !== 0) return true
  if (isCorked(tcp, tcb, flight)) return false
  if (tcb.settings.noDelay || idle) return true
  return !(flight.hasSmall && ((flight.smallEnd - tcb.sndUna) | 0) > 0)
}

/**
 * Whether to wait for more window instead of sending part of a super-segment. Waits only while most of the window is in
 * flight and the next ACK is due soon (like Linux's tcp_tso_should_defer).
 */
function mayDefer(tcp: Tcp, tcb: Tcb, flight: Flight, length: number): boolean {
  const { board } = flight
  // Defer only in the open state. In disorder each early duplicate ACK releases a segment (RFC 3042), and in recovery
  // PRR decides.
  if (board.count === 0 || flight.caState !== CA_OPEN) return false
  if (length * DEFER_DIVISOR >= Math.min(tcb.cwnd, tcb.sndWnd)) return false
  // Do not defer if nothing was sent in the last millisecond.
  if (tcp.clockMs - tcb.lastOutAt > 1) return false
  const age = (tcp.nowUs - board.xmitUs(board.slot(0))) | 0
  return age >= tcb.srtt >> 1
}

/** RFC 7661: records how much of the congestion window is used, so that it grows only while it limits sending. */
function updateCwndUsage(tcb: Tcb, flight: Flight, sent: boolean, limited: boolean): void {
  const out = (tcb.sndNxt - tcb.sndUna) | 0
  const full = limited || pipe(tcb, flight) + tcb.sndMss > tcb.cwnd
  if (full) tcb.flags &= ~F_APP_LIMITED
  else if (flight.queue.endSeq === tcb.sndNxt) tcb.flags |= F_APP_LIMITED
  if (!sent && !full) return
  if (((tcb.sndUna - flight.usageEnd) | 0) >= 0 || full || (!flight.cwndLimited && out > flight.maxFlight)) {
    flight.cwndLimited = full
    flight.maxFlight = out
    flight.usageEnd = tcb.sndNxt
  }
}
