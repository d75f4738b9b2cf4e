/** Flight records come from the pool, and go back when nothing is to be sent. */

import { attachControl } from '../congestion/controller.ts'
import { T_CORK, T_IDLE, T_LOSS, T_PACE, T_PERSIST, T_RETRANSMIT, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { CA_OPEN, Flight } from './flight.ts'

/** Maximum pooled records. Extra ones are left to the garbage collector. */
const POOL_MAX = 1_024

/**
 * True if an idle connection should return its record at once. That is so while many are in use, for a connection that
 * has neither filled its congestion window nor lost anything: its record knows nothing about the path.
 */
export function isFlightSpare(tcp: Tcp, flight: Flight): boolean {
  if (tcp.flights <= POOL_MAX) return false
  return (
    flight.caState === CA_OPEN &&
    !flight.cwndLimited &&
    !flight.controller?.control.lazy &&
    flight.retransmits === 0 &&
    flight.mtuCeiling === 0
  )
}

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
  flight.paceAtUs = tcp.clockUs
  flight.mtuProbeAtMs = tcp.clockMs
  tcb.flight = flight
  tcp.flights++
  // CUBIC is lazy, so the usual connection saves the look-up.
  if (tcb.settings.congestion !== 'cubic') attachControl(tcp, tcb, flight, false)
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
  tcp.flights--
  flight.controller = null
  flight.board.clear()
  tcp.memoryUsed -= flight.queue.arenaBytes
  flight.queue.clear()
  if (tcp.freeFlights >= POOL_MAX) return
  tcp.freeFlights++
  flight.next = tcp.freeFlight
  tcp.freeFlight = flight
}
