/** Corking: holds back short segments while a program writes a message in chunks (Linux's TCP_CORK, tcp(7)). */
import { ESTABLISHED } from '../../../transport/states.ts'
import { clearTimer, setTimer } from '../tables/deadlines.ts'
import { T_CORK, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import type { Flight } from './flight.ts'

/**
 * Longest corking delay in ms, so that a program that forgets to uncork does not stall (RFC 9293 §3.9.1.2, MUST-60).
 */
export const CORK_MAX_MS = 200

/** Whether a short last segment must be held back. Starts the cork timer the first time. */
export function isCorked(tcp: Tcp, tcb: Tcb, flight: Flight): boolean {
  if (!tcb.settings.cork) return false
  if (flight.isCorkHeld) return (tcb.timers & T_CORK) !== 0 && ((flight.corkAtMs - tcp.nowMs) | 0) > 0
  flight.isCorkHeld = true
  setTimer(tcp, tcb, T_CORK, (tcp.nowMs + CORK_MAX_MS) | 0)
  return true
}

/** Lets the next flush send the queued data even if the connection is corked (tcp(7), TCP_NODELAY). */
export function uncorkOnce(tcp: Tcp, tcb: Tcb): void {
  const { flight } = tcb
  if (flight === null || flight.queue.endSeq === tcb.sndNxt) return
  flight.isCorkHeld = true
  flight.corkAtMs = tcp.nowMs
  if (tcb.state >= ESTABLISHED) tcp.schedule(tcb)
}

/** Resets the cork timer after a send, because any data still held back was queued later. */
export function resetCorkTimer(tcb: Tcb, flight: Flight): void {
  if (!flight.isCorkHeld) return
  flight.isCorkHeld = false
  clearTimer(tcb, T_CORK)
}
