/** The pool of intake records, and the scan order of those in use. */
import { assert } from '../../../base/errors.ts'
import { Intake, type Tcb } from '../tcb.ts'
import { TcpReassembly } from './reassembly.ts'

/** Maximum pooled records. Extra ones are left to the garbage collector. */
const POOL_MAX = 1_024
/** Number of initial segments acknowledged at once, so as not to delay the peer's slow start (as in Linux). */
export const QUICK_ACKS = 16

/** Tracks records in use, least recently scanned first, and free records. */
export class IntakePool {
  private free: Intake | null = null
  private freeReassembly: TcpReassembly | null = null
  private freeCount = 0
  private freeReassemblyCount = 0
  private oldest: Intake | null = null
  private newest: Intake | null = null
  inUse = 0
  /** Time of the next scan by `intake-turns.ts`. Valid while any record is in use. */
  scanAt = 0

  take(tcb: Tcb): Intake {
    let intake = this.free
    if (intake === null) intake = new Intake()
    else {
      this.free = intake.next
      this.freeCount--
    }
    intake.tcb = tcb
    intake.quickAcks = QUICK_ACKS
    intake.answers = false
    intake.lastBytes = 0
    intake.firstSeq = tcb.rcvNxt
    intake.rttMs = -1
    intake.periodRttMs = -1
    intake.lastEcho = 0
    intake.hasEdge = false
    this.link(intake)
    this.inUse++
    return intake
  }

  release(intake: Intake): void {
    assert(intake.first === null && intake.above === 0, 'a record with data goes back to the pool')
    this.unlink(intake)
    this.inUse--
    intake.tcb = null
    intake.hasFin = false
    intake.hasDuplicate = false
    intake.sawCe = false
    intake.tuning = false
    if (this.freeCount >= POOL_MAX) return
    this.freeCount++
    intake.next = this.free
    this.free = intake
  }

  takeReassembly(): TcpReassembly {
    const reassembly = this.freeReassembly
    if (reassembly === null) return new TcpReassembly()
    this.freeReassembly = reassembly.next
    this.freeReassemblyCount--
    reassembly.next = null
    return reassembly
  }

  /** @param reassembly - must be empty */
  releaseReassembly(reassembly: TcpReassembly): void {
    if (this.freeReassemblyCount >= POOL_MAX / 16) return
    this.freeReassemblyCount++
    reassembly.next = this.freeReassembly
    this.freeReassembly = reassembly
  }

  /** Returns the least recently scanned record and moves it to the end of the list. */
  next(): Intake | null {
    const intake = this.oldest
    if (intake === null) return null
    this.unlink(intake)
    this.link(intake)
    return intake
  }

  private link(intake: Intake): void {
    intake.previous = this.newest
    intake.next = null
    if (this.newest === null) this.oldest = intake
    else this.newest.next = intake
    this.newest = intake
  }

  private unlink(intake: Intake): void {
    if (intake.previous === null) this.oldest = intake.next
    else intake.previous.next = intake.next
    if (intake.next === null) this.newest = intake.previous
    else intake.next.previous = intake.previous
    intake.next = null
    intake.previous = null
  }
}
