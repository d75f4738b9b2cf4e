/**
 * The sender's reaction to an ACK: changes the congestion state, detects loss, and limits sending during recovery (RFC
 * 5681 §3.2, 6582, 6675, 8985, 9937). The states are Linux's; see `flight.ts`.
 */

import type { CongestionCause } from '../../../transport/congestion/control.ts'
import { congestionAcked, congestionSsthresh } from '../congestion/control.ts'
import {
  CA_CWR,
  CA_DISORDER,
  CA_LOSS,
  CA_OPEN,
  CA_RECOVERY,
  type Flight,
  RESENT_NEEDLESS,
} from '../send/flight.ts'
import { probeLost } from '../send/path-mtu.ts'
import { F_REORDERING, F_SACK, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import type { AckResult } from './ack-result.ts'
import { pipe } from './pipe.ts'
import { DUP_THRESHOLD, rackDetect, rackRecovered, rackReordered } from './rack.ts'
import { baseRtt, suspectMinRtt } from './rtt.ts'
import { LOST, RETRANSMITTED, SACKED } from './scoreboard.ts'
import { beginUndo, isSpurious, undo } from './undo.ts'

/** Congestion window in segments after F-RTO finds that a timeout was real (RFC 5682 §3.1 step 3a). */
const FRTO_WINDOW_SEGMENTS = 3

/**
 * Reacts to an ACK that carried new information. The scoreboard must be up to date.
 * @returns microseconds until RACK's next check; 0 for none
 */
export function recoveryOnAck(tcp: Tcp, tcb: Tcb, flight: Flight, result: AckResult): number {
  const { board } = flight
  const withSack = (tcb.flags & F_SACK) !== 0
  if (!withSack) countDuplicates(tcb, flight, result)
  if (flight.caState >= CA_CWR && ((tcb.sndUna - flight.recoveryPoint) | 0) >= 0)
    leaveRecovery(tcp, tcb, flight, result, withSack)
  if (flight.caState === CA_RECOVERY) undoRecovery(tcp, tcb, flight, result)
  let wait = 0
  if (flight.caState === CA_LOSS) wait = processLoss(tcp, tcb, flight, result, withSack)
  else {
    if (
      board.sackedBytes > 0 ||
      flight.duplicateAcks > 0 ||
      board.retransmittedBytes > 0 ||
      board.lostBytes > 0
    )
      wait = detectLoss(tcp, tcb, flight, result, withSack)
    if (flight.caState !== CA_RECOVERY) {
      if (result.dsack && flight.mayUndo && flight.undoResent === RESENT_NEEDLESS)
        undo(tcp, tcb, flight, false)
      if (board.lostBytes === 0) setOpenOrDisorder(flight)
      else if (!probeLost(tcp, tcb, flight)) enterRecovery(tcp, tcb, flight, result)
    }
  }
  if (!flight.ownsWindow) adjustWindow(tcp, tcb, flight, result)
  flight.controller?.onAck(result)
  return wait
}

function reopen(flight: Flight): void {
  flight.caState = CA_OPEN
  setOpenOrDisorder(flight)
  flight.controller?.notify('recovered')
}

/** Sets the state to open or disorder, according to the scoreboard. */
function setOpenOrDisorder(flight: Flight): void {
  if (flight.caState > CA_DISORDER) return
  flight.caState = flight.board.sackedBytes > 0 || flight.duplicateAcks > 0 ? CA_DISORDER : CA_OPEN
}

/**
 * Counts duplicate ACKs without SACK. Each means that a segment left the network (RFC 5681 §3.2, RFC 9937 §6), and a
 * partial ACK identifies a missing one.
 */
function countDuplicates(tcb: Tcb, flight: Flight, result: AckResult): void {
  const mss = tcb.sndMss
  if (result.advanced === 0) {
    if (!result.duplicate) return
    // After a timeout, all earlier data is already marked lost, so only duplicates for newer data count.
    if (flight.caState === CA_LOSS && ((tcb.sndNxt - flight.recoveryPoint) | 0) <= 0) return
    const most = Math.max(0, flight.board.segments - 1)
    if (flight.duplicateAcks >= most) return
    flight.duplicateAcks++
    result.delivered = mss
    return
  }
  if (flight.duplicateAcks === 0) return
  // Duplicate ACKs have already counted all these segments as delivered, except the one that was missing.
  const counted = Math.min(flight.duplicateAcks, Math.ceil(result.advanced / mss) - 1)
  flight.duplicateAcks -= counted
  result.delivered = Math.max(mss, result.delivered - counted * mss)
}

/** Detects and marks lost segments. */
function detectLoss(tcp: Tcp, tcb: Tcb, flight: Flight, result: AckResult, withSack: boolean): number {
  if (withSack) return rackDetect(tcp, tcb, flight, result)
  const partial =
    flight.caState === CA_RECOVERY && result.advanced > 0 && ((tcb.sndUna - flight.recoveryPoint) | 0) < 0
  // RFC 6582 §3.2 steps 2 and 3: three duplicates or a partial ACK mean that the first segment is lost.
  if (partial || flight.duplicateAcks >= DUP_THRESHOLD) markFirstLost(tcb, flight, result)
  return 0
}

/** Marks the first segment in flight as lost. */
export function markFirstLost(tcb: Tcb, flight: Flight, result: AckResult): void {
  const { board } = flight
  if (board.count === 0) return
  const slot = board.slot(0)
  if ((board.flags(slot) & (LOST | SACKED)) !== 0) return
  if (board.payloadBytes(slot) > tcb.sndMss) board.split(0, (board.seq(slot) + tcb.sndMss) | 0)
  result.lost += board.bytes(slot)
  board.markLost(slot)
  flight.controller?.lost(slot)
}

/** Enters fast recovery after a loss (RFC 5681 §3.2, RFC 6675 §5 (4), RFC 8985). */
export function enterRecovery(tcp: Tcp, tcb: Tcb, flight: Flight, result: AckResult): void {
  tcp.counters['fast-retransmits']++
  suspectMinRtt(tcp, tcb, flight)
  if (flight.caState < CA_CWR) {
    beginUndo(tcb, flight)
    beginReduction(tcp, tcb, flight, result.delivered, 'loss')
  } else flight.mayUndo = false
  flight.caState = CA_RECOVERY
  flight.recoveryPoint = tcb.sndNxt
  flight.controller?.notify('recovery')
}

/** Starts PRR, which reduces the window to the threshold in proportion to delivered data (RFC 9937 §6). */
export function beginReduction(
  tcp: Tcp,
  tcb: Tcb,
  flight: Flight,
  delivered: number,
  cause: CongestionCause,
): void {
  const { board } = flight
  flight.recoverBytes = ((tcb.sndNxt - tcb.sndUna) | 0) - board.sackedBytes + delivered
  flight.prrDelivered = 0
  flight.prrOut = 0
  flight.isProbeInFlight = false
  congestionSsthresh(tcp, tcb, flight, cause)
}

/** For recovery started by a timer: allows one retransmission now. The rest wait for the next ACK. */
export function reduceToFirst(tcb: Tcb, flight: Flight): void {
  if (!flight.ownsWindow) tcb.cwnd = pipe(tcb, flight) + tcb.sndMss
}

/** Applies PRR to an ACK that delivered data (RFC 9937 §6). */
function prrOnAck(tcb: Tcb, flight: Flight, result: AckResult): void {
  const { delivered } = result
  if (delivered <= 0) return
  const mss = tcb.sndMss
  const inFlight = pipe(tcb, flight)
  flight.prrDelivered += delivered
  let out: number
  if (inFlight > tcb.ssthresh) {
    out = Math.ceil((flight.prrDelivered * tcb.ssthresh) / Math.max(1, flight.recoverBytes)) - flight.prrOut
  } else {
    out = Math.max(flight.prrDelivered - flight.prrOut, delivered)
    // "SafeACK": the ACK advanced and indicated no further loss.
    if (result.advanced > 0 && result.lost === 0) out += mss
    out = Math.min(tcb.ssthresh - inFlight, out)
  }
  // Always allow the first retransmission immediately.
  if (flight.prrOut === 0 && out < mss) out = mss
  tcb.cwnd = inFlight + Math.max(0, out)
}

/** Leaves recovery once all data that was in flight at its start is acknowledged. */
function leaveRecovery(tcp: Tcp, tcb: Tcb, flight: Flight, result: AckResult, withSack: boolean): void {
  const inTime = flight.caState === CA_LOSS && flight.frto && withSack && result.originalDelivered
  if (inTime || isSpurious(tcb, flight, result)) {
    undo(tcp, tcb, flight, flight.caState === CA_LOSS)
  } else if (
    !withSack &&
    flight.caState >= CA_RECOVERY &&
    tcb.sndUna === flight.recoveryPoint &&
    flight.board.count > 0
  ) {
    // RFC 6582 §4: retransmissions may still cause duplicate ACKs, so leave recovery only beyond the recovery point.
    flight.duplicateAcks = 0
    return
  } else if (flight.caState === CA_RECOVERY || flight.caState === CA_CWR) {
    if (!flight.ownsWindow && tcb.cwnd !== tcb.ssthresh && tcb.ssthresh < 0x7fffffff)
      tcb.cwnd = Math.max(tcb.ssthresh, 2 * tcb.sndMss)
  }
  if (flight.caState === CA_RECOVERY) rackRecovered(tcb, flight)
  if (!withSack) flight.duplicateAcks = 0
  flight.frto = false
  reopen(flight)
}

/** Undoes the window reduction if all retransmissions were spurious and none is still in flight. */
function undoRecovery(tcp: Tcp, tcb: Tcb, flight: Flight, result: AckResult): void {
  if (!isSpurious(tcb, flight, result)) return
  // The path reorders enough to look like loss (RFC 8985 §6.2 step 4).
  rackReordered(tcb, flight)
  if (flight.undoResent !== RESENT_NEEDLESS && flight.board.retransmittedBytes > 0) return
  undo(tcp, tcb, flight, true)
  reopen(flight)
}

/** After a retransmission timeout: slow start, unless the timeout was spurious (RFC 5682 §3.1). */
function processLoss(tcp: Tcp, tcb: Tcb, flight: Flight, result: AckResult, withSack: boolean): number {
  if (isSpurious(tcb, flight, result)) return endLoss(tcp, tcb, flight)
  if (flight.frto && withSack) {
    // Step 3b: data sent only before the timeout was delivered, so the timeout was spurious.
    if (result.originalDelivered) return endLoss(tcp, tcb, flight)
    if (((tcb.sndNxt - flight.recoveryPoint) | 0) > 0) {
      // Step 3a: a duplicate ACK after new data was sent means that the timeout was real.
      if (result.sacked > 0 || result.advanced === 0) {
        flight.frto = false
        // Allow one retransmission on top of the two new segments, whether or not those arrived.
        if (!flight.ownsWindow) tcb.cwnd = Math.max(tcb.cwnd, FRTO_WINDOW_SEGMENTS * tcb.sndMss)
      }
    } else if (result.advanced > 0) {
      // Step 2b: the retransmission was acknowledged; sending new data shows whether the rest arrives by itself.
      flight.recoveryPoint = tcb.sndNxt
      flight.newDataFirst =
        flight.queue.endSeq !== tcb.sndNxt && ((tcb.sndUna + tcb.sndWnd - tcb.sndNxt) | 0) > 0
      if (!flight.newDataFirst) flight.frto = false
    }
  }
  return withSack ? rackDetect(tcp, tcb, flight, result) : 0
}

function endLoss(tcp: Tcp, tcb: Tcb, flight: Flight): number {
  undo(tcp, tcb, flight, true)
  flight.frto = false
  reopen(flight)
  return 0
}

/** RFC 5681 §3.1 step 4, RFC 6298 §5.4 ff.: the retransmission timer ran out. Marks what is lost; the caller sends. */
export function enterLoss(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  const { board } = flight
  const fresh = flight.caState < CA_RECOVERY
  const isRecoveryDone = ((tcb.sndUna - flight.recoveryPoint) | 0) >= 0
  if (flight.caState < CA_CWR || isRecoveryDone || (flight.caState === CA_LOSS && tcb.backoff === 0)) {
    beginUndo(tcb, flight)
    congestionSsthresh(tcp, tcb, flight, 'timeout')
    // RFC 9438 §4.8: forget W_max after a timeout.
    tcb.wMax = 0
  }
  // RFC 2018 §8: if the first unacknowledged record was SACKed, the peer has discarded it (reneged).
  if (board.count > 0 && (board.flags(board.slot(0)) & SACKED) !== 0) {
    tcp.counters['sack-reneged']++
    board.clearMarks(SACKED)
    flight.rackKnown = false
  }
  flight.duplicateAcks = 0
  tcb.awaitsSample = false
  suspectMinRtt(tcp, tcb, flight)
  markAllLost(tcp, tcb, flight)
  flight.caState = CA_LOSS
  flight.isProbeInFlight = false
  flight.newDataFirst = false
  flight.recoveryPoint = tcb.sndNxt
  flight.cwndLimited = false
  if (!flight.ownsWindow) tcb.cwnd = pipe(tcb, flight) + tcb.sndMss
  // RFC 5682 §2.1: skip F-RTO if a retransmission was lost too. Backoff left over from before the last progress does
  // not show such a loss.
  flight.frto = (fresh || flight.timeouts > 0) && (tcb.flags & F_SACK) !== 0 && flight.mtuProbeSize === 0
  flight.controller?.notify('timeout')
}

/** RFC 8985 §6.3: marks the first record as lost, plus any that RACK considers lost by now. */
function markAllLost(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  const { board } = flight
  const byTime = flight.rackKnown && (tcb.flags & F_SACK) !== 0
  const age = flight.rackRttUs + Math.min(flight.reorderMultiplier * (baseRtt(tcb) >> 2), tcb.srtt)
  for (let i = 0; i < board.count; i++) {
    const slot = board.slot(i)
    const flags = board.flags(slot)
    if ((flags & SACKED) !== 0) continue
    if (i > 0 && byTime && ((tcp.nowUs - board.xmitUs(slot)) | 0) < age) continue
    board.markLost(slot)
    if ((flags & (LOST | RETRANSMITTED)) !== LOST) flight.controller?.lost(slot)
  }
}

/** Applies PRR during a reduction, and grows the window otherwise. */
function adjustWindow(tcp: Tcp, tcb: Tcb, flight: Flight, result: AckResult): void {
  const { caState } = flight
  if (caState === CA_RECOVERY || caState === CA_CWR) {
    prrOnAck(tcb, flight, result)
    return
  }
  // In disorder and after a timeout, only cumulative progress grows the window (RFC 5681 §3.1). RFC 3042 allows just one
  // segment per duplicate ACK, and slow start on SACKs would overrun a queue that already drops the retransmissions.
  const bytes =
    caState !== CA_OPEN && (tcb.flags & F_REORDERING) === 0
      ? Math.min(result.advanced, result.delivered)
      : result.delivered
  if (bytes > 0) congestionAcked(tcp, tcb, flight, bytes, result.newestUs)
}
