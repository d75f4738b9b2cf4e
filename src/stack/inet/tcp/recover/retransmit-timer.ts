/** Handles expiry of the retransmission and RACK timers (RFC 6298 §5, RFC 9293 §3.8.1 to §3.8.3, RFC 8985 §6.3). */

import { ERROR_HOST_UNREACHABLE } from '../../../transport/path-errors.ts'
import { ESTABLISHED, SYN_RECEIVED, SYN_SENT } from '../../../transport/states.ts'
import { finish } from '../close/close.ts'
import { shouldAbortOrphan } from '../close/orphans.ts'
import { wantsEcn } from '../congestion/ecn-need.ts'
import { remoteName } from '../names.ts'
import { emitSyn, emitTcbReset } from '../send/emit.ts'
import { CA_RECOVERY, type Flight } from '../send/flight.ts'
import { output } from '../send/output.ts'
import { detectBlackHole } from '../send/path-mtu.ts'
import { ORPHAN_GIVE_UP_MS, windowMayStay } from '../send/persist.ts'
import { setTimer } from '../tables/deadlines.ts'
import { F_ECN, F_ORPHAN, F_SYN_RETRANSMITTED, T_LOSS, T_RETRANSMIT, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { AckResult } from './ack-result.ts'
import { armRetransmit } from './loss-timer.ts'
import { rackDetect } from './rack.ts'
import { enterLoss, enterRecovery, reduceToFirst } from './recovery.ts'
import { checkR1 } from './soft-errors.ts'
import { withinUserTimeout } from './user-timeout.ts'

/** MUST-23: a SYN is retransmitted for at least three minutes. */
const SYN_GIVE_UP_MS = 180_000

/** Minimum timeouts without progress before the connection may be given up (RFC 9293 §3.8.3 (d)). */
const TIMEOUTS_MIN = 2

const emptyResult = new AckResult()

/** Handles a retransmission timeout (RFC 6298 §5.4 to §5.7). */
export function retransmitTimerFired(tcp: Tcp, tcb: Tcb): void {
  if (tcb.state === SYN_SENT || tcb.state === SYN_RECEIVED) return synTimerFired(tcp, tcb)
  const { flight } = tcb
  if (tcb.state < ESTABLISHED || flight === null || flight.board.count === 0) return
  if (isR2Exceeded(tcp, tcb, flight) || (tcb.backoff > 0 && shouldAbortOrphan(tcp, tcb))) {
    emitTcbReset(tcp, tcb)
    return finish(tcp, tcb, 'timed-out')
  }
  // Apply the zero-window limits here too: data in flight to a closed window holds as much memory as queued data.
  if (tcb.sndWnd === 0 && tcb.backoff > 0 && !windowMayStay(tcp, tcb, flight)) return
  tcp.counters['retransmission-timeouts']++
  detectBlackHole(tcp, tcb, flight)
  enterLoss(tcp, tcb, flight)
  tcb.backoff++
  flight.timeouts++
  // If the peer answers but has no room, the path is not at fault (MUST-37).
  if (tcb.sndWnd > 0 || tcb.lastInAt < tcb.lastOutAt) checkR1(tcp, tcb, flight.timeouts)
  armRetransmit(tcp, tcb)
  output(tcp, tcb)
}

/**
 * Whether the time limit R2 is exceeded (MUST-20). A user timeout replaces it (`user-timeout.ts`). A peer that closed
 * its window but still answers is never given up (MUST-37).
 */
function isR2Exceeded(tcp: Tcp, tcb: Tcb, flight: Flight): boolean {
  const isOrphan = (tcb.flags & F_ORPHAN) !== 0
  if (tcb.backoff === 0 || (tcb.settings.userTimeoutMs > 0 && !isOrphan)) return false
  // An RTO that was backed off earlier may by itself exceed the limit, so one timeout proves little.
  if (flight.timeouts < TIMEOUTS_MIN) return false
  const limit = isOrphan ? Math.min(ORPHAN_GIVE_UP_MS, tcp.settings.r2Ms) : tcp.settings.r2Ms
  if (tcb.sndWnd === 0 && tcp.clockMs - tcb.lastInAt < limit) return false
  return tcp.clockMs - tcb.troubleAt >= limit
}

/** Repeated SYNs that still request ECN for a control that needs it. A full queue is the likelier cause of a loss. */
const ECN_SYN_RETRIES = 3

/** Handles a SYN timeout, for an active or simultaneous open (RFC 9293 §3.8.3). */
function synTimerFired(tcp: Tcp, tcb: Tcb): void {
  const { synRetries, rtoMaxMs } = tcp.settings
  const isExhausted =
    tcb.backoff >= synRetries && (tcp.mimicsLinux || tcp.clockMs - tcb.troubleAt >= SYN_GIVE_UP_MS)
  if (isExhausted && tcb.settings.userTimeoutMs === 0) return finish(tcp, tcb, 'timed-out')
  // The second timeout comes after 3 s, when Linux gives a neighbour up.
  if (tcb.backoff > 0 && tcp.isNeighbourLost?.(remoteName(tcb).address)) {
    tcb.softError = ERROR_HOST_UNREACHABLE
    return finish(tcp, tcb, 'unreachable')
  }
  tcb.backoff++
  tcb.flags |= F_SYN_RETRANSMITTED
  // RFC 3168 §6.1.1.1: a device on the path may be rejecting the ECN bits.
  if ((tcb.flags & F_ECN) !== 0 && (tcb.backoff > ECN_SYN_RETRIES || !wantsEcn(tcp, tcb))) {
    tcb.flags &= ~F_ECN
    tcp.ecnFallbacks.add(tcb)
  }
  tcp.counters['retransmitted-segments']++
  // MUST-22: report SYN retransmissions like those of any other segment.
  checkR1(tcp, tcb, tcb.backoff)
  emitSyn(tcp, tcb)
  let wait = tcb.rtoMs
  for (let i = 0; i < tcb.backoff && wait < rtoMaxMs; i++) wait *= 2
  setTimer(tcp, tcb, T_RETRANSMIT, (tcp.nowMs + withinUserTimeout(tcp, tcb, Math.min(wait, rtoMaxMs))) | 0)
}

/** Handles expiry of RACK's reordering timer (RFC 8985 §6.3). */
export function reorderTimerFired(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  flight.reorderTimer = false
  const { board } = flight
  if (board.count === 0) return
  emptyResult.lost = 0
  const left = rackDetect(tcp, tcb, flight, emptyResult)
  if (board.lostBytes > 0 && flight.caState < CA_RECOVERY) {
    emptyResult.delivered = 0
    enterRecovery(tcp, tcb, flight, emptyResult)
    reduceToFirst(tcb, flight)
  }
  if (left > 0) {
    setTimer(tcp, tcb, T_LOSS, (tcp.nowMs + Math.ceil(left / 1_000)) | 0)
    flight.reorderTimer = true
  } else armRetransmit(tcp, tcb)
  output(tcp, tcb)
}
