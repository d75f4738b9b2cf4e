/**
 * Undoes a window reduction when nothing was actually lost. Detects that by D-SACKs (RFC 3708), by timestamps that echo
 * the original transmission (Eifel, RFC 3522 and 4015), or by F-RTO (RFC 5682).
 *
 * Two rules differ from RFC 3708 §3. After the path duplicated a packet (A.4), D-SACKs can undo again after 16
 * reductions without a duplicate, or after half a second of idle time, because the path may have changed. And as in
 * Linux, a reduction is undone if a whole window of ACKs was lost (A.1), because no data was lost.
 */

import {
  CA_LOSS,
  type Flight,
  RESENT_NEEDLESS,
  RESENT_NONE,
  RESENT_PENDING,
  RESENT_UNKNOWN,
} from '../send/flight.ts'
import { F_TIMESTAMPS, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import type { AckResult } from './ack-result.ts'
import { LOST } from './scoreboard.ts'

/** Number of reductions that no D-SACK undoes, after the path duplicated a packet. */
const DUPLICATE_PERSIST = 16

/** Remembers the windows as they are before a reduction. */
export function beginUndo(tcb: Tcb, flight: Flight): void {
  flight.mayUndo = true
  flight.undoMarker = tcb.sndUna
  flight.undoResent = flight.board.retransmittedBytes > 0 ? RESENT_PENDING : RESENT_NONE
  if (flight.duplicatePersist > 0) flight.duplicatePersist--
  flight.undoCwnd = tcb.cwnd
  flight.undoSsthresh = tcb.ssthresh
  flight.undoWMax = tcb.wMax
  flight.hasRetransmitStamp = false
}

export function endUndo(flight: Flight): void {
  flight.mayUndo = false
  flight.undoResent = RESENT_NONE
}

/** Records the retransmission of the sequence numbers from `left` to `right`. */
export function undoRetransmitted(tcp: Tcp, tcb: Tcb, flight: Flight, left: number, right: number): void {
  if (!flight.hasRetransmitStamp) {
    flight.hasRetransmitStamp = true
    flight.retransmitStamp = (tcp.nowMs + tcb.tsOffset) | 0
  }
  const { resent } = flight
  resent.pruneOutside((tcb.sndUna - tcb.sndWndMax) | 0, tcb.sndNxt)
  // A range that leaves the table unreported may have been a real loss.
  const forgets =
    (tcb.sndUna - flight.undoMarker) >>> 0 > tcb.sndWndMax ||
    (resent.isFull && ((resent.oldestEnd - flight.undoMarker) | 0) > 0)
  const isUnknown = flight.undoResent === RESENT_UNKNOWN || forgets || resent.overlaps(left, right)
  flight.undoResent = isUnknown ? RESENT_UNKNOWN : RESENT_PENDING
  resent.add(left, right)
}

/**
 * Handles a D-SACK (RFC 3708 §3). Each retransmission explains one. Any other shows that the path duplicates, and
 * there even the D-SACK of a resent range may stem from a copy of a retransmission that was needed (A.4).
 * @returns whether the range was resent
 */
export function undoDsack(tcb: Tcb, flight: Flight, left: number, right: number): boolean {
  const { resent } = flight
  if (!resent.take(left, right)) {
    flight.duplicatePersist = DUPLICATE_PERSIST
    return false
  }
  const counts = flight.undoResent === RESENT_PENDING && flight.duplicatePersist === 0
  if (counts && !resent.overlaps(flight.undoMarker, tcb.sndNxt)) flight.undoResent = RESENT_NEEDLESS
  return true
}

/** Whether the reduction was needless, as far as this ACK shows. */
export function isSpurious(tcb: Tcb, flight: Flight, result: AckResult): boolean {
  if (!flight.mayUndo) return false
  if (flight.undoResent === RESENT_NEEDLESS) return true
  // Nothing was resent yet, so data that is acknowledged now was late, not lost (ACKs of one burst, or a busy link).
  if (flight.undoResent === RESENT_NONE && !flight.hasRetransmitStamp) return result.advanced > 0
  // RFC 3522 §3.2: it was spurious if the ACK echoes a timestamp older than the first retransmission.
  return (
    result.advanced > 0 &&
    (tcb.flags & F_TIMESTAMPS) !== 0 &&
    result.hasTimestamps &&
    result.tsEcho !== 0 &&
    flight.hasRetransmitStamp &&
    ((result.tsEcho - flight.retransmitStamp) | 0) < 0
  )
}

/**
 * Restores the windows (RFC 4015 §3.2).
 * @param unmark - also clear all lost marks, as in the loss state, because the data is still in flight
 */
export function undo(tcp: Tcp, tcb: Tcb, flight: Flight, unmark: boolean): void {
  if (unmark) flight.board.clearMarks(LOST)
  if (flight.caState === CA_LOSS) tcp.counters['spurious-timeouts']++
  else tcp.counters['spurious-recoveries']++
  if (!flight.mayUndo) return
  if (!flight.ownsWindow && flight.undoCwnd > tcb.cwnd) tcb.cwnd = flight.undoCwnd
  if (flight.undoSsthresh > tcb.ssthresh) tcb.ssthresh = flight.undoSsthresh
  tcb.wMax = flight.undoWMax
  endUndo(flight)
  flight.controller?.notify('undo')
}
