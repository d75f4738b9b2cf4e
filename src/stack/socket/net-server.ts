/** Servers of our stack: Node's own `net.Server`, with a {@link ListenerHandle} in place of libuv's handle. */
import { AsyncResource } from 'node:async_hooks'
import { channel } from 'node:diagnostics_channel'
import net, { type BlockList } from 'node:net'
import { errnoNameOf, systemError } from './errors.ts'
import { keepaliveOf, onTransportOf, type SocketHost } from './host.ts'
import { lookupIn } from './lookup.ts'
import { changed, countOf, isPath, readCall } from './net-arguments.ts'
import { descriptorError, listenError } from './net-errors.ts'
import { acceptSocket, type Socket } from './net-socket.ts'
import { checkStack } from './net-stack.ts'
import { infoOf, type ServerOptions } from './net-types.ts'
import { zeroAdmitsNone } from './net-version.ts'
import { ClosedHandle } from './node-handle.ts'
import { type TcpConnection, TcpListener, type TcpListenOptions } from './tcp-endpoint.ts'

const serverSockets = channel('net.server.socket')
/** The method that opens a server's listener. A subclass can add options there. */
export const OPEN_LISTENER: unique symbol = Symbol('openListener')

/** The methods that node:net calls on a listening handle. It reports each connection in its own turn, as libuv does. */
class ListenerHandle extends ClosedHandle {
  private readonly scope = new AsyncResource('TCPSERVERWRAP')
  private readonly host: SocketHost
  private readonly server: net.Server
  private readonly listener: TcpListener
  private readonly take: (connection: TcpConnection) => void
  private isClosed = false
  private holdsRef = false
  /** Whether a turn of the event loop is scheduled. */
  private due = false

  constructor(host: SocketHost, server: net.Server, listener: TcpListener, take: ListenerHandle['take']) {
    super()
    this.host = host
    this.server = server
    this.listener = listener
    this.take = take
    listener.stream.release()
    listener.onConnection = () => this.wake()
    host.program?.handles.add(this)
  }

  private wake(): void {
    if (this.due) return
    this.due = true
    this.host.runtime.scheduler.programEvents++
    const later = this.host.program?.later ?? setImmediate
    later(() => this.acceptNext())
  }

  private acceptNext(): void {
    this.due = false
    this.host.runtime.scheduler.eventDue()
    if (this.isClosed) return
    let connection: TcpConnection | null
    try {
      connection = this.listener.accept()
    } catch (error) {
      // An autopushed module refused this connection. Report the error, and go on accepting.
      this.wake()
      return this.report(systemError(errnoNameOf(error), 'accept', undefined, undefined, error))
    }
    if (connection === null) return
    // Schedule the next accept first, so that it happens even if a listener of the program throws.
    this.wake()
    this.scope.runInAsyncScope(this.take, undefined, connection)
  }

  report(error: Error): void {
    this.scope.runInAsyncScope(() => this.server.emit('error', error))
  }

  /** The listener is open already. */
  listen(): number {
    return 0
  }

  getsockname(out: object): number {
    Object.assign(out, infoOf(this.listener.local, false))
    return 0
  }

  close(): void {
    this.isClosed = true
    this.listener.close()
    this.unref()
    this.host.program?.handles.delete(this)
  }

  waitsFor(): string | null {
    return this.holdsRef ? `a connection to port ${this.listener.local.port}` : null
  }

  ref(): void {
    if (!this.holdsRef) keepaliveOf(this.host)?.ref()
    this.holdsRef = true
  }

  unref(): void {
    if (this.holdsRef) keepaliveOf(this.host)?.unref()
    this.holdsRef = false
  }
}

/** `net.Server` with the members that its published types lack. The same from Node 20 to 26. */
interface NodeServer extends net.Server {
  _handle: ListenerHandle | null
  _connections: number
  _unref: boolean
  allowHalfOpen: boolean
  pauseOnConnect: boolean
  noDelay: boolean
  keepAlive: boolean
  /** Seconds. */
  keepAliveInitialDelay: number
  highWaterMark: number
  /** The address that the server listens on; null if it is not listening. */
  address(): net.AddressInfo | null
  getConnections(callback: (error: Error | null, count: number) => void): this
  /** Called by `listen` after checking its arguments. Creates a libuv handle unless the server already has a handle. */
  _listen2(address: string | null, port: number, family: number, backlog: number): void
  _emitCloseIfDrained(): void
}

const NodeServer = net.Server as unknown as new (options: unknown, listener: unknown) => NodeServer

export class Server extends NodeServer {
  readonly #host: SocketHost
  readonly #blockList: BlockList | undefined
  /** The options of the latest `listen`; null after `close`. Used to detect the stale lookup of an earlier `listen`. */
  #asked: net.ListenOptions | null = null

  /** @throws TypeError with Node's codes for options that are wrong */
  constructor(
    host: SocketHost,
    options?: ServerOptions | ((socket: Socket) => void) | null,
    listener?: (socket: Socket) => void,
  ) {
    checkStack(host, 'Server')
    super(options, listener)
    this.#host = host
    this.#blockList = typeof options === 'object' ? options?.blockList : undefined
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
    const { options, callback } = readCall<Record<string, unknown>>(args)
    for (const name of ['_handle', 'handle'])
      if (options[name]) throw descriptorError(`options.${name}`, options[name])
    const { fd, path, port } = options
    if (typeof fd === 'number' && fd >= 0) throw descriptorError('options.fd', fd)
    const isAnyPort =
      args.length === 0 || typeof args[0] === 'function' || (port == null && 'port' in options)
    const isValid = isAnyPort || typeof port === 'number' || typeof port === 'string' || isPath(path)
    // Let Node throw the error, with the original arguments, since its message shows them.
    if (!isValid || this.listening) return super.listen(...(args as [unknown]))
    this.#asked = changed(options, {})
    // Otherwise Node would ask the host's resolver for the name, and a cluster's primary for a socket of the kernel.
    const forNode = changed(options, { ...(isAnyPort && { port: 0 }), host: undefined, exclusive: true })
    return super.listen(forNode, countOf(args[1]) || countOf(args[2]) || 0, callback as () => void)
  }

  override _listen2(path: string | null, port: number, _family: number, backlog: number): void {
    const given = this._handle
    this._handle = null
    if (given !== null) throw descriptorError('options', given)
    if (path !== null) return this.#refuse(listenError('ENOTSUP', path, -1))
    const asked = this.#asked!
    const options = { port, ...(backlog > 0 ? { backlog: Number(backlog) } : {}) }
    if (!asked.host) return this.#open({ ...options, address: '::', ipv6Only: false })
    const find = this.#host.lookup ?? lookupIn(this.#host.hosts)
    find(asked.host, {}, (error: Error | null, address: unknown, family?: number) => {
      if (asked !== this.#asked) return
      const only = family === 6 ? { ipv6Only: asked.ipv6Only === true } : {}
      if (error) this.emit('error', error)
      else this.#open({ ...options, address: address as string, ...only })
    })
  }

  #open(options: TcpListenOptions & { readonly address: string; readonly port: number }): void {
    const { address, port } = options
    const errorOf = (cause: unknown): Error => listenError(errnoNameOf(cause), address, port, cause)
    let listener: TcpListener
    try {
      listener = this[OPEN_LISTENER](options)
    } catch (error) {
      return this.#refuse(errorOf(error))
    }
    const handle = new ListenerHandle(this.#host, this, listener, connection =>
      this.#take(connection, listener.local.family === 6),
    )
    this._handle = handle
    if (!this._unref) handle.ref()
    const opened = (error: unknown): void => {
      if (error !== null) process.nextTick(() => this.#fail(handle, errorOf(error)))
      else if (this._handle === handle) super._listen2(address, port, listener.local.family, 0)
    }
    const down = (error: unknown): void => process.nextTick(() => this.#fail(handle, errorOf(error)))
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
  #fail(handle: ListenerHandle, error: Error): void {
    if (this._handle !== handle) return
    this._handle = null
    handle.close()
    handle.report(error)
    this._emitCloseIfDrained()
  }

  #refuse(error: Error): void {
    process.nextTick(() => this.emit('error', error))
  }

  /**
   * Creates the socket for an accepted connection. Replaces Node's `onconnection`, which would make a plain
   * `net.Socket`.
   */
  #take(connection: TcpConnection, mapped: boolean): void {
    const { address, family } = connection.remote
    const isBlocked = this.#blockList?.check(address, `ipv${family}`) === true
    const isLimited = zeroAdmitsNone ? this.maxConnections != null : Boolean(this.maxConnections)
    const isFull = isLimited && this._connections >= this.maxConnections
    if (isBlocked || isFull) return this.#drop(connection, mapped)
    const socket = acceptSocket(this.#host, connection, {
      allowHalfOpen: this.allowHalfOpen,
      highWaterMark: this.highWaterMark,
      paused: this.pauseOnConnect,
      noDelay: this.noDelay,
      keepAlive: this.keepAlive,
      keepIdleSeconds: this.keepAliveInitialDelay,
      mapped,
    })
    this._connections++
    socket.server = this
    socket._server = this
    this.emit('connection', socket)
    if (serverSockets.hasSubscribers) serverSockets.publish({ socket })
    return undefined
  }

  #drop(connection: TcpConnection, mapped: boolean): void {
    const local = infoOf(connection.local, mapped)
    const remote = infoOf(connection.remote, mapped)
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

  override close(callback?: (error?: Error) => void): this {
    this.#asked = null
    return super.close(callback)
  }
}
