/** A connection's deadlines, which share one timer wheel entry. `timers.ts` handles their expiry. */
import {
  T_CORK,
  T_DELAYED_ACK,
  T_IDLE,
  T_KEEP,
  T_LOSS,
  T_PACE,
  T_PERSIST,
  T_RETRANSMIT,
  type Tcb,
} from '../tcb.ts'
import type { Tcp } from '../tcp.ts'

/** Timers that share `retransmitAt`, so only one of them can be set. */
export const T_SHARED = T_RETRANSMIT | T_LOSS | T_PERSIST | T_IDLE

/**
 * Sets a deadline. `T_RETRANSMIT`, `T_LOSS`, `T_PERSIST` and `T_IDLE` exclude each other (they share `retransmitAt`).
 * @param bit - one `T_*`; @param atMs - int32 ms
 */
export function setTimer(tcp: Tcp, tcb: Tcb, bit: number, atMs: number): void {
  if (bit !== T_PACE) atMs = (atMs + tcp.roundUpMs) | 0
  if ((bit & T_SHARED) !== 0) {
    tcb.timers = (tcb.timers & ~T_SHARED) | bit
    tcb.retransmitAt = atMs
  } else {
    tcb.timers |= bit
    if (bit === T_DELAYED_ACK) tcb.delackAt = atMs
    else if (bit === T_KEEP) tcb.keepAt = atMs
    else if (bit === T_CORK) tcb.flight!.corkAtMs = atMs
    else tcb.flight!.paceAtMs = atMs
  }
  // All deadlines share one wheel entry. It fires at the earliest, and then all are checked.
  if (tcp.wheel.arm(tcb, atMs, tcp.nowMs)) tcp.host.timerMoved()
}

/** Clears deadlines. The wheel entry stays, and fires with nothing to do. @param bits - `T_*` */
export function clearTimer(tcb: Tcb, bits: number): void {
  tcb.timers &= ~bits
}

const KINDS = [T_SHARED, T_DELAYED_ACK, T_KEEP, T_PACE, T_CORK] as const

function deadlineOf(tcp: Tcp, tcb: Tcb, bits: number): number {
  if (bits === T_SHARED) return tcb.retransmitAt
  if (bits === T_DELAYED_ACK) return tcb.delackAt
  if (bits === T_KEEP) return tcb.keepAt
  const { flight } = tcb
  if (flight === null) return tcp.nowMs
  return bits === T_PACE ? flight.paceAtMs : flight.corkAtMs
}

/** The connection's earliest deadline. At least one must be set. */
export function earliestDeadline(tcp: Tcp, tcb: Tcb): number {
  const { timers } = tcb
  let at = 0
  let known = false
  for (const bits of KINDS) {
    if ((timers & bits) === 0) continue
    const each = deadlineOf(tcp, tcb, bits)
    if (known && ((each - at) | 0) >= 0) continue
    at = each
    known = true
  }
  return at
}
