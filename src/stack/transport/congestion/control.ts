/**
 * A congestion control algorithm: how the window grows after slow start, and how far it shrinks after a loss. It sees
 * only these few values of a connection. Slow start, recovery and pacing are shared by all algorithms.
 */

/** Congestion values that last as long as the connection. */
export interface CongestionWindow {
  /** Congestion window, in bytes. */
  cwnd: number
  /** Window before the last reduction, in bytes, for an algorithm that remembers it. */
  wMax: number
  /** Segment size, in bytes. */
  readonly sndMss: number
  /** Smoothed round-trip time, in µs. */
  readonly srtt: number
}

/** Congestion state that lasts only while the connection has data to send. All fields start as zero or false. */
export interface CongestionState {
  /** The algorithm's private state. */
  readonly cc: Float64Array
  /** Whether a congestion avoidance epoch is running; it began at `epochUs`. TCP clears this after an idle period. */
  inEpoch: boolean
  epochUs: number
}

export interface CongestionControl {
  /** Grows `window.cwnd`. @param bytes - newly delivered */
  acked(window: CongestionWindow, state: CongestionState, bytes: number, nowUs: number): void
  /** @param flightBytes - in flight when the loss was seen, at most the window @returns the new slow start threshold, in bytes */
  ssthresh(window: CongestionWindow, state: CongestionState, flightBytes: number): number
}
