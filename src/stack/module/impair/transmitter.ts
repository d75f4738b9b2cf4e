/**
 * Computes when a link with a rate or a trace has sent each packet. The times follow from each other and not from
 * timers, so a late timer costs none of the rate.
 */
import type { SharedNumber } from '../../base/shared-number.ts'
import { type ImpairSettings, NO_IMPAIRMENT } from './impair-options.ts'
import { OPPORTUNITY_BYTES } from './rate-trace.ts'

const US_BITS = 8_000_000
/** Index of the shared number of a rate: when the backlog will be sent. */
const SENT_AT = 0
/** Indexes of those of a trace: when it began, and its bytes that are used or missed. */
const TRACE_START = 0
const TRACE_BYTES = 1

export class Transmitter {
  /** Whether the link has a rate or a trace. */
  isLimited = false
  /** Size of the queue in bytes; 0 if it counts packets. */
  queueBytes = 0
  private settings = NO_IMPAIRMENT
  /** All processors of a node send over one link, and so do all members of a segment. */
  private shared: SharedNumber
  private readonly own: SharedNumber
  /** When each of the last `limit` packets leaves the queue; a ring whose oldest is `oldest`. */
  private leavesAt = new Float64Array(0)
  private oldest = 0

  constructor(shared: SharedNumber) {
    this.shared = this.own = shared
  }

  share(medium: SharedNumber | null, now: number): void {
    if (this.shared === (medium ?? this.own)) return
    this.shared = medium ?? this.own
    const { traceData, partition } = this.settings
    if (medium === null || (traceData === null ? partition : medium.value[TRACE_BYTES] === 0))
      this.restart(now)
  }

  private restart(now: number): void {
    const { value } = this.shared
    if (this.settings.traceData === null) value[SENT_AT] = Math.min(value[SENT_AT]!, now)
    else value[TRACE_START] = Math.floor(now)
    value[TRACE_BYTES] = 0
  }

  /** Forgets the backlog, unless the rate or trace stays the same. @returns whether the backlog is kept */
  change(settings: ImpairSettings, now: number): boolean {
    const rate = settings.traceData?.meanRate ?? settings.rate
    const isSame =
      settings.rate === this.settings.rate && settings.traceData?.packed === this.settings.traceData?.packed
    const isKept = isSame && rate > 0 && !settings.partition
    this.settings = settings
    // A trace plays on through a partition, which only empties the queue.
    if (!isKept) this.restart(isSame && settings.traceData !== null ? this.shared.value[TRACE_START]! : now)
    this.isLimited = rate > 0
    this.queueBytes = settings.queueBytes + (settings.queueTime * rate) / US_BITS
    if (isKept && this.leavesAt.length === settings.limit) return true
    this.leavesAt = new Float64Array(this.isLimited ? settings.limit : 0)
    this.oldest = 0
    return isKept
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

  /** Starts the trace anew, and forgets the backlog. */
  rewind(now: number): void {
    this.restart(now)
    this.leavesAt.fill(0)
  }

  /** Adds packets to the backlog. @returns when their last byte is sent */
  send(packets: number, bytes: number, now: number): number {
    if (!this.isLimited) return now
    const { rate, burst, traceData, limit } = this.settings
    const { value } = this.shared
    this.shared.lock()
    if (traceData === null)
      value[SENT_AT] = Math.max(value[SENT_AT]!, now - (burst * US_BITS) / rate) + (bytes * US_BITS) / rate
    else value[TRACE_BYTES] = Math.max(value[TRACE_BYTES]!, this.offeredBefore(now)) + bytes
    const sentAt = Math.max(now, this.sentAt())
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
    if (this.sentAt() <= now) return 0
    if (this.settings.traceData !== null) return value[TRACE_BYTES]! - this.offeredBefore(now)
    return Math.round(((value[SENT_AT]! - now) * this.settings.rate) / US_BITS)
  }

  /** The current rate in bits per second. */
  rateAt(now: number): number {
    return this.settings.traceData?.rateAt(now - this.shared.value[TRACE_START]!) ?? this.settings.rate
  }

  private sentAt(): number {
    const { value } = this.shared
    const { traceData } = this.settings
    if (traceData === null) return value[SENT_AT]!
    const used = Math.ceil(value[TRACE_BYTES]! / OPPORTUNITY_BYTES)
    return value[TRACE_START]! + (used === 0 ? 0 : traceData.timeOf(used - 1))
  }

  private offeredBefore(now: number): number {
    return OPPORTUNITY_BYTES * this.settings.traceData!.countBefore(now - this.shared.value[TRACE_START]!)
  }
}
