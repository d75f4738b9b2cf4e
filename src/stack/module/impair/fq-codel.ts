/**
 * FQ-CoDel (RFC 8290): a queue for each flow, served in turn with new flows first, each under CoDel (RFC 8289). On a
 * fast link, an entry may be a piece of a GSO packet. It is sent whole, but drops and marks apply to single segments.
 */
import { repeatedBytes } from '../impair-packet.ts'
import { type LinkQueue, PacketFifo, type QueueDiscipline, type QueuedPacket } from './discipline.ts'
import { PacketHandle } from './packet-handle.ts'

const FLOWS = 1_024
/**
 * Bytes that a flow may send in its turn. On a link without Ethernet headers, a new flow may therefore send two full
 * packets in its first turn.
 */
const QUANTUM = 1_514
/** Most packets dropped for one search of the longest queue (RFC 8290 §4.1). */
const DROP_BATCH = 64

/** Times are in µs. */
interface CodelOptions {
  readonly target: number
  readonly interval: number
  readonly ecn: boolean
}

type FairQueue = LinkQueue<FqCodel, CodelOptions>

const isHandle = (packet: QueuedPacket): packet is PacketHandle =>
  packet instanceof PacketHandle && packet.countedPackets > 1

const segmentsOf = (packet: QueuedPacket): number => (isHandle(packet) ? packet.countedPackets : 1)

/** The size on the link, with the headers of all segments. */
const wireBytesOf = (packet: QueuedPacket): number =>
  isHandle(packet) ? packet.bytes + repeatedBytes(packet.message, packet.countedPackets) : packet.bytes

/** CoDel's variables have the names of RFC 8289 §5. */
class FlowQueue extends PacketFifo {
  next: FlowQueue | null = null
  isListed = false
  credits = 0
  firstAboveTime = 0
  dropNext = 0
  count = 0
  lastCount = 0
  dropping = false

  /** Removes and returns the oldest segment; null if the queue is empty. */
  shiftSegment(): QueuedPacket | null {
    const { first } = this
    if (first === null || !isHandle(first)) return this.shift()
    const { bytes } = first
    const segment = first.owner!.splitFirst(first)
    this.bytes -= bytes - first.bytes
    return segment ?? this.shift()
  }

  /** The number of segments, counted no further than `max`. */
  segments(max: number): number {
    let count = 0
    for (let packet = this.first; packet !== null && count < max; packet = packet.next)
      count += segmentsOf(packet)
    return Math.min(count, max)
  }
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

class FqCodel {
  private readonly flows = Array.from({ length: FLOWS }, () => new FlowQueue())
  private readonly newFlows = new FlowList()
  private readonly oldFlows = new FlowList()
  private maxPacket = 0
  /** The second result of {@link take}. */
  private okToDrop = false

  enqueue(packet: QueuedPacket): void {
    const flow = this.flows[packet.flowHash & (FLOWS - 1)]!
    this.maxPacket = Math.max(this.maxPacket, Math.ceil(wireBytesOf(packet) / segmentsOf(packet)))
    flow.push(packet)
    if (flow.isListed) return
    flow.credits = QUANTUM
    this.newFlows.push(flow)
  }

  /** Makes room: drops up to half of the longest queue, from its head. */
  shed(queue: FairQueue): void {
    let longest = this.flows[0]!
    for (let i = 1; i < FLOWS; i++)
      if (this.flows[i]!.bytes > longest.bytes || longest.packets === 0) longest = this.flows[i]!
    for (
      let left = Math.max(1, longest.segments(2 * DROP_BATCH) >> 1);
      left > 0 && longest.packets > 0;
      left--
    )
      queue.drop(longest.shiftSegment()!)
  }

  dequeue(queue: FairQueue): QueuedPacket | null {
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
      const packet = this.codel(flow, queue)
      if (packet !== null) {
        flow.credits -= wireBytesOf(packet)
        return packet
      }
      list.shift()
      // An emptied new flow passes through the old ones, or it could starve them.
      if (list === newFlows || flow.packets > 0) oldFlows.push(flow)
    }
  }

  private codel(flow: FlowQueue, queue: FairQueue): QueuedPacket | null {
    const { interval, ecn } = queue.options
    const now = queue.nowUs
    let packet = this.take(flow, queue)
    while (packet !== null && this.mustDrop(flow, now)) {
      if (flow.dropping) flow.count++
      else {
        // Soon after the last dropping state, resume at the rate that controlled the queue then.
        const delta = flow.count - flow.lastCount
        flow.lastCount = flow.count = delta > 1 && now - flow.dropNext < 16 * interval ? delta : 1
        flow.dropNext = now
        flow.dropping = true
      }
      flow.dropNext += interval / Math.sqrt(flow.count)
      if (ecn && queue.mark(packet)) return packet
      queue.drop(packet)
      packet = this.take(flow, queue)
    }
    if (!this.okToDrop) flow.dropping = false
    return packet
  }

  /** The RFC's `dodequeue`. */
  private take(flow: FlowQueue, { nowUs: now, bytes, options }: FairQueue): QueuedPacket | null {
    const packet = flow.first
    if (packet === null || now - packet.arrivedUs < options.target || bytes - packet.bytes <= this.maxPacket)
      flow.firstAboveTime = 0
    else if (flow.firstAboveTime === 0) flow.firstAboveTime = now + options.interval
    this.okToDrop = flow.firstAboveTime !== 0 && now >= flow.firstAboveTime
    return this.mustDrop(flow, now) ? flow.shiftSegment() : flow.shift()
  }

  private mustDrop(flow: FlowQueue, now: number): boolean {
    return this.okToDrop && (!flow.dropping || now >= flow.dropNext)
  }
}

/** The FQ-CoDel queue discipline (RFC 8290). Its options `target` and `interval` are in microseconds. */
export const fqCodel: QueueDiscipline<FqCodel, CodelOptions> = {
  name: 'fq_codel',
  options: { target: 5_000, interval: 100_000, ecn: true },
  init: () => new FqCodel(),
  enqueue: ({ state }, packet) => state.enqueue(packet),
  dequeue: queue => queue.state.dequeue(queue),
  shed: queue => queue.state.shed(queue),
}
