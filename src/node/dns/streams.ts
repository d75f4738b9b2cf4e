/** DNS over TCP: RFC 7766. Each message has its length in front. A connection is answered query by query, in order. */

import { u16 } from '../../stack/base/bytes.ts'
import { after, milliseconds } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import type { TcpConnection } from '../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../stack/socket/tcp/listener.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { GateOptions } from '../../stack/transport/trust.ts'
import { ServiceLimit } from '../services/service-limit.ts'

const CONNECTIONS_MAX = 256
/** Idle time after which a connection is closed, in ms. */
const IDLE_MS = 10_000
/** Maximum query size, in bytes. A query has only a name and a few options. */
export const QUERY_BYTES_MAX = 4_096
const LENGTH_BYTES = 2

type QueryHandler = (query: Uint8Array) => Promise<Uint8Array | null>

export class DnsStreams {
  private readonly runtime: Runtime
  private readonly listener: TcpListener
  private readonly handleQuery: QueryHandler
  private readonly open = new Set<Connection>()
  private readonly limit: ServiceLimit

  /** @throws StackError `ERR_ADDR_IN_USE` */
  constructor(
    runtime: Runtime,
    endpoint: { readonly address?: string; readonly port: number } & GateOptions,
    handleQuery: QueryHandler,
  ) {
    this.runtime = runtime
    this.handleQuery = handleQuery
    this.limit = new ServiceLimit(
      (name, text) => runtime.event('warn', name, text),
      'dns.full',
      `the DNS server has ${CONNECTIONS_MAX} connections (the limit); new ones are reset`,
      () => runtime.clock.now() / 1_000,
    )
    this.listener = TcpListener.open(runtime, endpoint)
    this.listener.onConnection = () => {
      for (let conn = this.listener.accept(); conn !== null; conn = this.listener.accept()) this.accept(conn)
    }
  }

  private accept(conn: TcpConnection): void {
    if (this.open.size >= CONNECTIONS_MAX) {
      this.limit.refuse()
      return conn.abort()
    }
    const connection = new Connection(this.runtime, conn, this.handleQuery, () =>
      this.open.delete(connection),
    )
    this.open.add(connection)
  }

  close(): void {
    this.listener.close()
    for (const connection of this.open) connection.end()
  }
}

class Connection {
  private readonly runtime: Runtime
  private readonly conn: TcpConnection
  private readonly handleQuery: QueryHandler
  private readonly onEnd: () => void
  private readonly idle = new Timer(() => this.end())
  private readonly bytes = new Uint8Array(LENGTH_BYTES + QUERY_BYTES_MAX)
  private length = 0
  /** Bytes of an answer that the connection has not accepted yet. */
  private unsent: Uint8Array | null = null
  private isBusy = false
  private isClosed = false

  constructor(runtime: Runtime, conn: TcpConnection, handleQuery: QueryHandler, onEnd: () => void) {
    this.runtime = runtime
    this.conn = conn
    this.handleQuery = handleQuery
    this.onEnd = onEnd
    conn.onReadable = () => this.read()
    conn.onWritable = () => this.write()
    conn.onEnd = () => {
      if (!this.isBusy && this.unsent === null) this.end()
    }
    conn.onClosed = () => this.end()
    this.armIdleTimer()
  }

  private armIdleTimer(): void {
    this.runtime.timers.arm(this.idle, after(this.runtime.clock.now(), milliseconds(IDLE_MS)))
  }

  private read(): void {
    while (!this.isBusy && this.unsent === null && !this.isClosed) {
      const { bytes } = this
      const size = this.length < LENGTH_BYTES ? 0 : u16(bytes, 0)
      if (size > QUERY_BYTES_MAX) return this.end()
      const wanted = this.length < LENGTH_BYTES ? LENGTH_BYTES : LENGTH_BYTES + size
      if (this.length < wanted) {
        const more = this.conn.fill(bytes, this.length, wanted - this.length)
        if (more === 0) return
        this.length += more
        continue
      }
      this.length = 0
      void this.reply(bytes.slice(LENGTH_BYTES, wanted))
    }
  }

  private async reply(query: Uint8Array): Promise<void> {
    this.isBusy = true
    const answer = await this.handleQuery(query)
    this.isBusy = false
    if (this.isClosed) return
    if (answer === null) return this.end()
    this.unsent = new Uint8Array(LENGTH_BYTES + answer.length)
    this.unsent[0] = answer.length >> 8
    this.unsent[1] = answer.length
    this.unsent.set(answer, LENGTH_BYTES)
    this.armIdleTimer()
    this.write()
  }

  private write(): void {
    if (this.unsent === null || this.isClosed) return
    try {
      const done = this.conn.write(this.unsent)
      this.unsent = done === this.unsent.length ? null : this.unsent.subarray(done)
    } catch {
      return this.end()
    }
    if (this.unsent === null) this.read()
  }

  end(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.runtime.timers.cancel(this.idle)
    this.conn.close()
    this.onEnd()
  }
}
