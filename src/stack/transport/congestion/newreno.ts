/** Congestion avoidance of RFC 5681, counted in bytes (RFC 3465). */

import type { CongestionControl, CongestionState, CongestionWindow } from './control.ts'

export const newreno: CongestionControl = { acked, ssthresh }

/** `state.cc`: bytes acknowledged since the window last grew. */
const ACKED = 0

/** RFC 5681 §3.1 equation 3, by RFC 3465 §2.1: one segment for each window acknowledged. */
function acked(window: CongestionWindow, state: CongestionState, bytes: number): void {
  const { cc } = state
  let counted = cc[ACKED]! + bytes
  if (counted >= window.cwnd) {
    counted -= window.cwnd
    window.cwnd += window.sndMss
  }
  cc[ACKED] = Math.min(counted, window.cwnd)
}

/** RFC 5681 §3.1 equation 4. @param flightBytes - bytes in flight */
function ssthresh(window: CongestionWindow, state: CongestionState, flightBytes: number): number {
  state.cc[ACKED] = 0
  return Math.max(flightBytes >> 1, 2 * window.sndMss)
}
