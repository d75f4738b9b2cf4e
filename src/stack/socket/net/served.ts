/**
 * A server of Node that serves the connections of a listener on our stack. It gets a handle that stands for the
 * listener. So Node's own `close`, `address` and all that its subclasses add to them run unchanged.
 */
import type net from 'node:net'
import { ClosedHandle } from '../node-handle.ts'

/** The methods that node:net calls on a listening handle. */
export interface ListeningHandle {
  listen(backlog: number): number
  getsockname(out: object): number
  close(): void
  ref(): void
  unref(): void
}

/** `net.Server` with the members that its published types lack. */
export interface NodeServer extends net.Server {
  _handle: ListeningHandle | null
  _connections: number
  _unref: boolean
  /** Counts the calls of `listen` and `close`, so that a late answer to an earlier lookup is dropped. */
  _listeningId: number
  allowHalfOpen: boolean
  pauseOnConnect: boolean
  noDelay: boolean
  keepAlive: boolean
  /** Seconds. */
  keepAliveInitialDelay: number
  highWaterMark: number
  blockList?: net.BlockList | undefined
  /** The address that the server listens on; null if it is not listening. */
  address(): net.AddressInfo | null
  getConnections(callback: (error: Error | null, count: number) => void): this
  /** Called by `listen` after checking its arguments. Creates a libuv handle unless the server already has a handle. */
  _listen2(
    address: string | null,
    port: number,
    family: number,
    backlog: number,
    fd?: number,
    flags?: number,
  ): void
  _emitCloseIfDrained(): void
}

class ServedHandle extends ClosedHandle implements ListeningHandle {
  readonly listener: NodeServer
  /** The handle with which the server was listening already, on the kernel or on another stack. */
  previous: ListeningHandle | null
  isClosing = false

  constructor(listener: NodeServer, earlier: ListeningHandle | null) {
    super()
    this.listener = listener
    this.previous = earlier
  }

  listen(): number {
    return 0
  }

  getsockname(out: object): number {
    return this.listener._handle?.getsockname(out) ?? this.previous?.getsockname(out) ?? 0
  }

  close(): void {
    this.isClosing = true
    if (this.listener.listening) this.listener.close()
    this.previous?.close()
  }

  ref(): void {
    this.listener._handle?.ref()
    this.previous?.ref()
  }

  unref(): void {
    this.listener._handle?.unref()
    this.previous?.unref()
  }
}

export class ServedServer {
  readonly server: NodeServer
  private readonly listener: NodeServer
  private handle: ServedHandle | null = null
  /** Connections of the listener that the server's count includes. */
  private counted = 0

  constructor(server: NodeServer, listener: NodeServer) {
    this.server = server
    this.listener = listener
    this.count()
  }

  /** Call when the listener has opened. */
  onOpened(): void {
    const { server } = this
    this.handle = new ServedHandle(this.listener, server._handle)
    server._handle = this.handle
    if (server._unref) this.handle.unref()
  }

  /** Call when the listener has gained a connection. */
  count(): void {
    this.server._connections += this.listener._connections - this.counted
    this.counted = this.listener._connections
  }

  /** Call when the listener has closed, or has lost a connection. */
  onDrained(): void {
    const { handle, counted } = this
    this.count()
    const hasClosed = handle !== null && !this.listener.listening
    if (hasClosed) this.onClosed()
    // If the server is closing the listener, its own `close` goes on from here.
    if (hasClosed ? !handle.isClosing : this.counted < counted) this.server._emitCloseIfDrained()
  }

  /** Takes the listener's handle from the server. */
  onClosed(): void {
    const { server, handle } = this
    this.handle = null
    if (handle === null || handle.isClosing) return
    if (server._handle === handle) server._handle = handle.previous
    for (let current = server._handle; current instanceof ServedHandle; current = current.previous)
      if (current.previous === handle) current.previous = handle.previous
  }
}
