/** Presents a UDP test stream as a connection: bytes sent and received, plus datagram statistics. */
import { type Duration, milliseconds } from '../../../stack/base/time.ts'
import type { BulkConnection, BulkTime, DatagramFlow, EndName, SenderFigures } from './bulk.ts'
import {
  DATAGRAM_HEADER_BYTES,
  type DatagramFigures,
  DatagramMeter,
  HELLO_BYTES,
  helloBytes,
  helloReply,
  writeHeader,
} from './datagram-header.ts'

/** Interval at which an unanswered hello is resent. */
const HELLO_INTERVAL: Duration = milliseconds(250)

export class DatagramConnection implements BulkConnection {
  onConnect: (() => void) | null = null
  onReadable: (() => void) | null = null
  onEnd: (() => void) | null = null
  onClosed: ((error: Error | null) => void) | null = null
  private readonly flow: DatagramFlow
  private readonly time: BulkTime
  private readonly meter: DatagramMeter
  private readonly wide: boolean
  private readonly header = new Uint8Array(DATAGRAM_HEADER_BYTES)
  private waiting = 0
  /** Cancels the next hello; null if none is scheduled. */
  private cancelHello: (() => void) | null = null
  private isClient = false
  private isClosed = false

  constructor(flow: DatagramFlow, time: BulkTime, wide: boolean) {
    this.flow = flow
    this.time = time
    this.wide = wide
    this.meter = new DatagramMeter(wide)
    flow.onDatagram = (head, size) => this.receive(head, size)
    flow.onError = error => this.onClosed?.(error)
  }

  get local(): EndName {
    return this.flow.local
  }

  get remote(): EndName {
    return this.flow.remote
  }

  set onWritable(callback: (() => void) | null) {
    this.flow.onWritable = callback
  }

  /** The client's side: repeats the hello until there is an answer, which `onConnect` reports. */
  sendHello(): void {
    if (this.isClosed) return
    this.isClient = true
    this.cancelHello = this.time.after(HELLO_INTERVAL, () => this.sendHello())
    this.flow.send(helloBytes(), HELLO_BYTES)
  }

  private receive(head: Uint8Array, size: number): void {
    if (this.cancelHello !== null) {
      // Any datagram confirms the hello: data may overtake the reply to it.
      this.cancelHello()
      this.cancelHello = null
      this.onConnect?.()
    }
    // Ignore a second reply, which arrives if the hello was sent twice.
    if (this.isClient && size === HELLO_BYTES) return
    const reply = helloReply(head, size)
    if (reply !== null) return void this.flow.send(reply, HELLO_BYTES)
    if (!this.meter.record(head, size, this.time.epochUs())) return
    this.waiting += size
    this.onReadable?.()
  }

  drain(): number {
    const bytes = this.waiting
    this.waiting = 0
    return bytes
  }

  sendShared(size: number): boolean {
    writeHeader(this.header, this.time.epochUs(), this.meter.packets + 1, this.wide)
    if (!this.flow.send(this.header, size)) return false
    this.meter.packets++
    return true
  }

  get datagrams(): DatagramFigures {
    return this.meter.figures
  }

  get omittedPackets(): number {
    return this.meter.packetsBefore
  }

  beginCounting(): void {
    this.meter.beginCounting()
  }

  /** Discards control bytes: UDP streams carry none. */
  write(bytes: Uint8Array): number {
    return bytes.length
  }

  fill(): number {
    return 0
  }

  figures(): SenderFigures | null {
    return null
  }

  close(): void {
    this.isClosed = true
    this.cancelHello?.()
    this.cancelHello = null
    this.flow.close()
  }

  abort(): void {
    this.close()
  }
}
