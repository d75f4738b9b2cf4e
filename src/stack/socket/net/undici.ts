/** A connector that runs undici, and so `fetch`, on our stack. */
import net from 'node:net'
import type tls from 'node:tls'
import { BoundedMap } from '../../base/bounded-map.ts'
import { requireTime } from '../../base/time.ts'
import { coded } from '../coded-error.ts'
import type { SocketHost } from '../host.ts'
import { connect } from './socket.ts'
import { checkStack } from './stack.ts'
import { connectTls } from './tls.ts'

/** The options that undici passes to a connector; structurally `buildConnector.Options`. */
export interface UndiciConnectOptions {
  readonly hostname: string
  readonly host?: string
  readonly protocol: string
  readonly port: string
  readonly servername?: string
  readonly localAddress?: string | null
  /** An existing connection through a proxy, over which TLS is started. */
  readonly httpSocket?: net.Socket
}

/** The callback to which a connector of undici passes its socket or its error. */
export type UndiciCallback = (
  ...args: [error: null, socket: net.Socket] | [error: Error, socket: null]
) => void

/** Options of {@link createUndiciConnector}. */
export interface UndiciConnectorOptions extends tls.SecureContextOptions {
  /** Connect timeout in ms, including the TLS handshake. Default: 10,000; 0 for none. */
  readonly timeout?: number
  readonly allowH2?: boolean
  readonly rejectUnauthorized?: boolean
  readonly servername?: string
  readonly checkServerIdentity?: tls.ConnectionOptions['checkServerIdentity']
  readonly lookup?: net.LookupFunction
  readonly localAddress?: string
  readonly autoSelectFamily?: boolean
  readonly autoSelectFamilyAttemptTimeout?: number
}

const CONNECT_MS = 10_000
const KEEPALIVE_MS = 60_000
/** Maximum cached TLS sessions, one per server name. */
const SESSIONS_MAX = 100

/**
 * A connector for undici: `new Agent({ connect: createUndiciConnector(stack) })`. It also works for `Client` and
 * `Pool`, and through that agent for the global `fetch`.
 */
export function createUndiciConnector(
  host: SocketHost,
  options: UndiciConnectorOptions = {},
): (request: UndiciConnectOptions, callback: UndiciCallback) => void {
  checkStack(host, 'createUndiciConnector')
  const { timeout = CONNECT_MS, ...settings } = options
  requireTime('createUndiciConnector(): timeout', timeout, 'ms')
  const sessions = new BoundedMap<string, Buffer>(SESSIONS_MAX)
  return (request, callback) => {
    const isSecure = request.protocol === 'https:'
    const socket = isSecure
      ? secure(host, request, settings, sessions)
      : connect(host, { ...settings, ...endpointOf(request, 80) })
    socket.setKeepAlive(true, KEEPALIVE_MS).setNoDelay(true)
    settle(socket, isSecure ? 'secureConnect' : 'connect', timeout, callback)
  }
}

const endpointOf = ({ hostname, port, localAddress }: UndiciConnectOptions, defaultPort: number) => ({
  host: hostname,
  port: Number(port || defaultPort),
  ...(localAddress && { localAddress }),
})

function secure(
  host: SocketHost,
  request: UndiciConnectOptions,
  { allowH2 = false, ...settings }: UndiciConnectorOptions,
  sessions: BoundedMap<string, Buffer>,
): tls.TLSSocket {
  const { hostname, httpSocket } = request
  const servername = settings.servername ?? request.servername ?? (net.isIP(hostname) === 0 ? hostname : '')
  const key = servername || hostname
  const session = sessions.get(key)
  const socket = connectTls(host, {
    ...settings,
    ...(httpSocket ? { socket: httpSocket, host: hostname } : endpointOf(request, 443)),
    servername,
    ALPNProtocols: allowH2 ? ['http/1.1', 'h2'] : ['http/1.1'],
    ...(session === undefined ? {} : { session }),
  })
  return socket.on('session', one => sessions.setNewest(key, one))
}

/** Reports the outcome of connecting to `callback`, once. Never synchronously: undici does not expect that. */
function settle(socket: net.Socket, event: string, timeout: number, callback: UndiciCallback): void {
  const finish = (...args: Parameters<UndiciCallback>): void => {
    clearTimeout(timer)
    socket.off('error', failed).off(event, done)
    callback(...args)
  }
  const done = (): void => finish(null, socket)
  const failed = (error: Error): void => finish(error, null)
  const onTimeout = (): void => {
    const error = coded(Error, 'UND_ERR_CONNECT_TIMEOUT', `Connect Timeout Error (timeout: ${timeout}ms)`)
    error.name = 'ConnectTimeoutError'
    // Ignore later errors, since the socket's only other error listener is about to be removed.
    socket.on('error', () => {}).destroy()
    finish(error, null)
  }
  const timer = timeout > 0 ? setTimeout(onTimeout, timeout) : undefined
  socket.once(event, done).once('error', failed)
}
