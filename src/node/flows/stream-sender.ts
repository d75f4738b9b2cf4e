/**
 * One flow over TCP or a user's transport. With a size, it ends when the sink closes the connection: the sink then has
 * the TIME-WAIT, and the source does not run out of ports. Without one, it is aborted at the end of its time.
 */

import type { BulkConnection } from '../services/iperf/bulk.ts'
import { ARRIVAL_US_MAX, connectionSettings, endAfterHandshake, type FlowAlarm, nameFlow } from './context.ts'
import { STREAM_HEADER_BYTES, writeStreamHeader } from './headers.ts'
import { LONG_FLOW_BYTES } from './orders.ts'
import { FlowSender, type SenderCounts } from './sender.ts'
import { CapWatch } from './sender-cap.ts'
import { SenderSamples } from './sender-samples.ts'
import { fromSourcePort } from './source-ports.ts'

/** Fewest writes of a flow with a rate. Whole blocks would leave in bursts. */
const WRITES_PER_SECOND = 50
/** A capped flow may make up for this much of a pause, in µs. It has to fill its buffer faster than the path drains it. */
const CAP_CREDIT_US = 100_000

const header = new Uint8Array(STREAM_HEADER_BYTES)
const headerView = new DataView(header.buffer)

export class StreamSender extends FlowSender {
  private connection: BulkConnection | null = null
  private isConnected = false
  /** Rings at the end of the warm-up, and at that of the flow. Null for a flow with a size. */
  private timer: FlowAlarm | null = null
  private endUs = Number.POSITIVE_INFINITY
  private readonly hasCap = this.flow.bytes === null && this.order.settings.bitsPerSecond === 0
  private readonly bitsPerSecond = this.hasCap
    ? this.order.capBitsPerSecond
    : this.order.settings.bitsPerSecond
  private written = 0
  /** The time of the next write, if there is a rate or a cap. */
  private dueUs = 0
  private cap: CapWatch | null = null
  private samples: SenderSamples | null = null
  /** The counts at the end of the warm-up; null until then. */
  protected warmUpCounts: Pick<SenderCounts, 'bytes' | 'retransmits'> | null = null

  protected open(address: string): void {
    const { port, settings, schedule, beginUs } = this.order
    const { network, clock } = this.context
    const hasSize = this.flow.bytes !== null
    const connection = fromSourcePort(this.order, this.flow.id, localPort =>
      network.connect(address, port, connectionSettings(settings, hasSize), localPort),
    )
    this.use(connection)
    connection.onConnect = () => this.onConnected()
    connection.onWritable = () => this.send()
    connection.onReadable = () => void connection.drain()
    connection.onEnd = () => this.onClosed(null)
    connection.onClosed = error => this.onClosed(error)
    if (hasSize || this.startUs >= beginUs + settings.warmupUs)
      this.warmUpCounts = { bytes: 0, retransmits: 0 }
    if (hasSize) return
    this.endUs = settings.countsFromHandshake ? this.startUs + ARRIVAL_US_MAX : beginUs + schedule.forUs!
    this.timer = clock.alarm(() => this.onAlarm())
    this.timer.set(this.warmUpCounts === null ? beginUs + settings.warmupUs : this.endUs)
  }

  protected use(connection: BulkConnection): void {
    const { context, order, flow } = this
    this.connection = connection
    nameFlow(context, order, flow.id, [connection.local.port, order.addresses[flow.receiver]!, order.port])
  }

  protected onConnected(): void {
    const nowUs = this.context.clock.nowUs()
    const warmUs = this.order.beginUs + this.order.settings.warmupUs
    const { bytes } = this.flow
    if (bytes === null || (bytes >= LONG_FLOW_BYTES && this.startUs >= warmUs))
      this.samples = new SenderSamples(this.connection!, this.context.clock, Math.max(nowUs, warmUs))
    this.isConnected = true
    this.dueUs += nowUs
    if (this.hasCap && this.bitsPerSecond > 0)
      this.cap = new CapWatch(this.bitsPerSecond, nowUs, this.order.schedule.forUs!)
    if (this.timer !== null && this.order.settings.countsFromHandshake) {
      this.endUs = endAfterHandshake(this.order.beginUs, this.order.schedule.forUs!, nowUs)
      this.timer.set(this.endUs)
    }
    this.send()
  }

  private onAlarm(): void {
    if (this.warmUpCounts !== null)
      return this.end(this.isConnected, this.isConnected ? null : 'its handshake got no answer')
    this.warmUpCounts = this.totals()
    this.timer!.set(this.endUs)
  }

  private onClosed(error: Error | null): void {
    const isDone = this.flow.bytes === null ? this.context.clock.nowUs() >= this.endUs : error === null
    if (isDone && this.isConnected) this.end(true)
    else this.end(false, error?.message ?? 'the receiver closed the connection')
  }

  protected sendDue(): void {
    const { connection, bitsPerSecond } = this
    if (connection === null) return
    const { network, clock } = this.context
    const all = this.flow.bytes ?? Number.POSITIVE_INFINITY
    const paced = this.hasCap ? 0 : Math.ceil(bitsPerSecond / 8 / WRITES_PER_SECOND)
    const most = Math.min(network.blockBytes, paced || network.blockBytes)
    if (this.written < STREAM_HEADER_BYTES && !this.writeHeader()) return
    while (this.written < all) {
      // The first write waits with the header for the handshake, so that both share a segment.
      if (!this.isConnected && this.written > STREAM_HEADER_BYTES) return
      if (this.isConnected && bitsPerSecond > 0 && !this.mayWrite(clock.nowUs())) return
      const size = Math.min(most, all - this.written)
      if (!connection.sendShared(size)) return
      this.written += size
      if (bitsPerSecond > 0) this.dueUs += (8e6 * size) / bitsPerSecond
    }
  }

  private writeHeader(): boolean {
    writeStreamHeader(headerView, this.flow.id, this.flow.bytes ?? 0)
    this.written += this.connection!.write(this.written === 0 ? header : header.subarray(this.written))
    return this.written === STREAM_HEADER_BYTES
  }

  private mayWrite(nowUs: number): boolean {
    if (this.dueUs > nowUs) {
      this.pacer.set(Math.ceil(this.dueUs))
      return false
    }
    if (this.cap === null) return nowUs < this.endUs
    if (this.cap.isDue(nowUs)) this.cap.endPeriod(nowUs, this.written, this.connection!.pending?.() ?? null)
    this.dueUs = Math.max(this.dueUs, nowUs - CAP_CREDIT_US)
    return true
  }

  private totals(): Pick<SenderCounts, 'bytes' | 'retransmits'> {
    const { connection } = this
    if (connection === null) return { bytes: 0, retransmits: null }
    const unsent = this.isConnected ? (connection.pending?.()?.unsent ?? 0) : this.written
    return { bytes: this.written - unsent, retransmits: connection.figures()?.retransmits ?? null }
  }

  protected release(isComplete: boolean): SenderCounts {
    const { connection } = this
    const { bytes, retransmits } = this.totals()
    const before = this.warmUpCounts ?? { bytes, retransmits }
    const failed = isComplete ? this.congestionMismatch() : null
    const pending =
      !isComplete && this.written === this.flow.bytes && this.isConnected && connection!.pending?.()
    this.timer?.cancel()
    const sampled = this.samples?.end()
    if (connection !== null) this.releaseConnection(connection, isComplete)
    return {
      bytes: bytes - before.bytes,
      datagrams: 0,
      retransmits: retransmits === null ? null : Math.max(0, retransmits - (before.retransmits ?? 0)),
      isCapped: this.cap?.isCapped ?? false,
      isAcknowledged: pending ? pending.unsent + pending.unacked === 0 : undefined,
      failed,
      sampled,
    }
  }

  protected releaseConnection(connection: BulkConnection, isComplete: boolean): void {
    if (isComplete && this.flow.bytes !== null) connection.close()
    else connection.abort()
  }

  /** @returns a message if the connection did not keep its congestion control, as after a fault of its module */
  private congestionMismatch(): string | null {
    const requested = this.order.settings.congestion?.split(':')[0]
    const used = this.connection!.congestion?.().split(':')[0]
    if (requested === undefined || used === undefined || used === requested) return null
    return `${used} took over from ${requested}; "putnext module check" finds its fault`
  }
}
