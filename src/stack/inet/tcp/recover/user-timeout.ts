/**
 * The user timeout: how long sent data may stay unacknowledged. It replaces R2 (RFC 9293 §3.8.3, MUST-21; RFC 5482;
 * tcp(7), TCP_USER_TIMEOUT). It counts from `Tcb.troubleAt`: the last acknowledgment, or the send time if nothing was
 * in flight.
 */
import { ESTABLISHED } from '../../../transport/states.ts'
import { T_PERSIST, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'

/** Caps a timer delay of `ms` at the remaining user timeout. */
export function withinUserTimeout(tcp: Tcp, tcb: Tcb, ms: number): number {
  const { userTimeoutMs } = tcb.settings
  if (userTimeoutMs === 0) return ms
  return Math.max(1, Math.min(ms, userTimeoutMs - (tcp.clockMs - tcb.troubleAt)))
}

/** Whether the user timeout has expired. @param bit - the `T_*` bit of the timer that fired */
export function hasUserTimeoutExpired(tcp: Tcp, tcb: Tcb, bit: number): boolean {
  const { userTimeoutMs } = tcb.settings
  if (userTimeoutMs === 0 || tcp.clockMs - tcb.troubleAt < userTimeoutMs) return false
  return bit === T_PERSIST || tcb.state < ESTABLISHED || (tcb.flight !== null && tcb.flight.board.count > 0)
}
