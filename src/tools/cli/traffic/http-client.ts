/**
 * HTTP/1.1 requests over connections that the caller supplies, using `node:http` with a keep-alive agent. A server may
 * close an idle connection at any time, so a request that gets no answer on a reused connection is resent on a new
 * connection.
 */
import { Agent, type ClientRequestArgs, type IncomingMessage, request } from 'node:http'
import type { Duplex } from 'node:stream'
import { StackError } from '../../../stack/base/errors.ts'

/** The destination of a connection. */
export interface ConnectTarget {
  readonly hostname: string
  readonly port: number
  readonly isSecure: boolean
}

export type Connector = (target: ConnectTarget) => Promise<Duplex>

export interface HttpAnswer {
  readonly statusCode: number
  /** Headers by lower-case name. A repeated header is a list. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly body: IncomingMessage
}

interface HttpRequest {
  readonly url: URL
  readonly method: string
  /** All request headers, including `host` and `content-length`. */
  readonly headers: readonly (readonly [name: string, value: string])[]
  readonly body: Uint8Array | null
  readonly signal: AbortSignal
}

/** Idle timeout in ms while waiting for the server. */
const IDLE_TIMEOUT_MS = 300_000
/** RFC 9110 §9.2.2: methods that may be retried when it is unknown whether the request took effect. */
const IDEMPOTENT = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE'])

class NodeAgent extends Agent {
  private readonly connector: Connector

  constructor(connector: Connector) {
    super({ keepAlive: true })
    this.connector = connector
  }

  override createConnection(
    { host, port, isSecure }: ClientRequestArgs & { isSecure?: boolean },
    done: (error: Error | null, socket?: Duplex) => void,
  ): undefined {
    const target = { hostname: host ?? '', port: Number(port), isSecure: isSecure === true }
    this.connector(target).then(
      socket => done(null, socket),
      (error: Error) => done(error),
    )
  }

  /** Closes idle keep-alive connections. */
  closeFree(): void {
    for (const sockets of Object.values(this.freeSockets))
      for (const socket of sockets ?? []) socket.destroy()
  }
}

export class HttpClient {
  private readonly agent: NodeAgent

  constructor(connector: Connector) {
    this.agent = new NodeAgent(connector)
  }

  async request(wanted: HttpRequest): Promise<HttpAnswer> {
    const mayRepeat = IDEMPOTENT.has(wanted.method)
    if (!mayRepeat) this.agent.closeFree()
    try {
      return await this.send(wanted)
    } catch (error) {
      if (!(error instanceof StaleConnection) || !mayRepeat) throw error
      this.agent.closeFree()
      return this.send(wanted)
    }
  }

  private send({ url, method, headers, body, signal }: HttpRequest): Promise<HttpAnswer> {
    const isSecure = url.protocol === 'https:'
    const options = {
      agent: this.agent,
      host: url.hostname,
      port: url.port === '' ? (isSecure ? 443 : 80) : Number(url.port),
      path: `${url.pathname}${url.search}`,
      method,
      headers: headers.flat() as unknown as NonNullable<ClientRequestArgs['headers']>,
      signal,
      timeout: IDLE_TIMEOUT_MS,
      isSecure,
    }
    return new Promise((resolve, reject) => {
      const outgoing = request(options)
      outgoing.on('response', response => {
        // RFC 9112 §8: Node would take a reset for the end of a body that has no length.
        outgoing.on('error', cause => {
          if (response.complete) return
          const message = `${url.href}: the answer broke off: ${cause.message}`
          response.destroy(
            cause instanceof StackError ? cause : new StackError('ERR_HOST', message, { cause }),
          )
        })
        resolve({ statusCode: response.statusCode ?? 0, headers: parseHeaders(response), body: response })
      })
      outgoing.on('timeout', () =>
        outgoing.destroy(
          new StackError('ERR_TIMED_OUT', `${url.href}: silent for ${IDLE_TIMEOUT_MS / 1_000} s`),
        ),
      )
      outgoing.on('error', (error: NodeJS.ErrnoException) => {
        const isReset = error.code === 'ECONNRESET' || error.code === 'EPIPE'
        reject(outgoing.reusedSocket && isReset ? new StaleConnection(error) : error)
      })
      outgoing.end(body ?? undefined)
    })
  }

  close(): void {
    this.agent.destroy()
  }
}

/** The server had already closed a keep-alive connection. */
class StaleConnection extends StackError {
  constructor(cause: Error) {
    super('ERR_CONN_RESET', 'the server closed the connection before it answered', { cause })
  }
}

function parseHeaders({ rawHeaders }: IncomingMessage): HttpAnswer['headers'] {
  const fields: Record<string, string | string[]> = Object.create(null)
  for (let i = 0; i + 1 < rawHeaders.length; i += 2) {
    const name = rawHeaders[i]!.toLowerCase()
    const [value, before] = [rawHeaders[i + 1]!, fields[name]]
    fields[name] = before === undefined ? value : [before, value].flat()
  }
  return fields
}
