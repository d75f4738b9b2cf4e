/** An HTTP or HTTPS server for small requests, one on each connection. */

import {
  declareCounters,
  limit,
  PROTOCOL,
  plainCounters,
  SPLIT,
  TALLY,
} from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { STATUS_CODES } from '../../../stack/host/node-http.ts'
import type { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../stack/socket/tcp/listener.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { TcpListenOptions } from '../../../stack/transport/settings.ts'
import type { GateOptions, PeerIdentity, Trust } from '../../../stack/transport/trust.ts'
import { type BufferedMessage, BufferedMessageReader, parseRequestHead } from './buffered-message.ts'
import { HttpExchange, type OutgoingContent, serializeMessage } from './exchange.ts'
import type { RequestHead } from './http-head.ts'

const COUNTERS = declareCounters({
  requests: TALLY,
  malformedRequests: PROTOCOL,
  connectionsRefused: SPLIT,
})
const LIMITS = declareCounters({
  full: limit(
    'cap',
    'reset, because the HTTP server had as many as it takes',
    'open fewer connections at once',
    'connection',
  ),
})

/** Most open connections, in all and from one address. Further ones are reset. */
const CONNECTIONS_MAX = 512
const CONNECTIONS_PER_ADDRESS_MAX = 64
const BODY_BYTES_MAX = 64 * 1024
/** Longest lifetime of a connection, in ms. Each chunk of a file starts it again. */
const CONNECTION_MS = 30_000
const CHUNK_BYTES = 128 * 1024

export interface WebRequest extends BufferedMessage<RequestHead> {
  /** The client's address. */
  readonly address: string
  /** The address that the client called. */
  readonly localAddress?: string
  /** The identity in the client's certificate; null if it sent none. */
  readonly peer: PeerIdentity | null
}

/** An open file. */
export interface WebFile {
  readonly bytes: number
  /** @returns bytes read, fewer than asked for only at the end of the file */
  read(into: Uint8Array, position: number): Promise<number>
  close(): Promise<void>
}

export interface WebReply extends OutgoingContent {
  readonly status: number
  /** Sent in chunks, in place of a body. The server closes it. */
  readonly file?: WebFile
}

export type WebHandler = (request: WebRequest) => WebReply | Promise<WebReply>

export const textReply = (status: number, text: string): WebReply => ({
  status,
  headers: { 'content-type': 'text/plain; charset=utf-8' },
  body: `${text}\n`,
})

export class WebServer {
  readonly counters = plainCounters(COUNTERS)
  private readonly listener: TcpListener
  private readonly trust: Trust | null
  private readonly handler: WebHandler
  /** The open connections, with their clients' addresses. */
  private readonly open = new Map<HttpExchange<RequestHead>, string>()

  /** @param trust - null for plain text @throws StackError as `TcpListener.open` */
  constructor(
    runtime: Runtime,
    options: TcpListenOptions & GateOptions,
    trust: Trust | null,
    handler: WebHandler,
  ) {
    this.trust = trust
    this.handler = handler
    this.listener = TcpListener.open(runtime, options)
    this.listener.onConnection = () => {
      for (let tcp = this.listener.accept(); tcp !== null; tcp = this.listener.accept()) this.serve(tcp)
    }
  }

  close(): void {
    this.listener.close()
    for (const exchange of [...this.open.keys()])
      exchange.close(new StackError('ERR_CONN_ABORTED', 'the server was closed'))
  }

  private serve(tcp: TcpConnection): void {
    const { address } = tcp.remote
    const localAddress = tcp.local.address
    const fromThere = [...this.open.values()].filter(other => other === address).length
    if (this.open.size >= CONNECTIONS_MAX || fromThere >= CONNECTIONS_PER_ADDRESS_MAX) {
      this.counters.connectionsRefused++
      tcp.stream.runtime.drops.at(LIMITS, 'http').full++
      return tcp.abort()
    }
    const seal = this.trust?.seal(tcp.stream, {
      role: 'server',
      protocols: ['http/1.1'],
      allowsAnonymous: true,
    })
    const reader = new BufferedMessageReader(parseRequestHead, BODY_BYTES_MAX)
    const exchange = new HttpExchange(tcp, reader, CONNECTION_MS)
    this.open.set(exchange, address)
    exchange.onClosed = () => this.open.delete(exchange)
    exchange.onMessage = message => {
      if ('why' in message) {
        this.counters.malformedRequests++
        return send(exchange, textReply(Number.parseInt(message.status, 10), message.why), true)
      }
      this.counters.requests++
      // The only request is answered even if it revokes its own client, as a logout does.
      if (seal !== undefined) seal.rule = { refusalOf: () => null }
      void this.handle({ ...message, address, localAddress, peer: seal?.peer ?? null }).then(reply => {
        if (reply.file === undefined) return send(exchange, reply, message.method !== 'HEAD')
        // Only a file makes a connection live longer than CONNECTION_MS.
        if (seal !== undefined) seal.rule = null
        return sendFile(exchange, reply, message.method !== 'HEAD')
      })
    }
  }

  private async handle(request: WebRequest): Promise<WebReply> {
    try {
      return await this.handler(request)
    } catch (error) {
      this.listener.stream.runtime.event(
        'error',
        'https.failed',
        `${request.target}: ${(error as Error).message}`,
      )
      return textReply(500, "the request failed; the node's log has the reason")
    }
  }
}

function send(exchange: HttpExchange<RequestHead>, reply: WebReply, sendsBody: boolean): void {
  const content = reply.status === 204 ? reply : { body: '', ...reply }
  exchange.send(serializeMessage(statusLine(reply), content, sendsBody), true)
}

const statusLine = ({ status }: WebReply): string => `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}`

async function sendFile(
  exchange: HttpExchange<RequestHead>,
  reply: WebReply,
  sendsBody: boolean,
): Promise<void> {
  const file = reply.file!
  const end = sendsBody ? file.bytes : 0
  const headers = { ...reply.headers, 'content-length': `${file.bytes}` }
  const buffer = Buffer.allocUnsafeSlow(Math.min(CHUNK_BYTES, end))
  try {
    let isOpen = await exchange.sendPart(serializeMessage(statusLine(reply), { headers }), end === 0)
    for (let at = 0; isOpen && at < end; at += CHUNK_BYTES) {
      const chunk = buffer.subarray(0, end - at)
      if ((await file.read(chunk, at)) < chunk.length) throw new Error('the file has become shorter')
      isOpen = await exchange.sendPart(chunk, at + chunk.length === end)
    }
  } catch (cause) {
    exchange.close(new StackError('ERR_CONN_ABORTED', 'the file cannot be read', { cause }))
  } finally {
    await file.close().catch(() => {})
  }
}
