/** Servers of our stack: Node's own `net.Server`, with a {@link ListenerHandle} in place of libuv's handle. */
import { channel } from 'node:diagnostics_channel'
import dns from 'node:dns'
import net, { type LookupFunction } from 'node:net'
import type { TcpListenOptions } from '../../transport/settings.ts'
import { errnoNameOf } from '../errors.ts'
import { onTransportOf, type SocketHost } from '../host.ts'
import { lookupOf } from '../lookup.ts'
import type { TcpConnection } from '../tcp/connection.ts'
import { TcpListener } from '../tcp/listener.ts'
import { whileReplaced } from '../while-replaced.ts'
import { changed, isPath, readCall, toCount } from './arguments.ts'
import { descriptorError, listenError } from './errors.ts'
import { ListenerHandle } from './listener-handle.ts'
import { type NodeServer, ServedServer } from './served.ts'
import { acceptSocket, type Socket } from './socket.ts'
import { checkStack } from './stack.ts'
import { isBoundSocket, type ServerOptions, toAddressInfo } from './types.ts'

const serverSockets = channel('net.server.socket')
const listenErrors = channel('tracing:net.server.listen:error')
/** The method that opens a server's listener. A subclass can add options there. */
export const OPEN_LISTENER: unique symbol = Symbol('openListener')
/** The method that hands a server's connections to a server of Node. */
export const SERVE: unique symbol = Symbol('serve')
/** The method that runs `listen` of a server, or of the one that it serves. */
export const LISTEN: unique symbol = Symbol('listen')

/** libuv's flags for binding a TCP handle. */
const IPV6_ONLY = 1
const REUSE_PORT = 2

type Listen2 = Parameters<NodeServer['_listen2']>

const NodeServerClass = net.Server as unknown as new (options?: unknown, listener?: unknown) => NodeServer
const nodeListen2 = (net.Server.prototype as NodeServer)._listen2

/** Stands in for `dns.lookup`, which `listen` calls with or without options. */
const lookupOn =
  (lookup: LookupFunction) =>
  (name: string, ...rest: unknown[]): void => {
    const callback = rest.pop() as Parameters<LookupFunction>[2]
    const [options = {}] = rest as [dns.LookupOptions?]
    lookup(name, options, (error, found, family = 4) =>
      callback(
        error,
        options.all && typeof found === 'string' ? [{ address: found, family }] : found,
        family,
      ),
    )
  }

function isFull({ maxConnections: most, _connections: count }: NodeServer): boolean {
  return most != null && count >= most
}

/** A `net.Server` of Node.js that listens on a Putnext stack instead of the kernel's. */
export class Server extends NodeServerClass {
  readonly #host: SocketHost
  #served: ServedServer | null = null
  /** Whether the program chose this server's `highWaterMark`, which then counts before that of a served server. */
  #hasOwnMark: boolean

  /**
   * Creates a server on the stack `host`.
   * @throws TypeError with Node's codes for options that are wrong
   */
  constructor(
    host: SocketHost,
    options?: ServerOptions | ((socket: Socket) => void) | null,
    listener?: (socket: Socket) => void,
  ) {
    checkStack(host, 'Server')
    super(options, listener)
    this.#host = host
    this.#hasOwnMark = typeof options === 'object' && options?.highWaterMark !== undefined
  }

  /** @param takesListen - whether {@link LISTEN} will be called for that server */
  [SERVE](other: net.Server, takesListen: boolean): void {
    const server = other as NodeServer
    this.#served = new ServedServer(server, this)
    if (takesListen) server._listen2 = (...args) => this.#listen2(server, ...args)
    this.on('connection', socket => server.emit('connection', Object.assign(socket, { server })))
    for (const event of ['error', 'drop'] as const)
      this.on(event, (...args: unknown[]) => server.emit(event, ...args))
    if (!this.listening) return
    this.#served.onOpened()
    // HTTP servers start tracking their connections on this event.
    emitListening(server)
  }

  override listen(port?: number, host?: string, backlog?: number, listener?: () => void): this
  override listen(port?: number, host?: string, listener?: () => void): this
  override listen(port?: number, backlog?: number, listener?: () => void): this
  override listen(port?: number, listener?: () => void): this
  override listen(path: string, backlog?: number, listener?: () => void): this
  override listen(path: string, listener?: () => void): this
  override listen(options: net.ListenOptions, listener?: () => void): this
  override listen(handle: unknown, backlog?: number, listener?: () => void): this
  override listen(handle: unknown, listener?: () => void): this
  override listen(...args: readonly unknown[]): this {
    this[LISTEN](this, super.listen, args)
    return this
  }

  /** Runs Node's `listen`, which reads all options and ends in `_listen2`. */
  [LISTEN](server: net.Server, listen: net.Server['listen'], args: readonly unknown[]): void {
    const { options, callback } = readCall<Record<string, unknown>>(args)
    for (const name of ['_handle', 'handle'])
      if (options[name]) throw descriptorError(`options.${name}`, options[name])
    const { fd, path, port } = options
    if (typeof fd === 'number' && fd >= 0) throw descriptorError('options.fd', fd)
    if (isBoundSocket(options)) throw descriptorError('options', options)
    // Only the latest call counts, also if an earlier one of this server still looks up its host.
    if (server !== this) this._listeningId++
    const isAnyPort = args.length === 0 || typeof args[0] === 'function'
    // A cluster's worker would ask its primary for a socket of the kernel.
    const isShared = (isAnyPort || 'port' in options || isPath(path)) && isClusterWorker()
    const exclusive = { ...(isAnyPort && { port: port ?? 0 }), exclusive: true }
    const forNode = isShared
      ? [changed(options, exclusive), toCount(args[1]) || toCount(args[2]) || 0, callback]
      : args
    whileReplaced(
      dns,
      'lookup',
      () => lookupOn(lookupOf(this.#host)),
      () => Reflect.apply(listen, server, forNode),
    )
  }

  override _listen2(...args: Listen2): void {
    this.#listen2(this, ...args)
  }

  /** @param caller - the server whose `listen` was called */
  #listen2(caller: NodeServer, ...[given, port, family, backlog, , flags = 0]: Listen2): void {
    const address = given ?? '::'
    // Node has put a handle of libuv there, which `listen` was given.
    if (given === null && port === -1) {
      const { _handle: handle } = caller
      caller._handle = null
      throw descriptorError('options', handle)
    }
    const refuse = (error: Error): void => {
      listenErrors.publish({ server: caller, error })
      process.nextTick(() => this.emit('error', error))
    }
    if (port === -1 || (flags & ~(IPV6_ONLY | REUSE_PORT)) !== 0)
      return refuse(listenError('ENOTSUP', address, port))
    const errorOf = (cause: unknown): Error => listenError(errnoNameOf(cause), address, port, cause)
    let listener: TcpListener
    try {
      listener = this[OPEN_LISTENER]({
        address,
        port,
        ...(backlog > 0 && { backlog: Number(backlog) }),
        ...((given === null || family === 6) && { ipv6Only: (flags & IPV6_ONLY) !== 0 }),
        ...((flags & REUSE_PORT) !== 0 && { reusePort: true }),
      })
    } catch (error) {
      return refuse(errorOf(error))
    }
    const handle = new ListenerHandle(this.#host, this, listener, connection =>
      this.#accept(connection, listener.local.family === 6),
    )
    this._handle = handle
    if (!this._unref) handle.ref()
    this.#served?.onOpened()
    const down = (error: unknown): void => process.nextTick(() => this.#fail(handle, errorOf(error), true))
    const opened = (cause: unknown): void => {
      if (this._handle !== handle) return
      if (cause !== null) {
        const error = errorOf(cause)
        listenErrors.publish({ server: caller, error })
        return process.nextTick(() => this.#fail(handle, error, false))
      }
      for (const server of [this, this.#served?.server])
        if (server === caller) nodeListen2.call(caller, address, port, listener.local.family, 0)
        else if (server !== undefined) emitListening(server)
    }
    listener.onDown = this.#host.program?.bind(down) ?? down
    // If the stack is in another process, the listener opens asynchronously.
    if (listener.isOpen) opened(null)
    else listener.onOpen = opened
  }

  [OPEN_LISTENER](options: TcpListenOptions): TcpListener {
    return TcpListener.open(this.#host.runtime, {
      ...onTransportOf(this.#host, options),
      service: this.#host.service,
    })
  }

  /** The listener did not open, or has broken. */
  #fail(handle: ListenerHandle, error: Error, wasOpen: boolean): void {
    if (this._handle !== handle) return
    this._handle = null
    handle.close()
    this.#served?.onClosed()
    handle.report(error)
    if (!wasOpen) return
    this._emitCloseIfDrained()
    this.#served?.server._emitCloseIfDrained()
  }

  override _emitCloseIfDrained(): void {
    super._emitCloseIfDrained()
    this.#served?.onDrained()
  }

  /**
   * Creates the socket for an accepted connection. Replaces Node's `onconnection`, which would make a plain
   * `net.Socket`. Like that, it reads the settings anew each time.
   */
  #accept(connection: TcpConnection, mapped: boolean): void {
    const other = this.#served?.server ?? this
    if (isFull(this) || isFull(other)) return this.#drop(connection, mapped)
    if (this.blockList || other.blockList) {
      const { address, family } = toAddressInfo(connection.remote, mapped)
      const isBlocked = ({ blockList }: NodeServer) =>
        blockList?.check(address, family.toLowerCase() as net.IPVersion)
      if (isBlocked(this) || isBlocked(other)) return connection.close()
    }
    const socket = acceptSocket(this.#host, connection, {
      allowHalfOpen: this.allowHalfOpen || other.allowHalfOpen,
      highWaterMark: this.#hasOwnMark ? this.highWaterMark : other.highWaterMark,
      paused: this.pauseOnConnect || other.pauseOnConnect,
      noDelay: this.noDelay || other.noDelay,
      keepAlive: this.keepAlive || other.keepAlive,
      keepIdleSeconds: this.keepAliveInitialDelay || other.keepAliveInitialDelay,
      mapped,
    })
    this._connections++
    this.#served?.count()
    socket.server = this
    socket._server = this
    this.emit('connection', socket)
    if (serverSockets.hasSubscribers) serverSockets.publish({ socket })
    return undefined
  }

  #drop(connection: TcpConnection, mapped: boolean): void {
    const local = toAddressInfo(connection.local, mapped)
    const remote = toAddressInfo(connection.remote, mapped)
    connection.close()
    this.emit('drop', {
      localAddress: local.address,
      localPort: local.port,
      localFamily: local.family,
      remoteAddress: remote.address,
      remotePort: remote.port,
      remoteFamily: remote.family,
    })
  }
}

/** Emits `listening` as Node does: in a tick, unless the server was closed meanwhile. */
function emitListening(server: NodeServer): void {
  process.nextTick(() => server._handle !== null && server.emit('listening'))
}

/** Node's `listen` loads this module anyway. */
const isClusterWorker = (): boolean =>
  (process.getBuiltinModule('node:cluster') as { isWorker?: boolean }).isWorker === true
