/**
 * Computes when a link with a rate or a trace has sent each packet. The times follow from each other and not from
 * timers, so a late timer costs none of the rate.
 */
import type { SharedNumber } from '../../base/shared-number.ts'
import { type ImpairSettings, NO_IMPAIRMENT } from './impair-options.ts'
import { OPPORTUNITY_BYTES } from './rate-trace.ts'

const US_BITS = 8_000_000
/** Indexes of the shared numbers: when the backlog will be sent, and the bytes of the trace that are used or missed. */
const SENT_AT = 0
const TRACE_BYTES = 1

export class Transmitter {
  /** Whether the link has a rate or a trace. */
  isLimited = false
  /** Size of the queue in bytes; 0 if it counts packets. */
  queueBytes = 0
  private settings = NO_IMPAIRMENT
  /** All processors of a node send over one link. */
  private readonly shared: SharedNumber
  private traceStart = 0
  /** When each of the last `limit` packets leaves the queue; a ring whose oldest is `oldest`. */
  private leavesAt = new Float64Array(0)
  private oldest = 0

  constructor(shared: SharedNumber) {
    this.shared = shared
  }

  /** Forgets the backlog. A trace that stays the same plays on. */
  change(settings: ImpairSettings, now: number): void {
    const { value } = this.shared
    const rate = settings.traceData?.meanRate ?? settings.rate
    if (settings.traceData?.packed !== this.settings.traceData?.packed) this.traceStart = Math.floor(now)
    value[SENT_AT] = Math.min(value[SENT_AT]!, now)
    value[TRACE_BYTES] = 0
    this.settings = settings
    this.isLimited = rate > 0
    this.queueBytes = settings.queueBytes + (settings.queueTime * rate) / US_BITS
    this.leavesAt = new Float64Array(this.isLimited ? settings.limit : 0)
    this.oldest = 0
  }

  /** Whether a drop-tail queue has room. A single packet always fits an empty one. */
  hasRoom(packets: number, bytes: number, now: number): boolean {
    if (!this.isLimited) return true
    const { limit } = this.settings
    if (this.queueBytes === 0)
      return packets <= limit && this.leavesAt[(this.oldest + packets - 1) % limit]! <= now
    const backlog = this.backlog(now)
    return backlog + bytes <= this.queueBytes || (backlog === 0 && packets === 1)
  }

  /** Adds packets to the backlog. @returns when their last byte is sent */
  send(packets: number, bytes: number, now: number): number {
    if (!this.isLimited) return now
    const { rate, burst, traceData, limit } = this.settings
    const { value } = this.shared
    this.shared.lock()
    if (traceData === null)
      value[SENT_AT] = Math.max(value[SENT_AT]!, now - (burst * US_BITS) / rate) + (bytes * US_BITS) / rate
    else {
      value[TRACE_BYTES] = Math.max(value[TRACE_BYTES]!, this.offeredBefore(now)) + bytes
      value[SENT_AT] =
        this.traceStart + traceData.timeOf(Math.ceil(value[TRACE_BYTES] / OPPORTUNITY_BYTES) - 1)
    }
    const sentAt = Math.max(now, value[SENT_AT])
    this.shared.unlock()
    for (let i = 0; i < packets; i++) {
      this.leavesAt[this.oldest] = sentAt
      this.oldest = (this.oldest + 1) % limit
    }
    return sentAt
  }

  /** Bytes that are still to be sent. */
  backlog(now: number): number {
    const { value } = this.shared
    if (value[SENT_AT]! <= now) return 0
    if (this.settings.traceData !== null) return value[TRACE_BYTES]! - this.offeredBefore(now)
    return Math.round(((value[SENT_AT]! - now) * this.settings.rate) / US_BITS)
  }

  /** The current rate in bits per second. */
  rateAt(now: number): number {
    return this.settings.traceData?.rateAt(now - this.traceStart) ?? this.settings.rate
  }

  private offeredBefore(now: number): number {
    return OPPORTUNITY_BYTES * this.settings.traceData!.countBefore(now - this.traceStart)
  }
}
