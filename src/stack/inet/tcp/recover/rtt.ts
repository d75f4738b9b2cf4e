/** RTT estimation in microseconds, and the retransmission timeout in milliseconds (RFC 6298). */
import { ceilDiv } from '../../../base/quotient.ts'
import type { Flight } from '../send/flight.ts'
import type { Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'

/** Largest plausible RTT sample in µs. A larger one comes from a wrapped clock or a misbehaving peer. */
const SAMPLE_MAX_US = 600_000_000

/** Lifetime of the minimum RTT in ms, after which the path may have changed. */
const MIN_RTT_LIFETIME_MS = 300_000
/** Age in ms from which a loss puts the minimum RTT in doubt, if SRTT exceeds it by this factor. */
const MIN_RTT_TRUSTED_MS = 10_000
const MIN_RTT_DOUBT_FACTOR = 8

/**
 * Adds an RTT sample (RFC 6298 §2). The caller must apply Karn's rule (§3).
 * @param us - time from the first transmission that an ACK covers to that ACK
 */
export function sampleRtt(tcp: Tcp, tcb: Tcb, us: number): void {
  if (us < 0 || us > SAMPLE_MAX_US) return
  const sample = us > 0 ? us : 1
  if (tcb.srtt === 0) {
    // §2.2
    tcb.srtt = sample
    tcb.rttvar = sample >> 1
  } else {
    // §2.3: RTTVAR uses the old SRTT, so these lines cannot be swapped.
    const error = tcb.srtt - sample
    tcb.rttvar += ((error < 0 ? -error : error) - tcb.rttvar) >> 2
    tcb.srtt -= error >> 3
    if (tcb.srtt <= 0) tcb.srtt = 1
  }
  tcb.awaitsSample = false
  tcb.rtoMs = baseRto(tcp, tcb)
}

/** @param us - time from the last transmission that an ACK covers to that ACK, which excludes any ACK delay */
export function sampleMinRtt(tcp: Tcp, tcb: Tcb, us: number): void {
  if (us < 0 || us > SAMPLE_MAX_US) return
  const sample = us > 0 ? us : 1
  const { flight } = tcb
  if (flight !== null && sample < flight.rttSinceLossUs) flight.rttSinceLossUs = sample
  const old = tcp.clockMs - tcb.minRttAtMs > MIN_RTT_LIFETIME_MS
  if (tcb.minRtt !== 0 && sample > tcb.minRtt && !old) return
  tcb.minRtt = sample
  tcb.minRttAtMs = tcp.clockMs
}

/**
 * Called at a loss. If the minimum RTT is old and far below the present one, the path may have become longer, and the
 * loss may stem from bursts or a reordering window that suit the former path.
 */
export function suspectMinRtt(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  const isOld = tcp.clockMs - tcb.minRttAtMs > MIN_RTT_TRUSTED_MS
  if (isOld && tcb.srtt > MIN_RTT_DOUBT_FACTOR * tcb.minRtt) flight.rttSinceLossUs = tcb.srtt
}

/** The RTT in µs that sizes bursts and the reordering window: the minimum, unless {@link suspectMinRtt} replaced it. */
export function baseRtt({ minRtt, flight }: Tcb): number {
  return flight === null || flight.rttSinceLossUs < minRtt ? minRtt : flight.rttSinceLossUs
}

/**
 * The RTO without backoff. The minimum RTO is added to SRTT instead of bounding the sum, because a peer may delay an
 * ACK for nearly that long (MUST-40) and cause a spurious timeout. The result is never below RFC 6298's with the same
 * minimum.
 */
export function baseRto(tcp: Tcp, tcb: Tcb): number {
  const { rtoMinMs, rtoMaxMs, rtoInitialMs } = tcp.settings
  if (tcb.srtt === 0) return Math.max(tcb.rtoMs, Math.min(rtoInitialMs, rtoMaxMs))
  const ms = ceilDiv(tcb.srtt, 1_000) + Math.max(rtoMinMs, ceilDiv(tcb.rttvar, 250))
  return Math.min(ms, rtoMaxMs)
}

/** The RTO with exponential backoff (§5.5), up to the maximum (at least 60 s, §2.5). */
export function backedOffRto(tcp: Tcp, tcb: Tcb): number {
  const { rtoMaxMs } = tcp.settings
  let ms = tcb.rtoMs
  for (let i = 0; i < tcb.backoff && ms < rtoMaxMs; i++) ms *= 2
  return Math.min(ms, rtoMaxMs)
}
