/**
 * Measures one direction of a link from a given moment on: its use, drops, marks and queueing delay. It counts only
 * while the link has a rate or a trace. It has no timer and changes nothing, so a simulation runs the same with it.
 */
import { type ImpairSettings, NO_IMPAIRMENT } from './impair-options.ts'
import { OPPORTUNITY_BYTES } from './rate-trace.ts'
import { US_BITS } from './transmitter.ts'
import { WaitCounts, type WaitHistogram } from './wait-counts.ts'

export interface UseReading {
  /** The time in which the link had a rate, and the bytes that it could have sent in it. */
  readonly us: number
  readonly capacityBytes: number
  /** The present rate in bit/s, or the mean of the present trace; 0 for none. */
  readonly rate: number
  readonly bytes: number
  readonly packets: number
  readonly drops: number
  readonly losses: number
  readonly marks: number
  readonly waits: WaitHistogram
}

export class UseMeter {
  /** Set when the sender ends. Its link keeps its rate then, and is idle. */
  outlivesSender = false
  private readonly fromUs: number
  private settings = NO_IMPAIRMENT
  private isLimited = false
  private traceStartUs = 0
  /** The moment up to which `us` and `capacityBytes` are summed. */
  private summedUs: number
  private us = 0
  private capacityBytes = 0
  private bytes = 0
  private packets = 0
  private readonly counts = { drops: 0, losses: 0, marks: 0 }
  private readonly waits = new WaitCounts()

  constructor(fromUs: number) {
    this.fromUs = this.summedUs = fromUs
  }

  /** Call it when the rate, the trace or its start has changed. */
  change(settings: ImpairSettings, traceStartUs: number, now: number): void {
    this.sumUntil(now)
    this.settings = settings
    this.isLimited = settings.rate > 0 || settings.traceData !== null
    this.traceStartUs = traceStartUs
  }

  /** Call it when the link's `impair` goes. */
  close(now: number): void {
    if (!this.outlivesSender) this.change(NO_IMPAIRMENT, 0, now)
    this.outlivesSender = false
  }

  count(counter: 'drops' | 'losses' | 'marks', packets: number, at: number): void {
    if (this.isLimited && at >= this.fromUs) this.counts[counter] += packets
  }

  /** Counts a message that the link has sent. The times are those of its first packet. */
  sent(packets: number, bytes: number, queuedUs: number, startUs: number, endUs: number): void {
    if (endUs < this.fromUs) return
    this.packets += packets
    this.bytes += this.bytesWithin(bytes, startUs, endUs)
    // A link that loses its rate passes its queue on at once.
    const waitUs = (this.isLimited ? startUs : Math.min(startUs, this.summedUs)) - queuedUs
    const eachUs = this.isLimited ? endUs - startUs : 0
    for (let i = 0; i < packets; i++) this.waits.add(waitUs + i * eachUs)
  }

  /** @param partialBytes - the part of the present packet that is sent, from `startUs` on */
  read(now: number, partialBytes = 0, startUs = now): UseReading {
    this.sumUntil(now)
    const { us, capacityBytes, packets, settings } = this
    const bytes = this.bytes + (now > this.fromUs ? this.bytesWithin(partialBytes, startUs, now) : 0)
    const rate = settings.traceData?.meanRate ?? settings.rate
    return { us, capacityBytes, rate, bytes, packets, ...this.counts, waits: this.waits.read() }
  }

  private bytesWithin(bytes: number, startUs: number, endUs: number): number {
    if (!this.isLimited) return 0
    return startUs >= this.fromUs ? bytes : (bytes * (endUs - this.fromUs)) / (endUs - startUs)
  }

  private sumUntil(now: number): void {
    const { summedUs, traceStartUs } = this
    const { rate, traceData } = this.settings
    if (now <= summedUs) return
    this.summedUs = now
    if (!this.isLimited) return
    this.us += now - summedUs
    this.capacityBytes +=
      traceData === null
        ? ((now - summedUs) * rate) / US_BITS
        : OPPORTUNITY_BYTES *
          (traceData.countBefore(now - traceStartUs) - traceData.countBefore(summedUs - traceStartUs))
  }
}
