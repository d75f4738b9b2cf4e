/** Counts the packets of each TCP flow at a queue, so that the timeline has the way that a flow really takes. */
import type { Instant } from '../../stack/base/time.ts'
import { tcpPortsOf } from '../../stack/module/impair/flow-fields.ts'
import type { ImpairSide, QueueObserver } from '../../stack/module/impair/impair-side.ts'
import { packetsIn } from '../../stack/module/impair-packet.ts'
import type { BorrowedMblk } from '../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../stack/streams/mblk/message.ts'
import { OTHER_TRAFFIC } from './entries.ts'

/**
 * Most flows that are counted at one queue. Further ones count as other traffic. Their path, like that of flows inside
 * a tunnel, is inferred from the topology and the round-trip time.
 */
export const TALLIED_MAX = 32
/** Time without a packet after which a flow gives up its place, in µs. */
const IDLE_US = 2_000_000
/** Time without a reading after which counting ends, in µs. */
const UNREAD_US = 5_000_000

interface FlowTotals {
  bytes: number
  dropped: number
  lastUs: number
}

class FlowTally implements QueueObserver {
  private readonly side: ImpairSide
  private readonly flows = new Map<number, FlowTotals>()
  private readUs = 0

  constructor(side: ImpairSide) {
    this.side = side
  }

  arrive(mp: BorrowedMblk, now: Instant): void {
    if (now - this.readUs > UNREAD_US) this.side.observer = null
    const ports = tcpPortsOf(mp)
    const flow = this.flows.get(ports) ?? this.add(this.flows.size < TALLIED_MAX ? ports : OTHER_TRAFFIC)
    flow.bytes += messageBytes(mp)
    flow.lastUs = now
  }

  drop(mp: BorrowedMblk): void {
    const flow = this.flows.get(tcpPortsOf(mp)) ?? this.flows.get(OTHER_TRAFFIC)
    if (flow !== undefined) flow.dropped += packetsIn(mp)
  }

  read(now: Instant): number[] {
    this.readUs = now
    const totals: number[] = []
    for (const [ports, { bytes, dropped, lastUs }] of this.flows) {
      totals.push(ports >>> 0, bytes, dropped)
      if (now - lastUs > IDLE_US) this.flows.delete(ports)
    }
    return totals
  }

  private add(ports: number): FlowTotals {
    if (!this.flows.has(ports)) this.flows.set(ports, { bytes: 0, dropped: 0, lastUs: 0 })
    return this.flows.get(ports)!
  }
}

/** Reads the `flows` of a queue's entry. The first reading starts the counting, so an unwatched link pays nothing. */
export function flowsAt(side: ImpairSide, now: Instant): number[] {
  const tally = side.observer instanceof FlowTally ? side.observer : new FlowTally(side)
  side.observer = tally
  return tally.read(now)
}
