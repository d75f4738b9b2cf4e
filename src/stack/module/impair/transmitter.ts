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
  /** The two numbers at the end of this transmitter's last packet, and the size of that packet in bytes. */
  private readonly last = new Float64Array(2)
  private lastBytes = 0
  /** The start of a reservation, and then its end. V8 would allocate a fraction as an argument or a result. */
  private time = 0

  constructor(shared: SharedNumber) {
    this.shared = this.own = shared
  }

  /**
   * @param segment - the medium of a segment; null for none
   * @returns true if the rate, the trace or the medium is another one, so that the last packet needs a new time
   */
  change(settings: ImpairSettings, segment: SharedNumber | null, now: number): boolean {
    const { rate, burst, traceData } = this.settings
    const before = this.shared.value
    const isSameRate = settings.rate === rate && settings.traceData?.packed === traceData?.packed
    this.settings = settings
    this.shared = segment ?? this.own
    const { value } = this.shared
    if (value === before && isSameRate) return false
    // The first member that joins a medium sets it up.
    if (value !== before && segment !== null && (value[0] !== 0 || value[1] !== 0)) return true
    // The unused part of a burst is kept in bytes.
    const saved = Math.min(burst, (Math.max(0, now - before[SENT_AT]!) * rate) / US_BITS)
    const credit = rate === 0 && traceData === null ? settings.burst : saved
    if (settings.rate > 0) value[SENT_AT] = now - (credit * US_BITS) / settings.rate
    else value[TRACE_START] = isSameRate ? before[TRACE_START]! : Math.floor(now)
    value[TRACE_BYTES] = 0
    return true
  }

  /** The same object for all transmitters that share a rate. */
  get medium(): object {
    return this.shared
  }

  get traceStart(): number {
    return this.shared.value[TRACE_START]!
  }

  /** Starts the trace anew. */
  rewind(now: number): void {
    this.shared.value[TRACE_START] = Math.floor(now)
    this.shared.value[TRACE_BYTES] = 0
  }

  /** Gives back the time of the last packet, which is no longer sent, unless another packet follows it. */
  abort(now: number): void {
    const { value } = this.shared
    const { rate, traceData } = this.settings
    const used = traceData === null ? SENT_AT : TRACE_BYTES
    if (value[used] !== this.last[used] || (traceData === null && rate === 0)) return
    value[used]! -= this.unsent(now) * (traceData === null ? US_BITS / rate : 1)
  }

  /** Reserves the link for a packet, from `start` or as soon as it is free. @returns when the last byte is sent */
  send(bytes: number, start: number): number {
    this.lastBytes = bytes
    this.time = start
    this.reserve(bytes, true)
    return this.time
  }

  /**
   * Gives the last packet a new time. It keeps its place among the packets of the others on the medium.
   * @param bytes - the result of {@link remainingBytes} before the rate or the medium changed
   */
  resend(bytes: number, now: number): number {
    this.time = now
    this.reserve(bytes, false)
    return this.time
  }

  private reserve(bytes: number, appends: boolean): void {
    const { rate, burst, traceData } = this.settings
    if (rate === 0 && traceData === null) return
    const { shared, last, time: start } = this
    const { value } = shared
    const used = traceData === null ? SENT_AT : TRACE_BYTES
    shared.lock()
    const saved = appends ? burst : 0
    const first = traceData === null ? start - (saved * US_BITS) / rate : this.offeredBefore(value, start)
    const size = traceData === null ? (bytes * US_BITS) / rate : bytes
    last[TRACE_START] = value[TRACE_START]!
    last[used] = (appends ? Math.max(value[used]!, first) : first) + size
    value[used] = Math.max(value[used]!, last[used]!)
    shared.unlock()
    if (traceData === null) this.time = Math.max(start, last[SENT_AT]!)
    else {
      const opportunity = Math.max(0, Math.ceil(last[TRACE_BYTES]! / OPPORTUNITY_BYTES) - 1)
      this.time = Math.max(start, last[TRACE_START]! + traceData.timeOf(opportunity))
    }
  }

  /** Bytes that the medium sends from now until the end of the last packet. */
  remainingBytes(now: number): number {
    return this.bytesUntil(this.last, now)
  }

  /** Bytes for which the medium is reserved, also by others. */
  backlog(now: number): number {
    return this.bytesUntil(this.shared.value, now)
  }

  private bytesUntil(end: Float64Array, now: number): number {
    const { rate, traceData } = this.settings
    if (traceData === null) return Math.max(0, ((end[SENT_AT]! - now) * rate) / US_BITS)
    // The opportunities of this very moment are used already.
    return Math.max(0, end[TRACE_BYTES]! - this.offeredBefore(end, Math.floor(now) + 1))
  }

  /** Bytes of the last packet that are still to be sent. */
  unsent(now: number): number {
    return Math.min(this.lastBytes, this.remainingBytes(now))
  }

  /** The current rate in bits per second. */
  rateAt(now: number): number {
    return this.settings.traceData?.rateAt(now - this.shared.value[TRACE_START]!) ?? this.settings.rate
  }

  private offeredBefore(numbers: Float64Array, now: number): number {
    return OPPORTUNITY_BYTES * this.settings.traceData!.countBefore(now - numbers[TRACE_START]!)
  }
}
