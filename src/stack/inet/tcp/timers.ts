/** Actions for expired deadlines (RFC 6298, RFC 9293 §3.8). Code that only sets one needs just `deadlines.ts`. */

import { ACK } from '../../base/wire.ts'
import { CLOSED, ESTABLISHED, FIN_WAIT_2 } from '../../transport/states.ts'
import { finish } from './close/close.ts'
import { failConnection } from './host.ts'
import { halfOpenTimer } from './open/handshake.ts'
import { delayedAckFired } from './receive/ack-policy.ts'
import { windowOpened } from './receive/receive.ts'
import { expireRcvStates, nextScan } from './receive/receive-scan.ts'
import { capAges } from './recover/old-marks.ts'
import { reorderTimerFired, retransmitTimerFired } from './recover/retransmit-timer.ts'
import { sendProbe } from './recover/tail-loss.ts'
import { hasUserTimeoutExpired } from './recover/user-timeout.ts'
import { emitSegment, emitTcbReset } from './send/emit.ts'
import { releaseFlight } from './send/flight-pool.ts'
import { onPersist } from './send/persist.ts'
import { earliestDeadline, setTimer, T_SHARED } from './tables/deadlines.ts'
import {
  F_ORPHAN,
  F_YOUNG,
  T_CORK,
  T_DELAYED_ACK,
  T_IDLE,
  T_KEEP,
  T_PACE,
  T_PERSIST,
  T_RETRANSMIT,
  type Tcb,
} from './tcb.ts'
import type { Tcp } from './tcp.ts'

/** The stack whose timers are currently expiring. {@link expire} is not reentrant. */
let expiringTcp: Tcp | null = null

/** Runs everything that is due at `tcp.nowMs`: connections, half-open connections, TIME-WAIT. */
export function expire(tcp: Tcp): void {
  expiringTcp = tcp
  tcp.wheel.expire(tcp.nowMs, onWheel)
  tcp.halfOpen.expire(tcp.nowMs, onHalfOpen)
  tcp.timeWait.expire(tcp.nowMs)
  expireRcvStates(tcp, windowOpened)
  expiringTcp = null
}

function onWheel(tcb: Tcb): void {
  const tcp = expiringTcp!
  try {
    fire(tcp, tcb)
  } catch (error) {
    failConnection(tcp.host, tcb, error)
  }
}

const onHalfOpen = (index: number): void => halfOpenTimer(expiringTcp!, index)

/** When {@link expire} is to be called next, int32 ms on the clock of `Tcp.nowMs`; null: nothing waits. May be early, never late. */
export function pollAt(tcp: Tcp): number | null {
  const records = earlier(tcp.halfOpen.pollAt(), tcp.timeWait.pollAt())
  return earlier(earlier(tcp.wheel.pollAt(), nextScan(tcp)), records)
}

function earlier(a: number | null, b: number | null): number | null {
  if (a === null || b === null) return a ?? b
  return ((a - b) | 0) <= 0 ? a : b
}

/** Handles a connection's due deadlines and re-arms its wheel entry for the rest. */
function fire(tcp: Tcp, tcb: Tcb): void {
  const now = tcp.nowMs
  // Clear F_YOUNG once a full window is acknowledged. Every send sets a timer, so this runs soon after.
  const acked = (tcb.sndUna - tcb.firstAck) | 0
  if (acked < 0 || acked > tcb.sndWndMax) tcb.flags &= ~F_YOUNG
  if (tcb.flight !== null) capAges(tcp, tcb, tcb.flight)
  if ((tcb.timers & T_DELAYED_ACK) !== 0 && ((tcb.delackAt - now) | 0) <= 0) {
    tcb.timers &= ~T_DELAYED_ACK
    delayedAckFired(tcp, tcb)
  }
  if ((tcb.timers & T_SHARED) !== 0 && ((tcb.retransmitAt - now) | 0) <= 0) {
    const bit = tcb.timers & T_SHARED
    tcb.timers &= ~T_SHARED
    fireShared(tcp, tcb, bit)
  }
  if ((tcb.timers & T_PACE) !== 0 && (tcb.flight === null || ((tcb.flight.paceAtMs - now) | 0) <= 0)) {
    tcb.timers &= ~T_PACE
    tcp.schedule(tcb)
  }
  if ((tcb.timers & T_CORK) !== 0 && (tcb.flight === null || ((tcb.flight.corkAtMs - now) | 0) <= 0)) {
    tcb.timers &= ~T_CORK
    tcp.schedule(tcb)
  }
  if ((tcb.timers & T_KEEP) !== 0 && ((tcb.keepAt - now) | 0) <= 0) {
    tcb.timers &= ~T_KEEP
    onKeepAlive(tcp, tcb)
  }
  if (tcb.timers === 0 || tcb.state === CLOSED) return
  tcp.wheel.arm(tcb, earliestDeadline(tcp, tcb), tcp.nowMs)
}

function fireShared(tcp: Tcp, tcb: Tcb, bit: number): void {
  const { flight } = tcb
  if (bit === T_IDLE) {
    // Release the idle flight record. The path's measurements stay in the control block (RFC 7661).
    if (flight !== null && flight.board.count === 0 && flight.queue.bytes === 0) releaseFlight(tcp, tcb)
  } else if (hasUserTimeoutExpired(tcp, tcb, bit)) {
    if (tcb.state >= ESTABLISHED) emitTcbReset(tcp, tcb)
    finish(tcp, tcb, 'timed-out')
  } else if (bit === T_PERSIST) onPersist(tcp, tcb)
  else if (bit === T_RETRANSMIT) retransmitTimerFired(tcp, tcb)
  else if (flight !== null) {
    if (flight.reorderTimer) reorderTimerFired(tcp, tcb, flight)
    else sendProbe(tcp, tcb, flight)
  }
}

/**
 * Handles the keep-alive timer (RFC 9293 §3.8.4: MUST-24 to 29, off by default) and the FIN-WAIT-2 timeout of orphans.
 * Arriving segments do not move the deadline; this function postpones it when the timer fires.
 */
function onKeepAlive(tcp: Tcp, tcb: Tcb): void {
  if (tcb.state === FIN_WAIT_2 && (tcb.flags & F_ORPHAN) !== 0) {
    tcp.counters['fin-wait-2-expired']++
    return finish(tcp, tcb, 'done')
  }
  const { settings } = tcb
  if (!settings.keepAlive || tcb.state < ESTABLISHED) return
  const idle = settings.keepIdleMs || tcp.settings.keepIdleMs
  const interval = settings.keepIntervalMs || tcp.settings.keepIntervalMs
  const { flight } = tcb
  const idleMs = tcp.clockMs - tcb.lastInAt
  // MUST-26: send no keep-alive while data is outstanding, which has its own timer.
  if ((flight !== null && (flight.board.count > 0 || flight.queue.bytes > 0)) || idleMs < idle) {
    tcb.probes = 0
    return setTimer(tcp, tcb, T_KEEP, (tcp.nowMs + Math.max(1, idleMs < idle ? idle - idleMs : idle)) | 0)
  }
  if (hasKeepAliveExpired(tcp, tcb, idleMs)) {
    emitTcbReset(tcp, tcb)
    return finish(tcp, tcb, 'timed-out')
  }
  tcb.probes++
  tcp.counters['keep-alives-out']++
  // SHLD-12: the probe has no data, and a sequence number one below what the peer expects.
  emitSegment(tcp, tcb, (tcb.sndNxt - 1) | 0, ACK, null, 0)
  // RFC 5482: honour the user timeout exactly, but give the first probe time to be answered.
  const { userTimeoutMs } = settings
  const wait = userTimeoutMs > idleMs ? Math.max(userTimeoutMs - idleMs, tcb.rtoMs) : interval
  setTimer(tcp, tcb, T_KEEP, (tcp.nowMs + Math.min(wait, interval)) | 0)
}

/**
 * Whether keep-alive gives up. One unanswered probe is not enough (MUST-29), unless the user timeout has expired (RFC
 * 5482).
 */
function hasKeepAliveExpired(tcp: Tcp, tcb: Tcb, idleMs: number): boolean {
  const { userTimeoutMs, keepProbes } = tcb.settings
  if (userTimeoutMs > 0) return idleMs >= userTimeoutMs && tcb.probes > 0
  return tcb.probes >= (keepProbes || tcp.settings.keepProbes)
}
