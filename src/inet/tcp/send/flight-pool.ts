/** Flight records come from the pool, and go back when nothing is to be sent. */

import { T_CORK, T_IDLE, T_LOSS, T_PACE, T_PERSIST, T_RETRANSMIT, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { Flight } from './flight.ts'

/** Maximum pooled records. Extra ones are left to the garbage collector. */
const POOL_MAX = 1_024

/** The connection's flight record, taken from the pool if it has none. */
export function takeFlight(tcp: Tcp, tcb: Tcb): Flight {
  let flight = tcb.flight
  if (flight !== null) return flight
  flight = tcp.freeFlight
  if (flight === null) flight = new Flight()
  else {
    tcp.freeFlight = flight.next
    tcp.freeFlights--
  }
  flight.next = null
  flight.begin(tcb.sndNxt)
  flight.paceAtUs = tcp.nowUs
  flight.minRttAtMs = tcp.nowMs
  flight.mtuProbeAtMs = tcp.nowMs
  tcb.flight = flight
  return flight
}

/**
 * Frees queued data, clears the send timers and returns the record to the pool. Used by `finish` and for idle
 * connections.
 */
export function releaseFlight(tcp: Tcp, tcb: Tcb): void {
  tcb.timers &= ~(T_RETRANSMIT | T_LOSS | T_PERSIST | T_PACE | T_IDLE | T_CORK)
  const flight = tcb.flight
  if (flight === null) return
  tcb.flight = null
  flight.board.clear()
  tcp.memoryUsed -= flight.queue.weight
  flight.queue.clear()
  if (tcp.freeFlights >= POOL_MAX) return
  tcp.freeFlights++
  flight.next = tcp.freeFlight
  tcp.freeFlight = flight
}
