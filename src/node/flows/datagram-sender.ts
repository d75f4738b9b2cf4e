/** One flow of datagrams, each sent at its own time. */

import { Prng, seedOf } from '../../stack/base/prng.ts'
import type { DatagramFlow } from '../services/iperf/bulk.ts'
import { writeDatagramHeader } from './headers.ts'
import { FLOW_DATAGRAM_BYTES_MIN } from './orders.ts'
import { exponential } from './schedule.ts'
import { FlowSender, type SenderCounts } from './sender.ts'
import { fromSourcePort } from './source-ports.ts'

/** Wait after the socket had no room, in µs. A lack of memory is not followed by `onWritable`. */
const RETRY_US = 1_000
/** Most datagrams that a late sender sends before it lets the rest of the node run. */
const BURST_MAX = 1_024
/** A datagram is late after its flow's mean gap, but not within this time, which a link may be late too; in µs. */
const ON_TIME_US = 1_000

export class DatagramSender extends FlowSender {
  private socket: DatagramFlow | null = null
  private readonly head = new Uint8Array(FLOW_DATAGRAM_BYTES_MIN)
  private readonly view = new DataView(this.head.buffer)
  private readonly random = new Prng(seedOf(this.order.schedule.seed, `datagrams ${this.flow.id}`))
  private readonly gapUs = (8e6 * this.order.settings.datagramBytes) / this.order.settings.bitsPerSecond
  /** The times of the first and the next datagram, since the workload's beginning. */
  private readonly firstUs = this.flow.startUs + this.phase() * this.gapUs
  private dueUs = this.firstUs
  private number = 0
  /** Datagrams sent after the warm-up. */
  private counted = 0

  /** Flows that start together take turns within one gap. In step, their datagrams would form bursts. */
  private phase(): number {
    const { gapUs, count } = this.order.schedule
    return gapUs === 0 && !this.order.settings.isPoisson ? this.flow.id / count! : 0
  }

  protected open(address: string): void {
    const { port, settings } = this.order
    this.socket = fromSourcePort(this.order, this.flow.id, localPort =>
      this.context.network.openDatagrams(address, port, settings.dscp << 2, localPort),
    )
    this.socket.onWritable = () => this.send()
    this.socket.onError = error => this.end(false, error.message)
    if (settings.isPoisson) this.dueUs += exponential(this.random, this.gapUs)
  }

  protected sendDue(): void {
    const { beginUs, settings, schedule } = this.order
    const { clock } = this.context
    for (let burst = 0; Math.round(this.dueUs) < schedule.forUs!; burst++) {
      const nowUs = clock.nowUs()
      const dueUs = beginUs + Math.round(this.dueUs)
      if (dueUs > nowUs || burst === BURST_MAX) return this.pacer.set(Math.max(dueUs, nowUs + 1))
      this.lateUs = Math.max(this.lateUs, nowUs - dueUs)
      // A sender that cannot keep up still ends with its time.
      if (nowUs >= beginUs + schedule.forUs! + RETRY_US) break
      writeDatagramHeader(
        this.view,
        this.flow.id,
        this.number,
        Math.min(nowUs, beginUs + schedule.forUs! - 1),
      )
      if (!this.socket!.send(this.head, settings.datagramBytes)) return this.pacer.set(nowUs + RETRY_US)
      if (this.isFinished) return
      if (this.number++ === 0) this.startUs = nowUs
      if (nowUs >= beginUs + settings.warmupUs) {
        this.counted++
        if (nowUs - dueUs > Math.max(ON_TIME_US, this.gapUs)) this.lateDatagrams++
      }
      this.dueUs = settings.isPoisson
        ? this.dueUs + exponential(this.random, this.gapUs)
        : this.firstUs + this.number * this.gapUs
    }
    // The socket stays until the end, to learn of a port that refuses the last datagrams.
    if (clock.nowUs() < beginUs + schedule.forUs!) this.pacer.set(beginUs + schedule.forUs!)
    else this.end(true)
  }

  protected release(): SenderCounts {
    this.socket?.close()
    const bytes = this.counted * this.order.settings.datagramBytes
    return { bytes, datagrams: this.counted, retransmits: null, isCapped: false, failed: null }
  }
}
