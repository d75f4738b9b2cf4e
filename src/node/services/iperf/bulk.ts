/** The interface that a throughput test needs from a connection: bulk data without copies, and a few control bytes. */
import type { TcpSample } from '../../../stack/base/tcp-sample.ts'
import type { Clock, Duration } from '../../../stack/base/time.ts'
import type { ProcessorUsage } from '../../../stack/streams/runtime.ts'
import type { DatagramFigures } from './datagram-header.ts'
import type { Refusal } from './protocol.ts'

export interface EndName {
  readonly address: string
  readonly port: number
}

/** Sender statistics from TCP. */
export interface SenderFigures {
  /** Segments sent again since the connection began. */
  readonly retransmits: number
  readonly cwndBytes: number
  readonly rttUs: number
}

/** Written bytes that a connection still holds. */
export interface PendingBytes {
  readonly unsent: number
  readonly unacked: number
}

export interface BulkSample extends TcpSample {
  /** True if a stack lacks the memory for its buffers. */
  readonly isMemoryShort?: boolean
  /** The total time in which a kernel waited for the peer's window, and for its send buffer. */
  readonly limitedUs?: Readonly<Record<'receive' | 'send', number>>
}

/** The size up to which a host lets a buffer grow. */
export interface BufferMax {
  readonly bytes: number
  readonly isDefault: boolean
}

/** One connection. Callbacks are called by the stack, never synchronously from a method of this interface. */
export interface BulkConnection {
  readonly local: EndName
  readonly remote: EndName
  onConnect: (() => void) | null
  onReadable: (() => void) | null
  onWritable: (() => void) | null
  /** Called when the peer has ended its data and all of it was read. */
  onEnd: (() => void) | null
  /** Called when the connection has closed; `error` is null for a graceful close. */
  onClosed: ((error: Error | null) => void) | null
  /** Copies bytes into the send queue. @returns bytes accepted; wait for {@link onWritable} if fewer than given */
  write(bytes: Uint8Array): number
  /** Copies received bytes into `into`. @returns bytes copied; 0 if none are available */
  fill(into: Uint8Array, offset: number, length: number): number
  /** Discards received data. @returns bytes discarded */
  drain(): number
  /**
   * Sends bytes of the shared block, without a copy.
   * @param size - at most {@link BulkNetwork.blockBytes}
   * @returns false if there is no room: wait for {@link onWritable}
   */
  sendShared(size: number): boolean
  /** null if unknown. */
  figures(): SenderFigures | null
  /** null if unknown. */
  pending?(): PendingBytes | null
  /** Null unless it is the built-in TCP or a kernel's, like the next. */
  sample?(): BulkSample | null
  bufferMax?(side: 'send' | 'receive'): BufferMax | null
  /** Received bytes that wait behind a gap; 0 if unknown. */
  outOfOrderBytes?(): number
  /** Payload bytes of a full segment on this path; null if unknown. */
  segmentBytes?(): number | null
  /** Name of the congestion control in use. */
  congestion?(): string
  /** Datagram statistics, for a UDP stream. */
  readonly datagrams?: DatagramFigures
  /** Datagrams before counting began anew. */
  readonly omittedPackets?: number
  /** Starts counting anew: traffic until now is ignored. */
  beginCounting?(): void
  close(): void
  abort(): void
}

/** Datagrams to and from one peer. */
export interface DatagramFlow {
  readonly local: EndName
  readonly remote: EndName
  /** Called with a datagram's first bytes and its size. The buffer is reused for the next datagram. */
  onDatagram: ((head: Uint8Array, size: number) => void) | null
  onWritable: (() => void) | null
  onError: ((error: Error) => void) | null
  /**
   * Sends a datagram: the head, padded to `size` bytes.
   * @returns false if there is no room: wait for {@link onWritable}
   */
  send(head: Uint8Array, size: number): boolean
  close(): void
}

export interface DatagramListener {
  /**
   * Called for a datagram from a new sender.
   * @returns whether the flow is accepted; if so, that datagram is delivered by `onDatagram`
   */
  onFlow: ((flow: DatagramFlow) => boolean) | null
  /** If set, it gets the datagrams of all senders, as {@link DatagramFlow.onDatagram} does, and there are no flows. */
  onDatagram?: (head: Uint8Array, size: number) => void
  close(): void
}

/** Settings for connections. */
export interface BulkSettings {
  readonly noDelay: boolean
  readonly maxSegment: number
  readonly windowBytes: number
  readonly congestion?: string | undefined
  /** The IP header's traffic class: the DSCP times 4. The two bits of ECN are the transport's. */
  readonly trafficClass?: number | undefined
}

export interface BulkListener extends EndName {
  onConnection: ((connection: BulkConnection) => void) | null
  /** If the listener is lent: takes back a connection that is not the borrower's. */
  refuse?(connection: BulkConnection): void
  close(): void
}

/** The clock of the stack that a test runs on. A simulated stack has its own. */
export interface BulkTime extends Clock {
  /** Microseconds since 1970, as both sides of a UDP test write them. */
  epochUs(): number
  /** Calls `callback` once, after `delay`. @returns a function that cancels the timer; harmless after it has fired */
  after(delay: Duration, callback: () => void): () => void
  /** Returns CPU usage; null in virtual time, where computing takes no time. */
  readonly processorUsage: (() => ProcessorUsage) | null
}

/** The stack that a test runs on. */
export interface BulkNetwork {
  readonly time: BulkTime
  /** Bytes that {@link BulkConnection.sendShared} can send at once. */
  readonly blockBytes: number
  /** @throws StackError */
  connect(address: string, port: number, settings: BulkSettings, localPort?: number): BulkConnection
  /**
   * @param settings - apply from the handshake on, which {@link apply} comes too late for
   * @throws StackError
   */
  listen(port: number, address?: string, settings?: BulkSettings): Promise<BulkListener>
  /** @param windowBytes - size of the receive buffer; 0 for the default. @throws StackError */
  openDatagrams(
    address: string,
    port: number,
    trafficClass?: number,
    localPort?: number,
    windowBytes?: number,
  ): DatagramFlow
  /** @throws StackError `ERR_ADDR_IN_USE` */
  listenDatagrams(
    port: number,
    address?: string,
    trafficClass?: number,
    windowBytes?: number,
  ): Promise<DatagramListener>
  /**
   * @param isSender - whether this side sends data
   * @returns why a connection cannot have these settings; null if it can
   */
  refusal?(settings: BulkSettings, isSender: boolean): Refusal | null
  /** Applies settings to an accepted connection. */
  apply(connection: BulkConnection, settings: BulkSettings): void
  /** Random bytes, for a cookie. */
  random(size: number): Uint8Array
  /** Frees the resources that tests shared. */
  close(): void
}
