/**
 * Stream sockets of our stack: Node's own `net.Socket`, with a {@link NetSocketHandle} in place of libuv's handle. The
 * differences are in `docs/reference/supported.md`. As a Duplex a socket copies data once at this edge, each way, because a
 * program may keep the buffers it gets; {@link Socket.getmsg}, {@link Socket.putmsg} and {@link Socket.sendOwned} are
 * the way without copies.
 */

import net from 'node:net'
import { checkSent } from '../../checks/calls/sent.ts'
import { type Converter, converterOf } from '../../checks/converter.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { Admission, PeerIdentity } from '../../transport/trust.ts'
import { argumentTypeError, coded } from '../coded-error.ts'
import { systemError } from '../errors.ts'
import type { SocketHost } from '../host.ts'
import { checkMessage, checkOwned } from '../tcp/arguments.ts'
import type { TcpConnection } from '../tcp/connection.ts'
import { readCall } from './arguments.ts'
import { type ConnectOptions, PendingConnect, withLookup } from './connect.ts'
import { closedError, descriptorError, hasErrorListener } from './errors.ts'
import { LATER } from './handle.ts'
import { writeLoan } from './loan.ts'
import type { WriteChunk } from './outbox.ts'
import { type HandleSocket, NetSocketHandle } from './socket-handle.ts'
import { checkStack } from './stack.ts'
import { type AcceptOptions, type OnRead, readOnread, type SocketOptions } from './types.ts'

type Done = (error?: Error | null) => void

interface Setters {
  __lookupSetter__(name: string): (value: unknown) => void
}

/** Node's setter of `_handle`. V8 does not optimise an assignment to a member of `super`. */
const setNodeHandle = (net.Socket.prototype as unknown as Setters).__lookupSetter__('_handle')

/** `net.Socket` with the members that its published types lack. */
interface NodeSocket extends HandleSocket {
  get _handle(): NetSocketHandle | null
  set _handle(handle: NetSocketHandle | null)
  server: net.Server | null
  /** The server that counts this socket. */
  _server: net.Server | null
  /** A write that waits for the connection. */
  _pendingData: unknown
  blockList?: net.BlockList
  resetAndClosing?: boolean
  timeout?: number
  _writeGeneric(isList: boolean, data: unknown, encoding: BufferEncoding, done: Done): void
  _onTimeout(): void
  _undestroy(): void
  _reset(): this
}

const NodeSocket = net.Socket as unknown as new (options?: SocketOptions) => NodeSocket

/**
 * A `net.Socket` of Node.js that connects through a Putnext stack. docs/reference/supported.md lists the differences
 * from Node.js.
 *
 * As a Duplex stream, the socket copies data once in each direction, so a program may keep the buffers that it
 * receives. {@link Socket.getmsg}, {@link Socket.putmsg} and {@link Socket.sendOwned} avoid that copy.
 *
 * While earlier writes wait, as after `cork()`, `putmsg` and `sendOwned` return false. TCP may copy a write of up to
 * 512 bytes, and then calls `onReleased` before the peer has the bytes. Node's option `onread` copies each byte once,
 * into your buffer, so use the data before your callback returns.
 *
 * On a dead connection, a pending `once(socket, 'drain')` rejects, and `getmsg` returns null once no data is left.
 *
 * These smaller differences from Node.js also apply:
 *
 * - On a closed stack, `connect` and `listen` fail with `ENETDOWN`.
 * - `listen` on a multicast or broadcast address fails with `EINVAL`, or with `EADDRNOTAVAIL` for a subnet's broadcast
 *   address. Linux allows it for IPv4, although no client could connect.
 * - A `data` chunk has up to 256 KiB instead of 64 KiB, except in `simulate`.
 * - `blockList` also works as an option of `connect`, except in `simulate`.
 * - `connectionAttempt` precedes the error for an unusable `localAddress` or `localPort`, so it does not prove that a
 *   SYN was sent.
 * - `close` may arrive after a 1 ms timer that was set during the preceding event.
 * - If a listener throws while TLS or HTTP reads, pending ticks run before `uncaughtException`.
 * - If another callback throws while TLS or HTTP/2 reads, the exception is lost if the same read triggers a further
 *   callback. Inside such a callback, `try` does not catch an exception from `emit`.
 * - Putnext's agents pass an options object to a replaced `Socket.prototype.connect`, and not Node's private array.
 * - `async_hooks` also reports `JSSTREAM` and `UDPWRAP` resources.
 * - If all other addresses fail, one that exceeded `autoSelectFamilyAttemptTimeout` is retried without the timeout, so
 *   that a slow link can reach it. There is no retry with a custom `lookup`, or in `simulate`.
 * - If data and a reset arrive together, the socket emits the data and then `ECONNRESET`. Node.js may emit `end`
 *   instead, because libuv mistakes that reset for an orderly end.
 * - The send buffer starts at 256 KiB, or 64 KiB in `simulate`, so that a new connection fills a fast link sooner. A
 *   `destroy` after a long write thus loses less than on Linux.
 * - `listen` succeeds on a port from which a client has connected, because the two do not conflict. Linux and
 *   `simulate` give `EADDRINUSE`.
 */
export class Socket extends NodeSocket {
  readonly #host: SocketHost
  readonly #onread: OnRead | null
  #onMessages: (() => void) | null = null
  #connecting: PendingConnect | null = null
  /** Duration of Node's idle timer, in ms; 0 if there is no timer. The timer is kept while `timeout` is 0. */
  #timerMs = 0
  /** The callback of the pending write. */
  #writeDone: Done | null = null
  /** True once `end` was called with data. */
  #endsWithData = false
  /** True if a connection module waits for the end right behind the current write. */
  #endsAfterWrite = false
  /** True once `writeOwned` was called. The fast path for short writes would copy lent chunks. */
  #lends = false
  readonly #onWritten = (code: string | null): void => this.#finishWrite(code)

  /**
   * Creates an unconnected socket on the stack `host`.
   * @throws TypeError with Node's codes for invalid options, or for a kernel descriptor or handle
   */
  constructor(host: SocketHost, options?: SocketOptions) {
    checkStack(host, 'Socket')
    const { fd, handle } = (typeof options === 'number' ? { fd: options } : (options ?? {})) as KernelOptions
    if (fd !== undefined) throw descriptorError('options.fd', fd)
    if (handle && !(handle instanceof NetSocketHandle)) throw descriptorError('options.handle', handle)
    // Preset the fields that Node sets on its copy of the options: adding them later costs a tenth of a short
    // connection's time.
    const preset = { allowHalfOpen: false, emitClose: false, autoDestroy: true, decodeStrings: false }
    super(Object.assign(preset, options))
    this.#host = host
    this.#onread = readOnread(options?.onread, this)
    if (this._handle !== null) this._handle.socket = this
  }

  override get _handle(): NetSocketHandle | null {
    return super._handle
  }

  /** Node assigns a new libuv handle for each attempt to connect. Close that handle before it gets a descriptor. */
  override set _handle(handle: NetSocketHandle | null) {
    // Node takes the handle of a live socket away only to send it to another process.
    if (handle === null && !this.destroyed)
      throw coded(
        TypeError,
        'ERR_INVALID_HANDLE_TYPE',
        'A socket of a stack cannot be sent to another process',
      )
    if (handle === null || handle.constructor === NetSocketHandle) {
      setNodeHandle.call(this, handle)
      return
    }
    handle.close()
    if (super._handle !== null) return
    const stackHandle = new NetSocketHandle(this.#host)
    stackHandle.socket = this
    stackHandle.userBuffer = this.#onread
    stackHandle.onMessages = this.#onMessages
    setNodeHandle.call(this, stackHandle)
  }

  // ---- connecting

  override connect(options: net.SocketConnectOpts, listener?: () => void): this
  override connect(port: number, host: string, listener?: () => void): this
  override connect(port: number, listener?: () => void): this
  override connect(path: string, listener?: () => void): this
  override connect(...args: readonly unknown[]): this {
    const { options, callback } = readCall<ConnectOptions>(args)
    this.#connecting = new PendingConnect(this.#host, options)
    super.connect(withLookup(this.#host, options), (callback ?? undefined) as () => void)
    if (this._handle === null) return this
    if (!this.#host.program) this._handle.blockList = options.blockList
    this._handle.serverName = options.serverName ?? (options.host || undefined)
    return this
  }

  /** Skipped while connecting: Node also calls this between attempts, which would lose a pending `end()`. */
  override _undestroy(): void {
    if (this.connecting) return
    // Node's constructor calls this before our fields exist.
    if (#endsWithData in this) this.#endsWithData = this.#endsAfterWrite = false
    super._undestroy()
  }

  // ---- writing

  /** Replaces Node's method, which reads a write's result from memory that only Node's C++ side can set. */
  override _writeGeneric(isList: boolean, data: unknown, encoding: BufferEncoding, done: Done): void {
    const handle = this._handle
    if (this.connecting || handle === null) return super._writeGeneric(isList, data, encoding, done)
    const { tcp } = handle
    if (tcp === null) return done(closedError())
    this._pendingData = null
    this._unrefTimer()
    const chunks = (isList ? data : [{ chunk: data, encoding }]) as readonly WriteChunk[]
    if (this.#endsWithData) this.#announceEnd(chunks)
    // Fast path for most responses: a few strings that fit one packet.
    let state = this.#lends ? undefined : tcp.writeShort(chunks, this.#onWritten)
    if (state === undefined) {
      const list = chunks.map(toBytes)
      let bytes = 0
      for (const each of list) bytes += each.length
      state = tcp.write(list, bytes, this.#onWritten)
    }
    if (state === null) {
      if (this.#endsAfterWrite) this.#endNow()
      return done()
    }
    if (state !== LATER) return done(systemError(state, 'write'))
    this.#writeDone = done
    handle.lastWaiting = tcp.waitingBytes
  }

  #finishWrite(code: string | null): void {
    const done = this.#writeDone!
    this.#writeDone = null
    if (this.destroyed && code === null) return done(null)
    if (code !== null) return done(systemError(code, 'write'))
    this._unrefTimer()
    if (this._handle !== null) this._handle.lastWaiting = 0
    if (this.#endsAfterWrite) this.#endNow()
    return done(null)
  }

  /** Notes the last chunk, which Node writes before it sets `writableEnded`. */
  override end(chunk?: unknown, encoding?: unknown, done?: unknown): this {
    if (typeof chunk === 'string' || ArrayBuffer.isView(chunk)) this.#endsWithData = true
    try {
      return super.end(chunk as string, encoding as BufferEncoding, done as () => void)
    } catch (error) {
      this.#endsWithData = false
      throw error
    }
  }

  /** Prepares the connection's modules for the end, if `chunks` are all that is left to write. */
  #announceEnd(chunks: readonly WriteChunk[]): void {
    if (chunks.reduce((sum, { chunk }) => sum + chunk.length, 0) < this.writableLength) return
    for (const module of this.#connectionModules()) {
      module.expectEnd()
      this.#endsAfterWrite = true
    }
  }

  #connectionModules(): Converter[] {
    const instances = this._handle?.tcp?.connection.stream.instances() ?? []
    return instances.flatMap(({ queue }) => converterOf(queue) ?? [])
  }

  /** Programs close a socket at `finish`, so that event waits for data that a module's handshake holds back. */
  override _final(done: Done): void {
    const finish: Done = error => {
      const again = (): void => process.nextTick(finish)
      if (error || !this.#connectionModules().some(module => module.holdsData(again))) done(error)
    }
    super._final(this.connecting ? done : finish)
  }

  /** Node would shut down only in a later tick, when the modules may have converted the data. */
  #endNow(): void {
    try {
      this._handle?.tcp?.connection.shutdown()
    } catch {
      // No block is left. Node's own shutdown follows, and retries.
    }
  }

  // ---- the idle timer

  /**
   * Reuses the idle timer, which the HTTP server stops and restarts for each request. Node's method would create a new
   * one each time.
   */
  override setTimeout(ms: number, callback?: () => void): this {
    if (callback !== undefined || this.#timerMs === 0 || (ms !== 0 && ms !== this.#timerMs)) {
      super.setTimeout(ms, callback)
      if (!this.destroyed) this.#timerMs = ms
      return this
    }
    this.timeout = ms
    this._unrefTimer()
    return this
  }

  override _unrefTimer(): void {
    if (this.timeout) super._unrefTimer()
  }

  /** Not idle if the pending write has progressed since the last check. */
  override _onTimeout(): void {
    if (this.timeout === 0) return
    const handle = this._handle
    const waiting = handle?.tcp?.waitingBytes ?? 0
    if (handle === null || handle.lastWaiting === 0 || handle.lastWaiting === waiting)
      return super._onTimeout()
    handle.lastWaiting = waiting
    this._unrefTimer()
  }

  // ---- without copies

  /**
   * Switches to zero-copy reading. `callback` is called when messages are waiting. It takes them with {@link getmsg},
   * or leaves them queued, which slows the peer down. `end`, `error` and `close` are emitted as usual. `data`, `read`,
   * pipes and `onread` get only what the Duplex had already buffered.
   *
   * You must still read those buffered bytes, and get a warning if you do not.
   * @throws TypeError `ERR_INVALID_ARG_TYPE` if `callback` is not a function
   */
  takeMessages(callback: () => void): this {
    if (typeof callback !== 'function') throw argumentTypeError('callback', 'of type function', callback)
    this.#onMessages = callback
    if (this._handle !== null) this._handle.onMessages = callback
    if (this.readableLength > 0) process.nextTick(() => this.#warnOfUnread())
    this.read(0)
    this._handle?.tcp?.retryRead()
    return this
  }

  /** Buffered bytes without a reader would stall the socket, or vanish at `resume`. */
  #warnOfUnread(): void {
    if (this.listenerCount('data') + this.listenerCount('readable') > 0) return
    if (this.readableLength === 0 && !this.readableFlowing) return
    process.emitWarning(
      'takeMessages was called after the socket had buffered data, which getmsg will not return. ' +
        'Call it before any await, or take that data with socket.read()',
      'PutnextWarning',
    )
  }

  /**
   * Takes the next received message. Call `takeMessages` first, or pause the socket.
   * @returns the next message, without a copy, which the program must free or send on; null if none is waiting
   */
  getmsg(): Mblk | null {
    return this._handle?.tcp?.connection.getmsg() ?? null
  }

  /**
   * Sends a message without copying, after the data already written. On a dead connection, the result is false and the
   * socket emits `error`, as for `write`.
   * @param mp - consumed if the result is true. If false, the caller keeps it: it tries again at `drain`, or frees it
   * at `close`
   * @throws TypeError `ERR_INVALID_ARG_TYPE` if `mp` is not a message. On a dead connection, only if the socket has no
   * `error` listener: Error `ERR_SOCKET_CLOSED` (the caller keeps `mp`), or StackError (`mp` is freed)
   */
  putmsg(mp: Mblk): boolean {
    checkMessage(mp)
    checkSent(this.putmsg, mp)
    const outlet = this.#admit()
    return outlet !== null && (outlet.putmsg(mp) || this.#awaitRoom())
  }

  /**
   * Sends the caller's memory without copying, after the data already written.
   * @param bytes - must not change until `onReleased` is called
   * @param onReleased - called once if the result is true: when the peer has the bytes, or the connection is dead
   * @returns false if there is no room. Unlike `write`, it has then sent nothing: wait for `drain` and try again, or
   * use {@link writeOwned}
   * @throws as {@link putmsg}
   */
  sendOwned(bytes: Uint8Array, onReleased: (bytes: Uint8Array) => void): boolean {
    checkOwned(bytes, onReleased)
    const outlet = this.#admit()
    return outlet !== null && (outlet.sendOwned(bytes, onReleased) || this.#awaitRoom())
  }

  /**
   * Sends the caller's memory without copying, and waits for room if there is none. The data is queued in order with
   * `write` and `end`. Await each call, or the queue grows without limit.
   * @param bytes - must not change until `onReleased` is called, which is usually after the Promise has resolved
   * @param onReleased - called once, also after a failure
   * @returns resolves when the connection has accepted the bytes; rejects if the socket fails or closes before that
   * @throws TypeError `ERR_INVALID_ARG_TYPE`
   */
  writeOwned(bytes: Uint8Array, onReleased: (bytes: Uint8Array) => void): Promise<void> {
    checkOwned(bytes, onReleased)
    this.#lends = true
    return writeLoan(this, bytes, onReleased)
  }

  /**
   * Decides what becomes of a zero-copy call, and arranges the event that follows.
   * @returns the connection to send on, or null if the call is refused
   */
  #admit(): TcpConnection | null {
    const handle = this._handle?.tcp
    const isDead = this.destroyed || this.writableEnded || (!this.connecting && handle?.connection.isDead)
    if (isDead && hasErrorListener(this)) return this.#failDead()
    if (this.connecting) {
      this.once('connect', () => this.emit('drain'))
      return null
    }
    if (!handle) throw closedError()
    if (!handle.maySend()) return null
    if (this.writableLength > 0) {
      // Node still holds earlier writes, after `cork` for example. They must go first.
      if (this.writableEnded) throw closedError()
      this.write('', error => error ?? this.emit('drain'))
      return null
    }
    this._unrefTimer()
    return handle.connection
  }

  #awaitRoom(): false {
    this._handle?.tcp?.awaitRoom()
    return false
  }

  /** Fails the socket as `write` does. */
  #failDead(): null {
    // Node has its own errors for a write after the end.
    if (this.writableEnded) this.write('')
    else if (!this.destroyed) this.destroy(systemError(this._handle!.tcp!.refusalCode(), 'write'))
    // The socket's last event may be past. Then `await once(socket, 'drain')`, which adds a listener, would never end.
    const listeners = this.listenerCount('error')
    process.nextTick(() => {
      if (this.listenerCount('error') > listeners) this.emit('error', this.errored ?? closedError())
    })
    return null
  }

  /** Chooses the congestion control of a connected socket. @throws StackError `ERR_BAD_ARGUMENT` for an unknown name */
  setCongestionControl(name: string): this {
    if (this.pending && !this.destroyed)
      throw coded(Error, 'ENOTCONN', 'Choose the congestion control after the event "connect"')
    this._handle?.tcp?.connection.set({ congestion: name })
    return this
  }

  // ---- the end

  /** Replaces Node's method, which requires a libuv handle. */
  override resetAndDestroy(): this {
    if (this._handle === null) return this.destroy(closedError())
    return this.connecting ? this.once('connect', () => this._reset()) : this._reset()
  }

  override _destroy(error: Error | null, done: Done): void {
    if (#timerMs in this) this.#timerMs = 0
    super._destroy(error, done)
  }

  override destroy(error?: Error): this {
    // Our fields may not exist yet: an aborted signal destroys the socket within Node's constructor.
    if (!error || !(#connecting in this)) return super.destroy(error)
    const handle = this._handle
    const isOpening = this.#connecting !== null && handle?.hasConnected === false
    const reported = isOpening ? this.#connecting!.onError(this, handle, error) : error
    return reported === null ? this : super.destroy(reported)
  }
}

/** Arguments of node:net's `connect`, with the options of {@link Socket}. */
export type ConnectArguments =
  | [options: net.NetConnectOpts & SocketOptions & Pick<ConnectOptions, 'serverName'>, listener?: () => void]
  | [port: number, host?: string, listener?: () => void]
  | [port: number, listener?: () => void]
  | [path: string, listener?: () => void]

/**
 * Creates a socket on a stack and connects it, like `net.connect`.
 * @throws TypeError `ERR_INVALID_ARG_TYPE` if the first argument is not a stack, and for invalid options as in Node
 */
export function connect(host: SocketHost, ...args: ConnectArguments): Socket {
  checkStack(host, 'connect')
  const { options } = readCall<net.NetConnectOpts & SocketOptions>(args)
  const socket = new Socket(host, options)
  if (options.timeout) socket.setTimeout(options.timeout)
  return (socket.connect as (...all: readonly unknown[]) => Socket)(...args)
}

/** Socket options of node:net that refer to kernel objects. */
interface KernelOptions {
  readonly fd?: unknown
  readonly handle?: unknown
}

const toBytes = ({ chunk, encoding }: WriteChunk): Uint8Array =>
  typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk

/** The admission of an open socket that a node with `trust` accepted; otherwise null. */
export const admissionOf = (socket: object): Admission | null =>
  socket instanceof Socket ? (socket._handle?.tcp?.connection.admission ?? null) : null

/**
 * Returns the identity of a client that mTLS has verified, as in `peerOf(request.socket)`.
 * @returns null without `trust`, for a client without a certificate, and after the socket was closed
 */
export const peerOf = (socket: object): PeerIdentity | null => admissionOf(socket)?.peer ?? null

/** Makes the socket of a connection that a server accepted. */
export function acceptSocket(host: SocketHost, connection: TcpConnection, options: AcceptOptions): Socket {
  const { allowHalfOpen, highWaterMark } = options
  const socket = new Socket(host, {
    handle: NetSocketHandle.accepted(host, connection, options.mapped),
    pauseOnCreate: options.paused,
    allowHalfOpen,
    readableHighWaterMark: highWaterMark,
    writableHighWaterMark: highWaterMark,
  } as unknown as SocketOptions)
  if (options.noDelay) socket.setNoDelay(true)
  if (options.keepAlive) socket.setKeepAlive(true, options.keepIdleSeconds * 1_000)
  return socket
}
