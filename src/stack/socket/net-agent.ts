/**
 * Adapters that run the ecosystem's HTTP clients on our stack: agents for node:http and node:https, a connector for
 * undici.
 */
import type { EventEmitter } from 'node:events'
import http from 'node:http'
import https from 'node:https'
import net from 'node:net'
import tls from 'node:tls'
import { BoundedMap } from '../base/bounded-map.ts'
import { coded } from './errors.ts'
import type { SocketHost } from './host.ts'
import { readCall } from './net-arguments.ts'
import { SECURE, Socket } from './net-socket.ts'
import { checkStack } from './net-stack.ts'
import { nextBuffer, type OnRead, readOnread } from './net-types.ts'

/** An agent's options for a new connection. Not all suit a socket: `path`, for example, is the URL's path. */
interface AgentRequest {
  readonly host?: string | null | undefined
  readonly hostname?: string | null | undefined
  readonly port?: number | string | null | undefined
  readonly socketPath?: string | null | undefined
  readonly signal?: AbortSignal | null | undefined
  /** An existing connection, such as a tunnel through a proxy. */
  readonly socket?: unknown
  readonly onread?: net.OnReadOpts | undefined
}

const SOCKET_FIELDS = [
  ...['localAddress', 'localPort', 'family', 'hints', 'lookup', 'autoSelectFamily'],
  ...['autoSelectFamilyAttemptTimeout', 'noDelay', 'keepAlive', 'keepAliveInitialDelay', 'timeout'],
  ...['signal', 'allowHalfOpen'],
] as const

/** Creates a socket that connects to a request's destination. Nothing is opened before the next event loop turn. */
function open(host: SocketHost, request: AgentRequest): Socket {
  const all = request as Record<string, unknown>
  const options: Record<string, unknown> = {}
  for (const field of SOCKET_FIELDS) if (all[field] != null) options[field] = all[field]
  if (request.socketPath) options['path'] = request.socketPath
  else {
    options['host'] = request.hostname || request.host || 'localhost'
    options['port'] = request.port
  }
  const socket = new Socket(host, options)
  if (typeof options['timeout'] === 'number') socket.setTimeout(options['timeout'])
  return socket.connect(options as unknown as net.SocketConnectOpts)
}

/** Events that a TLS socket emits when it opens its own connection. Omits `connect`, which Node already forwards. */
const CONNECT_EVENTS = [
  ...(['lookup', 'ready', 'connectionAttempt', 'connectionAttemptFailed'] as const),
  ...(['connectionAttemptTimeout'] as const),
]

/**
 * Starts TLS over a new socket that only TLS uses. If the TLS options are invalid, no connection is opened.
 * @param start - `tls.connect` or a function that calls it
 */
function openSecure(
  host: SocketHost,
  { timeout, ...request }: AgentRequest & { readonly timeout?: number | undefined },
  start: (socket: Socket) => net.Socket,
): net.Socket {
  // TLS listens to the signal itself.
  const socket = open(host, { ...request, signal: null })
  let secure: net.Socket
  try {
    secure = start(socket)
  } catch (error) {
    socket.destroy()
    throw error
  }
  socket[SECURE] = secure
  for (const event of CONNECT_EVENTS)
    (socket as EventEmitter).on(event, (...args: unknown[]) => (secure as EventEmitter).emit(event, ...args))
  if (timeout) secure.setTimeout(timeout)
  readInto(secure, readOnread(request.onread, secure))
  return secure
}

/** Implements `onread` by copying from the stream, since Node's TLS ignores that option over a socket passed to it. */
function readInto(secure: net.Socket, onread: OnRead | null): void {
  if (onread === null) return
  nextBuffer(onread)
  secure.on('data', (data: Buffer) => {
    for (let at = 0; at < data.length && !secure.destroyed; ) {
      const { buffer } = onread
      if (buffer === null || buffer.length === 0) return
      const size = data.copy(buffer, 0, at)
      at += size
      if (onread.callback(size, buffer) === false) secure.pause()
      nextBuffer(onread)
      if (secure.isPaused()) return secure.unshift(data.subarray(at))
    }
  })
}

/** Node's own `https.Agent` `createConnection`, reused because it manages TLS sessions. */
const { createConnection: connectAgent } = https.Agent.prototype as unknown as {
  createConnection(request: object): net.Socket
}

/** Caches one class per stack, so that a change to its prototype applies to all of that stack's agents, as in Node. */
function forEachStack<Class>(make: (host: SocketHost) => Class): (host: SocketHost) => Class {
  const made = new WeakMap<SocketHost, Class>()
  return host => {
    const Known = made.get(host) ?? make(host)
    made.set(host, Known)
    return Known
  }
}

/**
 * Returns the agent class of a stack. The class is bound to the stack, since for `agent: false` Node constructs it
 * without arguments. The constructor also accepts the stack as its first argument.
 */
const agentOf = forEachStack(
  (host): (new (options?: http.AgentOptions) => http.Agent) =>
    class StackAgent extends http.Agent {
      constructor(...args: unknown[]) {
        super(args.find(arg => arg !== host) as http.AgentOptions)
      }

      /** Accepts the same arguments as `net.createConnection`, since programs call it that way too. */
      override createConnection(...args: readonly unknown[]): Socket {
        const { options, callback } = readCall<AgentRequest>(args)
        const socket = open(host, options)
        if (callback !== null) socket.once('connect', callback as () => void)
        return socket
      }
    },
)

const secureAgentOf = forEachStack(
  (host): (new (options?: https.AgentOptions) => https.Agent) =>
    class SecureStackAgent extends https.Agent {
      constructor(...args: unknown[]) {
        super(args.find(arg => arg !== host) as https.AgentOptions)
      }

      /** As Node's, it takes `(options)`, `(port, options)` and `(port, host, options)`. */
      override createConnection(...args: readonly unknown[]): net.Socket {
        const [port, name] = args
        const request: AgentRequest = {
          ...args.find((arg): arg is object => typeof arg === 'object' && arg !== null),
          ...(typeof port === 'number' ? { port } : {}),
          ...(typeof name === 'string' ? { host: name } : {}),
        }
        if (request.socket) return connectAgent.call(this, request)
        return openSecure(host, request, socket => connectAgent.call(this, { ...request, socket }))
      }
    },
)

/** An agent for `http.request` whose connections are on a stack. Its options are Node's. */
export function createAgent(host: SocketHost, options?: http.AgentOptions): http.Agent {
  return new (agentOf(checkStack(host, 'createAgent')))(options)
}

/** Like {@link createAgent}, for `https.request`. */
export function createSecureAgent(host: SocketHost, options?: https.AgentOptions): https.Agent {
  return new (secureAgentOf(checkStack(host, 'createSecureAgent')))(options)
}

/**
 * `tls.connect` over a connection on a stack: to `options.host` and `options.port`, or over `options.socket`.
 * @returns Node's own `TLSSocket`
 * @throws what `tls.connect` throws; nothing was opened then
 */
export function connectTls(
  host: SocketHost,
  options: tls.ConnectionOptions,
  listener?: () => void,
): tls.TLSSocket {
  checkStack(host, 'connectTls')
  const { host: name = '' } = options
  const named = net.isIP(name) === 0 && name !== '' ? { servername: name } : {}
  const over = (socket: net.Socket): tls.TLSSocket => tls.connect({ ...named, ...options, socket }, listener)
  if (options.socket) return over(options.socket as net.Socket)
  return openSecure(host, options as AgentRequest, over) as tls.TLSSocket
}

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

export type UndiciCallback = (
  ...args: [error: null, socket: net.Socket] | [error: Error, socket: null]
) => void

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
  const sessions = new BoundedMap<string, Buffer>(SESSIONS_MAX)
  return (request, callback) => {
    const isSecure = request.protocol === 'https:'
    const socket = isSecure
      ? secure(host, request, settings, sessions)
      : open(host, { ...settings, ...request, port: request.port || 80 } as AgentRequest)
    socket.setKeepAlive(true, KEEPALIVE_MS).setNoDelay(true)
    settle(socket, isSecure ? 'secureConnect' : 'connect', timeout, callback)
  }
}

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
  const where = { ...settings, ...request, port: request.port || 443 } as AgentRequest
  const over = (below: net.Socket): tls.TLSSocket =>
    connectTls(host, {
      ...settings,
      servername,
      ALPNProtocols: allowH2 ? ['http/1.1', 'h2'] : ['http/1.1'],
      ...(session === undefined ? {} : { session }),
      socket: below,
    })
  const socket = (httpSocket ? over(httpSocket) : openSecure(host, where, over)) as tls.TLSSocket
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
  const late = (): void => {
    const error = coded(Error, 'UND_ERR_CONNECT_TIMEOUT', `Connect Timeout Error (timeout: ${timeout}ms)`)
    error.name = 'ConnectTimeoutError'
    // Ignore later errors, since the socket's only other error listener is about to be removed.
    socket.on('error', () => {}).destroy()
    finish(error, null)
  }
  const timer = timeout > 0 ? setTimeout(late, timeout) : undefined
  socket.once(event, done).once('error', failed)
}
