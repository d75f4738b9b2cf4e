/** The `_handle` of a server on our stack. It reports each connection in its own turn, as libuv does. */
import { AsyncResource } from 'node:async_hooks'
import type net from 'node:net'
import { errnoNameOf, systemError } from '../errors.ts'
import { keepaliveOf, type SocketHost } from '../host.ts'
import { ClosedHandle } from '../node-handle.ts'
import type { TcpConnection } from '../tcp/connection.ts'
import type { TcpListener } from '../tcp/listener.ts'
import type { ListeningHandle } from './served.ts'
import { toAddressInfo } from './types.ts'

export class ListenerHandle extends ClosedHandle implements ListeningHandle {
  private readonly scope = new AsyncResource('TCPSERVERWRAP')
  private readonly host: SocketHost
  private readonly server: net.Server
  private readonly listener: TcpListener
  private readonly onConnection: (connection: TcpConnection) => void
  private isClosed = false
  private holdsRef = false
  /** Whether a turn of the event loop is scheduled. */
  private due = false

  constructor(
    host: SocketHost,
    server: net.Server,
    listener: TcpListener,
    take: ListenerHandle['onConnection'],
  ) {
    super()
    this.host = host
    this.server = server
    this.listener = listener
    this.onConnection = take
    listener.stream.release()
    listener.onConnection = () => this.wake()
    host.program?.handles.add(this)
  }

  private wake(): void {
    if (this.due) return
    this.due = true
    this.host.runtime.scheduler.programEvents++
    const defer = this.host.program?.later ?? setImmediate
    defer(() => this.acceptNext())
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
    this.scope.runInAsyncScope(this.onConnection, undefined, connection)
  }

  report(error: Error): void {
    this.scope.runInAsyncScope(() => this.server.emit('error', error))
  }

  /** The listener is open already. */
  listen(): number {
    return 0
  }

  getsockname(out: object): number {
    Object.assign(out, toAddressInfo(this.listener.local, false))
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
