/**
 * SYN cookies (RFC 4987 §3.6): the initial sequence number of a SYN-ACK encodes all state, so that nothing is stored.
 * It holds 2 bits of time, 3 bits for the MSS and 27 bits that only we can compute, all masked by a value derived from
 * the tuple. The other negotiated options go in the low bits of our timestamp, which the peer echoes.
 */
import { O_ECN, O_SACK, O_TIMESTAMPS, O_WINDOW_SCALE, peerShiftOf, scaling } from '../syn-options.ts'
import type { SequenceKeys } from './isn.ts'

const FOR_MASK = 16
const FOR_PROOF = 17

/** The cookie clock ticks every 2^16 ms. A cookie is valid during its tick and the next, so for up to 131 s. */
const TICK_SHIFT = 16
const TICK_BITS = 2
const AGE_MAX = 1
const MSS_BITS = 3
const PROOF_MASK = (1 << (32 - TICK_BITS - MSS_BITS)) - 1

/** MSS values that a cookie can encode; the largest that does not exceed the peer's is used. */
export const COOKIE_MSS = [48, 536, 1_220, 1_360, 1_420, 1_440, 1_460, 8_940] as const

/**
 * @param mss - the MSS that the peer announced
 * @param irs - the peer's initial sequence number
 * @returns the initial sequence number to answer with
 */
export function makeCookie(
  keys: SequenceKeys,
  nowMs: number,
  r0: number,
  r1: number,
  r2: number,
  r3: number,
  l0: number,
  l1: number,
  l2: number,
  l3: number,
  ports: number,
  irs: number,
  mss: number,
): number {
  const tick = nowMs >> TICK_SHIFT
  let which = 0
  while (which < COOKIE_MSS.length - 1 && COOKIE_MSS[which + 1]! <= mss) which++
  const mask = keys.hash3(FOR_MASK, r0, r1, r2, r3, l0, l1, l2, l3, ports, irs, 0)
  const proof = keys.hash3(FOR_PROOF, r0, r1, r2, r3, l0, l1, l2, l3, ports, irs, (tick << MSS_BITS) | which)
  return mask ^ ((tick << 30) | (which << 27) | (proof & PROOF_MASK))
}

/**
 * @param cookie - the ACK's acknowledgment number minus one
 * @param irs - the ACK's sequence number minus one
 * @returns the MSS, or 0 if the cookie is invalid for this tuple or has expired
 */
export function checkCookie(
  keys: SequenceKeys,
  nowMs: number,
  r0: number,
  r1: number,
  r2: number,
  r3: number,
  l0: number,
  l1: number,
  l2: number,
  l3: number,
  ports: number,
  irs: number,
  cookie: number,
): number {
  const decoded = cookie ^ keys.hash3(FOR_MASK, r0, r1, r2, r3, l0, l1, l2, l3, ports, irs, 0)
  const age = ((nowMs >> TICK_SHIFT) - (decoded >>> 30)) & 3
  if (age > AGE_MAX) return 0
  const which = (decoded >>> 27) & 7
  const tick = ((nowMs - (age << TICK_SHIFT)) | 0) >> TICK_SHIFT
  const proof = keys.hash3(FOR_PROOF, r0, r1, r2, r3, l0, l1, l2, l3, ports, irs, (tick << MSS_BITS) | which)
  return ((proof ^ decoded) & PROOF_MASK) === 0 ? COOKIE_MSS[which]! : 0
}

/** Number of low bits in a SYN-ACK's timestamp that encode the options. */
const TS_BITS = 6
const TS_MASK = (1 << TS_BITS) - 1
const TS_SCALE = 15
const TS_SCALE_NONE = 15
const TS_SACK = 16
const TS_ECN = 32

/**
 * Builds the timestamp for a cookie SYN-ACK: our clock, moved back by up to 128 ms, with the negotiated options in its
 * low bits.
 * @param tsValue - our timestamp clock, including the offset
 * @param options - an option set with timestamps
 */
export function cookieTimestamp(tsValue: number, options: number): number {
  let bits = (options & O_WINDOW_SCALE) !== 0 ? peerShiftOf(options) : TS_SCALE_NONE
  if ((options & O_SACK) !== 0) bits |= TS_SACK
  if ((options & O_ECN) !== 0) bits |= TS_ECN
  const value = (tsValue & ~TS_MASK) | bits
  // Never ahead of the clock: later timestamps must not be smaller.
  return ((value - tsValue) | 0) > 0 ? (value - TS_MASK - 1) | 0 : value
}

/** The option set in a timestamp that {@link cookieTimestamp} built. */
export function cookieOptions(timestamp: number, ownShift: number): number {
  let options = O_TIMESTAMPS
  if ((timestamp & TS_SCALE) !== TS_SCALE_NONE) options |= scaling(timestamp & TS_SCALE, ownShift)
  if ((timestamp & TS_SACK) !== 0) options |= O_SACK
  if ((timestamp & TS_ECN) !== 0) options |= O_ECN
  return options
}
