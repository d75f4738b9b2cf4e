/** CUBIC (RFC 9438): the window grows with the time since the last loss, not with the round trip. Windows are in bytes. */
import type { CongestionControl, CongestionState, CongestionWindow } from './control.ts'

export const cubic: CongestionControl = { acked, ssthresh }

/** C, in segments per second cubed, and β, the fraction of the window kept after a loss (RFC 9438 §4.1, §4.6). */
export const CUBIC_C = 0.4
export const CUBIC_BETA = 0.7
/**
 * §4.3: α, the growth rate of the Reno-friendly window. With {@link CUBIC_BETA}, it is as aggressive as Reno with β =
 * 0.5.
 */
const ALPHA = (3 * (1 - CUBIC_BETA)) / (1 + CUBIC_BETA)

/** `state.cc`: seconds from the epoch's start to the plateau. */
const K = 0
/** Window at the plateau, in bytes. */
const ORIGIN = 1
/** W_est: the window that Reno would have. */
const ESTIMATE = 2
/** cwnd when it was last reduced. */
const PRIOR = 3
/** Fractional byte carried over to the next increase. */
const REST = 4

/** Cap on an epoch's age, in µs, because int32 microseconds wrap. */
const EPOCH_MAX_US = 1_500_000_000

/** W_cubic(t) of §4.2 in bytes. @param t - seconds since the epoch began */
export function cubicWindow(t: number, k: number, originBytes: number, mss: number): number {
  const d = t - k
  return CUBIC_C * d * d * d * mss + originBytes
}

/** §4.2 equation 2, in seconds. */
export function cubicK(originBytes: number, cwnd: number, mss: number): number {
  return originBytes > cwnd ? Math.cbrt((originBytes - cwnd) / mss / CUBIC_C) : 0
}

/**
 * Congestion avoidance.
 * @param bytes - newly delivered
 */
function acked(window: CongestionWindow, state: CongestionState, bytes: number, nowUs: number): void {
  const { cc } = state
  const mss = window.sndMss
  const { cwnd } = window
  if (!state.inEpoch) beginEpoch(window, state, nowUs)
  let age = (nowUs - state.epochUs) | 0
  if (age > EPOCH_MAX_US || age < 0) {
    state.epochUs = (nowUs - EPOCH_MAX_US) | 0
    age = EPOCH_MAX_US
  }
  // §4.3 equation 4. α becomes 1 once the estimate reaches the window from before the last reduction.
  const estimate = cc[ESTIMATE]! + ((cc[ESTIMATE]! >= cc[PRIOR]! ? 1 : ALPHA) * mss * bytes) / cwnd
  cc[ESTIMATE] = estimate
  const t = age / 1e6
  if (cubicWindow(t, cc[K]!, cc[ORIGIN]!, mss) < estimate) {
    // §4.3: the Reno-friendly region.
    if (estimate > cwnd) window.cwnd = Math.floor(estimate)
    return
  }
  // §4.4, §4.5: the target is the curve one round trip from now, capped at 1.5 times cwnd.
  const goal = cubicWindow(t + window.srtt / 1e6, cc[K]!, cc[ORIGIN]!, mss)
  const target = goal < cwnd ? cwnd : Math.min(goal, 1.5 * cwnd)
  const grown = cc[REST]! + ((target - cwnd) * Math.min(bytes, cwnd)) / cwnd
  const whole = Math.floor(grown)
  cc[REST] = grown - whole
  window.cwnd = cwnd + whole
}

function beginEpoch(window: CongestionWindow, state: CongestionState, nowUs: number): void {
  const { cc } = state
  state.inEpoch = true
  state.epochUs = nowUs
  const { cwnd } = window
  // §4.2: after slow start without a loss, or above W_max, the plateau is the current window.
  cc[ORIGIN] = Math.max(window.wMax, cwnd)
  cc[K] = cubicK(cc[ORIGIN]!, cwnd, window.sndMss)
  cc[ESTIMATE] = cwnd
  cc[REST] = 0
}

/**
 * Reduces the window (§4.6) and records W_max, lowered if the window was already shrinking (§4.7 fast convergence).
 * @param flightBytes - bytes in flight, at most cwnd
 * @returns the new slow start threshold
 */
function ssthresh(window: CongestionWindow, state: CongestionState, flightBytes: number): number {
  const { cc } = state
  window.wMax = window.cwnd < window.wMax ? Math.floor((window.cwnd * (1 + CUBIC_BETA)) / 2) : window.cwnd
  cc[PRIOR] = window.cwnd
  state.inEpoch = false
  return Math.max(Math.floor(flightBytes * CUBIC_BETA), 2 * window.sndMss)
}
