/**
 * The state of a stream socket's connection and of its program's requests, and its event handling: see `net-socket.ts`.
 */
import { AsyncResource } from 'node:async_hooks'
import type { Socket } from 'node:net'
import type { StackError } from '../base/errors.ts'
import { systemError } from './errors.ts'
import type { SocketHost } from './host.ts'
import { Below } from './net-below.ts'
import type { Connecting } from './net-connect.ts'
import { type HandleOwner, TcpHandle } from './net-handle.ts'
import { makeStreamBase, type StreamBase } from './net-stream-base.ts'
import { IdleTimer } from './net-timeout.ts'
import {
  type AcceptOptions,
  infoOf,
  type KeepAliveOptions,
  type Named,
  nextBuffer,
  type OnRead,
  type SocketOptions,
} from './net-types.ts'
import type { TcpConnection } from './tcp-endpoint.ts'

/** A flowing stream is given all that waits; one that is read piece by piece, no more than node:net gives. */
const FLOWING_BYTES = 256 * 1024
const PIECE_BYTES = 64 * 1024

/** As libuv sets them along with the idle time. */
const KEEP = { keepIntervalMs: 1_000, keepProbes: 10 }

/** The async context in which this module was loaded. */
const root = new AsyncResource('TCPWRAP')

export class SocketState implements HandleOwner {
  readonly host: SocketHost
  private readonly socket: Socket
  handle: TcpHandle | null = null
  opening: Connecting | null = null
  /** A connection is there, or looked for: node:net has a handle then. */
  isOpen = false
  readonly timer = new IdleTimer()
  readonly onread: OnRead | null
  onMessages: (() => void) | null = null
  /** Bytes of a write that waits for the connection. */
  pendingBytes = 0
  /** Bytes of a write under way when the idle timer last looked; 0 if there is none. */
  lastWaiting = 0
  noDelay: boolean
  keepAlive: boolean
  keepIdleSeconds: number
  /** The stream that TLS, HTTP/2 and the HTTP server use in place of the socket; created on first use. */
  base: StreamBase | null = null
  readonly below: Below
  /** Beyond what the stack has by itself, if the program says so. */
  keepMore: { keepIntervalMs?: number; keepProbes?: number } = {}
  /** Undefined as long as the program has not set it. */
  typeOfService: number | undefined
  private wantsRef = true
  /** IPv4 addresses are shown v4-mapped: the server or the program has IPv6. */
  private mapped = false
  private local: Named | null = null
  private remote: Named | null = null
  private lastBytesRead = 0
  private lastBytesWritten = 0

  /** @param settings - as the program gave them */
  constructor(host: SocketHost, socket: Socket, onread: OnRead | null, settings: SocketOptions) {
    this.host = host
    this.socket = socket
    this.below = new Below(socket, this)
    this.onread = onread
    this.noDelay = Boolean(settings.noDelay)
    this.keepAlive = Boolean(settings.keepAlive)
    this.keepIdleSeconds = secondsOf(settings.keepAliveInitialDelay)
    this.typeOfService = settings.typeOfService
  }

  /** A connection that a server accepted. */
  accept(connection: TcpConnection, options: AcceptOptions): void {
    this.isOpen = true
    this.mapped = options.mapped
    this.noDelay = options.noDelay
    this.keepAlive = options.keepAlive
    this.keepIdleSeconds = options.keepIdleSeconds
    connection.stream.release()
    // As node:net: in no context of the program's.
    this.handle = root.runInAsyncScope(() => new TcpHandle(this.host, connection, this, false))
    this.configureIfAsked()
  }

  /** The program wants a connection. @returns whether it had none */
  open(): boolean {
    const { isOpen } = this
    if (!isOpen) {
      this.local = null
      this.remote = null
      this.lastBytesRead = 0
      this.lastBytesWritten = 0
    }
    this.isOpen = true
    return !isOpen
  }

  /** The handle in node:net's sense: exists from `connect` or `accept` to the end. */
  nodeHandle(): StreamBase | null {
    if (!this.isOpen) return null
    this.base ??= makeStreamBase(this.below)
    return this.base
  }

  /** The connection of the next attempt. @param family - of the address that was asked for */
  attempt(connection: TcpConnection, family: 4 | 6): void {
    this.mapped = family === 6
    connection.stream.release()
    this.handle = new TcpHandle(this.host, connection, this, true)
    if (!this.wantsRef) this.handle.unref()
    if (this.onread !== null) nextBuffer(this.onread)
  }

  established(): void {
    this.opening = null
    this.local = null
    this.timer.refresh()
    this.configureIfAsked()
  }

  /** Gives up the connection, if there is one. */
  drop(reset: boolean, closed: () => void): void {
    const { handle } = this
    if (handle === null) return
    this.lastBytesRead = handle.bytesRead
    this.lastBytesWritten = handle.bytesWritten
    this.handle = null
    handle.close(reset, closed)
  }

  /** The socket is destroyed. @param closed - called in a turn of the event loop of its own */
  close(reset: boolean, closed: () => void): void {
    this.isOpen = false
    this.base = null
    this.opening?.cancel()
    this.opening = null
    this.local = null
    if (this.handle === null) setImmediate(closed)
    else this.drop(reset, closed)
  }

  // ---- events from its handle

  connected(error: StackError | null): void {
    this.opening?.settled(error)
  }

  get chunkBytes(): number {
    return this.socket.readableFlowing ? FLOWING_BYTES : PIECE_BYTES
  }

  data(data: Buffer): boolean {
    this.timer.refresh()
    return this.socket.push(data)
  }

  take(connection: TcpConnection): boolean | null {
    const { onMessages, onread, timer, base } = this
    if (onMessages !== null) {
      timer.refresh()
      onMessages()
      return true
    }
    if (base?.isConsumed) return this.feed(base, connection)
    if (onread === null || onread.buffer === null) return null
    const { buffer } = onread
    const size = connection.fill(buffer, 0, buffer.length)
    if (size === 0) return true
    timer.refresh()
    const goesOn = onread.callback(size, buffer) !== false
    nextBuffer(onread)
    return goesOn
  }

  private feed(base: StreamBase, connection: TcpConnection): boolean {
    const { below, timer } = this
    below.wantsMore = true
    if (base.take(connection) > 0) timer.refresh()
    return below.wantsMore
  }

  ended(): void {
    const { base, timer } = this
    timer.refresh()
    if (base?.isConsumed) return base.end()
    this.socket.push(null)
    this.socket.read(0)
    return undefined
  }

  readFailed(code: string): void {
    this.timer.refresh()
    this.socket.destroy(systemError(code, 'read'))
  }

  room(): void {
    this.socket.emit('drain')
  }

  // ---- settings

  setNoDelay(on: boolean): void {
    this.noDelay = on
    this.configure()
  }

  setKeepAlive({ enable, initialDelay, interval, count }: KeepAliveOptions): void {
    this.keepAlive = Boolean(enable)
    this.keepIdleSeconds = secondsOf(initialDelay)
    this.keepMore = {
      ...(interval === undefined ? {} : { keepIntervalMs: secondsOf(interval) * 1_000 }),
      ...(count === undefined ? {} : { keepProbes: count }),
    }
    this.configure()
  }

  setTypeOfService(value: number): void {
    this.typeOfService = value
    this.handle?.connection.set({ trafficClass: value })
  }

  private configureIfAsked(): void {
    if (this.noDelay || this.keepAlive) this.configure()
    if (this.typeOfService !== undefined) this.setTypeOfService(this.typeOfService)
  }

  private configure(): void {
    const { noDelay, keepAlive, keepIdleSeconds, keepMore } = this
    const keepIdleMs = keepIdleSeconds * 1_000
    this.handle?.connection.set({ noDelay, keepAlive, keepIdleMs, ...KEEP, ...keepMore })
  }

  setRef(on: boolean): void {
    this.wantsRef = on
    if (on) this.handle?.ref()
    else this.handle?.unref()
  }

  /** A write under way that made progress since this was last asked is no idleness. */
  isIdle(): boolean {
    const waiting = this.handle?.waitingBytes ?? 0
    if (this.lastWaiting === 0 || waiting === this.lastWaiting) return true
    this.lastWaiting = waiting
    return false
  }

  // ---- names and counts

  localName(): Named {
    const connection = this.handle?.connection
    if (connection === undefined) return {}
    this.local ??= infoOf(connection.local, this.mapped)
    return this.local
  }

  /** A name that was requested once stays available after the connection ends. */
  remoteName(connecting: boolean): Named {
    const connection = this.handle?.connection
    if (connection === undefined || connecting) return this.remote ?? {}
    if (this.remote === null && connection.state === 'CLOSED') return {}
    this.remote ??= infoOf(connection.remote, this.mapped)
    return this.remote
  }

  get bytesRead(): number {
    return this.handle?.bytesRead ?? this.lastBytesRead
  }

  /** Bytes that were handed to the connection. */
  get bytesDispatched(): number {
    return this.handle?.bytesWritten ?? this.lastBytesWritten
  }
}

const secondsOf = (ms: number | undefined): number => Math.max(0, ~~((ms ?? 0) / 1_000))
