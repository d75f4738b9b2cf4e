/**
 * A congestion control: how the window grows after slow start, and how far it shrinks after a loss. It sees these few numbers of a
 * connection, and nothing else of TCP. Slow start, recovery and pacing are the same for all.
 */

/** Numbers that last as long as the connection. */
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

/** Numbers that last while the connection has data to send. All begin as zero or false. */
export interface CongestionState {
  /** The algorithm's own. */
  readonly cc: Float64Array
  /** True since `epochUs`. TCP clears it after the connection was idle. */
  inEpoch: boolean
  epochUs: number
}

export interface CongestionControl {
  /** Grows `window.cwnd`. @param bytes - newly delivered */
  acked(window: CongestionWindow, state: CongestionState, bytes: number, nowUs: number): void
  /** @param flightBytes - in flight when the loss was seen, at most the window @returns the new slow start threshold, in bytes */
  ssthresh(window: CongestionWindow, state: CongestionState, flightBytes: number): number
}
