/**
 * The connections that stay open from one sender to one receiver. Each carries one transfer at a time. If a connection
 * is reset, its transfer is unfinished, and it is opened again.
 */

import type { BulkConnection } from '../services/iperf/bulk.ts'
import type { FlowAlarm, FlowClock } from './context.ts'

/** Pause before a connection that failed without a transfer is opened again, in µs. */
const RETRY_US = 100_000

export interface PersistentConnectionUser {
  /** Gives it a connection, which it has until {@link PersistentConnections.release}. */
  begin(connection: BulkConnection): void
  writable(): void
  /** @param failure - null if the sink has confirmed the transfer */
  finish(failure: string | null): void
}

export class PersistentConnections {
  /** Resolves when no connection is in its first handshake any more. */
  readonly connected: Promise<void>
  private readonly count: number
  private readonly connect: () => BulkConnection
  private readonly clock: FlowClock
  private readonly retry: FlowAlarm
  private readonly opening = new Set<BulkConnection>()
  /** The one that was used last is at the end, and is taken first: its congestion window is the freshest. */
  private readonly idle: BulkConnection[] = []
  private readonly busy = new Map<BulkConnection, PersistentConnectionUser>()
  /** The transfers from `served` on wait, in their order. */
  private waiting: PersistentConnectionUser[] = []
  private served = 0
  private isClosed = false
  private readonly readiness = Promise.withResolvers<void>()

  /** @param connect - may throw */
  constructor(count: number, connect: () => BulkConnection, clock: FlowClock) {
    this.count = count
    this.connect = connect
    this.clock = clock
    this.connected = this.readiness.promise
    this.retry = clock.alarm(() => this.fill())
    this.fill()
  }

  /** Gives the transfer a connection, as soon as one is idle. */
  acquire(user: PersistentConnectionUser): void {
    this.waiting.push(user)
    this.serve()
    if (this.idle.length === 0) this.fill()
  }

  /** @param isComplete - if false, the connection is in the middle of a transfer, and is replaced */
  release(connection: BulkConnection, isComplete: boolean): void {
    this.busy.delete(connection)
    if (isComplete) this.idle.push(connection)
    else this.discard(connection, 0)
    this.serve()
  }

  /** Aborts the connections without a transfer, and opens no more. */
  close(): void {
    this.isClosed = true
    this.retry.cancel()
    this.waiting = []
    for (const connection of [...this.opening, ...this.idle.splice(0)]) connection.abort()
    this.opening.clear()
    this.readiness.resolve()
  }

  private serve(): void {
    while (this.idle.length > 0 && this.served < this.waiting.length) {
      const [connection, user] = [this.idle.pop()!, this.waiting[this.served++]!]
      if (2 * this.served > this.waiting.length)
        [this.waiting, this.served] = [this.waiting.slice(this.served), 0]
      this.busy.set(connection, user)
      user.begin(connection)
    }
  }

  private fill(): void {
    try {
      while (!this.isClosed && this.opening.size + this.idle.length + this.busy.size < this.count) this.open()
    } catch (error) {
      this.retry.set(this.clock.nowUs() + RETRY_US)
      this.onRefused((error as Error).message)
    }
  }

  private open(): void {
    const connection = this.connect()
    this.opening.add(connection)
    connection.onConnect = () => {
      if (!this.opening.delete(connection)) return
      if (this.opening.size === 0) this.readiness.resolve()
      this.release(connection, true)
    }
    connection.onWritable = () => this.busy.get(connection)?.writable()
    connection.onReadable = () => void (connection.drain() > 0 && this.busy.get(connection)?.finish(null))
    connection.onEnd = () => this.onLost(connection, null)
    connection.onClosed = error => this.onLost(connection, error)
  }

  private onLost(connection: BulkConnection, error: Error | null): void {
    const reason = error?.message ?? 'the receiver closed the connection'
    const at = this.idle.indexOf(connection)
    if (at >= 0) this.discard(this.idle.splice(at, 1)[0]!, RETRY_US)
    else if (this.opening.delete(connection)) {
      this.discard(connection, RETRY_US)
      this.onRefused(reason)
    } else this.busy.get(connection)?.finish(reason)
  }

  private discard(connection: BulkConnection, pauseUs: number): void {
    connection.abort()
    if (!this.isClosed) this.retry.set(this.clock.nowUs() + pauseUs)
  }

  /** Without any open connection, the waiting transfers fail as their own connections would. */
  private onRefused(reason: string): void {
    if (this.opening.size === 0) this.readiness.resolve()
    if (this.idle.length + this.busy.size > 0) return
    for (const user of this.waiting.splice(this.served)) user.finish(reason)
  }
}
