/** FQ-CoDel (RFC 8290): a queue for each flow, served in turn with new flows first, each under CoDel (RFC 8289). */
import type { Counters } from '../../base/counters.ts'
import type { Instant } from '../../base/time.ts'
import { freemsg, type Mblk, messageBytes } from '../../streams/index.ts'
import { flowHash, isEcnCapable, markCongestion } from './flow-fields.ts'
import { ImpairLine } from './impair-line.ts'
import type { ImpairSettings } from './impair-options.ts'

const FLOWS = 1_024
/** Bytes that a flow may send in its turn. */
const QUANTUM = 1_514
/** Most packets dropped for one search of the longest queue (RFC 8290 §4.1). */
const DROP_BATCH = 64

type QueueCounters = Counters<'marked' | 'dropped-codel' | 'dropped-limit' | 'dropped-no-buffers'>

/** The times in its line are those of arrival. CoDel's variables have the names of RFC 8289 §5. */
class FlowQueue extends ImpairLine {
  next: FlowQueue | null = null
  isListed = false
  credits = 0
  firstAboveTime = 0
  dropNext = 0
  count = 0
  lastCount = 0
  dropping = false
}

class FlowList {
  first: FlowQueue | null = null
  private last: FlowQueue | null = null

  push(flow: FlowQueue): void {
    flow.next = null
    flow.isListed = true
    if (this.first === null) this.first = flow
    else this.last!.next = flow
    this.last = flow
  }

  shift(): FlowQueue {
    const flow = this.first!
    this.first = flow.next
    flow.isListed = false
    return flow
  }
}

export class FqCodel {
  packets = 0
  bytes = 0
  private readonly flows: FlowQueue[]
  private readonly newFlows = new FlowList()
  private readonly oldFlows = new FlowList()
  private readonly counters: QueueCounters
  private readonly salt: number
  private maxPacket = 0
  /** The second result of {@link take}. */
  private okToDrop = false

  constructor(holderName: string, counters: QueueCounters, salt: number) {
    const pool = { free: null }
    this.flows = Array.from({ length: FLOWS }, () => new FlowQueue(holderName, pool))
    this.counters = counters
    this.salt = salt
  }

  /** @param mp - consumed; no super-packet */
  enqueue(mp: Mblk, now: Instant): void {
    const flow = this.flows[flowHash(mp, this.salt) & (FLOWS - 1)]!
    const size = messageBytes(mp)
    this.packets++
    this.bytes += size
    this.maxPacket = Math.max(this.maxPacket, size)
    flow.add(mp, now)
    if (flow.isListed) return
    flow.credits = QUANTUM
    this.newFlows.push(flow)
  }

  /** Makes room: drops up to half of the longest queue, from its head. */
  shed(): void {
    let longest = this.flows[0]!
    for (let i = 1; i < FLOWS; i++)
      if (this.flows[i]!.bytes > longest.bytes || longest.packets === 0) longest = this.flows[i]!
    for (let left = Math.min(DROP_BATCH, Math.max(1, longest.packets >> 1)); left > 0; left--) {
      this.counters['dropped-limit']++
      freemsg(this.shift(longest))
    }
  }

  /** @returns an owned packet, or null if none is left */
  dequeue(now: number, settings: ImpairSettings): Mblk | null {
    const { newFlows, oldFlows } = this
    for (;;) {
      const list = newFlows.first === null ? oldFlows : newFlows
      const flow = list.first
      if (flow === null) return null
      if (flow.credits <= 0) {
        flow.credits += QUANTUM
        oldFlows.push(list.shift())
        continue
      }
      const mp = this.codel(flow, now, settings)
      if (mp !== null) {
        flow.credits -= messageBytes(mp)
        return mp
      }
      list.shift()
      // An emptied new flow passes through the old ones, or it could starve them.
      if (list === newFlows || flow.packets > 0) oldFlows.push(flow)
    }
  }

  /** Empties all queues. @param each - gets each packet, owned */
  drain(each: (mp: Mblk) => void): void {
    for (const flow of this.flows) while (flow.packets > 0) each(this.shift(flow))
  }

  private codel(flow: FlowQueue, now: number, settings: ImpairSettings): Mblk | null {
    const { interval, ecn } = settings
    let mp = this.take(flow, now, settings)
    while (mp !== null && this.okToDrop && (!flow.dropping || now >= flow.dropNext)) {
      if (flow.dropping) flow.count++
      else {
        // Soon after the last dropping state, resume at the rate that controlled the queue then.
        const delta = flow.count - flow.lastCount
        flow.lastCount = flow.count = delta > 1 && now - flow.dropNext < 16 * interval ? delta : 1
        flow.dropNext = now
        flow.dropping = true
      }
      flow.dropNext += interval / Math.sqrt(flow.count)
      if (ecn && isEcnCapable(mp)) {
        const marked = markCongestion(mp)
        this.counters[marked === null ? 'dropped-no-buffers' : 'marked']++
        return marked
      }
      this.counters['dropped-codel']++
      freemsg(mp)
      mp = this.take(flow, now, settings)
    }
    if (!this.okToDrop) flow.dropping = false
    return mp
  }

  /** The RFC's `dodequeue`. */
  private take(flow: FlowQueue, now: number, { target, interval }: ImpairSettings): Mblk | null {
    const sojourn = now - (flow.firstDue ?? now)
    const mp = flow.packets === 0 ? null : this.shift(flow)
    if (sojourn < target || this.bytes <= this.maxPacket) flow.firstAboveTime = 0
    else if (flow.firstAboveTime === 0) flow.firstAboveTime = now + interval
    this.okToDrop = flow.firstAboveTime !== 0 && now >= flow.firstAboveTime
    return mp
  }

  private shift(flow: FlowQueue): Mblk {
    const mp = flow.shift()
    this.packets--
    this.bytes -= messageBytes(mp)
    return mp
  }
}
