/**
 * Connections that receive are looked at in turns: records of those that fell idle go back to the pool, and when memory is no
 * longer short, windows that it kept small open again.
 */
import { CLOSED } from '../../../transport/states.ts'
import { memoryInUse, SHORT, SPENT } from '../memory.ts'
import { F_URGENT_IN, type Intake, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { dropReassembly, settleAbove } from './intake.ts'

/** A record of a connection that received nothing for so long, and holds nothing, goes back to the pool. */
const IDLE_MS = 1_000
/** How often they are looked at while memory is short: no peer waits for its persist timer. */
const RELIEF_MS = 50
/** Records that are looked at in one go: many take their turns within {@link IDLE_MS}. */
const LOOKS = 256

/** The connection's record, taken from the pool if it has none. */
export function takeIntake(tcp: Tcp, tcb: Tcb): Intake {
  if (tcb.intake !== null) return tcb.intake
  // So that records come back as fast as new ones are needed.
  lookAtSome(tcp, 2, null)
  tcb.intake = tcp.intakes.take(tcb)
  if (tcp.intakes.inUse === 1) {
    setNextLook(tcp)
    tcp.host.timerMoved()
  }
  return tcb.intake
}

/** @param opened - announces a connection's window, if it grew */
function lookAtSome(tcp: Tcp, count: number, opened: ((tcp: Tcp, tcb: Tcb) => void) | null): void {
  const { intakes } = tcp
  const inUse = memoryInUse(tcp)
  for (let looks = Math.min(count, intakes.inUse); looks > 0; looks--) {
    const intake = intakes.next()!
    const tcb = intake.tcb!
    settleAbove(tcp, tcb)
    // RFC 2018 §8: what is out of order may be thrown away; the peer sends it again.
    if (inUse >= SPENT && intake.reassembly !== null) {
      tcp.counters['reassembly-pruned']++
      dropReassembly(tcp, intake)
    }
    if (inUse >= SHORT) continue
    opened?.(tcp, tcb)
    if (!isIdle(tcp, tcb, intake)) continue
    tcb.intake = null
    intakes.give(intake)
  }
}

function isIdle(tcp: Tcp, tcb: Tcb, intake: Intake): boolean {
  if (intake.first !== null || intake.above !== 0) return false
  if (tcb.state === CLOSED) return true
  return (
    intake.reassembly === null &&
    !intake.hasFin &&
    !intake.hasDuplicate &&
    (tcb.flags & F_URGENT_IN) === 0 &&
    ((tcp.nowMs - tcb.lastInAt) | 0) > IDLE_MS
  )
}

/** When to call {@link expireIntakes} next; null while no record is in use. */
export function nextLook({ intakes }: Tcp): number | null {
  return intakes.inUse === 0 ? null : intakes.lookAt
}

/** Has idle connections give their records back, also when nothing comes any more. @param opened - as of {@link lookAtSome} */
export function expireIntakes(tcp: Tcp, opened: (tcp: Tcp, tcb: Tcb) => void): void {
  const { intakes } = tcp
  if (intakes.inUse === 0 || ((tcp.nowMs - intakes.lookAt) | 0) < 0) return
  lookAtSome(tcp, LOOKS, opened)
  setNextLook(tcp)
}

/** So that every record is looked at once in {@link IDLE_MS}. */
function setNextLook(tcp: Tcp): void {
  const { intakes, nowMs } = tcp
  const wait = Math.max(1, Math.floor(IDLE_MS / Math.max(1, Math.ceil(intakes.inUse / LOOKS))))
  intakes.lookAt = (nowMs + (memoryInUse(tcp) < SHORT ? wait : Math.min(wait, RELIEF_MS))) | 0
}
