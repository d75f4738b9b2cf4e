/**
 * Computes when a link with a rate or a trace has sent a packet. The times follow from each other and not from timers,
 * so a late timer costs none of the rate.
 */
import type { SharedNumber } from '../../base/shared-number.ts'
import { type ImpairSettings, NO_IMPAIRMENT } from './impair-options.ts'
import { OPPORTUNITY_BYTES } from './rate-trace.ts'

/** Divides a rate in bit/s into bytes per µs. */
export const US_BITS = 8_000_000
/** Index of the shared number of a rate: when the last packet will be sent. */
const SENT_AT = 0
/** Indexes of those of a trace: when it began, and its bytes that are used or missed. */
const TRACE_START = 0
const TRACE_BYTES = 1

export class Transmitter {
  private settings = NO_IMPAIRMENT
  /** All processors of a node send over one link, and so do all members of a segment. */
  private shared: SharedNumber
  private readonly own: SharedNumber
  /** The medium, its two numbers and the size in bytes of this transmitter's last packet. */
  private lastMedium: SharedNumber
  private readonly last = new Float64Array(2)
  private lastBytes = 0

  constructor(shared: SharedNumber) {
    this.shared = this.own = this.lastMedium = shared
  }

  /** False if the last packet was sent on another medium, so that the present one has no time reserved for it. */
  get isOnLastMedium(): boolean {
    return this.lastMedium === this.shared
  }

  /** The state goes along, so that a new medium neither restarts a trace nor grants another burst. */
  share(medium: SharedNumber | null, now: number): void {
    const { value } = this.shared
    if (this.shared === (medium ?? this.own)) return
    this.shared = medium ?? this.own
    if (medium === null) this.own.value.set(value)
    else if (medium.value[0] === 0 && medium.value[1] === 0) medium.value[0] = Math.min(value[0]!, now)
  }

  /** @returns true if the rate or the trace is another one, so that the last packet needs a new time */
  change(settings: ImpairSettings, now: number): boolean {
    const { rate, burst, traceData } = this.settings
    const { value } = this.shared
    this.settings = settings
    if (settings.rate === rate && settings.traceData?.packed === traceData?.packed) return false
    // The unused part of a burst is kept in bytes.
    const saved = Math.min(burst, (Math.max(0, now - value[SENT_AT]!) * rate) / US_BITS)
    const credit = rate === 0 && traceData === null ? settings.burst : saved
    if (settings.rate > 0) value[SENT_AT] = now - (credit * US_BITS) / settings.rate
    else value[TRACE_START] = Math.floor(now)
    value[TRACE_BYTES] = 0
    return true
  }

  /** Starts the trace anew. */
  rewind(now: number): void {
    this.shared.value[TRACE_START] = Math.floor(now)
    this.shared.value[TRACE_BYTES] = 0
  }

  /** Gives back the time of the last packet, which is no longer sent, unless another packet follows it. */
  abort(now: number): void {
    const { value } = this.shared
    if (value[0] !== this.last[0] || value[1] !== this.last[1]) return
    const { rate, traceData } = this.settings
    if (traceData !== null) value[TRACE_BYTES]! -= this.unsent(now)
    else if (rate > 0) value[SENT_AT]! -= (this.unsent(now) * US_BITS) / rate
  }

  /** Reserves the link for a packet, from `start` or as soon as it is free. @returns when the last byte is sent */
  send(bytes: number, start: number): number {
    const { rate, burst, traceData } = this.settings
    if (rate === 0 && traceData === null) return start
    const { shared, last } = this
    const { value } = shared
    shared.lock()
    if (traceData === null)
      value[SENT_AT] = Math.max(value[SENT_AT]!, start - (burst * US_BITS) / rate) + (bytes * US_BITS) / rate
    else value[TRACE_BYTES] = Math.max(value[TRACE_BYTES]!, this.offeredBefore(value, start)) + bytes
    last[0] = value[0]!
    last[1] = value[1]!
    shared.unlock()
    this.lastMedium = shared
    this.lastBytes = bytes
    if (traceData === null) return Math.max(start, last[SENT_AT]!)
    const opportunity = Math.max(0, Math.ceil(last[TRACE_BYTES]! / OPPORTUNITY_BYTES) - 1)
    return Math.max(start, last[TRACE_START]! + traceData.timeOf(opportunity))
  }

  /** Bytes of the last packet that are still to be sent. Call it only while that packet is being sent. */
  unsent(now: number): number {
    const { last, settings } = this
    const bytes =
      settings.traceData === null
        ? ((last[SENT_AT]! - now) * settings.rate) / US_BITS
        : last[TRACE_BYTES]! - this.offeredBefore(last, now)
    return Math.max(0, Math.min(this.lastBytes, bytes))
  }

  /** The current rate in bits per second. */
  rateAt(now: number): number {
    return this.settings.traceData?.rateAt(now - this.shared.value[TRACE_START]!) ?? this.settings.rate
  }

  private offeredBefore(numbers: Float64Array, now: number): number {
    return OPPORTUNITY_BYTES * this.settings.traceData!.countBefore(now - numbers[TRACE_START]!)
  }
}
