/** One call as its client sees it. */
import type { HeaderField } from '../http2/header-table.ts'
import type { Http2Stream } from '../http2/stream.ts'
import { decode } from '../protobuf/decode.ts'
import type { GrpcMethod } from './exchange.ts'
import { framed, MessageReader } from './message-reader.ts'
import { decodeStatusText, GRPC_STATUSES, GrpcError } from './status.ts'

export interface ClientCallHandlers<A> {
  onAnswer(answer: A): void
  /** Called once, when the call ends. @param error - null on success */
  onEnd(error: GrpcError | null): void
}

export class GrpcClientCall<Q, A extends object> {
  private readonly stream: Http2Stream
  private readonly method: GrpcMethod<Q, A>
  private readonly handlers: ClientCallHandlers<A>
  private readonly reader: MessageReader
  private isClosed = false

  constructor(
    stream: Http2Stream,
    method: GrpcMethod<Q, A>,
    program: ClientCallHandlers<A>,
    maxBytes: number,
  ) {
    this.stream = stream
    this.method = method
    this.handlers = program
    this.reader = new MessageReader(maxBytes)
    stream.onHeaders = (fields, isEnd) => this.onHeaders(fields, isEnd)
    stream.onData = (bytes, isEnd) => this.onData(bytes, isEnd)
    stream.onReset = reason =>
      this.end(new GrpcError(reason === 'CANCEL' ? 'CANCELLED' : 'UNAVAILABLE', reason))
  }

  /** @param isEnd - whether this is the last request */
  send(request: Partial<Q>, isEnd = false): void {
    this.stream.sendData(framed(this.method.request, request), isEnd)
  }

  /** Signals that no more requests follow. */
  sendEnd(): void {
    this.stream.sendData(Buffer.alloc(0), true)
  }

  /** Cancels the call; no more callbacks follow. */
  cancel(): void {
    this.isClosed = true
    this.stream.reset('CANCEL')
  }

  private onHeaders(fields: readonly HeaderField[], isEnd: boolean): void {
    const header = new Map(fields)
    const status = header.get('grpc-status')
    if (status !== undefined) {
      const name = GRPC_STATUSES[Number(status)] ?? 'UNKNOWN'
      this.end(name === 'OK' ? null : new GrpcError(name, decodeStatusText(header.get('grpc-message') ?? '')))
    } else if (isEnd || (header.get(':status') ?? '200') !== '200')
      this.end(new GrpcError('UNAVAILABLE', `the server answers with HTTP status ${header.get(':status')}`))
  }

  private onData(bytes: Buffer, isEnd: boolean): void {
    if (this.isClosed) return
    try {
      this.reader.read(bytes, message => this.onMessage(message))
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error
      return this.end(error)
    }
    if (isEnd) this.end(new GrpcError('INTERNAL', 'the answer ends without a status'))
  }

  private onMessage(message: Buffer): void {
    if (this.isClosed) return
    const response = decode(this.method.response, message)
    if (typeof response === 'string')
      throw new GrpcError('INTERNAL', `the answer is not a message: ${response}`)
    this.handlers.onAnswer(response)
  }

  private end(error: GrpcError | null): void {
    if (this.isClosed) return
    this.isClosed = true
    // Reset a half-open stream, or it would count against the server's stream limit forever.
    if (!this.stream.ended || !this.stream.peerEnded) this.stream.reset('CANCEL')
    this.handlers.onEnd(error)
  }
}
