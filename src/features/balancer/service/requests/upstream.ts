/** Pooled connections to backends, reused for successive requests from any client. */
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import type { SocketEnds } from '../../../../stack/socket/forwarded.ts'
import { TcpConnection } from '../../../../stack/socket/tcp/connection.ts'
import { sealOrAbort } from '../../../../stack/socket/trusted.ts'
import { freemsg } from '../../../../stack/streams/mblk/alloc.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import { FORWARDED_PROTOCOL, type Seal } from '../../../../stack/transport/trust.ts'
import { type BackendTarget, backendPort } from './backend-targets.ts'
import { ConnectionReader } from './connection-reader.ts'
import { ConnectionWriter } from './connection-writer.ts'

/** Most idle connections to one backend. */
const IDLE_MAX = 64
/**
 * Maximum idle time after which a connection is not reused, in ms. It is below the few seconds after which servers may
 * close idle connections, so that a request does not race that close.
 */
const IDLE_MS = 2_000

/** The owner of the request that a connection is carrying. */
export interface UpstreamUser {
  /** Something can be read or written. */
  pump(): void
  /** The backend closed its side gracefully. */
  upstreamEnded(): void
  /** The connection was lost, or could not be established. */
  upstreamLost(): void
}

export class Upstream {
  readonly target: BackendTarget
  readonly port: number
  readonly tcp: TcpConnection
  readonly seal: Seal | null
  readonly reader: ConnectionReader
  readonly writer: ConnectionWriter
  user: UpstreamUser | null = null
  isConnected = false
  /** Whether this connection has served a request before. */
  isUsed = false
  /** When it was last used, in milliseconds. */
  idleSince = 0

  /** @throws StackError as `TcpConnection.connect` */
  constructor(
    runtime: Runtime,
    target: BackendTarget,
    client: SocketEnds,
    onUnused: (upstream: Upstream) => void,
  ) {
    const { port } = client.local
    this.target = target
    this.port = port
    const { address } = target
    this.tcp = TcpConnection.connect(runtime, {
      address,
      port: backendPort(target, port),
      settings: { noDelay: true },
    })
    this.seal = sealOrAbort(this.tcp, { address }, ['http/1.1', FORWARDED_PROTOCOL])
    this.reader = new ConnectionReader(this.tcp)
    this.writer = new ConnectionWriter(this.tcp)
    const move = (): void => (this.user === null ? onUnused(this) : this.user.pump())
    this.tcp.onReadable = move
    this.tcp.onWritable = () => this.user?.pump()
    const connected = (): void => {
      this.isConnected = true
      this.user?.pump()
    }
    // A backend whose certificate is refused has seen nothing of the request, so another backend may get it.
    if (this.seal === null) this.tcp.onConnect = connected
    else this.seal.onSealed = error => error === null && connected()
    this.tcp.onEnd = () => (this.user === null ? onUnused(this) : this.user.upstreamEnded())
    this.tcp.onClosed = () => (this.user === null ? onUnused(this) : this.user.upstreamLost())
  }

  abort(): void {
    this.user = null
    this.writer.clear()
    this.tcp.abort()
  }
}

export class UpstreamPool {
  private readonly runtime: Runtime
  private readonly idle = new Map<BackendTarget, Upstream[]>()
  private readonly sweepTimer = new Timer(() => this.sweep())

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  private get now(): number {
    return this.runtime.recent[0]! / 1_000
  }

  /** @param isNew - require a connection that has not served a request @throws StackError as `TcpConnection.connect` */
  acquire(target: BackendTarget, client: SocketEnds, isNew: boolean, user: UpstreamUser): Upstream {
    const waiting = this.idle.get(target) ?? []
    // Reuse the most recent connection: it is the warmest, and surplus ones can then expire.
    const at = isNew
      ? -1
      : waiting.findLastIndex(each => each.port === client.local.port && each.seal?.isStale !== true)
    const upstream =
      at >= 0
        ? waiting.splice(at, 1)[0]!
        : new Upstream(this.runtime, target, client, unused => this.dropIdle(unused))
    upstream.user = user
    return upstream
  }

  /** Returns a connection to the pool after its request. */
  release(upstream: Upstream): void {
    const { target } = upstream
    const waiting = this.idle.get(target) ?? []
    // Extra bytes after the response must not be taken for the response to the next request.
    const more = upstream.reader.rest()
    if (more !== null) freemsg(more)
    if (more !== null || waiting.length >= IDLE_MAX || target.isDead) return upstream.abort()
    upstream.user = null
    upstream.isUsed = true
    upstream.idleSince = this.now
    waiting.push(upstream)
    this.idle.set(target, waiting)
    upstream.reader.watchForEnd()
    if (!this.sweepTimer.armed) this.armSweep()
  }

  private armSweep(): void {
    const { clock, timers } = this.runtime
    timers.arm(this.sweepTimer, after(clock.now(), milliseconds(IDLE_MS / 2)))
  }

  /** Drops an idle connection that ended or sent unsolicited data. */
  private dropIdle(upstream: Upstream): void {
    const waiting = this.idle.get(upstream.target) ?? []
    const at = waiting.indexOf(upstream)
    if (at >= 0) waiting.splice(at, 1)
    if (waiting.length === 0) this.idle.delete(upstream.target)
    upstream.abort()
  }

  private sweep(): void {
    const old = this.now - IDLE_MS
    for (const waiting of [...this.idle.values()])
      for (const upstream of [...waiting]) if (upstream.idleSince <= old) this.dropIdle(upstream)
    if (this.idle.size > 0) this.armSweep()
  }

  /** Closes all idle connections, or only those of `target` if given. */
  close(target?: BackendTarget): void {
    for (const waiting of [...this.idle.values()])
      for (const upstream of [...waiting])
        if (target === undefined || upstream.target === target) this.dropIdle(upstream)
    if (this.idle.size === 0) this.runtime.timers.cancel(this.sweepTimer)
  }
}
