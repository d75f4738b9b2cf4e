/**
 * A listener of the kernel's TCP: the state of its queue pair. Node accepts connections at once, and they wait here,
 * unread, until the program accepts them.
 */

import { createServer, type Server, type Socket } from 'node:net'
import { formatAddress } from '../base/address/address.ts'
import type { StackError } from '../base/errors.ts'
import { onKernel } from '../base/on-kernel.ts'
import type { AnyQueue } from '../streams/module.ts'
import { AcceptQueue } from '../transport/accept-queue.ts'
import type { SocketName } from '../transport/names.ts'
import type { ListeningEnd } from '../transport/primitives.ts'
import { readConnectionSettings } from '../transport/setting-ranges.ts'
import type { ConnectionSettings } from '../transport/settings.ts'
import type { ListenParams } from '../transport/socket-requests.ts'
import { kernelError } from './errors.ts'
import { hasIpv6Sockets } from './ipv6.ts'
import type { KernelSockets } from './sockets.ts'
import { nodeName, socketName } from './tcp-options.ts'

function hostOf({ address, ipv6Only }: ListenParams): string {
  const host = formatAddress(address)
  return host === '::' && !ipv6Only && !hasIpv6Sockets() ? '0.0.0.0' : host
}

export class KernelListening implements ListeningEnd {
  readonly q: AnyQueue
  settings: ConnectionSettings
  local: SocketName
  isOpen = false
  error: StackError | null = null
  private readonly sockets: KernelSockets
  private readonly server: Server
  private readonly backlog: number
  private readonly arrivals: AcceptQueue<Socket>
  private closed = false

  constructor(q: AnyQueue, sockets: KernelSockets, request: ListenParams) {
    const { loop } = sockets
    this.q = q
    this.sockets = sockets
    this.settings = request.settings
    this.backlog = Math.max(1, request.backlog)
    this.arrivals = new AcceptQueue(q, queue => sockets.retryLater(queue))
    this.local = socketName(request.address, request.port)
    this.server = createServer({ allowHalfOpen: true, pauseOnConnect: true })
    this.server.on('connection', socket => loop.within(() => this.onConnection(socket)))
    this.server.on('listening', () => loop.within(() => this.onListening()))
    this.server.on('error', error => loop.within(() => this.onError(kernelError(error))))
    this.server.on('close', () => sockets.remove(this.server))
    sockets.add(this.server)
    onKernel(() =>
      this.server.listen({
        host: hostOf(request),
        port: request.port,
        backlog: this.backlog,
        ipv6Only: request.ipv6Only,
        reusePort: request.reusePort,
        exclusive: true,
      }),
    )
  }

  change(settings: Partial<ConnectionSettings>): void {
    this.settings = readConnectionSettings(settings, this.settings)
  }

  private onListening(): void {
    // The listener was closed before listening completed.
    if (this.closed) return void this.server.close()
    const address = this.server.address()
    if (address === null || typeof address === 'string') return
    this.local = nodeName(address.address, address.port)
    this.isOpen = true
    this.arrivals.opened()
  }

  private onError(error: StackError): void {
    // This error concerns one connection that could not be accepted; others still may be.
    if (this.isOpen && this.server.listening) return
    this.error = error
    if (!this.isOpen) this.sockets.remove(this.server)
    if (!this.closed) this.arrivals.ended()
  }

  private onConnection(socket: Socket): void {
    const { counters } = this.sockets
    // Ignore the socket's errors for now: it has no error listener until it gets a stream.
    socket.on('error', ignore)
    if (this.closed || this.arrivals.count >= this.backlog) {
      counters['backlog-overflows']++
      socket.resetAndDestroy()
      return
    }
    counters['in-connections']++
    this.sockets.add(socket)
    this.arrivals.add(socket)
  }

  serveRead(): void {
    this.arrivals.serveRead()
  }

  notifyAgain(): void {
    this.arrivals.reportAgain()
  }

  notifyOfNext(): void {
    this.arrivals.notifyOfNext()
  }

  get hasNext(): boolean {
    const { arrivals, sockets } = this
    for (let { first } = arrivals; first?.destroyed === true; { first } = arrivals)
      sockets.remove(arrivals.take()!)
    return arrivals.hasNext
  }

  /** Dequeues the next pending connection. From now on the caller must handle its end. */
  take(): Socket | null {
    return this.hasNext ? this.arrivals.take() : null
  }

  close(): void {
    this.closed = true
    for (let socket = this.arrivals.take(); socket !== null; socket = this.arrivals.take()) {
      this.sockets.remove(socket)
      socket.resetAndDestroy()
    }
    if (this.server.listening) this.server.close()
  }

  describe(): object {
    return {
      isOpen: this.isOpen,
      backlog: this.backlog,
      waiting: this.arrivals.count,
      settings: this.settings,
    }
  }
}

function ignore(): void {}
