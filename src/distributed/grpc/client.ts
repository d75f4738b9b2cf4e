/** A gRPC client. Uses one connection, which it replaces before the stream IDs run out. */
import { StackError } from '../../stack/base/errors.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import type { TcpConnection } from '../../stack/socket/tcp/connection.ts'
import { connectTrusted, trustFor } from '../../stack/socket/trusted.ts'
import { encodeHeaders } from '../http2/header-encoder.ts'
import { Http2OverTcp } from '../http2/over-tcp.ts'
import { type ClientCallHandlers, GrpcClientCall } from './client-call.ts'
import type { GrpcMethod } from './exchange.ts'
import { GrpcError } from './status.ts'

export interface GrpcClientOptions {
  /** Headers that are sent with each call; names in lower case. */
  readonly metadata?: Readonly<Record<string, string>>
  /** An IP address. */
  readonly address: string
  readonly port: number
  /** Largest response; 64 MiB by default. */
  readonly maxBytes?: number
}

const RESPONSE_BYTES_MAX = 64 * 1024 * 1024
/** Maximum number of methods whose headers are cached. */
const METHODS_MAX = 1_000

export class GrpcClient {
  /** The connection used for new calls. */
  private connection: Http2OverTcp
  /** Replaced connections that still have calls. */
  private readonly draining = new Set<Http2OverTcp>()
  private readonly dial: () => TcpConnection
  private readonly authority: string
  private readonly scheme: string
  private readonly maxBytes: number
  private readonly metadata: readonly [string, string][]
  private readonly headers = new Map<string, Buffer>()
  /** Why the client has ended; null while it is usable. */
  ended: string | null = null
  /** Called once when the client has ended, after its open calls have been notified. */
  onEnd: ((reason: string) => void) | null = null

  private constructor(
    tcp: TcpConnection,
    dial: () => TcpConnection,
    { address, port, maxBytes = RESPONSE_BYTES_MAX, metadata = {} }: GrpcClientOptions,
  ) {
    this.metadata = Object.entries(metadata)
    this.maxBytes = maxBytes
    this.authority = address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`
    this.scheme = trustFor(tcp.stream.runtime, address) === null ? 'http' : 'https'
    this.dial = dial
    this.connection = this.begin(tcp)
  }

  private begin(tcp: TcpConnection): Http2OverTcp {
    const connection = new Http2OverTcp(tcp, 'client', {
      onEnd: reason => {
        if (this.draining.delete(connection)) return
        this.ended = reason
        for (const { http2 } of [...this.draining]) http2.end('NO_ERROR', reason)
        this.onEnd?.(reason)
      },
    })
    return connection
  }

  /**
   * Replaces the connection. Calls need not wait: TCP queues their bytes until the new one is established.
   * @throws GrpcError
   */
  private reconnect(): void {
    const old = this.connection
    try {
      this.connection = this.begin(this.dial())
    } catch (error) {
      throw new GrpcError('UNAVAILABLE', (error as Error).message)
    }
    this.draining.add(old)
    old.http2.drain('stream ids run out')
  }

  /** @throws StackError as `TcpConnection.connect`, or if the server is unreachable */
  static connect(host: SocketHost, options: GrpcClientOptions): Promise<GrpcClient> {
    const { address, port } = options
    const dial = (): TcpConnection => connectTrusted(host.runtime, { address, port }, ['h2'])
    const tcp = dial()
    return new Promise((resolve, reject) => {
      tcp.onConnect = () => resolve(new GrpcClient(tcp, dial, options))
      tcp.onClosed = (_, error) => {
        tcp.close()
        reject(error ?? new StackError('ERR_CONN_REFUSED', `nothing answers on ${address} port ${port}`))
      }
    })
  }

  /** @throws GrpcError */
  call<Q, A extends object>(method: GrpcMethod<Q, A>, request: Partial<Q>): Promise<A> {
    return new Promise((resolve, reject) => {
      let response: A | null = null
      const call = this.open(method, {
        onAnswer: given => {
          response = given
        },
        onEnd: error => {
          if (error !== null) reject(error)
          else if (response === null) reject(new GrpcError('INTERNAL', 'the server gave no answer'))
          else resolve(response)
        },
      })
      call.send(request, true)
    })
  }

  /** Starts a streaming call. @throws GrpcError `UNAVAILABLE` */
  open<Q, A extends object>(method: GrpcMethod<Q, A>, program: ClientCallHandlers<A>): GrpcClientCall<Q, A> {
    if (this.connection.http2.isShortOfIds && this.ended === null) this.reconnect()
    const { http2 } = this.connection
    if (!http2.canOpenStream)
      throw new GrpcError('UNAVAILABLE', this.ended ?? 'the server takes no more calls now')
    return new GrpcClientCall(http2.open(this.requestHeaders(method.path)), method, program, this.maxBytes)
  }

  private requestHeaders(path: string): Buffer {
    const known = this.headers.get(path)
    if (known !== undefined) return known
    const encoded = encodeHeaders([
      [':method', 'POST'],
      [':scheme', this.scheme],
      [':path', path],
      [':authority', this.authority],
      ['content-type', 'application/grpc'],
      ['te', 'trailers'],
      ...this.metadata,
    ])
    if (this.headers.size < METHODS_MAX) this.headers.set(path, encoded)
    return encoded
  }

  close(): void {
    this.connection.http2.end('NO_ERROR', 'the client closed the connection')
  }
}
