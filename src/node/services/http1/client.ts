/** An HTTP and HTTPS client for small requests, one on each connection. */
import { isIP } from 'node:net'
import { StackError } from '../../../stack/base/errors.ts'
import { connectFirst, resolveName } from '../../../stack/socket/connect-name.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import type { Trust } from '../../../stack/transport/trust.ts'
import { type BufferedMessage, BufferedMessageReader, parseResponseHead } from './buffered-message.ts'
import { HttpExchange, type OutgoingContent, serializeMessage } from './exchange.ts'
import type { ResponseHead } from './http-head.ts'

const RESPONSE_TIMEOUT_MS = 10_000
const BODY_BYTES_MAX = 4 * 1024 * 1024

export type WebResponse = BufferedMessage<ResponseHead>

export interface WebCall extends OutgoingContent {
  /** `GET` by default, `POST` with a body. */
  readonly method?: string
  /** Verifies the server of an `https` URL. */
  readonly trust?: Trust
  /** Largest response body; 4 MiB by default. */
  readonly bodyBytesMax?: number
  readonly signal?: AbortSignal | undefined
}

/** The name or address in a URL, without the brackets of IPv6. */
export const hostOfUrl = (url: URL): string => url.hostname.replace(/^\[(.*)\]$/, '$1')

/** ACME distinguishes a failure of DNS, also a silent name server, from that of a connection by this code. */
function notFound(cause: Error): never {
  throw new StackError('ERR_NOT_FOUND', cause.message, { cause })
}

/**
 * Sends a request. The server has 10 s to answer; with several addresses, each has 10 s to connect before that.
 * @throws StackError `ERR_NOT_FOUND` for an unknown name, `ERR_PROTOCOL`, or the error of the connection or of TLS
 */
export async function webCall(host: SocketHost, url: URL, call: WebCall = {}): Promise<WebResponse> {
  const name = hostOfUrl(url)
  const { signal } = call
  const addresses = isIP(name) === 0 ? await resolveName(host, name).catch(notFound) : [name]
  const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80))
  signal?.throwIfAborted()
  const tcp =
    addresses.length === 1
      ? TcpConnection.connect(host.runtime, { address: addresses[0]!, port })
      : await connectFirst(host.runtime, { addresses, port, limitMs: RESPONSE_TIMEOUT_MS, signal })
  return callOn(tcp, url, call)
}

function callOn(tcp: TcpConnection, url: URL, call: WebCall): Promise<WebResponse> {
  const { trust, signal, method = call.body === undefined ? 'GET' : 'POST' } = call
  return new Promise((resolve, reject) => {
    const reader = new BufferedMessageReader(parseResponseHead, call.bodyBytesMax ?? BODY_BYTES_MAX)
    const exchange = new HttpExchange(tcp, reader, RESPONSE_TIMEOUT_MS)
    const abort = (): void => exchange.close(new StackError('ERR_CONN_ABORTED', 'the request was given up'))
    signal?.addEventListener('abort', abort)
    exchange.onClosed = error => {
      signal?.removeEventListener('abort', abort)
      reject(error ?? new StackError('ERR_CONN_RESET', 'the server closed the connection'))
    }
    exchange.onMessage = message => {
      if ('why' in message) return exchange.close(new StackError('ERR_PROTOCOL', message.why))
      resolve(message)
      exchange.close()
    }
    if (url.protocol === 'https:') {
      const seal = trust!.seal(tcp.stream, {
        role: 'client',
        protocols: ['http/1.1'],
        serverName: hostOfUrl(url),
      })
      seal.onSealed = error => error !== null && exchange.close(error)
    }
    const content = { ...call, headers: { host: url.host, 'user-agent': 'putnext', ...call.headers } }
    exchange.send(serializeMessage(`${method} ${url.pathname}${url.search} HTTP/1.1`, content), false)
  })
}
