/**
 * Scans receiving connections round-robin. Returns the records of idle ones to the pool, and reopens windows once
 * memory pressure ends.
 */
import { CLOSED } from '../../../transport/states.ts'
import { EXHAUSTED_PERCENT, memoryInUse, PRESSURE_PERCENT } from '../memory.ts'
import { F_URGENT_IN, type Intake, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { dropReassembly, unchargeReadData } from './intake.ts'
import { RECEIVE_RTT_MAX_MS } from './receive-rtt.ts'

/** Idle time in ms after which a connection's empty record returns to the pool. */
const IDLE_MS = 1_000
/** Scan interval in ms while memory is short, so that no peer has to wait for its persist timer. */
const RELIEF_MS = 50
/** Records scanned per pass. Passes repeat often enough to cover all records within {@link IDLE_MS}. */
const SCAN_MAX = 256

/** The connection's record, taken from the pool if it has none. */
export function takeIntake(tcp: Tcp, tcb: Tcb): Intake {
  if (tcb.intake !== null) return tcb.intake
  // Reclaim idle records at least as fast as new ones are taken.
  scanBatch(tcp, 2, null)
  tcb.intake = tcp.intakes.take(tcb)
  if (tcp.intakes.inUse === 1) {
    setNextScan(tcp)
    tcp.host.timerMoved()
  }
  return tcb.intake
}

/** @param opened - announces a connection's window, if it grew */
function scanBatch(tcp: Tcp, count: number, opened: ((tcp: Tcp, tcb: Tcb) => void) | null): void {
  const { intakes } = tcp
  const inUse = memoryInUse(tcp)
  for (let scans = Math.min(count, intakes.inUse); scans > 0; scans--) {
    const intake = intakes.next()!
    const tcb = intake.tcb!
    unchargeReadData(tcp, tcb)
    // RFC 2018 §8: out-of-order data may be discarded. The peer will resend it.
    if (inUse >= EXHAUSTED_PERCENT && intake.reassembly !== null) {
      tcp.counters['reassembly-pruned']++
      tcp.shortages['reassembly-no-memory'] += intake.reassembly.messages
      dropReassembly(tcp, intake)
    }
    if (inUse >= PRESSURE_PERCENT) continue
    opened?.(tcp, tcb)
    if (!isIdle(tcp, tcb, intake)) continue
    tcb.intake = null
    intakes.release(intake)
  }
}

function isIdle(tcp: Tcp, tcb: Tcb, intake: Intake): boolean {
  if (intake.first !== null || intake.above !== 0) return false
  if (tcb.state === CLOSED) return true
  // On a long path, a sender that filled the window is silent for a round trip, and auto-tuning must outlast that.
  const isBulk = (tcb.rcvNxt - intake.firstSeq) >>> 0 >= tcb.rcvBuf >> 1
  return (
    intake.reassembly === null &&
    !intake.hasFin &&
    !intake.hasDuplicate &&
    (tcb.flags & F_URGENT_IN) === 0 &&
    tcp.clockMs - tcb.lastInAt > (isBulk ? RECEIVE_RTT_MAX_MS : IDLE_MS)
  )
}

/** When to call {@link expireIntakes} next; null while no record is in use. */
export function nextScan({ intakes }: Tcp): number | null {
  return intakes.inUse === 0 ? null : intakes.scanAt
}

/** Reclaims the records of idle connections, even without new traffic. @param opened - as in {@link scanBatch} */
export function expireIntakes(tcp: Tcp, opened: (tcp: Tcp, tcb: Tcb) => void): void {
  const { intakes } = tcp
  if (intakes.inUse === 0 || ((tcp.nowMs - intakes.scanAt) | 0) < 0) return
  scanBatch(tcp, SCAN_MAX, opened)
  setNextScan(tcp)
}

/** Schedules the next pass so that every record is scanned once per {@link IDLE_MS}. */
function setNextScan(tcp: Tcp): void {
  const { intakes, nowMs } = tcp
  const wait = Math.max(1, Math.floor(IDLE_MS / Math.max(1, Math.ceil(intakes.inUse / SCAN_MAX))))
  intakes.scanAt = (nowMs + (memoryInUse(tcp) < PRESSURE_PERCENT ? wait : Math.min(wait, RELIEF_MS))) | 0
}
