/** Slow start (RFC 5681 §3.1) with byte counting (RFC 3465) and an RTT-based exit, HyStart++ (RFC 9406). */
import type { Flight } from '../send/flight.ts'
import type { Tcb } from '../tcb.ts'

/**
 * Maximum window growth per ACK, in bytes ("L" in RFC 3465). The RFC uses two segments, but a peer with receive offload
 * acknowledges a whole GSO packet at once. Even larger ACKs say less about the path's capacity.
 */
export const ABC_LIMIT_BYTES = 65_536

/** HyStart++ constants from RFC 9406 §4.2 and §4.3. */
const RTT_THRESHOLD_MIN_US = 4_000
const RTT_THRESHOLD_MAX_US = 16_000
const RTT_DIVISOR = 8
const RTT_SAMPLES = 8
const CSS_GROWTH_DIVISOR = 4
export const CSS_ROUNDS = 5

/**
 * Grows the window by what was delivered, up to the threshold.
 * @returns bytes that are left for congestion avoidance
 */
export function slowStartAcked(tcb: Tcb, flight: Flight, bytes: number): number {
  const limited = Math.min(bytes, ABC_LIMIT_BYTES)
  const grown = flight.cssRounds > 0 ? Math.ceil(limited / CSS_GROWTH_DIVISOR) : limited
  const room = tcb.ssthresh - tcb.cwnd
  if (grown <= room) {
    tcb.cwnd += grown
    return 0
  }
  tcb.cwnd = tcb.ssthresh
  return grown - room
}

/**
 * Feeds an RTT sample to HyStart++ during slow start, after `sndUna` advanced. @param us - -1 if this ACK gave no
 * sample
 */
export function hystart(tcb: Tcb, flight: Flight, us: number): void {
  if (((tcb.sndUna - flight.roundEnd) | 0) > 0) beginRound(tcb, flight)
  if (us < 0) return
  if (flight.roundMinUs === 0 || us < flight.roundMinUs) flight.roundMinUs = Math.max(us, 1)
  flight.roundSamples++
  if (flight.roundSamples < RTT_SAMPLES) return
  if (flight.cssRounds > 0) {
    // §4.2: the RTT fell again, so the increase was not caused by queueing.
    if (flight.roundMinUs < flight.cssBaselineUs) flight.cssRounds = 0
    return
  }
  const last = flight.lastRoundMinUs
  if (last === 0) return
  const threshold = Math.min(
    RTT_THRESHOLD_MAX_US,
    Math.max(RTT_THRESHOLD_MIN_US, Math.floor(last / RTT_DIVISOR)),
  )
  if (flight.roundMinUs < last + threshold) return
  flight.cssBaselineUs = flight.roundMinUs
  flight.cssRounds = 1
}

/** §4.2: each round ends when what had been sent at its start is acknowledged. */
function beginRound(tcb: Tcb, flight: Flight): void {
  flight.roundEnd = tcb.sndNxt
  flight.lastRoundMinUs = flight.roundMinUs
  flight.roundMinUs = 0
  flight.roundSamples = 0
  if (flight.cssRounds === 0) return
  if (flight.cssRounds++ < CSS_ROUNDS) return
  // The RTT increase persisted for `CSS_ROUNDS` rounds, so enter congestion avoidance.
  flight.cssRounds = 0
  tcb.ssthresh = tcb.cwnd
}
