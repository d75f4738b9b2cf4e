/** A sink for flows of datagrams. It counts those that were sent after the warm-up, whenever they arrive. */

import { ArrivalMeter } from './arrival-meter.ts'
import { ARRIVAL_US_MAX, type FlowAlarm, type FlowContext, type SharedSinkPort } from './context.ts'
import { readDatagramNumber, readDatagramTime, readFlowId } from './headers.ts'
import {
  FLOW_DATAGRAM_BYTES_MIN,
  type OpenSink,
  type ReceivedFlow,
  type SinkOrder,
  straysRecord,
} from './orders.ts'

/** The missing datagrams count as lost after this time without an arrival, plus the longest delay; in µs. */
const IDLE_TIMEOUT_US = 1_000_000

export class DatagramSink implements OpenSink {
  readonly done: Promise<void>
  private readonly context: FlowContext
  readonly order: SinkOrder
  private readonly onFlow: (flow: ReceivedFlow) => void
  private readonly meters = new Map<number, ArrivalMeter>()
  private port: SharedSinkPort | null = null
  private head: Uint8Array | null = null
  private view!: DataView
  private counted = 0
  private strays = 0
  /** -1 until a datagram has arrived. */
  private lastUs = -1
  private longestUs = 0
  private readonly completion = Promise.withResolvers<void>()
  private waiting: { readonly expected: number; readonly alarm: FlowAlarm; readonly end: () => void } | null =
    null

  constructor(context: FlowContext, order: SinkOrder, onFlow: (flow: ReceivedFlow) => void) {
    this.context = context
    this.order = order
    this.onFlow = onFlow
    this.done = this.completion.promise
  }

  async listen(): Promise<this> {
    const { network, datagramPorts } = this.context
    const { port: number, beginUs } = this.order
    const port: SharedSinkPort = datagramPorts.get(number) ?? {
      listener: network.listenDatagrams(number),
      sinks: [],
    }
    if (port.sinks.some(({ order }) => order.beginUs + order.forUs! > beginUs))
      throw new Error(`another workload uses the UDP port ${number} at this time: give one another "port="`)
    this.port = port
    port.sinks.push(this)
    datagramPorts.set(number, port)
    const listener = await port.listener.catch(error => {
      this.leavePort()
      throw error
    })
    port.socket = listener
    listener.onDatagram ??= (head, size) => {
      for (let i = 0; i < port.sinks.length; i++) port.sinks[i]!.take(head, size)
    }
    return this
  }

  /** @returns the port if this was its last sink */
  private leavePort(): SharedSinkPort | null {
    const { port } = this
    this.port = null
    port?.sinks.splice(port.sinks.indexOf(this), 1)
    if (port?.sinks.length !== 0) return null
    this.context.datagramPorts.delete(this.order.port)
    return port
  }

  take(head: Uint8Array, size: number): void {
    const { beginUs, forUs, settings, totalFromUs = 0 } = this.order
    const id = readFlowId(head)
    if (size < FLOW_DATAGRAM_BYTES_MIN || id < 0) return void this.strays++
    if (head !== this.head) this.view = new DataView(head.buffer, head.byteOffset, head.byteLength)
    this.head = head
    const nowUs = this.context.clock.nowUs()
    const sentUs = readDatagramTime(this.view)
    if (!(sentUs >= 0 && sentUs <= nowUs)) return void this.strays++
    // Other workloads may use this port before and after.
    if (sentUs < beginUs || sentUs >= beginUs + forUs!) return
    if (size !== settings.datagramBytes) return void this.strays++
    const meter = this.meters.get(id) ?? this.addMeter(id, nowUs)
    if (!meter.isNew(readDatagramNumber(this.view))) return
    this.lastUs = nowUs
    this.longestUs = Math.max(this.longestUs, nowUs - sentUs)
    if (sentUs >= totalFromUs) meter.totalBytes += size
    if (sentUs < beginUs + settings.warmupUs) return
    meter.add(size, nowUs - sentUs, nowUs)
    if (++this.counted === this.waiting?.expected) this.waiting.end()
  }

  private addMeter(id: number, nowUs: number): ArrivalMeter {
    const meter = new ArrivalMeter(id, nowUs)
    this.meters.set(id, meter)
    return meter
  }

  async drain(expected: number): Promise<void> {
    if (this.counted >= expected || this.port === null) return
    const { clock } = this.context
    const sinceUs = clock.nowUs() + (this.order.patienceUs ?? 0)
    await new Promise<void>(end => {
      const check = (): void => {
        const { lastUs, longestUs } = this
        const limitUs =
          lastUs < 0 ? sinceUs + ARRIVAL_US_MAX : Math.max(sinceUs, lastUs) + longestUs + IDLE_TIMEOUT_US
        if (clock.nowUs() >= limitUs) end()
        else alarm.set(Math.min(limitUs, clock.nowUs() + IDLE_TIMEOUT_US))
      }
      const alarm = clock.alarm(check)
      this.waiting = { expected, alarm, end }
      check()
    })
    this.waiting!.alarm.cancel()
  }

  async close(): Promise<void> {
    const port = this.leavePort()
    for (const { record } of this.meters.values()) if (record !== null) this.onFlow(record)
    this.meters.clear()
    if (this.strays > 0) this.onFlow(straysRecord(this.strays))
    this.strays = 0
    this.waiting?.alarm.cancel()
    this.waiting?.end()
    this.completion.resolve()
    port?.socket?.close()
  }
}
