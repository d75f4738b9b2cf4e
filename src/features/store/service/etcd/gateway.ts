/** etcd's JSON gateway: each gRPC method as a POST over HTTP/1.1. */

import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { CallContext, Exchange, MethodHandler } from '../../../../distributed/grpc/exchange.ts'
import { ResponseQueue, type ResponseSink } from '../../../../distributed/grpc/response-queue.ts'
import { asGrpcError } from '../../../../distributed/grpc/server-call.ts'
import { GrpcError, type GrpcStatus, statusNumber } from '../../../../distributed/grpc/status.ts'
import { jsonInSteps } from '../../../../distributed/protobuf/in-steps.ts'
import { fromJson, JsonFault, toJson } from '../../../../distributed/protobuf/json.ts'
import { admitForwarded, admitRequest } from '../../../../node/services/admission.ts'
import type { Pacer, Steps } from '../../../../stack/base/steps.ts'
import { parseJson } from '../../../../stack/base/text/json.ts'
import { createServer, STATUS_CODES } from '../../../../stack/host/node-http.ts'
import type { CallerGate } from '../../../../stack/socket/caller-gate.ts'
import { peerOf } from '../../../../stack/socket/net/socket.ts'
import type { PeerIdentity } from '../../../../stack/transport/trust.ts'
import { jsonPage, type StatusPage, textPage } from './status-pages.ts'

export interface JsonGatewayOptions {
  /** Largest request, in bytes. */
  readonly maxBytes: number
  readonly pacer: Pacer
  /** Judges the clients that a proxy names. */
  readonly gate: Pick<CallerGate, 'refusalOfClients'>
  /** Answers requests that are not calls. */
  readonly statusPage: (target: string) => Promise<StatusPage>
  /** The error that every request gets; null while the member serves clients. */
  readonly refusal: () => GrpcError | null
}

/** Prefix of HTTP headers that carry gRPC metadata for the call. */
const METADATA_PREFIX = 'grpc-metadata-'

/** HTTP status for each gRPC status, as in etcd's gateway. All others map to 500. */
const HTTP_STATUSES: Partial<Readonly<Record<GrpcStatus, number>>> = {
  OK: 200,
  CANCELLED: 408,
  INVALID_ARGUMENT: 400,
  DEADLINE_EXCEEDED: 504,
  NOT_FOUND: 404,
  ALREADY_EXISTS: 409,
  PERMISSION_DENIED: 403,
  UNAUTHENTICATED: 401,
  RESOURCE_EXHAUSTED: 429,
  FAILED_PRECONDITION: 412,
  ABORTED: 409,
  OUT_OF_RANGE: 400,
  UNIMPLEMENTED: 501,
  UNAVAILABLE: 503,
}
const httpStatus = (status: GrpcStatus): number => HTTP_STATUSES[status] ?? 500

export function createGateway(served: readonly MethodHandler[], options: JsonGatewayOptions): Server {
  const calls = new Map<string, MethodHandler>()
  for (const one of served)
    for (const path of one.method.httpPaths ?? []) if (!calls.has(path)) calls.set(path, one)
  return createServer((request, response) => {
    const target = request.url ?? ''
    const path = target.split('?', 1)[0]!
    const call = calls.get(path)
    const denial = admitRequest(request, response) ?? admitForwarded(request, options.gate)
    const refusal = denial === null ? options.refusal() : new GrpcError('PERMISSION_DENIED', denial)
    if (refusal !== null) reply(response, errorPage(refusal))
    else if (call !== undefined && request.method === 'POST')
      void new JsonCall(call, request, response, options.pacer).run(options.maxBytes)
    else if (path.startsWith('/v3/'))
      reply(response, call === undefined ? textPage(404, 'Not Found') : textPage(405, 'Method Not Allowed'))
    else
      void options
        .statusPage(target)
        .catch(error => textPage(503, asGrpcError(error).message))
        .then(page => reply(response, page))
  })
}

function reply(response: ServerResponse, { status, type, body }: StatusPage): void {
  response.writeHead(status, { 'content-type': type }).end(body)
}

const errorPage = ({ status, message }: GrpcError): StatusPage =>
  jsonPage(httpStatus(status), { error: message, message, code: statusNumber(status) })

const JSON_TYPE = { 'content-type': 'application/json' }

/** A call over JSON; if it has many responses, each is one line. */
class JsonCall implements Exchange<unknown, unknown>, CallContext, ResponseSink {
  onRequest: (request: unknown) => void = () => {}
  onRequestsEnd: () => void = () => {}
  onCancel: () => void = () => {}
  onDrain: () => void = () => {}
  requestBytes = 0
  readonly peer: PeerIdentity | null
  private readonly served: MethodHandler
  private readonly request: IncomingMessage
  private readonly response: ServerResponse
  private readonly responses: ResponseQueue
  private readonly envelope: readonly [before: string, behind: string]
  private isEnded = false

  constructor(served: MethodHandler, request: IncomingMessage, response: ServerResponse, pacer: Pacer) {
    this.peer = peerOf(request.socket)
    this.served = served
    this.request = request
    this.response = response
    this.responses = new ResponseQueue(served.method.response, this, pacer)
    this.envelope = served.kind === 'many' ? ['{"result":', '}\n'] : ['', '']
    response.on('drain', () => this.onDrain())
    response.on('close', () => {
      // A unary handler may have set `onCancel` to null.
      if (!response.writableFinished) this.onCancel?.()
    })
  }

  async run(maxBytes: number): Promise<void> {
    const { served } = this
    try {
      const body = await readBody(this.request, maxBytes)
      this.requestBytes = body.length
      const parsed = parseRequest(served, body)
      if (served.kind === 'one') {
        this.send((await served.answer(parsed, this)) as object)
        return this.end(null)
      }
      served.begin(this)
      if (this.isClosed) return
      this.onRequest(parsed)
      this.onRequestsEnd()
    } catch (error) {
      if (this.response.headersSent) this.end(asGrpcError(error))
      else reply(this.response, errorPage(asGrpcError(error)))
    }
  }

  get address(): string {
    return this.request.socket.remoteAddress ?? ''
  }

  header(name: string): string {
    // As in etcd's gateway, this header needs no prefix.
    if (name === 'authorization') return this.request.headers.authorization ?? ''
    return [this.request.headers[`${METADATA_PREFIX}${name}`] ?? []].flat()[0] ?? ''
  }

  get needsDrain(): boolean {
    return this.responses.isBusy || this.response.writableNeedDrain
  }

  get isCancelled(): boolean {
    return this.response.destroyed
  }

  get isClosed(): boolean {
    return this.isEnded || this.isCancelled
  }

  send(message: object): void {
    if (this.isClosed) return
    if (!this.response.headersSent) this.response.writeHead(200, JSON_TYPE)
    this.responses.send(message)
  }

  write(message: object): void {
    const [before, suffix] = this.envelope
    this.response.write(before + JSON.stringify(toJson(this.served.method.response, message)) + suffix)
  }

  *writeInSteps(message: object): Steps<void> {
    // Convert to bytes now: queued strings would all be converted later, in a single turn.
    const write = (text: string): void => void this.response.write(Buffer.from(text))
    write(this.envelope[0])
    yield* jsonInSteps(this.served.method.response, message, write)
    write(this.envelope[1])
  }

  end(error: GrpcError | null): void {
    if (this.isClosed) return
    this.isEnded = true
    this.responses.end(error)
  }

  finish(error: GrpcError | null): void {
    const { response } = this
    if (error === null) return void response.end()
    if (!response.headersSent) response.writeHead(httpStatus(error.status), JSON_TYPE)
    response.end(`${JSON.stringify({ error: streamError(error) })}\n`)
  }
}

/** @throws GrpcError */
async function readBody(request: IncomingMessage, maxBytes: number): Promise<string> {
  const parts: Buffer[] = []
  let bytes = 0
  for await (const part of request as AsyncIterable<Buffer>) {
    bytes += part.length
    // Base64 adds a third and field names add more, so allow twice the size.
    if (bytes > 2 * maxBytes) throw new GrpcError('RESOURCE_EXHAUSTED', 'http: request body too large')
    parts.push(part)
  }
  return Buffer.concat(parts).toString()
}

/** @throws GrpcError */
function parseRequest(served: MethodHandler, text: string): unknown {
  try {
    return fromJson(served.method.request, text.trim() === '' ? {} : parseJson(text))
  } catch (error) {
    const isParseError = error instanceof JsonFault || error instanceof SyntaxError
    throw isParseError ? new GrpcError('INVALID_ARGUMENT', error.message) : error
  }
}

function streamError({ status, message }: GrpcError): object {
  const code = httpStatus(status)
  return { grpc_code: statusNumber(status), http_code: code, message, http_status: STATUS_CODES[code] }
}
