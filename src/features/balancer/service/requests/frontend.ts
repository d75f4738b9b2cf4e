/**
 * Balances requests instead of packets: listens at the virtual address, and talks to backends over its own connections.
 */

import { ServiceLimit } from '../../../../node/services/service-limit.ts'
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import type { TcpConnection } from '../../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../../stack/socket/tcp/listener.ts'
import { sealedListeners } from '../../../../stack/transport/trust.ts'
import type { BackendTargets } from './backend-targets.ts'

/** Maximum client connections per farm. */
export const SESSIONS_MAX = 16_384
const TICK_MS = 50

/** A client's connection. */
export interface FrontendSession {
  /** Does periodic housekeeping; call it regularly. @param now - milliseconds */
  tick(now: number): void
  /** Ends the session. It resets the connection, unless the client has been sent all that it waits for. */
  close(): void
  /** Ends the session with a reset. */
  cut(): void
}

export interface FrontendOptions {
  readonly address: string
  readonly ports: readonly number[]
  /** Under `trust`: whether the sessions begin TLS and check the rule themselves. */
  readonly hasOwnTls?: boolean
}

export class Frontend<S extends FrontendSession> {
  readonly sessions = new Set<S>()
  readonly targets: BackendTargets
  private readonly host: SocketHost
  private readonly options: FrontendOptions
  private readonly createSession: (client: TcpConnection) => S
  private readonly limit: ServiceLimit
  private readonly ticker = new Timer(() => this.tick())
  private listeners: readonly TcpListener[] = []

  /** @param begin - creates the session that owns a new connection */
  constructor(
    host: SocketHost,
    targets: BackendTargets,
    options: FrontendOptions,
    begin: (client: TcpConnection) => S,
  ) {
    this.host = host
    this.targets = targets
    this.options = options
    this.createSession = begin
    const text = `${options.address} has ${SESSIONS_MAX} connections, which is the most; others are reset`
    this.limit = new ServiceLimit(
      (name, label) => host.runtime.event('warn', name, label),
      'farm.full',
      text,
      () => this.now,
    )
  }

  get now(): number {
    return this.host.runtime.recent[0]! / 1_000
  }

  /** Starts listening on the virtual address. @throws StackError `ERR_ADDR_IN_USE`, `ERR_ADDR_NOT_AVAILABLE` */
  listen(): void {
    const { address, ports, hasOwnTls = false } = this.options
    const rule = this.host.service
    const service = hasOwnTls ? null : rule
    const listeners: TcpListener[] = []
    try {
      for (const port of ports)
        listeners.push(TcpListener.open(this.host.runtime, { address, port, service }))
    } catch (error) {
      for (const listener of listeners) listener.close()
      throw error
    }
    for (const listener of listeners) {
      listener.onConnection = () => this.accept(listener)
      if (typeof rule === 'string') sealedListeners.set(listener.stream, [rule])
    }
    this.listeners = listeners
  }

  private accept(listener: TcpListener): void {
    for (let client = listener.accept(); client !== null; client = listener.accept()) {
      if (this.sessions.size >= SESSIONS_MAX) {
        this.limit.refuse()
        client.abort()
        continue
      }
      this.sessions.add(this.createSession(client))
      if (!this.ticker.armed) this.armTicker()
    }
  }

  private armTicker(): void {
    const { clock, timers } = this.host.runtime
    timers.arm(this.ticker, after(clock.now(), milliseconds(TICK_MS)))
  }

  private tick(): void {
    const { now } = this
    for (const session of [...this.sessions]) session.tick(now)
    if (this.sessions.size > 0) this.armTicker()
  }

  /**
   * Stops listening and ends all connections.
   * @param keepsAddress - whether TCP can still deliver complete answers; if not, only a reset reaches the client
   */
  stop(keepsAddress: boolean): void {
    for (const listener of this.listeners) listener.close()
    this.listeners = []
    for (const session of [...this.sessions])
      if (keepsAddress) session.close()
      else session.cut()
    this.host.runtime.timers.cancel(this.ticker)
  }
}
