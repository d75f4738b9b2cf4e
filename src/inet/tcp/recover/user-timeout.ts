/**
 * How long a program lets what it sent stay unacknowledged (RFC 9293 §3.8.3, MUST-21; RFC 5482; tcp(7), TCP_USER_TIMEOUT), in place of
 * R2. `Tcb.troubleAt` says since when: since something was acknowledged, or since it was sent if nothing was out.
 */
import { ESTABLISHED } from '../../../transport/states.ts'
import { T_PERSIST, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'

/** How long the next timer may wait that would wait so long by itself. */
export function withinPatience(tcp: Tcp, tcb: Tcb, ms: number): number {
  const { userTimeoutMs } = tcb.settings
  if (userTimeoutMs === 0) return ms
  return Math.max(1, Math.min(ms, userTimeoutMs - ((tcp.nowMs - tcb.troubleAt) | 0)))
}

/** Whether the time is over. @param bit - of the timer that fired */
export function isPatienceOver(tcp: Tcp, tcb: Tcb, bit: number): boolean {
  const { userTimeoutMs } = tcb.settings
  if (userTimeoutMs === 0 || ((tcp.nowMs - tcb.troubleAt) | 0) < userTimeoutMs) return false
  return bit === T_PERSIST || tcb.state < ESTABLISHED || (tcb.flight !== null && tcb.flight.board.count > 0)
}
