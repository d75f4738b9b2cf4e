/** An HTTPS server for small requests, one on each connection. */
import { STATUS_CODES } from 'node:http'
import { StackError } from '../../base/errors.ts'
import { type TcpConnection, TcpListener, type TcpListenOptions } from '../../socket/tcp-endpoint.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { PeerIdentity, Trust } from '../../transport/trust.ts'
import { HttpExchange, messageBytesOf, type OutgoingContent } from './exchange.ts'
import type { RequestHead } from './http-head.ts'
import { parseRequestHead, type WholeMessage, WholeMessageReader } from './whole-message.ts'

/** Most open connections, in all and from one address. Further ones are reset. */
const CONNECTIONS_MAX = 512
const CONNECTIONS_PER_ADDRESS_MAX = 64
const BODY_BYTES_MAX = 64 * 1024
/** Longest life of a connection, in ms. */
const CONNECTION_MS = 30_000

export interface WebRequest extends WholeMessage<RequestHead> {
  /** The client's address. */
  readonly address: string
  /** The identity in the client's certificate; null if it sent none. */
  readonly peer: PeerIdentity | null
}

export interface WebReply extends OutgoingContent {
  readonly status: number
}

export type WebHandler = (request: WebRequest) => WebReply | Promise<WebReply>

export const textReply = (status: number, text: string): WebReply => ({
  status,
  headers: { 'content-type': 'text/plain; charset=utf-8' },
  body: `${text}\n`,
})

export class WebServer {
  readonly counters = { requests: 0, malformedRequests: 0, connectionsRefused: 0 }
  private readonly listener: TcpListener
  private readonly trust: Trust
  private readonly handler: WebHandler
  /** The open connections, with their clients' addresses. */
  private readonly open = new Map<HttpExchange<RequestHead>, string>()

  /** @throws StackError as `TcpListener.open` */
  constructor(runtime: Runtime, options: TcpListenOptions, trust: Trust, handler: WebHandler) {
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
    const fromThere = [...this.open.values()].filter(other => other === address).length
    if (this.open.size >= CONNECTIONS_MAX || fromThere >= CONNECTIONS_PER_ADDRESS_MAX) {
      this.counters.connectionsRefused++
      return tcp.abort()
    }
    const seal = this.trust.seal(tcp.stream, {
      role: 'server',
      protocols: ['http/1.1'],
      allowsAnonymous: true,
    })
    const reader = new WholeMessageReader(parseRequestHead, BODY_BYTES_MAX)
    const exchange = new HttpExchange(tcp, reader, CONNECTION_MS)
    this.open.set(exchange, address)
    exchange.onOver = () => this.open.delete(exchange)
    exchange.onMessage = message => {
      if ('why' in message) {
        this.counters.malformedRequests++
        return send(exchange, textReply(Number.parseInt(message.status, 10), message.why), true)
      }
      this.counters.requests++
      void this.answer({ ...message, address, peer: seal.peer }).then(reply =>
        send(exchange, reply, message.method !== 'HEAD'),
      )
    }
  }

  private async answer(request: WebRequest): Promise<WebReply> {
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
  const first = `HTTP/1.1 ${reply.status} ${STATUS_CODES[reply.status] ?? ''}`
  exchange.send(messageBytesOf(first, content, sendsBody), true)
}
