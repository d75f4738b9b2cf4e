/** Reports the lateness of one direction of a link to the stack's verdict, and its traffic to the stack's `Pace`. */
import type { VerdictProbe } from '../../streams/health/deviations.ts'
import type { Pace, PacedLink } from '../../streams/health/pace.ts'
import type { BorrowedMblk } from '../../streams/mblk/mblk.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { isTcpPacket } from './flow-fields.ts'
import { type ImpairSettings, isPassThrough } from './impair-options.ts'
import { type LateEpisode, Lateness } from './lateness.ts'

/** The protocol of one in this many packets is read. */
const SAMPLE_PACKETS = 64

const formatUs = (us: number): string =>
  us >= 1e6 ? `${(us / 1e6).toFixed(1)} s` : `${(us / 1e3).toFixed(us < 1e4 ? 1 : 0)} ms`

export class LinkTiming implements PacedLink {
  readonly place: string
  readonly lateness: Lateness
  rate = 0
  packets = 0
  bytes = 0
  tcpSamples = 0
  private sampleAt = 0
  /** True once the direction has had an impairment. Others are not listed until they carry a measured packet. */
  private isImpaired = false
  private delayUs = 0
  /** All packets that were reported as late. */
  private readonly late = { packets: 0, sumUs: 0, maxUs: 0, meantSumUs: 0 }
  private readonly runtime: Runtime
  private readonly pace: Pace

  constructor(runtime: Runtime, pace: Pace, place: string, settings: ImpairSettings) {
    this.runtime = runtime
    this.pace = pace
    this.place = place
    this.lateness = new Lateness({
      excuses: (from, to) => pace.excuses(from, to),
      onLate: episode => this.report(episode),
    })
    this.change(settings)
    pace.links.add(this)
    runtime.deviations.probes.add(this.probe)
  }

  change(settings: ImpairSettings): void {
    this.rate = settings.traceData?.meanRate ?? settings.rate
    this.delayUs = settings.delay
    this.isImpaired ||= !isPassThrough(settings)
  }

  /** @param mp - borrowed. @param queuedBytes - in front of the rate, before this message */
  enter(mp: BorrowedMblk, packets: number, bytes: number, queuedBytes: number, now: number): void {
    this.packets += packets
    this.bytes += bytes
    if (this.rate > 0 && this.packets >= this.sampleAt) {
      this.sampleAt = this.packets + SAMPLE_PACKETS
      if (isTcpPacket(mp)) this.tcpSamples++
    }
    const rateUs = this.rate === 0 ? 0 : Math.round(((queuedBytes + bytes) * 8e6) / this.rate)
    this.lateness.enter(packets, this.pace.inputWaitUs, this.delayUs + rateUs, now)
  }

  close(): void {
    const { deviations } = this.runtime
    this.lateness.endPeriod()
    deviations.keepLateness(this.probe().lateness ?? [])
    deviations.probes.delete(this.probe)
    this.pace.links.delete(this)
  }

  private readonly probe: VerdictProbe = () => {
    const measured = this.lateness.read(this.runtime.clock.now())
    return this.isImpaired || this.packets > 0 ? { lateness: [{ place: this.place, ...measured }] } : {}
  }

  private report({ packets, meanUs, maxUs, intendedUs, at }: LateEpisode): void {
    const { deviations, clock, wallMs } = this.runtime
    const { late } = this
    late.packets += packets
    late.sumUs += packets * meanUs
    late.meantSumUs += packets * intendedUs
    late.maxUs = Math.max(late.maxUs, maxUs)
    const [mean, meant] = [formatUs(late.sumUs / late.packets), formatUs(late.meantSumUs / late.packets)]
    const size = `${mean} on average and up to ${formatUs(late.maxUs)}, where delay and queue should take ${meant}`
    deviations.note({
      kind: 'late',
      place: this.place,
      count: packets,
      unit: 'packet',
      text: `late, because this machine did not keep up: by ${size}`,
      remedy: 'stop other work on the machine, send fewer packets, or simulate the lab in virtual time',
      lastMs: Math.round(wallMs() - Math.max(0, clock.now() - at) / 1_000),
    })
  }
}
