/** Explicit congestion notification, the sender's half (RFC 3168 §6.1.2). */

import { CA_CWR, type Flight } from '../send/flight.ts'
import { F_CWR_OUT, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { beginReduction } from './recovery.ts'
import { endUndo } from './undo.ts'

/**
 * Handles ECE: reduces the window as for a loss, at most once per window of data, and sets CWR on the next new data.
 * @param delivered - bytes newly acknowledged by this ACK
 */
export function ecnEcho(tcp: Tcp, tcb: Tcb, flight: Flight, delivered: number): void {
  if (flight.caState >= CA_CWR) return
  endUndo(flight)
  beginReduction(tcp, tcb, flight, delivered, 'ecn')
  flight.caState = CA_CWR
  flight.recoveryPoint = tcb.sndNxt
  tcb.flags |= F_CWR_OUT
  flight.controller?.notify('ecn')
}
