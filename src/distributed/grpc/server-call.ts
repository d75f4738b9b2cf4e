/** Answers one call over a stream of HTTP/2. */
import type { Pacer, Steps } from '../../stack/base/steps.ts'
import type { PeerIdentity } from '../../stack/transport/trust.ts'
import { encodeHeaders } from '../http2/header-encoder.ts'
import type { HeaderField } from '../http2/header-table.ts'
import { http2Field } from '../http2/malformed.ts'
import type { Http2Stream } from '../http2/stream.ts'
import { decode } from '../protobuf/decode.ts'
import { encodeInSteps } from '../protobuf/in-steps.ts'
import type { CallContext, Exchange, MethodHandler } from './exchange.ts'
import { framed, frameHead, MessageReader } from './message-reader.ts'
import { ResponseQueue, type ResponseSink } from './response-queue.ts'
import { encodeStatusText, GrpcError, statusNumber } from './status.ts'

const RESPONSE_FIELDS: readonly HeaderField[] = [
  [':status', '200'],
  ['content-type', 'application/grpc'],
]
const RESPONSE_HEADERS = encodeHeaders(RESPONSE_FIELDS)
const OK_TRAILERS = encodeHeaders([['grpc-status', '0']])
/** With more bytes than this queued, a call that sends many responses is asked to pause. */
const HIGH_WATER_BYTES = 64 * 1024

export class GrpcServerCall implements Exchange<unknown, unknown>, CallContext, ResponseSink {
  onRequest: (request: unknown) => void = () => {}
  onRequestsEnd: () => void = () => {}
  onCancel: () => void = () => {}
  onDrain: () => void = () => {}
  requestBytes = 0
  readonly peer: PeerIdentity | null
  readonly address: string
  private readonly stream: Http2Stream
  private readonly handler: MethodHandler
  private readonly reader: MessageReader
  private readonly responses: ResponseQueue
  private hasRequest = false
  private hasHeaders = false
  private readonly headers: readonly HeaderField[]
  isClosed = false

  constructor(
    stream: Http2Stream,
    served: MethodHandler,
    headers: readonly HeaderField[],
    maxBytes: number,
    pacer: Pacer,
    peer: PeerIdentity | null = null,
    address = '',
  ) {
    this.address = address
    this.peer = peer
    this.responses = new ResponseQueue(served.method.response, this, pacer)
    this.stream = stream
    this.handler = served
    this.headers = headers
    this.reader = new MessageReader(maxBytes)
    stream.onData = (bytes, isEnd) => this.onData(bytes, isEnd)
    stream.onHeaders = () => this.requestsEnd()
    stream.onReset = () => {
      this.isClosed = true
      this.onCancel()
    }
    stream.onDrain = () => this.onDrain()
    if (served.kind === 'many') served.begin(this)
  }

  header(name: string): string {
    return http2Field(this.headers, name)
  }

  get needsDrain(): boolean {
    return this.responses.isBusy || this.stream.queuedBytes > HIGH_WATER_BYTES
  }

  get isCancelled(): boolean {
    return this.stream.isClosed
  }

  private onData(bytes: Buffer, isEnd: boolean): void {
    if (this.isClosed) return
    try {
      this.reader.read(bytes, message => this.onMessage(message))
    } catch (error) {
      return this.end(asGrpcError(error))
    }
    if (isEnd) this.requestsEnd()
  }

  /** Called when the client has sent its last request. */
  requestsEnd(): void {
    if (this.isClosed) return
    if (!this.reader.isAtBoundary) return this.end(new GrpcError('INTERNAL', 'unexpected EOF'))
    if (this.handler.kind === 'many') this.onRequestsEnd()
    else if (!this.hasRequest) this.end(new GrpcError('INTERNAL', 'EOF'))
  }

  private onMessage(message: Buffer): void {
    if (this.isClosed) return
    const { handler: served } = this
    const request = decode(served.method.request as never, message)
    if (typeof request === 'string')
      throw new GrpcError('INTERNAL', `grpc: error unmarshalling request: ${request}`)
    if (served.kind === 'many') return this.onRequest(request)
    if (this.hasRequest) throw new GrpcError('INTERNAL', 'a call has one request')
    this.hasRequest = true
    this.requestBytes = message.length
    const response = served.answer(request, this)
    if (!(response instanceof Promise)) return this.respond(response)
    response.then(
      value => this.respond(value),
      error => this.end(asGrpcError(error)),
    )
  }

  private respond(value: unknown): void {
    this.send(value as object)
    this.end(null)
  }

  send(response: object): void {
    if (this.isClosed) return
    if (!this.hasHeaders) this.stream.sendHeaders(RESPONSE_HEADERS, false)
    this.hasHeaders = true
    this.responses.send(response)
  }

  write(response: object): void {
    this.stream.sendData(framed(this.handler.method.response, response), false)
  }

  *writeInSteps(response: object): Steps<void> {
    const { chunks, size } = yield* encodeInSteps(this.handler.method.response, response)
    this.stream.sendData(frameHead(size), false)
    for (const chunk of chunks) this.stream.sendData(chunk, false)
  }

  finish(error: GrpcError | null): void {
    endCall(this.stream, error, this.hasHeaders)
  }

  end(error: GrpcError | null): void {
    if (this.isClosed) return
    this.isClosed = true
    this.responses.end(error)
  }
}

/** @param hasHeaders - whether the response headers were already sent */
export function endCall(stream: Http2Stream, error: GrpcError | null, hasHeaders = false): void {
  if (error === null && hasHeaders) stream.sendHeaders(OK_TRAILERS, true)
  else
    stream.sendHeaders(
      encodeHeaders([
        ...(hasHeaders ? [] : RESPONSE_FIELDS),
        ['grpc-status', String(error === null ? 0 : statusNumber(error.status))],
        ['grpc-message', encodeStatusText(error?.message ?? '')],
      ]),
      true,
    )
  // RFC 9113 §8.1: a client that has the whole response need not send the rest of its request.
  if (stream.ended && !stream.peerEnded) stream.reset('NO_ERROR')
}

/** Converts a handler's exception to the error that the client gets. */
export function asGrpcError(error: unknown): GrpcError {
  if (error instanceof GrpcError) return error
  return new GrpcError('UNKNOWN', error instanceof Error ? error.message : String(error))
}
