/** Serves a store through the etcd API: gRPC, and JSON over HTTP/1.1, on one port. */

import type { Server } from 'node:http'
import { type MethodHandler, unaryHandler } from '../../../../distributed/grpc/exchange.ts'
import { GrpcServer } from '../../../../distributed/grpc/server.ts'
import { ELECTION_MS } from '../../../../distributed/store/replication/replica.ts'
import { RefusedConnections } from '../../../../node/services/admission.ts'
import { type LimitReporter, ServiceLimit } from '../../../../node/services/service-limit.ts'
import type { StackError } from '../../../../stack/base/errors.ts'
import { Pacer } from '../../../../stack/base/steps.ts'
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import { CallerGate } from '../../../../stack/socket/caller-gate.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import { acceptSocket } from '../../../../stack/socket/net/socket.ts'
import type { TcpConnection } from '../../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../../stack/socket/tcp/listener.ts'
import { audited } from './audited.ts'
import { authService } from './auth-service.ts'
import { EtcdCallers } from './callers.ts'
import { clusterService } from './cluster-service.ts'
import { detectProtocol } from './detect-protocol.ts'
import { electionService, lockService } from './election-service.ts'
import { etcdError } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'
import { createGateway } from './gateway.ts'
import { kvService } from './kv-service.ts'
import { leaseService } from './lease-service.ts'
import { maintenanceService } from './maintenance-service.ts'
import { predecessorsMethod } from './messages/predecessors.ts'
import { withPermissions } from './permissions.ts'
import { RequireLeader } from './require-leader.ts'
import { REQUEST_BYTES_MAX, TXN_OPERATIONS_MAX } from './settings.ts'
import { statusPage } from './status-pages.ts'
import { watchService } from './watch-service.ts'

export interface EtcdServerOptions {
  readonly port: number
  /** Local address to listen on. Default: all of the node's addresses. */
  readonly address?: string | undefined
  /** Largest request; 1.5 MiB by default, as in etcd. */
  readonly maxRequestBytes?: number | undefined
  /** Most operations in a transaction; 128 by default, as in etcd. */
  readonly maxTxnOps?: number | undefined
  /** For a replicated store: time without a leader after which the members elect a new one. */
  readonly electionMs?: number | undefined
  /** Default: one that admits only the own node, and the hosts of its `from`. */
  readonly gate?: CallerGate | undefined
  /** Called when the server reaches its limit. */
  readonly reportLimit: LimitReporter
}

/**
 * Bytes by which a gRPC message may exceed the request limit, so that the request gets etcd's own "too large" error.
 */
const OVERHEAD_BYTES = 512 * 1024
const CONNECTIONS_MAX = 10_000

export class EtcdServer {
  private readonly host: SocketHost
  private readonly listener: TcpListener
  private readonly grpc: GrpcServer
  private readonly gateway: Server
  /** Cancel functions for the connections that have sent nothing yet. */
  private readonly undetected = new Set<() => void>()
  private readonly sockets = new Set<{ destroy(): unknown }>()
  private readonly limit: ServiceLimit
  private readonly refused = new RefusedConnections()
  private readonly store: EtcdStore
  private readonly gate: CallerGate
  private readonly requireLeader: RequireLeader

  private constructor(host: SocketHost, store: EtcdStore, options: EtcdServerOptions) {
    const { port, address, maxRequestBytes = REQUEST_BYTES_MAX, reportLimit } = options
    this.store = store
    this.gate = options.gate ?? new CallerGate(host, { noun: 'the service etcd', place: 'services.etcd' })
    const every = intervalTimer(host)
    this.requireLeader = new RequireLeader(store, action => every(options.electionMs ?? ELECTION_MS, action))
    const pacer = Pacer.forNode(host.runtime)
    const served = createServices(host, store, options, every).map(one => this.requireLeader.guard(one))
    const maxBytes = maxRequestBytes + OVERHEAD_BYTES
    this.host = host
    this.grpc = new GrpcServer(served, { maxBytes, gate: this.gate })
    this.gateway = createGateway(served, {
      maxBytes,
      pacer,
      gate: this.gate,
      statusPage: target => statusPage(store, target),
      refusal: () => (this.isRemoved ? etcdError('removed') : null),
    })
    if (store.removal !== null) store.removal.onRemoved = () => this.onRemoved()
    const text = `${CONNECTIONS_MAX} connections to port ${port} are open, which is the most; others are refused`
    this.limit = new ServiceLimit(reportLimit, 'etcd.full', text)
    this.listener = TcpListener.open(host.runtime, { port, ...(address === undefined ? {} : { address }) })
    this.listener.onConnection = () => {
      for (let tcp = this.listener.accept(); tcp !== null; tcp = this.listener.accept()) this.accept(tcp)
    }
    // This event starts node:http's check for idle connections, as if it were listening itself.
    this.gateway.emit('listening')
  }

  /** @throws StackError `ERR_ADDR_IN_USE`, `ERR_ADDR_NOT_AVAILABLE` */
  static async start(host: SocketHost, store: EtcdStore, options: EtcdServerOptions): Promise<EtcdServer> {
    const server = new EtcdServer(host, store, options)
    const { listener } = server
    if (!listener.isOpen)
      await new Promise<void>((resolve, reject) => {
        listener.onOpen = (error: StackError | null) => (error === null ? resolve() : reject(error))
      })
    return server
  }

  get port(): number {
    return this.listener.local.port
  }

  private get isRemoved(): boolean {
    return this.store.removal?.isRemoved === true
  }

  /**
   * Handles this member's removal. gRPC clients fail over only when the connection closes; returning errors would just
   * fail each of their calls.
   */
  private onRemoved(): void {
    const text =
      'this member was removed from its store, and refuses clients of etcd. To add it again, start it with a new directory'
    this.host.runtime.event('warn', 'etcd.removed', text)
    this.endConnections()
  }

  private endConnections(): void {
    this.grpc.close()
    for (const socket of [...this.sockets]) socket.destroy()
  }

  private accept(tcp: TcpConnection): void {
    if (this.undetected.size + this.sockets.size + this.grpc.connectionCount >= CONNECTIONS_MAX) {
      this.limit.refuse()
      return tcp.abort()
    }
    const { remote, local, stream } = tcp
    const refusal = this.gate.check({ protocol: 'tcp', remote, local, stream })
    if (refusal !== null) this.refused.add(tcp, refusal)
    tcp.set({ noDelay: true, keepAlive: true })
    const giveUp = detectProtocol(tcp, version => {
      this.undetected.delete(giveUp)
      if (version === 'http2' && this.isRemoved) tcp.abort()
      else if (version === 'http2') this.grpc.serve(tcp)
      else if (version === 'http1') this.serveHttp1(tcp)
    })
    this.undetected.add(giveUp)
  }

  private serveHttp1(tcp: TcpConnection): void {
    const socket = acceptSocket(this.host, tcp, {
      allowHalfOpen: true,
      paused: false,
      highWaterMark: 64 * 1024,
      noDelay: true,
      keepAlive: false,
      keepIdleSeconds: 0,
      mapped: false,
    })
    this.sockets.add(socket)
    socket.on('close', () => this.sockets.delete(socket))
    socket.on('error', () => {})
    this.gateway.emit('connection', socket)
  }

  close(): void {
    this.listener.close()
    for (const giveUp of [...this.undetected]) giveUp()
    this.gateway.close()
    this.endConnections()
    this.requireLeader.close()
    this.store.close()
  }
}

/** Calls `action` every `ms` milliseconds. Returns a function that stops it. */
type SetInterval = (ms: number, action: () => void) => () => void

function intervalTimer({ runtime }: SocketHost): SetInterval {
  const { clock, timers } = runtime
  return (ms, action) => {
    const arm = (): void => timers.arm(timer, after(clock.now(), milliseconds(ms)))
    const timer = new Timer(() => {
      arm()
      action()
    })
    arm()
    return () => timers.cancel(timer)
  }
}

function createServices(
  { runtime }: SocketHost,
  store: EtcdStore,
  options: EtcdServerOptions,
  every: SetInterval,
): MethodHandler[] {
  const pacer = Pacer.forNode(runtime)
  const callers = new EtcdCallers(store, runtime)
  const { maxRequestBytes = REQUEST_BYTES_MAX, maxTxnOps: maxTxnOperations = TXN_OPERATIONS_MAX } = options
  const services = [
    ...kvService(store, { maxTxnOperations, maxRequestBytes, pacer }),
    ...watchService(store, { fragmentBytes: maxRequestBytes, every, pacer, callers }),
    ...leaseService(store),
    ...lockService(store),
    ...electionService(store, callers),
    ...clusterService(store),
    ...maintenanceService(store, pacer),
    ...authService(store, callers, runtime),
  ].map(served => withPermissions(audited(served, runtime, callers), store, callers))
  return [...services, unaryHandler(predecessorsMethod, () => ({ ids: store.predecessors }))]
}
