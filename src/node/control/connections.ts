/**
 * The connections of a control port. When there are too many, the one that has been idle longest is closed. If all are
 * active, new connections get a "busy" response.
 */
import type { Duplex } from 'node:stream'
import { type LimitReporter, ServiceLimit } from '../services/service-limit.ts'

/**
 * Maximum active connections, such as commands that follow events, capture packets, serve files or relay a TCP
 * connection.
 */
export const CONNECTIONS_MAX = 64
/** Most connections that are being sent the "port is full" answer at once. Further ones are closed without it. */
export const REFUSALS_MAX = 16

export class ControlConnections {
  /** Connections, oldest first, each with whether it has a request in progress. */
  private readonly busyBySocket = new Map<Duplex, boolean>()
  private readonly refused = new WeakSet<Duplex>()
  private readonly limit: ServiceLimit

  constructor(report: LimitReporter) {
    this.limit = new ServiceLimit(
      report,
      'control.full',
      `${CONNECTIONS_MAX} commands are using the control port (the limit); new ones are refused`,
    )
  }

  add(socket: Duplex): void {
    if (this.busyBySocket.size >= CONNECTIONS_MAX && !this.evictIdle()) {
      this.limit.refuse()
      this.refused.add(socket)
      return
    }
    this.busyBySocket.set(socket, false)
    socket.on('close', () => this.busyBySocket.delete(socket))
  }

  /** Counts a connection that was closed without a response, because too many refusals were already in progress. */
  countDrop(): void {
    this.limit.refuse()
  }

  isRefused(socket: Duplex): boolean {
    return this.refused.has(socket)
  }

  onRequestStart(socket: Duplex): void {
    if (this.busyBySocket.has(socket)) this.busyBySocket.set(socket, true)
  }

  onRequestEnd(socket: Duplex): void {
    // Move the connection to the end, as the most recently used.
    if (this.busyBySocket.delete(socket) && !socket.destroyed) this.busyBySocket.set(socket, false)
  }

  get counters(): Readonly<Record<'open' | 'refused-full', number>> {
    return { open: this.busyBySocket.size, 'refused-full': this.limit.refused }
  }

  private evictIdle(): boolean {
    for (const [socket, isWorking] of this.busyBySocket) {
      if (isWorking) continue
      this.busyBySocket.delete(socket)
      socket.destroy()
      return true
    }
    return false
  }
}
