/**
 * Tail loss probes (RFC 8985 §7). They resend the end of a flight early, since no later segment would reveal its loss.
 */

import { congestionSsthresh } from '../congestion/control.ts'
import type { Flight } from '../send/flight.ts'
import { sendNewData } from '../send/send-new-data.ts'
import { F_FIN_QUEUED, F_FIN_SENT, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import type { AckResult } from './ack-result.ts'
import { armRetransmit } from './loss-timer.ts'
import { retransmitAt } from './retransmit.ts'
import { SACKED } from './scoreboard.ts'

/** §7.3: sends one segment of new data regardless of the congestion window, or else resends the last segment. */
export function sendProbe(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  const { board } = flight
  if (board.count === 0) return
  if (!flight.isProbeInFlight && tcp.host.hasRoom()) {
    const isNew = probeWithNew(tcp, tcb, flight)
    if (isNew || probeWithLast(tcp, tcb, flight)) {
      tcp.counters['tail-loss-probes']++
      flight.isProbeInFlight = true
      flight.probeEnd = tcb.sndNxt
      flight.probeRetransmits = !isNew
      tcb.awaitsSample = !isNew
    }
  }
  if (tcb.flight === flight) armRetransmit(tcp, tcb)
}

function probeWithNew(tcp: Tcp, tcb: Tcb, flight: Flight): boolean {
  if ((tcb.flags & F_FIN_SENT) !== 0) return false
  const unsent = (flight.queue.endSeq - tcb.sndNxt) | 0
  const window = (tcb.sndUna + tcb.sndWnd - tcb.sndNxt) | 0
  const length = Math.min(unsent, tcb.sndMss, window)
  if (length <= 0 || (length < unsent && length < tcb.sndMss)) return false
  const fin = (tcb.flags & F_FIN_QUEUED) !== 0 && length === unsent && window > length
  return sendNewData(tcp, tcb, flight, length, fin)
}

function probeWithLast(tcp: Tcp, tcb: Tcb, flight: Flight): boolean {
  const { board } = flight
  let index = board.count - 1
  const slot = board.slot(index)
  if ((board.flags(slot) & SACKED) !== 0) return false
  const payload = board.payloadBytes(slot)
  const mss = board.mss(slot)
  const last = payload % mss === 0 ? mss : payload % mss
  if (payload > last) board.split(index++, (board.seq(slot) + payload - last) | 0)
  return retransmitAt(tcp, tcb, flight, index, Math.max(1, Math.min(last, tcb.sndMss)))
}

/** §7.4: evaluates a probe's outcome. If it repaired a loss, reduces the window as for any loss. */
export function processProbeAck(tcp: Tcp, tcb: Tcb, flight: Flight, result: AckResult, ack: number): void {
  const past = (ack - flight.probeEnd) | 0
  if (past < 0) return
  if (!flight.probeRetransmits || result.dsack) {
    flight.isProbeInFlight = false
  } else if (past > 0) {
    flight.isProbeInFlight = false
    congestionSsthresh(tcp, tcb, flight, 'loss')
    if (!flight.ownsWindow) tcb.cwnd = Math.min(tcb.cwnd, tcb.ssthresh)
    flight.controller?.notify('tail-loss')
  } else if (result.advanced === 0 && result.sacked === 0) {
    // A duplicate ACK: both the original and the probe arrived.
    flight.isProbeInFlight = false
  }
}
