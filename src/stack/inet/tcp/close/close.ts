/** How connections end (RFC 9293 §3.6, §3.10.4, §3.10.5). */

import { assert } from '../../../base/errors.ts'
import type { CloseReason } from '../../../transport/close-reason.ts'
import { ERROR_HOST_UNREACHABLE } from '../../../transport/path-errors.ts'
import {
  CLOSE_WAIT,
  CLOSED,
  ESTABLISHED,
  FIN_WAIT_1,
  FIN_WAIT_2,
  LAST_ACK,
  SYN_RECEIVED,
  SYN_SENT,
} from '../../../transport/states.ts'
import { remoteName } from '../names.ts'
import type { Listener } from '../open/listener.ts'
import { releaseRcv, unchargeReadData } from '../receive/receive-queue.ts'
import { receiveWindow, unreadBytes } from '../receive/receive-window.ts'
import { emitAck, emitTcbReset } from '../send/emit.ts'
import { releaseFlight } from '../send/flight-pool.ts'
import { leaveZeroWindow } from '../send/zero-window.ts'
import { setTimer } from '../tables/deadlines.ts'
import {
  F_ACK_DELAYED,
  F_ACK_NOW,
  F_FIN_QUEUED,
  F_FIN_SENT,
  F_ORPHAN,
  F_RESET_LAST,
  F_TIMESTAMPS,
  F_UNACCEPTED,
  T_KEEP,
  type Tcb,
} from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { TW_TIMESTAMPS } from './time-wait.ts'

/** Bit position of the window in a TIME-WAIT record's flags. */
export const TW_WINDOW_SHIFT = 16

/**
 * Half-closes the connection: sends a FIN after the queued data, but keeps receiving. Idempotent. See `release` for
 * MUST-12.
 */
export function shutdown(tcp: Tcp, tcb: Tcb): void {
  if (tcb.state === CLOSED || (tcb.flags & F_FIN_QUEUED) !== 0) return
  tcb.flags |= F_FIN_QUEUED
  // RFC 9293 §3.10.4: in SYN-SENT and SYN-RECEIVED, the FIN waits for ESTABLISHED; see `establish`.
  if (tcb.state === ESTABLISHED) tcb.state = FIN_WAIT_1
  else if (tcb.state === CLOSE_WAIT) tcb.state = LAST_ACK
  else return
  tcp.schedule(tcb)
}

/**
 * Detaches the program from a connection; no more events follow. Queued data is still sent, followed by a FIN. A reset
 * replaces the FIN if received data is unread or more arrives later (RFC 2525 §2.17, RFC 9293 §3.6.1). On a closed
 * connection, frees any unread data. Call this before freeing the program's own queue, so that `host.unread` still
 * counts that queue.
 * @param losesData - the program left unread data that `host.unread` does not count
 */
export function release(tcp: Tcp, tcb: Tcb, losesData = false): void {
  if ((tcb.flags & F_ORPHAN) !== 0) return
  const unread = unreadBytes(tcp, tcb)
  tcb.flags |= F_ORPHAN
  tcb.user = null
  unchargeReadData(tcp, tcb)
  if (tcb.state === CLOSED) {
    releaseRcv(tcp, tcb, false)
    return
  }
  tcp.orphans++
  if (tcb.state === SYN_SENT) return finish(tcp, tcb, 'aborted')
  if (unread > 0 || losesData) return resetLast(tcp, tcb)
  shutdown(tcp, tcb)
  if (tcb.state === FIN_WAIT_2) finWait2(tcp, tcb)
}

/**
 * Resets a peer that sent data that will never be read. First delivers the queued data, and the FIN if the program shut
 * down, because a peer discards data that a reset overtakes. The wait has the same limits as for any orphan
 * (`persist.ts`, `retransmit-timer.ts`).
 */
export function resetLast(tcp: Tcp, tcb: Tcb): void {
  tcb.flags |= F_RESET_LAST
  if (tcp.mimicsLinux || isAllAcked(tcb)) return resetNow(tcp, tcb)
  releaseRcv(tcp, tcb, false)
  // Further data is discarded, so the window stops growing.
  tcb.rcvBuf = 0
  tcp.schedule(tcb)
}

/** Whether all data that the program wrote is acknowledged, including the FIN if one was queued. */
export function isAllAcked({ flags, flight, sndUna, sndNxt }: Tcb): boolean {
  if ((flags & (F_FIN_QUEUED | F_FIN_SENT)) === F_FIN_QUEUED || sndUna !== sndNxt) return false
  return flight === null || flight.queue.bytes === 0
}

export function resetNow(tcp: Tcp, tcb: Tcb): void {
  emitTcbReset(tcp, tcb)
  finish(tcp, tcb, 'aborted')
}

/** The peer acknowledged our FIN. For an orphan, limit the wait for the peer's FIN. */
export function finWait2(tcp: Tcp, tcb: Tcb): void {
  if ((tcb.flags & F_ORPHAN) !== 0) setTimer(tcp, tcb, T_KEEP, (tcp.nowMs + tcp.settings.finWait2Ms) | 0)
}

/**
 * Aborts the connection, with a reset if the state requires one (RFC 9293 §3.10.5). `host.closed` reports 'aborted'.
 * Unlike in RFC 9293 §3.10.4, our state changes when the FIN is queued, not when it is sent. So a connection with an
 * unsent FIN also needs a reset, or the peer would wait forever for the queued data.
 */
export function abort(tcp: Tcp, tcb: Tcb): void {
  const { state, flags } = tcb
  if (state === CLOSED) return
  const isFinPending = (flags & (F_FIN_QUEUED | F_FIN_SENT)) === F_FIN_QUEUED
  if (state >= SYN_RECEIVED && (state <= CLOSE_WAIT || isFinPending)) emitTcbReset(tcp, tcb)
  finish(tcp, tcb, 'aborted')
}

/**
 * Ends a connection: removes it from all tables, frees its send data, and calls `host.closed` (except for orphans and
 * connections that were never accepted). Unread in-order data stays available to `takeData` until `release`, except
 * after 'aborted' and 'no-memory'.
 */
export function finish(tcp: Tcp, tcb: Tcb, reason: CloseReason): void {
  const { state, flags } = tcb
  assert(state !== CLOSED, 'a connection ends twice')
  count(tcp, state, reason)
  // On Linux, a failed search for the neighbour is a soft error, which replaces ETIMEDOUT. Errors about
  // keep-alive probes are ignored, since a probe lies outside the window.
  if (reason === 'timed-out' && tcb.flight?.board.count && tcp.isNeighbourLost?.(remoteName(tcb).address))
    tcb.softError = ERROR_HOST_UNREACHABLE
  if ((flags & F_ORPHAN) !== 0) tcp.orphans--
  tcp.connections.remove(tcb)
  leaveZeroWindow(tcp, tcb)
  tcb.state = CLOSED
  tcb.timers = 0
  tcb.flags &= ~(F_ACK_NOW | F_ACK_DELAYED)
  tcp.wheel.disarm(tcb)
  // Freeing blocks may run their free routines, which may call back into TCP. They will see the connection as closed.
  releaseFlight(tcp, tcb)
  // A connection in the accept queue belongs to its listener, until that listener closes.
  const listener = (flags & F_UNACCEPTED) === 0 ? null : (tcb.user as Listener | null)
  const reported = (flags & (F_ORPHAN | F_UNACCEPTED)) === 0
  const keeps = reported || listener !== null
  releaseRcv(tcp, tcb, keeps && reason !== 'aborted' && reason !== 'no-memory')
  if (reported) tcp.host.closed(tcb, reason)
  else if (listener !== null) {
    tcp.counters['ended-unaccepted']++
    listener.recordClose(tcb, reason)
  }
}

function count(tcp: Tcp, state: number, reason: CloseReason): void {
  const { counters } = tcp
  counters.closed++
  if (state < ESTABLISHED) counters['opens-failed']++
  else if (state === ESTABLISHED || state === CLOSE_WAIT) counters['established-resets']++
  if (reason === 'timed-out') counters['timed-out']++
}

/**
 * Called once both FINs are exchanged. Sends the last ACK, keeps a record for 2 MSL (MUST-13), and finishes with
 * 'done'.
 */
export function enterTimeWait(tcp: Tcp, tcb: Tcb): void {
  if ((tcb.flags & (F_ACK_NOW | F_ACK_DELAYED)) !== 0) emitAck(tcp, tcb)
  const { timeWait, counters, settings } = tcp
  if (timeWait.full) counters['time-wait-evicted']++
  counters['time-wait-entered']++
  const window = receiveWindow(tcp, tcb) >> (tcb.scales >> 8)
  const flags = (window << TW_WINDOW_SHIFT) | ((tcb.flags & F_TIMESTAMPS) !== 0 ? TW_TIMESTAMPS : 0)
  if (settings.timeWaitMax > 0)
    timeWait.add(tcb, flags, (tcp.nowMs + settings.timeWaitMs + tcp.roundUpMs) | 0)
  tcp.host.timerMoved()
  finish(tcp, tcb, 'done')
}
