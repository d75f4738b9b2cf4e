/**
 * Receive window auto-tuning, like dynamic right-sizing. The buffer grows with the bytes that the program reads per
 * round trip, so the window never limits a fast path and no memory is promised to a slow one.
 */
import { memoryInUse, PRESSURE_PERCENT } from '../memory.ts'
import type { ReceiveState, Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { unreadBytes, WINDOW_FIELD_MAX } from './receive-window.ts'

/** Minimum measuring interval in µs. Applies if the RTT is shorter. */
const INTERVAL_MIN_US = 1_000
/** RTT assumed when there is no measurement, in µs. */
const RTT_UNKNOWN_US = 20_000
/** Even on the shortest path, a window must outlast a pause of the node's reading, and the work on what piled up. */
const RTT_MIN_US = 200

/** The receiver's own measurement, which follows the path. Below its resolution of 1 ms, the sender's is finer. */
function roundTripUs(tcb: Tcb, { rttMs }: ReceiveState): number {
  if (rttMs > 0) return rttMs * 1_000
  const us = tcb.minRtt === 0 ? RTT_UNKNOWN_US : tcb.minRtt
  return rttMs < 0 ? us : Math.min(us, INTERVAL_MIN_US - 1)
}

/** Called when the program took data. */
export function tuneBuffer(tcp: Tcp, tcb: Tcb): void {
  const { rcv } = tcb
  if (rcv === null || tcp.settings.autoTuning === 0 || tcb.settings.receiveBytes !== 0) return
  const elapsed = (tcp.nowUs - rcv.tuneAtUs) | 0
  if (rcv.tuning && elapsed >= 0 && elapsed < INTERVAL_MIN_US) return
  const taken = (tcb.rcvNxt - unreadBytes(tcp, tcb)) | 0
  if (!rcv.tuning || elapsed < 0) {
    rcv.tuning = true
    rcv.tuneAtUs = tcp.nowUs
    rcv.tuneSeq = taken
    return
  }
  const rtt = Math.max(RTT_MIN_US, roundTripUs(tcb, rcv))
  if (elapsed < rtt) return
  const bytes = (taken - rcv.tuneSeq) | 0
  rcv.tuneAtUs = tcp.nowUs
  rcv.tuneSeq = taken
  // On a long path, allow for the sender doubling its rate in one round trip and repairing losses in another. On a
  // short path, an oversized window only pushes data out of the CPU caches.
  const factor = rtt < INTERVAL_MIN_US ? 2 : 4
  const wanted = (factor * bytes * rtt) / elapsed
  if (wanted <= tcb.rcvBuf) return
  const most = Math.min(tcp.settings.receiveBytesMax, WINDOW_FIELD_MAX << (tcb.scales >> 8))
  if (tcb.rcvBuf >= most) return
  if (memoryInUse(tcp) >= PRESSURE_PERCENT) tcp.shortages['growth-no-memory']++
  else tcb.rcvBuf = Math.min(most, Math.ceil(wanted))
}
