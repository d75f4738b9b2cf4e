/** Optional pacing: spreads each window of data over a round trip instead of sending bursts. */
import { setTimer } from '../tables/deadlines.ts'
import { T_PACE, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import type { Flight } from './flight.ts'

/** Pacing gains during and after slow start. Both exceed 1, so that the window remains the limit (as in Linux). */
const GAIN_SLOW_START = 2
const GAIN = 1.2
/** Most missed sending time that pacing may make up for, in µs. Matches the timers' granularity. */
const CATCH_UP_US = 2_000

/** Whether the next segment must wait. If so, arms the pacing timer. */
export function isPaced(tcp: Tcp, tcb: Tcb, flight: Flight): boolean {
  if (tcp.settings.pacing === 0 || tcb.srtt === 0) return false
  const left = (flight.paceAtUs - tcp.nowUs) | 0
  if (left <= 0) return false
  if ((tcb.timers & T_PACE) === 0) setTimer(tcp, tcb, T_PACE, (tcp.nowMs + Math.ceil(left / 1_000)) | 0)
  return true
}

/** Accounts for bytes that were just sent. */
export function pace(tcp: Tcp, tcb: Tcb, flight: Flight, bytes: number): void {
  if (tcp.settings.pacing === 0 || tcb.srtt === 0) return
  const gain = tcb.cwnd < tcb.ssthresh ? GAIN_SLOW_START : GAIN
  const floor = (tcp.nowUs - CATCH_UP_US) | 0
  const from = ((flight.paceAtUs - floor) | 0) > 0 ? flight.paceAtUs : floor
  flight.paceAtUs = (from + Math.floor((bytes * tcb.srtt) / (gain * tcb.cwnd))) | 0
}

/** Pacing rate in bytes per second, or 0 without pacing. Used by `info.ts`. */
export function pacingRate(tcp: Tcp, tcb: Tcb): number {
  if (tcp.settings.pacing === 0 || tcb.srtt === 0) return 0
  return Math.floor(((tcb.cwnd < tcb.ssthresh ? GAIN_SLOW_START : GAIN) * tcb.cwnd * 1e6) / tcb.srtt)
}
