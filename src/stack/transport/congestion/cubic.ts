/** CUBIC (RFC 9438): the window grows with the time since the last loss, not with the round trip. Windows are in bytes. */
import type { CongestionControl, CongestionEvent, CongestionFlow } from './control.ts'

/** The CUBIC congestion control algorithm (RFC 9438). */
export const cubic = Object.freeze({ name: 'cubic', lazy: true, init, grow, ssthresh, event })

/** C, in segments per second cubed, and β, the fraction of the window kept after a loss (RFC 9438 §4.1, §4.6). */
export const CUBIC_C = 0.4
export const CUBIC_BETA = 0.7

const DEFAULTS = Object.freeze({ beta: CUBIC_BETA, c: CUBIC_C, fastConvergence: true })

interface CubicOptions {
  readonly beta: number
  readonly c: number
  readonly fastConvergence: boolean
}

/** The built-in control. {@link cubic} has no options, since a control that replaces its functions would ignore them. */
export const tunableCubic: CongestionControl<CubicState, CubicOptions> = Object.freeze({
  ...cubic,
  options: DEFAULTS,
  checkOptions({ beta, c }: CubicOptions): void {
    if (!(beta > 0 && beta < 1)) throw new RangeError('beta has to be above 0 and below 1')
    if (!(c > 0 && c <= 100)) throw new RangeError('c has to be above 0 and at most 100')
  },
})

/** A control that borrows these functions may have none of the options. */
const optionsIn = (flow: CongestionFlow<CubicState>): Partial<CubicOptions> => flow.options ?? DEFAULTS

/** @sealed */
export interface CubicState {
  /** Whether an epoch of congestion avoidance is running; it began at `epochUs`. */
  inEpoch: boolean
  epochUs: number
  /** Seconds from the epoch's start to the plateau. */
  k: number
  /** Window at the plateau. */
  origin: number
  /** W_est: the window that Reno would have. */
  estimate: number
  /** cwnd when it was last reduced. */
  prior: number
  /** Fractional byte carried over to the next increase. */
  rest: number
}

function init(): CubicState {
  return { inEpoch: false, epochUs: 0, k: 0, origin: 0, estimate: 0, prior: 0, rest: 0 }
}

function event(flow: CongestionFlow<CubicState>, name: CongestionEvent): void {
  if (name === 'idle' || name === 'undo') flow.state.inEpoch = false
}

/** W_cubic(t) of §4.2 in bytes. @param t - seconds since the epoch began */
export function cubicWindow(t: number, k: number, originBytes: number, mss: number, c = CUBIC_C): number {
  const d = t - k
  return c * d * d * d * mss + originBytes
}

/** §4.2 equation 2, in seconds. */
export function cubicK(originBytes: number, cwnd: number, mss: number, c = CUBIC_C): number {
  return originBytes > cwnd ? Math.cbrt((originBytes - cwnd) / mss / c) : 0
}

/**
 * Congestion avoidance.
 * @param bytes - newly delivered
 */
function grow(flow: CongestionFlow<CubicState>, bytes: number): void {
  const { state, mss, cwnd } = flow
  const { beta = CUBIC_BETA, c } = optionsIn(flow)
  if (!state.inEpoch) beginEpoch(flow)
  // §4.3: with this α, the Reno-friendly window is as aggressive as Reno with β = 0.5.
  const alpha = (3 * (1 - beta)) / (1 + beta)
  // §4.3 equation 4. α becomes 1 once the estimate reaches the window from before the last reduction.
  const estimate = state.estimate + ((state.estimate >= state.prior ? 1 : alpha) * mss * bytes) / cwnd
  state.estimate = estimate
  const t = (flow.nowUs - state.epochUs) / 1e6
  if (cubicWindow(t, state.k, state.origin, mss, c) < estimate) {
    // §4.3: the Reno-friendly region.
    if (estimate > cwnd) flow.cwnd = Math.floor(estimate)
    return
  }
  // §4.4, §4.5: the target is the curve one round trip from now, capped at 1.5 times cwnd.
  const goal = cubicWindow(t + flow.srttUs / 1e6, state.k, state.origin, mss, c)
  const target = goal < cwnd ? cwnd : Math.min(goal, 1.5 * cwnd)
  const grown = state.rest + ((target - cwnd) * Math.min(bytes, cwnd)) / cwnd
  const increment = Math.floor(grown)
  state.rest = grown - increment
  flow.cwnd = cwnd + increment
}

function beginEpoch(flow: CongestionFlow<CubicState>): void {
  const { state } = flow
  state.inEpoch = true
  state.epochUs = flow.nowUs
  const { cwnd } = flow
  // §4.2: after slow start without a loss, or above W_max, the plateau is the current window.
  state.origin = Math.max(flow.wMax, cwnd)
  state.k = cubicK(state.origin, cwnd, flow.mss, optionsIn(flow).c)
  state.estimate = cwnd
  state.rest = 0
}

/**
 * Reduces the window (§4.6) and records W_max, lowered if the window was already shrinking (§4.7 fast convergence).
 * @param flightBytes - bytes in flight, at most cwnd
 * @returns the new slow start threshold
 */
function ssthresh(flow: CongestionFlow<CubicState>, flightBytes: number): number {
  const { state } = flow
  const { beta = CUBIC_BETA, fastConvergence = true } = optionsIn(flow)
  flow.wMax = fastConvergence && flow.cwnd < flow.wMax ? Math.floor((flow.cwnd * (1 + beta)) / 2) : flow.cwnd
  state.prior = flow.cwnd
  state.inEpoch = false
  return Math.max(Math.floor(flightBytes * beta), 2 * flow.mss)
}
