/** Pacing: sends at the congestion control's rate, or optionally spreads each window over a round trip. */
import { setTimer } from '../tables/deadlines.ts'
import { T_PACE, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import type { Flight } from './flight.ts'

/** Pacing gains during and after slow start. Both exceed 1, so that the window remains the limit (as in Linux). */
const GAIN_SLOW_START = 2
const GAIN = 1.2
/** Most missed sending time that pacing may make up for, in µs. Matches the timers' granularity. */
const CATCH_UP_US = 2_000
/** The same at a control's rate: after a wait for the timer, which may be late, and after any other pause. */
const HELD_CATCH_UP_US = 4_000
const PAUSE_CATCH_UP_US = 1_000

/** Whether the next segment must wait. If so, arms the pacing timer. */
export function isPaced(tcp: Tcp, tcb: Tcb, flight: Flight): boolean {
  const { controller } = flight
  let left = 0
  if (controller !== null && controller.pacingRate > 0) {
    left = Math.max(0, controller.dueUs - tcp.clockUs) | 0
    if (left > 0) controller.isPacingLimited = true
  } else if (tcp.settings.pacing !== 0 && tcb.srtt !== 0) {
    left = Math.max(0, flight.paceAtUs - tcp.clockUs) | 0
  }
  if (left <= 0) return false
  if ((tcb.timers & T_PACE) === 0) setTimer(tcp, tcb, T_PACE, (tcp.nowMs + Math.ceil(left / 1_000)) | 0)
  return true
}

/** Accounts for bytes that were just sent. */
export function pace(tcp: Tcp, tcb: Tcb, flight: Flight, bytes: number): void {
  const { controller } = flight
  if (controller !== null && controller.pacingRate > 0) {
    const earliest = tcp.clockUs - (controller.isPacingLimited ? HELD_CATCH_UP_US : PAUSE_CATCH_UP_US)
    controller.dueUs = Math.max(controller.dueUs, earliest) + (bytes * 1e6) / controller.pacingRate
    return
  }
  if (tcp.settings.pacing === 0 || tcb.srtt === 0) return
  const gain = tcb.cwnd < tcb.ssthresh ? GAIN_SLOW_START : GAIN
  const from = Math.max(flight.paceAtUs, tcp.clockUs - CATCH_UP_US)
  flight.paceAtUs = from + Math.floor((bytes * tcb.srtt) / (gain * tcb.cwnd))
}

/** Pacing rate in bytes per second, or 0 without pacing. */
export function pacingRate(tcp: Tcp, tcb: Tcb): number {
  const own = (tcb.flight?.controller ?? tcp.controllers.get(tcb))?.pacingRate
  if (own) return Math.floor(Math.min(own, Number.MAX_SAFE_INTEGER))
  if (tcp.settings.pacing === 0 || tcb.srtt === 0) return 0
  return Math.floor(((tcb.cwnd < tcb.ssthresh ? GAIN_SLOW_START : GAIN) * tcb.cwnd * 1e6) / tcb.srtt)
}
