/** How much of what was sent is still in the network. */
import type { Flight } from '../send/flight.ts'
import type { Tcb } from '../tcb.ts'

/**
 * Estimated bytes in the network ("pipe" in RFC 6675 §4). Without SACK, each duplicate ACK counts as one delivered
 * segment.
 */
export function pipe(tcb: Tcb, flight: Flight): number {
  const { board } = flight
  const out = ((tcb.sndNxt - tcb.sndUna) | 0) - board.sackedBytes - board.lostBytes + board.retransmittedBytes
  if (flight.duplicateAcks === 0) return out
  return Math.max(0, out - flight.duplicateAcks * tcb.sndMss)
}
