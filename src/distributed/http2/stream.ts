/** An HTTP/2 stream: headers and data in both directions, each of which ends independently. */
import type { HeaderField } from './header-table.ts'
import type { Http2ErrorName } from './protocol.ts'

/** The interface that a stream needs from its connection. */
export interface StreamCarrier {
  /** Sends headers at once. */
  putHeaders(stream: Http2Stream, block: Uint8Array, isEnd: boolean): void
  /** Sends a stream's queued data, as far as the peer and the connection allow. */
  pump(stream: Http2Stream): void
  reset(stream: Http2Stream, reason: Http2ErrorName): void
}

export class Http2Stream {
  readonly id: number
  /** Called for response headers, and for trailers. */
  onHeaders: ((fields: readonly HeaderField[], isEnd: boolean) => void) | null = null
  /** Called for received data. The buffer is reused after the call. */
  onData: ((bytes: Buffer, isEnd: boolean) => void) | null = null
  /** Called once if the stream is reset, or its connection closes, before both sides are done. */
  onReset: ((reason: string) => void) | null = null
  /** Called when all queued data is sent. */
  onDrain: (() => void) | null = null
  /** Bytes that the peer accepts until its next window update; settings may make it negative. */
  sendWindow: number
  /** Bytes that we still accept. */
  receiveWindow: number
  /** The peer's request or final response has arrived: further headers are trailers. */
  hasHead = false
  /** Bytes still expected according to the peer's content-length; -1 if it sent none. */
  contentLeft = -1
  peerEnded = false
  /** Whether our side has ended and all its data is sent. */
  ended = false
  isClosed = false
  /** Bytes that wait to be sent. */
  queuedBytes = 0
  private readonly carrier: StreamCarrier
  private readonly queue: Uint8Array[] = []
  /** Bytes already sent from the first queued buffer. */
  private sentOfFirst = 0
  private endsWithData = false
  private trailers: Uint8Array | null = null

  constructor(
    carrier: StreamCarrier,
    id: number,
    windows: { readonly send: number; readonly receive: number },
  ) {
    this.carrier = carrier
    this.id = id
    this.sendWindow = windows.send
    this.receiveWindow = windows.receive
  }

  /** @param block - as `encodeHeaders` makes it; headers that end the stream wait until the data is sent */
  sendHeaders(block: Uint8Array, isEnd: boolean): void {
    if (this.isClosed || this.ended) return
    if (isEnd && this.queue.length > 0) this.trailers = block
    else {
      this.ended = isEnd
      this.carrier.putHeaders(this, block, isEnd)
    }
  }

  /** @param bytes - must not be changed afterwards */
  sendData(bytes: Uint8Array, isEnd: boolean): void {
    if (this.isClosed || this.ended) return
    this.queue.push(bytes)
    this.queuedBytes += bytes.length
    this.endsWithData = isEnd
    this.carrier.pump(this)
  }

  /** Resets the stream; no more callbacks follow. */
  reset(reason: Http2ErrorName): void {
    if (!this.isClosed) this.carrier.reset(this, reason)
  }

  /** For the connection: counts received data. @returns false if it contradicts the content-length (RFC 9113 §8.1.1) */
  countContent(bytes: number, isEnd: boolean): boolean {
    if (this.contentLeft < 0) return true
    this.contentLeft -= bytes
    return isEnd ? this.contentLeft === 0 : this.contentLeft >= 0
  }

  /** For the connection: whether any data is queued. */
  get hasQueuedData(): boolean {
    return this.queue.length > 0
  }

  /** For the connection: dequeues up to `max` bytes. */
  takeChunk(max: number): { readonly bytes: Uint8Array; readonly isEnd: boolean } {
    const first = this.queue[0]!
    const end = Math.min(first.length, this.sentOfFirst + max)
    const bytes =
      this.sentOfFirst === 0 && end === first.length ? first : first.subarray(this.sentOfFirst, end)
    this.queuedBytes -= bytes.length
    this.sentOfFirst = end
    if (end === first.length) {
      this.queue.shift()
      this.sentOfFirst = 0
    }
    const isEnd = this.endsWithData && this.queue.length === 0
    this.ended ||= isEnd
    return { bytes, isEnd }
  }

  /** For the connection: called when the queue has become empty. */
  drained(): void {
    const { trailers } = this
    this.trailers = null
    if (trailers !== null) this.sendHeaders(trailers, true)
    else this.onDrain?.()
  }

  /** For the connection: marks the stream as closed. `reason` is null if it ended normally. */
  markClosed(reason: string | null): void {
    if (this.isClosed) return
    this.isClosed = true
    this.queue.length = 0
    this.queuedBytes = 0
    if (reason !== null) this.onReset?.(reason)
  }
}
