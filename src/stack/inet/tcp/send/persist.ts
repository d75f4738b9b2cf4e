/** The persist timer and zero-window probes (RFC 9293 §3.8.6.1, RFC 6429). */

import { ACK, FIN, PSH } from '../../../base/wire.ts'
import { finish } from '../close/close.ts'
import { shouldAbortOrphan } from '../close/orphans.ts'
import { armRetransmit } from '../recover/loss-timer.ts'
import { backedOffRto } from '../recover/rtt.ts'
import { HAS_FIN } from '../recover/scoreboard.ts'
import { checkR1, clearSoftError } from '../recover/soft-errors.ts'
import { withinUserTimeout } from '../recover/user-timeout.ts'
import { clearTimer, setTimer } from '../tables/deadlines.ts'
import { F_FIN_QUEUED, F_FIN_SENT, F_ORPHAN, T_PERSIST, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { emitSegment, emitTcbReset } from './emit.ts'
import type { Flight } from './flight.ts'
import { sendNewData } from './send-new-data.ts'
import { enterZeroWindow, isWindowTiny, leaveZeroWindow, mayStayInZeroWindow } from './zero-window.ts'

/** Longest time in ms that an orphaned connection keeps probing (SHLD-11). */
export const ORPHAN_GIVE_UP_MS = 100_000

/** Starts the persist timer when data is queued, nothing is in flight, and the window is zero or too small. */
export function windowClosed(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  if ((tcb.timers & T_PERSIST) !== 0) return
  tcb.backoff = 0
  tcb.probes = 0
  tcb.troubleAt = tcp.clockMs
  if (!windowMayStay(tcp, tcb, flight)) return
  armPersist(tcp, tcb)
}

function armPersist(tcp: Tcp, tcb: Tcb): void {
  setTimer(tcp, tcb, T_PERSIST, (tcp.nowMs + withinUserTimeout(tcp, tcb, backedOffRto(tcp, tcb))) | 0)
}

/** Aborts the connection if data has waited too long on a tiny window. @returns false if it was aborted */
export function windowMayStay(tcp: Tcp, tcb: Tcb, flight: Flight): boolean {
  if (!isWindowTiny(tcb)) return true
  enterZeroWindow(tcp, tcb, flight)
  if (mayStayInZeroWindow(tcp, tcb, flight)) return true
  emitTcbReset(tcp, tcb)
  finish(tcp, tcb, 'aborted')
  return false
}

/**
 * Handles the persist timer (SHLD-29, 30): sends one new byte beyond the window, and repeats it until it is accepted.
 * Never gives up while the peer answers (MUST-37), except on the user timeout.
 */
export function onPersist(tcp: Tcp, tcb: Tcb): void {
  const { flight } = tcb
  if (flight === null) return
  if (hasGivenUp(tcp, tcb) || (tcb.backoff > 0 && shouldAbortOrphan(tcp, tcb))) {
    emitTcbReset(tcp, tcb)
    return finish(tcp, tcb, 'timed-out')
  }
  if (!windowMayStay(tcp, tcb, flight)) return
  tcb.backoff++
  tcb.probes++
  checkR1(tcp, tcb, tcb.probes)
  if (flight.board.count === 0) probeWithNew(tcp, tcb, flight)
  else probeAgain(tcp, tcb, flight)
  if (tcb.flight === flight && flight.probing) armPersist(tcp, tcb)
}

function hasGivenUp(tcp: Tcp, tcb: Tcb): boolean {
  // An orphan's peer could answer probes forever without accepting the remaining data.
  if ((tcb.flags & F_ORPHAN) !== 0) return tcp.clockMs - tcb.troubleAt >= ORPHAN_GIVE_UP_MS
  return tcb.probes > 0 && tcp.clockMs - tcb.lastInAt >= tcp.settings.r2Ms
}

function probeWithNew(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  const unsent = (flight.queue.endSeq - tcb.sndNxt) | 0
  const fin = (tcb.flags & (F_FIN_QUEUED | F_FIN_SENT)) === F_FIN_QUEUED
  if (unsent === 0 && !fin) return clearTimer(tcb, T_PERSIST)
  // RFC 9293 §3.8.6.2.1 (4): the window has stayed small too long, so send whatever fits.
  const length = Math.min(unsent, Math.max(1, Math.min(tcb.sndWnd, tcb.sndMss)))
  tcp.counters['window-probes-out']++
  flight.probing = tcb.sndWnd === 0
  const { hasSmall, smallEnd } = flight
  if (!sendNewData(tcp, tcb, flight, length, fin && length === unsent)) flight.probing = true
  else if (!flight.probing && tcb.flight === flight) armRetransmit(tcp, tcb)
  // A probe must not count as a small write for Nagle's rule.
  flight.hasSmall = hasSmall
  flight.smallEnd = smallEnd
}

function probeAgain(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  tcp.counters['window-probes-out']++
  sendFirstAgain(tcp, tcb, flight)
}

/** Resends the data that was sent beyond a closed window. This is not a loss, so nothing is marked. */
export function sendFirstAgain(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  const { board, queue } = flight
  flight.sendFirst = false
  if (board.count === 0) return
  const slot = board.slot(0)
  const length = board.payloadBytes(slot)
  const payload = length === 0 ? null : queue.views(board.block(slot), board.offset(slot), length)
  if (length > 0 && payload === null) return
  const fin = (board.flags(slot) & HAS_FIN) !== 0 ? FIN : 0
  board.touch(slot, tcp.nowUs)
  emitSegment(tcp, tcb, board.seq(slot), ACK | fin | (length > 0 ? PSH : 0), payload, length)
}

/** Handles an ACK that arrives while the window is closed. It may open the window or acknowledge the probe. */
export function afterProbe(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  tcb.probes = 0
  clearSoftError(tcb)
  if (flight.board.count === 0) flight.probing = false
  if (tcb.sndWnd === 0) {
    if (flight.board.count === 0 && flight.queue.endSeq !== tcb.sndNxt && (tcb.timers & T_PERSIST) === 0)
      armPersist(tcp, tcb)
    return
  }
  if (!isWindowTiny(tcb)) leaveZeroWindow(tcp, tcb)
  tcb.backoff = 0
  if (!flight.probing) {
    // If the window is still too small for a segment, leave the persist timer running: nothing else would trigger
    // sending.
    tcp.schedule(tcb)
    return
  }
  clearTimer(tcb, T_PERSIST)
  // The probe arrived before the window opened, and the peer dropped it.
  flight.probing = false
  flight.sendFirst = true
  armRetransmit(tcp, tcb)
  tcp.schedule(tcb)
}
