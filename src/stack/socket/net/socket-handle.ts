/**
 * The `_handle` of a stream socket: the methods that node:net and Node's C++ side call on libuv's TCP handle. One
 * handle serves all attempts to connect, since TLS may already hold a reference to it. Each attempt has its own
 * {@link TcpHandle} for events.
 */
import { AsyncResource } from 'node:async_hooks'
import { type BlockList, isIP, type Socket } from 'node:net'
import type { StackError } from '../../base/errors.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { ConnectionSettings } from '../../transport/settings.ts'
import { errnoNameOf, systemError, uvStatus } from '../errors.ts'
import { onTransportOf, type SocketHost } from '../host.ts'
import { outsideCallbacks } from '../outside-callbacks.ts'
import { TcpConnection } from '../tcp/connection.ts'
import { sealOrAbort } from '../trusted.ts'
import { blockedError } from './errors.ts'
import { type HandleOwner, LATER, TcpHandle } from './handle.ts'
import { isLoneHead } from './inbox.ts'
import { takeRun } from './runs.ts'
import { extendJsStream, hasHttp2Session, JsStream } from './stream-base.ts'
import { nextBuffer, type OnRead, toAddressInfo } from './types.ts'

/** Target chunk size for a flowing stream, in bytes. Other streams get `PIECE_BYTES`, no more than from node:net. */
const FLOWING_BYTES = 256 * 1024
const CHUNK_BYTES = 64 * 1024
/** Longest write of HTTP/2 that waits to share its segment with the trailers, in bytes. */
const PART_BYTES = 1_024
/**
 * Buffer for passing data to a C++ consumer. All handles share it, since it is free again when `readBuffer` returns.
 */
const chunk = new Uint8Array(CHUNK_BYTES)
/** Views of the start of `piece`, by length, so that reading a short request allocates nothing. */
const shortChunks = new Array<Uint8Array | undefined>(2_048).fill(undefined)

function startOfChunk(bytes: number): Uint8Array {
  if (bytes >= shortChunks.length) return bytes === CHUNK_BYTES ? chunk : chunk.subarray(0, bytes)
  shortChunks[bytes] ??= chunk.subarray(0, bytes)
  return shortChunks[bytes]
}

/** The most that a connection takes. Node reports no error for more, so more counts as this. */
const KEEPALIVE_SECONDS_MAX = 86_400
const KEEPALIVE_PROBES_MAX = 127
const atMost = (max: number, value: number): number => Math.min(max, Math.max(0, value))

const statusOf = (code: string | null): number => (code === null ? 0 : uvStatus(code))

/** The async context in which this module was loaded. */
const root = new AsyncResource('TCPWRAP')

/** Node's record of one attempt to connect. */
interface ConnectRequest {
  readonly address: string
  oncomplete(status: number, handle: object, request: object, isReadable: boolean, isWritable: boolean): void
}

/** The socket above a handle. */
export interface HandleSocket extends Socket {
  /** Restarts the idle timer. */
  _unrefTimer(): void
  /** The HTTP server's parser. */
  parser?: { readonly incoming: { readonly complete: boolean } | null } | null
}

/** Node's usual receiver of a handle's data. An agent sets another while the socket is idle. */
let defaultOnread: JsStream['onread'] | undefined

/** Whether a socket, or the TLS of it, is on a stack. */
export function isOnStack(socket: object): boolean {
  const { _handle: handle } = socket as { _handle?: { _parent?: object } | null }
  return (handle?._parent ?? handle) instanceof NetSocketHandle
}

/** Called by the C++ side in place of Node's own `onread`, once the stream has no consumer. */
function readUnconsumed(this: NetSocketHandle, data: ArrayBuffer | undefined): unknown {
  this.isConsumed = false
  return this.onread(data)
}

const finishWrite = (handle: NetSocketHandle, request: object): void => handle.finishWrite(request, 0)

export class NetSocketHandle extends JsStream implements HandleOwner {
  readonly #host: SocketHost
  socket!: HandleSocket
  /** Null before and between attempts, and after the end. */
  tcp: TcpHandle | null = null
  /** The program's alternatives to reading through the Duplex, if it uses any. */
  onMessages: (() => void) | null = null
  userBuffer: OnRead | null = null
  /** A block list that Node would ignore: that of `connect`, or of a TLS socket. */
  blockList: BlockList | undefined
  /** The name that was called, for the node's TLS. */
  serverName: string | undefined
  /** Reasons why attempts failed, by address: Node only passes on error numbers. */
  failures: Map<string, unknown> | null = null
  hasConnected = false
  /** TLS, HTTP/2 or the HTTP parser may be reading the stream. */
  isConsumed = false
  /** Set by the HTTP server. */
  _consumed = false
  /** Bytes of the pending write when the idle timer last checked; 0 if there is none. */
  lastWaiting = 0
  #onread!: JsStream['onread']
  #request: ConnectRequest | null = null
  #bound: { readonly address: string; readonly port: number } | null = null
  /** Whether IPv4 addresses are shown v4-mapped, because the server or the program uses IPv6. */
  #mapped = false
  /** Settings made so far, for the connection of a later attempt. */
  #settings: Partial<ConnectionSettings> | null = null
  #wantsRef = true
  /** A write of the C++ side is pending. */
  #isWriting = false
  /** The C++ side is HTTP/2, without TLS below it; null until its first write. */
  #isHttp2: boolean | null = null
  /** The C++ side has read since it last wrote. */
  #owesAnswer = false
  /** The socket is a TLS socket, whose writes and idle time are not those of the connection. */
  #isBelowTls = false
  /** The C++ side is being given data. */
  #isFeeding = false
  /** A write of HTTP/2 that was accepted meanwhile. */
  #accepted: object | null = null
  /** Callback of a shutdown that waits for the C++ side's pending write. */
  #shutdownDone: (() => void) | null = null

  constructor(host: SocketHost) {
    extendJsStream(NetSocketHandle)
    super()
    this.#host = host
    super.onread = readUnconsumed
  }

  /**
   * Creates the handle of an accepted connection. As in node:net, it belongs to none of the program's async contexts.
   */
  static accepted(host: SocketHost, connection: TcpConnection, mapped: boolean): NetSocketHandle {
    const make = (): NetSocketHandle => {
      const handle = new NetSocketHandle(host)
      handle.#mapped = mapped
      handle.hasConnected = true
      handle.#use(connection, false)
      return handle
    }
    return root.runInAsyncScope(() => host.program?.run(make) ?? make())
  }

  /** Creates the handle of a TLS socket that opens its own connection. */
  static belowTls(host: SocketHost, socket: Socket): NetSocketHandle {
    const handle = new NetSocketHandle(host)
    handle.socket = socket as HandleSocket
    handle.#isBelowTls = true
    handle.#isHttp2 = false
    return handle
  }

  /** The stack whose messages the socket reads and writes as they are; undefined below TLS. */
  get plainRuntime(): object | undefined {
    return this.#isBelowTls ? undefined : this.#host.runtime
  }

  /** Restarts the socket's idle timer. */
  #touch(): void {
    if (!this.#isBelowTls) this.socket._unrefTimer()
  }

  #use(connection: TcpConnection, connecting: boolean): void {
    connection.stream.release()
    this.tcp = new TcpHandle(this.#host, connection, this, connecting)
    if (!this.#wantsRef) this.tcp.unref()
  }

  // ---- connecting

  /** Only records the address and port: the stack binds when it connects. */
  bind(address: string, port = 0, _flags?: number, family = 4): number {
    this.#bound = { address, port }
    return isIP(address) === family ? 0 : statusOf('EINVAL')
  }

  bind6(address: string, port?: number): number {
    return this.bind(address, port, 0, 6)
  }

  /** @param port - undefined for a UNIX path */
  connect(request: ConnectRequest, address: string, port?: number): number {
    if (this.tcp !== null) return statusOf(this.hasConnected ? 'EISCONN' : 'EALREADY')
    this.#request = request
    this.#mapped = isIP(address) === 6
    if (port === undefined) {
      process.nextTick(() => this.#complete(request, statusOf('ENOTSUP')))
      return 0
    }
    if (this.blockList?.check(address, this.#mapped ? 'ipv6' : 'ipv4'))
      return this.#refuse('EACCES', Object.assign(blockedError(address), { address }))
    const bound = this.#bound
    const local = bound && { localAddress: bound.address, ...(bound.port ? { localPort: bound.port } : {}) }
    try {
      const connection = TcpConnection.connect(
        this.#host.runtime,
        onTransportOf(this.#host, { address, port, ...local }),
      )
      if (typeof this.#host.service === 'string')
        sealOrAbort(connection, { address, serverName: this.serverName }, [])
      this.#use(connection, true)
      return 0
    } catch (error) {
      const code = errnoNameOf(error)
      const isBind = bound !== null && code.startsWith('EADDR')
      this.#bound ??= { address: this.#mapped ? '::' : '0.0.0.0', port: 0 }
      return this.#refuse(code, isBind ? systemError(code, 'bind', bound.address, bound.port, error) : error)
    }
  }

  connect6(request: ConnectRequest, address: string, port: number): number {
    return this.connect(request, address, port)
  }

  #refuse(code: string, reason: unknown): number {
    this.failures ??= new Map()
    this.failures.set(this.#request!.address, reason)
    return statusOf(code)
  }

  connected(error: StackError | null): void {
    const request = this.#request!
    if (error === null && this.#settings !== null) this.tcp!.connection.set(this.#settings)
    const status = error === null ? 0 : this.#refuse(errnoNameOf(error), error)
    this.#request = null
    this.hasConnected = error === null
    this.#complete(request, status)
  }

  /** The handle as Node knows it, which is that of TLS if the socket opened its own connection. */
  get #outerHandle(): JsStream | null {
    return this.#isBelowTls ? (Reflect.get(this.socket, '_handle') as JsStream | null) : this
  }

  #complete(request: ConnectRequest, status: number): void {
    const known = this.#outerHandle
    if (known) request.oncomplete(status, known, request, true, true)
  }

  // ---- reading

  override get onread(): JsStream['onread'] {
    return this.#onread
  }

  override set onread(callback: JsStream['onread']) {
    defaultOnread ??= callback
    this.#onread = callback
  }

  /**
   * Sets `isConsumed` as a side effect: a C++ consumer reads this property just before it starts consuming the stream.
   */
  get isStreamBase(): boolean {
    this.isConsumed = true
    return true
  }

  get reading(): boolean {
    return this.tcp?.isReading === true
  }

  /** Ignored: Node calls `readStart` or `readStop` right after setting it. */
  set reading(_on: boolean) {}

  readStart(): number {
    this.tcp?.readStart()
    return 0
  }

  readStop(): number {
    this.tcp?.readStop()
    return 0
  }

  /** An agent asks this before it reuses an idle socket. */
  hasPendingRead(): boolean {
    return this.tcp?.hasPendingRead === true
  }

  /** Whether data and its end have to pass the C++ side. */
  get #isDiverted(): boolean {
    return this.isConsumed || this.#onread !== defaultOnread
  }

  readsOutside(connection: TcpConnection): boolean {
    if (!this.isConsumed || this.onMessages !== null) return false
    const { parser } = this.socket
    // The HTTP parser runs no ticks within a request that has no body.
    return !parser || parser.incoming?.complete === false || !isLoneHead(connection)
  }

  /** Node calls this with the first buffer of the `onread` option. */
  useUserBuffer(buffer: Uint8Array): void {
    this.userBuffer!.buffer = buffer
  }

  get chunkBytes(): number {
    return this.socket.readableFlowing && !this.#host.program ? FLOWING_BYTES : CHUNK_BYTES
  }

  /** Bypasses `readBuffer`, which would copy the data a second time. */
  data(data: Buffer): boolean {
    this.#touch()
    return this.socket.push(data)
  }

  take(connection: TcpConnection): boolean | null {
    const { onMessages, userBuffer } = this
    const isDiverted = this.#isDiverted
    if (onMessages !== null) {
      this.#touch()
      onMessages()
      return true
    }
    if (isDiverted) {
      this.#divert(connection)
      return true
    }
    const buffer = userBuffer?.buffer
    if (!buffer) return null
    const size = connection.fill(buffer, 0, buffer.length)
    if (size === 0) return true
    this.#touch()
    const continues = userBuffer!.callback(size, buffer) !== false
    nextBuffer(userBuffer!)
    return continues
  }

  /** Passes data to the C++ side. */
  #divert(connection: TcpConnection): void {
    const run = takeRun(connection, CHUNK_BYTES)
    if (typeof run === 'number') {
      const size = connection.fill(chunk, 0, run)
      if (size === 0) return
      this.#touch()
      return this.#feed(startOfChunk(size))
    }
    // The program runs while the C++ side reads, so the block must stay in use until that has returned.
    try {
      this.#touch()
      this.#feed(run.dblk.bytes.subarray(run.rptr, run.wptr))
    } finally {
      freemsg(run)
    }
  }

  /**
   * Gives data to the C++ side, or completes a write of it. Ticks may run before its call of `onwrite` has returned, so
   * the writes that HTTP/2 makes meanwhile are completed here.
   */
  #feed(data: Uint8Array | null): void {
    this.#isFeeding = true
    try {
      if (data !== null) {
        this.#owesAnswer = true
        this.readBuffer(data)
      }
      for (let request = this.#accepted; request !== null; request = this.#accepted) {
        this.#accepted = null
        this.finishWrite(request, 0)
      }
    } finally {
      this.#isFeeding = false
    }
  }

  ended(): void {
    const { socket } = this
    this.#touch()
    if (this.#isDiverted) return this.emitEOF()
    socket.push(null)
    socket.read(0)
  }

  readFailed(code: string): void {
    // The receiver that an agent gives an idle socket closes it without an error. JavaScript cannot pass it one.
    const isIdle = this.#outerHandle?.onread?.name === 'freeSocketOnReadGuard'
    this.socket.destroy(isIdle ? undefined : systemError(code, 'read'))
  }

  onRoom(): void {
    this.socket.emit('drain')
  }

  // ---- called by Node's C++ side, which expects the end of a write or shutdown after the call has returned

  isClosing(): boolean {
    return false
  }

  onreadstart(): number {
    return this.readStart()
  }

  onreadstop(): number {
    return this.readStop()
  }

  onwrite(request: object, chunks: readonly Uint8Array[]): number {
    const { tcp, socket } = this
    if (tcp === null) return statusOf('EPIPE')
    // Node sends its next write only after the previous one has completed.
    if (this.#isWriting) return statusOf('EBUSY')
    if (!this.#isBelowTls && socket.writableLength > 0) return this.#writeBehind(request, chunks)
    let bytes = 0
    for (const chunk of chunks) bytes += chunk.length
    this.#touch()
    const { scheduler } = this.#host.runtime
    this.#isHttp2 ??= hasHttp2Session(socket)
    scheduler.expectsMore = this.#isHttp2 && this.#owesAnswer && bytes <= PART_BYTES
    this.#owesAnswer = false
    // The chunks are copies that the C++ side has made for this call.
    const result = tcp.write(chunks, bytes, code => this.#onWritten(request, code), true)
    // Within a read, the stack is woken only when that ends.
    scheduler.expectsMore &&= this.#isFeeding
    // As on the kernel's sockets, HTTP/2 goes on at once, and TLS after an immediate.
    if (result === null && this.#isHttp2 && this.#isFeeding) this.#accepted = request
    else if (result === null && this.#isHttp2) process.nextTick(finishWrite, this, request)
    else if (result === null) this.#defer(() => this.finishWrite(request, 0))
    else if (result !== LATER) return statusOf(result)
    else {
      this.#isWriting = true
      this.lastWaiting = tcp.waitingBytes
    }
    return 0
  }

  #onWritten(request: object, code: string | null): void {
    const finish = (): void => this.finishWrite(request, statusOf(code))
    this.#isWriting = code === null
    this.lastWaiting = 0
    this.#touch()
    // If the socket is destroyed, delay the failure until `close`. The layer above already has the socket's error, and
    // must not get this failed write as a second one.
    if (code !== null && this.socket.destroyed) this.socket.once('close', finish)
    else if (code !== null) finish()
    // HTTP/2 now parses the frames that it held back during the write.
    else
      return this.#defer(() => this.#completeWrite(request), this.#host.program?.outside ?? outsideCallbacks)
    this.#shutdownNow()
  }

  #completeWrite(request: object): void {
    this.#isWriting = false
    this.#owesAnswer = false
    this.#accepted = request
    this.#feed(null)
    this.#shutdownNow()
  }

  /** Queues a C++ consumer's write behind the data that the program wrote before handing over the socket. */
  #writeBehind(request: object, chunks: readonly Uint8Array[]): number {
    this.socket.write(new Uint8Array(0), error => {
      const status = error ? statusOf('ECANCELED') : this.onwrite(request, chunks)
      if (status !== 0) this.#defer(() => this.finishWrite(request, status))
    })
    return 0
  }

  onshutdown(request: object): number {
    this.#shutdownDone = () => this.finishShutdown(request, 0)
    if (!this.#isWriting) this.#shutdownNow()
    return 0
  }

  #shutdownNow(): void {
    const done = this.#shutdownDone
    if (done === null) return
    this.#shutdownDone = null
    const finish = (): void => this.#defer(done)
    if (this.tcp?.shutdown(finish) !== true) finish()
  }

  /** Runs `action` in its own event loop turn, before the stack waits for the next packet. */
  #defer(
    action: () => void,
    schedule: (event: () => void) => unknown = this.#host.program?.later ?? setImmediate,
  ): void {
    const { scheduler } = this.#host.runtime
    scheduler.programEvents++
    schedule(() => {
      scheduler.eventDue()
      action()
    })
  }

  // ---- the end

  /** @returns 1 if the shutdown completed synchronously */
  shutdown(request: { oncomplete(status: number): void }): number {
    const done = (): void => request.oncomplete(0)
    if (this.#isWriting) this.#shutdownDone = done
    else if (this.tcp?.shutdown(done) !== true) return 1
    return 0
  }

  /** @param closed - omitted when Node only abandons an attempt to connect */
  close(closed: () => void = () => {}, reset = false): void {
    const { tcp } = this
    this.tcp = null
    this.#bound = null
    if (tcp === null) setImmediate(closed)
    else tcp.close(reset, closed)
  }

  reset(closed: () => void): number {
    this.close(closed, true)
    return 0
  }

  // ---- settings, names and counts

  setNoDelay(noDelay: boolean): number {
    return this.#set({ noDelay })
  }

  /** The defaults are those that libuv sets along with the idle time. */
  setKeepAlive(keepAlive: boolean, idleSeconds = 0, intervalSeconds = 1, keepProbes = 10): number {
    return this.#set({
      keepAlive,
      keepIdleMs: atMost(KEEPALIVE_SECONDS_MAX, idleSeconds) * 1_000,
      keepIntervalMs: atMost(KEEPALIVE_SECONDS_MAX, intervalSeconds) * 1_000,
      keepProbes: atMost(KEEPALIVE_PROBES_MAX, keepProbes),
    })
  }

  setTypeOfService(trafficClass: number): number {
    return this.#set({ trafficClass })
  }

  /** As on Linux, TCP keeps the two bits of ECN to itself. */
  getTypeOfService(): number {
    return (this.#settings?.trafficClass ?? 0) & ~3
  }

  #set(settings: Partial<ConnectionSettings>): number {
    this.#settings = Object.assign(this.#settings ?? {}, settings)
    this.tcp?.connection.set(settings)
    return 0
  }

  ref(): void {
    this.#wantsRef = true
    this.tcp?.ref()
  }

  unref(): void {
    this.#wantsRef = false
    this.tcp?.unref()
  }

  getsockname(out: object): number {
    Object.assign(
      out,
      this.tcp === null ? this.#bound : toAddressInfo(this.tcp.connection.local, this.#mapped),
    )
    return 0
  }

  getpeername(out: object): number {
    const connection = this.tcp?.connection
    if (connection === undefined || this.socket.connecting || connection.state === 'CLOSED')
      return statusOf('ENOTCONN')
    Object.assign(out, toAddressInfo(connection.remote, this.#mapped))
    return 0
  }

  get bytesRead(): number {
    return this.tcp?.bytesRead ?? 0
  }

  get bytesWritten(): number {
    return this.tcp?.bytesWritten ?? 0
  }
}
