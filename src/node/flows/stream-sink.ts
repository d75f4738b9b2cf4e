/** A sink for flows over TCP or a user's transport. It counts the bytes of each, and frees them without a copy. */

import type { BulkConnection, BulkListener } from '../services/iperf/bulk.ts'
import {
  ARRIVAL_US_MAX,
  connectionSettings,
  endAfterHandshake,
  type FlowAlarm,
  type FlowContext,
  nameFlow,
} from './context.ts'
import { readFlowId, readStreamSize, STREAM_HEADER_BYTES } from './headers.ts'
import { LONG_FLOW_BYTES, type OpenSink, type ReceivedFlow, type SinkOrder, straysRecord } from './orders.ts'

/** Notifies the source that a transfer has arrived, so that its connection is free for the next. */
const CONFIRMATION = new Uint8Array(1)

interface IncomingFlow {
  readonly connection: BulkConnection
  readonly header: Uint8Array
  /** The time in which its bytes count. */
  readonly fromUs: number
  readonly toUs: number
  /** -1 until the header has arrived. */
  id: number
  size: number
  all: number
  counted: number
  inTotal: number
  /** These two counts with the data behind a gap, from the last check of it. */
  withHeld: number
  inTotalWithHeld: number
  /** True after the check at the end of its time. */
  isCounted: boolean
  firstUs: number
  lastUs: number
}

export class StreamSink implements OpenSink {
  readonly done: Promise<void>
  private readonly context: FlowContext
  private readonly order: SinkOrder
  private readonly onFlow: (flow: ReceivedFlow) => void
  private readonly open = new Set<IncomingFlow>()
  private readonly alarms: FlowAlarm[] = []
  private listener: BulkListener | null = null
  private reported = 0
  private strays = 0
  private readonly completion = Promise.withResolvers<void>()
  private waiting: { readonly expected: number; readonly alarm: FlowAlarm; readonly end: () => void } | null =
    null

  constructor(context: FlowContext, order: SinkOrder, onFlow: (flow: ReceivedFlow) => void) {
    this.context = context
    this.order = order
    this.onFlow = onFlow
    this.done = this.completion.promise
  }

  async listen(lent: BulkListener | null): Promise<this> {
    const { port, settings, forUs } = this.order
    const wanted = connectionSettings(settings, forUs === null)
    this.listener = lent ?? (await this.context.network.listen(port, undefined, wanted))
    this.listener.onConnection = connection => {
      this.context.network.apply(connection, wanted)
      this.accept(connection)
    }
    const { beginUs, totalFromUs = 0 } = this.order
    if (forUs !== null && settings.warmupUs > 0)
      this.excludeOutOfOrder(beginUs + settings.warmupUs, 'counted')
    if (totalFromUs > beginUs) this.excludeOutOfOrder(totalFromUs, 'inTotal')
    // No source resets its connection before this time. A reset discards the data behind a gap.
    if (forUs !== null)
      this.at(beginUs + forUs, () => {
        for (const flow of this.open) this.countOutOfOrder(flow)
      })
    return this
  }

  private at(atUs: number, ring: () => void): void {
    const alarm = this.context.clock.alarm(ring)
    this.alarms.push(alarm)
    alarm.set(atUs)
  }

  /** Data that waits behind a gap is read later, but has arrived before. With it, a result could exceed the link's rate. */
  private excludeOutOfOrder(atUs: number, count: 'counted' | 'inTotal'): void {
    this.at(atUs, () => {
      for (const flow of this.open) flow[count] -= flow.connection.outOfOrderBytes?.() ?? 0
    })
  }

  private accept(connection: BulkConnection): void {
    const { beginUs, forUs, settings } = this.order
    const nowUs = this.context.clock.nowUs()
    const isShifted = forUs !== null && settings.countsFromHandshake
    const flow: IncomingFlow = {
      connection,
      header: new Uint8Array(STREAM_HEADER_BYTES),
      fromUs: forUs === null || isShifted ? nowUs : beginUs + settings.warmupUs,
      toUs: isShifted
        ? endAfterHandshake(beginUs, forUs, nowUs)
        : beginUs + (forUs ?? Number.POSITIVE_INFINITY),
      ...{ id: -1, size: 0, all: 0, counted: 0, inTotal: 0, firstUs: nowUs, lastUs: nowUs },
      ...{ withHeld: 0, inTotalWithHeld: 0, isCounted: false },
    }
    this.open.add(flow)
    if (isShifted) this.at(flow.toUs, () => void (this.open.has(flow) && this.countOutOfOrder(flow)))
    connection.onEnd = () => this.end(flow, false)
    connection.onClosed = () => this.end(flow, false)
    connection.onReadable = () => this.read(flow)
    if (settings.countsFromHandshake) this.waiting?.alarm.set(flow.toUs)
  }

  private read(flow: IncomingFlow): void {
    const { connection, header } = flow
    const nowUs = this.context.clock.nowUs()
    let bytes = 0
    if (flow.id < 0) {
      if (flow.all === 0) flow.firstUs = nowUs
      bytes = connection.fill(header, flow.all, STREAM_HEADER_BYTES - flow.all)
      if (flow.all + bytes === STREAM_HEADER_BYTES) {
        flow.id = readFlowId(header)
        flow.size = readStreamSize(new DataView(header.buffer))
        if (flow.id < 0) return this.refuse(flow)
        const { address, port } = connection.remote
        nameFlow(this.context, this.order, flow.id, [this.order.port, address, port])
      }
    }
    if (flow.id >= 0) bytes += connection.drain()
    if (bytes === 0) return
    flow.all += bytes
    flow.lastUs = nowUs
    if (nowUs >= flow.fromUs && nowUs < flow.toUs) flow.counted += bytes
    if (nowUs >= (this.order.totalFromUs ?? 0) && nowUs < flow.toUs) flow.inTotal += bytes
    if (flow.size > 0 && flow.all >= flow.size) this.end(flow, true)
  }

  private refuse(flow: IncomingFlow): void {
    this.open.delete(flow)
    this.strays++
    const { listener } = this
    if (listener?.refuse === undefined) flow.connection.abort()
    else listener.refuse(flow.connection)
  }

  private end(flow: IncomingFlow, isComplete: boolean): void {
    if (!this.open.delete(flow)) return
    if (this.context.clock.nowUs() >= flow.toUs) this.countOutOfOrder(flow)
    const isLong = flow.id >= 0 && (flow.size === 0 || flow.size >= LONG_FLOW_BYTES)
    const buffer = (isLong && flow.connection.bufferMax?.('receive')) || undefined
    if (!isComplete) flow.connection.abort()
    else if (this.order.connections === undefined) flow.connection.close()
    else this.confirm(flow.connection)
    const { id, firstUs, lastUs, fromUs, toUs } = flow
    const bytes = Math.max(flow.counted, flow.withHeld)
    const totalBytes = Math.max(flow.inTotal, flow.inTotalWithHeld)
    if (id < 0) return
    const untilUs = this.order.forUs === null ? lastUs : toUs
    const times = { firstUs, lastUs, fromUs, toUs: untilUs }
    this.onFlow({ id, ...times, bytes, totalBytes, announcedBytes: flow.size, buffer, datagrams: null })
    if (++this.reported === this.waiting?.expected) this.waiting.end()
  }

  private confirm(connection: BulkConnection): void {
    const write = (): void => {
      connection.onWritable = connection.write(CONFIRMATION) === 0 ? write : null
    }
    this.accept(connection)
    write()
  }

  /** The counterpart of {@link excludeOutOfOrder}: at a flow's end, the data behind a gap has arrived in time. */
  private countOutOfOrder(flow: IncomingFlow): void {
    if (flow.isCounted) return
    const nowUs = this.context.clock.nowUs()
    const held = flow.connection.outOfOrderBytes?.() ?? 0
    const isInTotal = Math.min(nowUs, flow.toUs) > (this.order.totalFromUs ?? 0)
    flow.withHeld = Math.max(flow.withHeld, flow.counted + held)
    if (isInTotal) flow.inTotalWithHeld = Math.max(flow.inTotalWithHeld, flow.inTotal + held)
    flow.isCounted = nowUs >= flow.toUs
  }

  /** Only a duration that counts from the handshake ends later at the sink than at the source. */
  async drain(expected: number): Promise<void> {
    if (!this.order.settings.countsFromHandshake || this.reported >= expected || this.listener === null)
      return
    const { clock } = this.context
    const ends = [...this.open].map(({ toUs }) => toUs)
    await new Promise<void>(end => {
      this.waiting = { expected, end, alarm: clock.alarm(end) }
      this.waiting.alarm.set(ends.length === 0 ? clock.nowUs() + ARRIVAL_US_MAX : Math.max(...ends))
    })
    this.waiting!.alarm.cancel()
  }

  async close(): Promise<void> {
    this.listener?.close()
    this.listener = null
    for (const alarm of this.alarms) alarm.cancel()
    for (const flow of [...this.open]) this.end(flow, false)
    if (this.strays > 0) this.onFlow(straysRecord(this.strays))
    this.strays = 0
    this.waiting?.alarm.cancel()
    this.waiting?.end()
    this.completion.resolve()
  }
}
