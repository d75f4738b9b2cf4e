/** The pool of receive states, and the scan order of those in use. */
import { assert } from '../../../base/errors.ts'
import { ReceiveState, type Tcb } from '../tcb.ts'
import { TcpReassembly } from './reassembly.ts'

/** Maximum pooled records. Extra ones are left to the garbage collector. */
const POOL_MAX = 1_024
/** Number of initial segments acknowledged at once, so as not to delay the peer's slow start (as in Linux). */
export const QUICK_ACKS = 16

/** Tracks records in use, least recently scanned first, and free records. */
export class ReceivePool {
  private free: ReceiveState | null = null
  private freeReassembly: TcpReassembly | null = null
  private freeCount = 0
  private freeReassemblyCount = 0
  private oldest: ReceiveState | null = null
  private newest: ReceiveState | null = null
  inUse = 0
  /** Time of the next scan by `receive-scan.ts`. Valid while any record is in use. */
  scanAt = 0

  take(tcb: Tcb): ReceiveState {
    let rcv = this.free
    if (rcv === null) rcv = new ReceiveState()
    else {
      this.free = rcv.next
      this.freeCount--
    }
    rcv.tcb = tcb
    rcv.quickAcks = QUICK_ACKS
    rcv.isPingPong = false
    rcv.lastBytes = 0
    rcv.firstSeq = tcb.rcvNxt
    rcv.rttMs = -1
    rcv.periodRttMs = -1
    rcv.lastEcho = 0
    rcv.hasEdge = false
    this.link(rcv)
    this.inUse++
    return rcv
  }

  release(rcv: ReceiveState): void {
    assert(rcv.first === null && rcv.unreadMemory === 0, 'a record with data goes back to the pool')
    this.unlink(rcv)
    this.inUse--
    rcv.tcb = null
    rcv.hasFin = false
    rcv.hasDuplicate = false
    rcv.sawCe = false
    rcv.tuning = false
    if (this.freeCount >= POOL_MAX) return
    this.freeCount++
    rcv.next = this.free
    this.free = rcv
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
  next(): ReceiveState | null {
    const rcv = this.oldest
    if (rcv === null) return null
    this.unlink(rcv)
    this.link(rcv)
    return rcv
  }

  private link(rcv: ReceiveState): void {
    rcv.previous = this.newest
    rcv.next = null
    if (this.newest === null) this.oldest = rcv
    else this.newest.next = rcv
    this.newest = rcv
  }

  private unlink(rcv: ReceiveState): void {
    if (rcv.previous === null) this.oldest = rcv.next
    else rcv.previous.next = rcv.next
    if (rcv.next === null) this.newest = rcv.previous
    else rcv.next.previous = rcv.previous
    rcv.next = null
    rcv.previous = null
  }
}
