/** Samples the connection of a long flow, so that the lab can report what limited it. */

import type { BufferMax, BulkConnection } from '../services/iperf/bulk.ts'
import type { FlowAlarm, FlowClock } from './context.ts'
import type { FlowSample, SentFlow } from './orders.ts'
import { ThinnedSeries } from './thinned-series.ts'

/** The first gap between samples, in µs. It is no round number, so that it keeps step with no round trip. */
const FIRST_GAP_US = 9_700
/** Longest time between two readings, in µs. A stack's totals are right only if less than 4 GiB pass in it. */
const READING_GAP_US_MAX = 500_000
/** Fewest samples that explain a flow, and most that are kept. */
const [SAMPLES_MIN, SAMPLES_MAX] = [5, 48]

export class SenderSamples {
  private readonly series = new ThinnedSeries<FlowSample>(FIRST_GAP_US, SAMPLES_MAX)
  private readonly alarm: FlowAlarm
  private readonly buffer: BufferMax | null

  /** @param fromUs - the time of the first sample */
  constructor(connection: BulkConnection, clock: FlowClock, fromUs: number) {
    let dueUs = fromUs
    this.buffer = connection.bufferMax?.('send') ?? null
    this.alarm = clock.alarm(() => {
      const [us, sample] = [clock.nowUs(), connection.sample?.()]
      if (!sample) return
      if (us >= dueUs) {
        this.series.add({ ...sample, us })
        dueUs = us + this.series.gapUs
      }
      this.alarm.set(Math.min(dueUs, us + READING_GAP_US_MAX))
    })
    this.alarm.set(fromUs)
  }

  end(): SentFlow['sampled'] {
    this.alarm.cancel()
    const { buffer, series } = this
    const samples = series.readings
    return buffer === null || samples.length < SAMPLES_MIN ? undefined : { samples, buffer }
  }
}
