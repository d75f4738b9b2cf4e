/** Sends new data as one segment or super-segment. */

import { ACK, CWR, FIN, PSH } from '../../../base/wire.ts'
import { reportMissingEcn } from '../congestion/ecn-need.ts'
import { pipe } from '../recover/pipe.ts'
import { F_CWR_OUT, F_ECN, F_FIN_SENT, F_WINDOW_LIMITED, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { resetCorkTimer } from './cork.ts'
import { ECT, ECT1, emitSegment } from './emit.ts'
import { CA_CWR, CA_RECOVERY, type Flight } from './flight.ts'
import { pace } from './pacing.ts'

/**
 * Sends the next bytes of the queue.
 * @param length - number of bytes
 * @param fin - send the FIN after them
 * @returns false if no block was left, in which case nothing changed
 */
export function sendNewData(tcp: Tcp, tcb: Tcb, flight: Flight, length: number, fin: boolean): boolean {
  const { queue, board } = flight
  const seq = tcb.sndNxt
  queue.normalizeCursor()
  const block = queue.cursor
  const offset = queue.cursorOffset
  const payload = length === 0 ? null : queue.views(block, offset, length)
  if (length > 0 && payload === null) {
    tcp.counters['no-buffers']++
    return false
  }
  let control = fin ? ACK | FIN : ACK
  if (length > 0) {
    queue.moveCursor()
    if (((seq + length - queue.endSeq) | 0) === 0) control |= PSH
    if ((tcb.flags & F_ECN) !== 0) {
      control |= flight.ect1 ? ECT1 : ECT
      if ((tcb.flags & F_CWR_OUT) !== 0) control |= CWR
    } else if (flight.needsEcn) reportMissingEcn(tcp, tcb, flight)
  }
  // Update the state first: a link within the process may answer during this call.
  const end = (seq + length + (fin ? 1 : 0)) | 0
  tcb.sndNxt = end
  tcb.flags &= ~F_WINDOW_LIMITED
  const slot = board.append(seq, end, tcb.sndMss, tcp.nowUs, length === 0 ? null : block, offset, fin)
  board.rate?.onSent(tcp, slot, pipe(tcb, flight), board.count === 1)
  const { hasSmall, smallEnd } = flight
  if (length % tcb.sndMss !== 0) {
    flight.hasSmall = true
    flight.smallEnd = end
  }
  if (fin) tcb.flags |= F_FIN_SENT
  if (flight.caState === CA_RECOVERY || flight.caState === CA_CWR) flight.prrOut += length
  pace(tcp, tcb, flight, length)
  if (emitSegment(tcp, tcb, seq, control, payload, length)) {
    resetCorkTimer(tcb, flight)
    if ((control & CWR) !== 0) tcb.flags &= ~F_CWR_OUT
    return true
  }
  board.dropLast()
  tcb.sndNxt = seq
  queue.cursor = block
  queue.cursorOffset = offset
  flight.hasSmall = hasSmall
  flight.smallEnd = smallEnd
  if (fin) tcb.flags &= ~F_FIN_SENT
  return false
}
