/** Answers one call over a stream of HTTP/2. */
import type { Pacer, Steps } from '../../stack/base/steps.ts'
import type { PeerIdentity } from '../../stack/transport/trust.ts'
import { encodeHeaders } from '../http2/header-encoder.ts'
import type { HeaderField } from '../http2/header-table.ts'
import { http2Field } from '../http2/malformed.ts'
import type { Http2Stream } from '../http2/stream.ts'
import { decode } from '../protobuf/decode.ts'
import { encodeInSteps } from '../protobuf/in-steps.ts'
import { AnswerQueue, type AnswerSink } from './answer-queue.ts'
import type { CallContext, Exchange, Served } from './exchange.ts'
import { framed, frameHead, MessageReader } from './message-reader.ts'
import { encodeStatusText, GrpcError, statusNumber } from './status.ts'

const ANSWER: readonly HeaderField[] = [
  [':status', '200'],
  ['content-type', 'application/grpc'],
]
const ANSWER_HEADERS = encodeHeaders(ANSWER)
const DONE = encodeHeaders([['grpc-status', '0']])
/** With more bytes than this queued, a call that sends many responses is asked to pause. */
const BEHIND_BYTES = 64 * 1024

export class GrpcServerCall implements Exchange<unknown, unknown>, CallContext, AnswerSink {
  onRequest: (request: unknown) => void = () => {}
  onRequestsEnd: () => void = () => {}
  onGone: () => void = () => {}
  onDrain: () => void = () => {}
  requestBytes = 0
  readonly peer: PeerIdentity | null
  readonly address: string
  private readonly stream: Http2Stream
  private readonly served: Served
  private readonly reader: MessageReader
  private readonly answers: AnswerQueue
  private hasRequest = false
  private hasHeaders = false
  private readonly headers: readonly HeaderField[]
  isOver = false

  constructor(
    stream: Http2Stream,
    served: Served,
    headers: readonly HeaderField[],
    maxBytes: number,
    pacer: Pacer,
    peer: PeerIdentity | null = null,
    address = '',
  ) {
    this.address = address
    this.peer = peer
    this.answers = new AnswerQueue(served.method.response, this, pacer)
    this.stream = stream
    this.served = served
    this.headers = headers
    this.reader = new MessageReader(maxBytes)
    stream.onData = (bytes, isEnd) => this.data(bytes, isEnd)
    stream.onHeaders = () => this.requestsEnd()
    stream.onReset = () => {
      this.isOver = true
      this.onGone()
    }
    stream.onDrain = () => this.onDrain()
    if (served.kind === 'many') served.begin(this)
  }

  header(name: string): string {
    return http2Field(this.headers, name)
  }

  get isBehind(): boolean {
    return this.answers.isBusy || this.stream.waitingBytes > BEHIND_BYTES
  }

  get isGone(): boolean {
    return this.stream.isOver
  }

  private data(bytes: Buffer, isEnd: boolean): void {
    if (this.isOver) return
    try {
      this.reader.read(bytes, message => this.request(message))
    } catch (error) {
      return this.end(asGrpcError(error))
    }
    if (isEnd) this.requestsEnd()
  }

  /** Called when the client has sent its last request. */
  requestsEnd(): void {
    if (this.isOver) return
    if (!this.reader.isWhole) return this.end(new GrpcError('INTERNAL', 'unexpected EOF'))
    if (this.served.kind === 'many') this.onRequestsEnd()
    else if (!this.hasRequest) this.end(new GrpcError('INTERNAL', 'EOF'))
  }

  private request(message: Buffer): void {
    if (this.isOver) return
    const { served } = this
    const request = decode(served.method.request as never, message)
    if (typeof request === 'string')
      throw new GrpcError('INTERNAL', `grpc: error unmarshalling request: ${request}`)
    if (served.kind === 'many') return this.onRequest(request)
    if (this.hasRequest) throw new GrpcError('INTERNAL', 'a call has one request')
    this.hasRequest = true
    this.requestBytes = message.length
    const answer = served.answer(request, this)
    if (!(answer instanceof Promise)) return this.answer(answer)
    answer.then(
      value => this.answer(value),
      error => this.end(asGrpcError(error)),
    )
  }

  private answer(value: unknown): void {
    this.send(value as object)
    this.end(null)
  }

  send(answer: object): void {
    if (this.isOver) return
    if (!this.hasHeaders) this.stream.sendHeaders(ANSWER_HEADERS, false)
    this.hasHeaders = true
    this.answers.send(answer)
  }

  write(answer: object): void {
    this.stream.sendData(framed(this.served.method.response, answer), false)
  }

  *writeInSteps(answer: object): Steps<void> {
    const { chunks, size } = yield* encodeInSteps(this.served.method.response, answer)
    this.stream.sendData(frameHead(size), false)
    for (const chunk of chunks) this.stream.sendData(chunk, false)
  }

  finish(error: GrpcError | null): void {
    endCall(this.stream, error, this.hasHeaders)
  }

  end(error: GrpcError | null): void {
    if (this.isOver) return
    this.isOver = true
    this.answers.end(error)
  }
}

/** @param hasHeaders - whether the response headers were already sent */
export function endCall(stream: Http2Stream, error: GrpcError | null, hasHeaders = false): void {
  if (error === null && hasHeaders) stream.sendHeaders(DONE, true)
  else
    stream.sendHeaders(
      encodeHeaders([
        ...(hasHeaders ? [] : ANSWER),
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
