/**
 * RACK, time-based loss detection (RFC 8985). A segment is lost if one sent later was delivered and enough time has
 * passed.
 *
 * Two rules differ from RFC 8985. As in Linux, a SACKed retransmission counts even if its ACK echoes an older timestamp
 * (§6.2), because a SACK echoes the last segment that came in order. And a timeout since the last tail loss probe
 * permits a new probe, as an RTT sample does (§7.3). Otherwise both losses would wait for the timer.
 */

import { CA_RECOVERY, type Flight } from '../send/flight.ts'
import { F_REORDERING, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import type { AckResult } from './ack-result.ts'
import { baseRtt } from './rtt.ts'
import { EVER_RETRANSMITTED } from './scoreboard.ts'

/**
 * SACKed segments that indicate loss on a path that has never reordered (DupThresh in RFC 5681; RFC 8985 §6.2 step 5).
 */
export const DUP_THRESHOLD = 3
/** Number of recoveries for which a reordering window stays widened after a D-SACK. */
const REORDER_PERSIST = 16
/** Maximum multiplier of the reordering window, which need not exceed one RTT; see {@link reorderWindow}. */
const REORDER_MULTIPLIER_MAX = 64

/**
 * Updates RACK when a scoreboard record, or its first part, is delivered (§6.2 steps 2 to 4).
 * @param end - one past the last delivered sequence number
 */
export function rackDelivered(
  tcp: Tcp,
  tcb: Tcb,
  flight: Flight,
  result: AckResult,
  xmitUs: number,
  end: number,
  flags: number,
): void {
  const rtt = (tcp.nowUs - xmitUs) | 0
  if ((flags & EVER_RETRANSMITTED) === 0) {
    if (rtt > result.oldestUs) result.oldestUs = rtt
    if (result.newestUs < 0 || rtt < result.newestUs) result.newestUs = rtt
    if (((end - flight.recoveryPoint) | 0) <= 0) result.originalDelivered = true
    // Step 4: this record arrived after data that was sent later, so the path reorders.
    if (((end - result.fackBefore) | 0) < 0) rackReordered(tcb, flight)
  } else {
    result.retransmittedAcked = true
    // The echo is that of the last segment that came in order (RFC 7323 §4.3), so it is too old for all SACKed data.
    // Skipping that data would leave lost retransmissions to the timeout. SACKs are taken after the cumulative ACK.
    const isEchoed = result.hasTimestamps && result.sacked === 0
    if (isEchoed) {
      const sentAt = (tcp.nowMs + tcb.tsOffset - Math.ceil(rtt / 1_000)) | 0
      if (((result.tsEcho - sentAt) | 0) < 0) result.ambiguous = true
    }
    // Step 2: the ACK is for an earlier transmission.
    if (rtt < tcb.minRtt || (isEchoed && result.ambiguous)) return
  }
  if (((end - flight.fack) | 0) > 0) flight.fack = end
  if (flight.rackKnown && !sentAfter(xmitUs, end, flight.rackXmitUs, flight.rackEnd)) return
  flight.rackKnown = true
  flight.rackXmitUs = xmitUs
  flight.rackEnd = end
  flight.rackRttUs = rtt
}

/** Whether segment A was sent after segment B. With equal times, the higher sequence number is later (§6.1). */
function sentAfter(aUs: number, aEnd: number, bUs: number, bEnd: number): boolean {
  const deltaUs = (aUs - bUs) | 0
  return deltaUs > 0 || (deltaUs === 0 && ((aEnd - bEnd) | 0) > 0)
}

/** §6.2 step 4: widens the reordering window on a D-SACK, at most once per round trip. */
export function rackDsack(tcb: Tcb, flight: Flight): void {
  if (flight.dsackRound && ((tcb.sndUna - flight.dsackRoundEnd) | 0) < 0) return
  flight.dsackRound = true
  flight.dsackRoundEnd = tcb.sndNxt
  flight.reorderPersist = REORDER_PERSIST
  if (flight.reorderMultiplier < REORDER_MULTIPLIER_MAX) flight.reorderMultiplier++
}

/** Notes that the path reorders. */
export function rackReordered(tcb: Tcb, flight: Flight): void {
  tcb.flags |= F_REORDERING
  flight.orderlyRecoveries = 0
}

/** Counts a finished recovery. After enough of them, forgets reordering that has not come again. */
export function rackRecovered(tcb: Tcb, flight: Flight): void {
  if (flight.orderlyRecoveries < REORDER_PERSIST) flight.orderlyRecoveries++
  else if (flight.reorderPersist === 0) tcb.flags &= ~F_REORDERING
  if (flight.reorderPersist > 0 && --flight.reorderPersist === 0) flight.reorderMultiplier = 1
}

/** The reordering window in microseconds: how late a segment may be before it counts as lost (§6.2 step 4). */
export function reorderWindow(tcb: Tcb, flight: Flight): number {
  if ((tcb.flags & F_REORDERING) === 0) {
    if (flight.caState >= CA_RECOVERY || flight.board.sackedSegments >= DUP_THRESHOLD) return 0
  }
  return Math.min(flight.reorderMultiplier * (baseRtt(tcb) >> 2), tcb.srtt)
}

/**
 * Marks lost records (§6.2 step 5). Scans in transmission order and stops at the first that is not lost, so each record
 * is visited once.
 * @returns microseconds until the next record may count as lost; 0 if there is none
 */
export function rackDetect(tcp: Tcp, tcb: Tcb, flight: Flight, result: AckResult): number {
  if (!flight.rackKnown) return 0
  const { board } = flight
  const age = flight.rackRttUs + reorderWindow(tcb, flight)
  for (let slot = board.oldest; slot >= 0;) {
    const next = board.newer(slot)
    const xmitUs = board.xmitUs(slot)
    if (!sentAfter(flight.rackXmitUs, flight.rackEnd, xmitUs, board.end(slot))) return 0
    const left = age - ((tcp.nowUs - xmitUs) | 0)
    if (left > 0) return left
    result.lost += board.bytes(slot)
    board.markLost(slot)
    flight.controller?.lost(slot)
    slot = next
  }
  return 0
}
