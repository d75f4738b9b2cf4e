/**
 * Undoes a window reduction when nothing was actually lost. Detects that by D-SACKs (RFC 3708), by timestamps that echo
 * the original transmission (Eifel, RFC 3522 and 4015), or by F-RTO (RFC 5682).
 */

import { CA_LOSS, type Flight } from '../send/flight.ts'
import { F_TIMESTAMPS, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import type { AckResult } from './ack-result.ts'
import { LOST } from './scoreboard.ts'

/** Remembers the windows as they are before a reduction. */
export function beginUndo(tcb: Tcb, flight: Flight): void {
  flight.mayUndo = true
  flight.undoMarker = tcb.sndUna
  flight.undoRetransmits = flight.board.retransmittedBytes > 0 ? flight.board.retransmittedSegments : -1
  flight.undoCwnd = tcb.cwnd
  flight.undoSsthresh = tcb.ssthresh
  flight.undoWMax = tcb.wMax
  flight.hasRetransmitStamp = false
}

export function endUndo(flight: Flight): void {
  flight.mayUndo = false
  flight.undoRetransmits = -1
}

/** Records a retransmission. @param segments - number of segments resent */
export function undoRetransmitted(tcp: Tcp, tcb: Tcb, flight: Flight, segments: number): void {
  if (!flight.hasRetransmitStamp) {
    flight.hasRetransmitStamp = true
    flight.retransmitStamp = (tcp.nowMs + tcb.tsOffset) | 0
  }
  flight.undoRetransmits = segments + Math.max(flight.undoRetransmits, 0)
}

/** Handles a D-SACK, which shows that a retransmission of data from `undoMarker` on was unnecessary. */
export function undoDsack(tcb: Tcb, flight: Flight, left: number, length: number): void {
  if (!flight.mayUndo || flight.undoRetransmits <= 0 || ((left - flight.undoMarker) | 0) < 0) return
  const segments = Math.max(1, Math.ceil(length / tcb.sndMss))
  flight.undoRetransmits = Math.max(0, flight.undoRetransmits - segments)
}

/** Whether the reduction was needless, as far as this ACK shows. */
export function isSpurious(tcb: Tcb, flight: Flight, result: AckResult): boolean {
  if (!flight.mayUndo) return false
  if (flight.undoRetransmits === 0) return true
  // Nothing was resent yet, so data that is acknowledged now was late, not lost (ACKs of one burst, or a busy link).
  if (flight.undoRetransmits < 0 && !flight.hasRetransmitStamp) return result.advanced > 0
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
