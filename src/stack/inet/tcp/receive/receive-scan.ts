/**
 * Scans receiving connections round-robin. Returns the records of idle ones to the pool, and reopens windows once
 * memory pressure ends.
 */
import { CLOSED } from '../../../transport/states.ts'
import { EXHAUSTED_PERCENT, memoryInUse, PRESSURE_PERCENT } from '../memory.ts'
import { F_URGENT_IN, type ReceiveState, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { dropReassembly, unchargeReadData } from './receive-queue.ts'
import { RECEIVE_RTT_MAX_MS } from './receive-rtt.ts'

/** Idle time in ms after which a connection's empty record returns to the pool. */
const IDLE_MS = 1_000
/** Scan interval in ms while memory is short, so that no peer has to wait for its persist timer. */
const RELIEF_MS = 50
/** Records scanned per pass. Passes repeat often enough to cover all records within {@link IDLE_MS}. */
const SCAN_MAX = 256

/** The connection's record, taken from the pool if it has none. */
export function acquireRcv(tcp: Tcp, tcb: Tcb): ReceiveState {
  if (tcb.rcv !== null) return tcb.rcv
  // Reclaim idle records at least as fast as new ones are taken.
  scanBatch(tcp, 2, null)
  tcb.rcv = tcp.rcvPool.take(tcb)
  if (tcp.rcvPool.inUse === 1) {
    setNextScan(tcp)
    tcp.host.timerMoved()
  }
  return tcb.rcv
}

/** @param opened - announces a connection's window, if it grew */
function scanBatch(tcp: Tcp, count: number, opened: ((tcp: Tcp, tcb: Tcb) => void) | null): void {
  const { rcvPool } = tcp
  const inUse = memoryInUse(tcp)
  for (let scans = Math.min(count, rcvPool.inUse); scans > 0; scans--) {
    const rcv = rcvPool.next()!
    const tcb = rcv.tcb!
    unchargeReadData(tcp, tcb)
    // RFC 2018 §8: out-of-order data may be discarded. The peer will resend it.
    if (inUse >= EXHAUSTED_PERCENT && rcv.reassembly !== null) {
      tcp.counters['reassembly-pruned']++
      tcp.shortages['reassembly-no-memory'] += rcv.reassembly.messages
      dropReassembly(tcp, rcv)
    }
    if (inUse >= PRESSURE_PERCENT) continue
    opened?.(tcp, tcb)
    if (!isIdle(tcp, tcb, rcv)) continue
    tcb.rcv = null
    rcvPool.release(rcv)
  }
}

function isIdle(tcp: Tcp, tcb: Tcb, rcv: ReceiveState): boolean {
  if (rcv.first !== null || rcv.unreadMemory !== 0) return false
  if (tcb.state === CLOSED) return true
  // On a long path, a sender that filled the window is silent for a round trip, and auto-tuning must outlast that.
  const isBulk = (tcb.rcvNxt - rcv.firstSeq) >>> 0 >= tcb.rcvBuf >> 1
  return (
    rcv.reassembly === null &&
    !rcv.hasFin &&
    !rcv.hasDuplicate &&
    (tcb.flags & F_URGENT_IN) === 0 &&
    tcp.clockMs - tcb.lastInAt > (isBulk ? RECEIVE_RTT_MAX_MS : IDLE_MS)
  )
}

/** When to call {@link expireRcvStates} next; null while no record is in use. */
export function nextScan({ rcvPool }: Tcp): number | null {
  return rcvPool.inUse === 0 ? null : rcvPool.scanAt
}

/** Reclaims the records of idle connections, even without new traffic. @param opened - as in {@link scanBatch} */
export function expireRcvStates(tcp: Tcp, opened: (tcp: Tcp, tcb: Tcb) => void): void {
  const { rcvPool } = tcp
  if (rcvPool.inUse === 0 || ((tcp.nowMs - rcvPool.scanAt) | 0) < 0) return
  scanBatch(tcp, SCAN_MAX, opened)
  setNextScan(tcp)
}

/** Schedules the next pass so that every record is scanned once per {@link IDLE_MS}. */
function setNextScan(tcp: Tcp): void {
  const { rcvPool, nowMs } = tcp
  const wait = Math.max(1, Math.floor(IDLE_MS / Math.max(1, Math.ceil(rcvPool.inUse / SCAN_MAX))))
  rcvPool.scanAt = (nowMs + (memoryInUse(tcp) < PRESSURE_PERCENT ? wait : Math.min(wait, RELIEF_MS))) | 0
}
