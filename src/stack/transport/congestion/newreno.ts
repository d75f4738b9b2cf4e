/** Congestion avoidance of RFC 5681, counted in bytes (RFC 3465). */

import type { CongestionFlow } from './control.ts'

/** @sealed */
export interface NewRenoState {
  /** Bytes acknowledged since the window last grew. */
  acked: number
}

const init = (): NewRenoState => ({ acked: 0 })

/** The NewReno congestion control algorithm. */
export const newreno = Object.freeze({ name: 'newreno', lazy: true, init, grow, ssthresh })

/** RFC 5681 §3.1 equation 3, by RFC 3465 §2.1: one segment for each window acknowledged. */
function grow(flow: CongestionFlow<NewRenoState>, bytes: number): void {
  let counted = flow.state.acked + bytes
  if (counted >= flow.cwnd) {
    counted -= flow.cwnd
    flow.cwnd += flow.mss
  }
  flow.state.acked = Math.min(counted, flow.cwnd)
}

/** RFC 5681 §3.1 equation 4. @param flightBytes - bytes in flight */
function ssthresh(flow: CongestionFlow<NewRenoState>, flightBytes: number): number {
  flow.state.acked = 0
  return Math.max(flightBytes >> 1, 2 * flow.mss)
}
