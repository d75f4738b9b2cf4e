/**
 * The standard small services on TCP: echo (RFC 862), discard (RFC 863), character generator (RFC 864). Nothing is
 * copied: echo sends back the received message itself, and all connections share one block of characters.
 *
 * A peer that sends to echo without reading is stopped by flow control, so nothing piles up here. An idle connection
 * costs only its callbacks, and no buffer.
 */

import {
  type Counters,
  declareCounters,
  limit,
  NO_MEMORY,
  SPLIT,
  TALLY,
} from '../../../stack/base/counters.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../stack/socket/tcp/listener.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { canputnext } from '../../../stack/streams/queue.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { PREPARED_BYTES_MAX, PreparedBlock } from '../prepared-block.ts'
import { ServiceLimit } from '../service-limit.ts'
import { PATTERN_BYTES, writePattern } from './chargen-pattern.ts'
import type { SmallServicePorts } from './small-services.ts'

/** Block size: a whole number of pattern periods, so that consecutive blocks continue the pattern. */
const CHARGEN_BLOCK_BYTES = Math.floor(PREPARED_BYTES_MAX / PATTERN_BYTES) * PATTERN_BYTES
/** Default maximum connections per service. The stack also has an overall limit. */
const CONNECTIONS_MAX = 1_048_576

const LIMITS = declareCounters({
  full: limit(
    'cap',
    'reset, because the service had as many as it takes',
    'open fewer connections at once',
    'connection',
  ),
})

const COUNTERS = declareCounters({
  'tcp-echo-accepted': TALLY,
  'tcp-discard-accepted': TALLY,
  'tcp-chargen-accepted': TALLY,
  'tcp-refused-full': SPLIT,
  'tcp-no-buffers': NO_MEMORY,
})

type StreamServiceCounters = Counters<(typeof COUNTERS.names)[number]>

interface StreamServiceOptions {
  /** Maximum concurrent connections per service. */
  readonly connectionsMax?: number
}

type ServiceName = 'echo' | 'discard' | 'chargen'

const ACCEPTED = {
  echo: 'tcp-echo-accepted',
  discard: 'tcp-discard-accepted',
  chargen: 'tcp-chargen-accepted',
} as const

/**
 * A connection's callbacks, with the connection as `this`. All connections of a service share one set: four closures
 * per connection would cost as much as TCP's own record of an idle connection.
 */
interface Callbacks {
  readonly readable: (this: TcpConnection) => void
  readonly writable: ((this: TcpConnection) => void) | null
  readonly end: ((this: TcpConnection) => void) | null
  readonly closed: (this: TcpConnection) => void
}

export class StreamServices {
  readonly counters: StreamServiceCounters
  private readonly runtime: Runtime
  private readonly connectionsMax: number
  private readonly limit: ServiceLimit
  private readonly listeners = new Map<
    ServiceName,
    { readonly port: number; readonly listener: TcpListener; readonly callbacks: Callbacks }
  >()
  /** Number of connections by service. The runtime lists their streams, so no second list takes memory here. */
  private readonly counts: Record<ServiceName, number> = { echo: 0, discard: 0, chargen: 0 }
  /** Data that echo has read and could not send at once; rare, since it checks for room first. */
  private readonly held = new Map<TcpConnection, Mblk>()
  /** The shared pattern block. Created for the first chargen connection, and freed after the last. */
  private characters: PreparedBlock | null = null

  /**
   * Starts the services that have a port, on all addresses of both families.
   * @throws StackError `ERR_ADDR_IN_USE`; none is started then
   */
  constructor(runtime: Runtime, ports: SmallServicePorts, options: StreamServiceOptions = {}) {
    this.counters = runtime.drops.counters(COUNTERS, 'chargen')
    this.runtime = runtime
    this.connectionsMax = options.connectionsMax ?? CONNECTIONS_MAX
    this.limit = new ServiceLimit(
      (name, text) => runtime.event('warn', name, text),
      'services.full',
      `echo, discard or chargen has ${this.connectionsMax} connections (the limit); new ones are reset`,
      () => runtime.clock.now() / 1_000,
    )
    try {
      this.moveTo(ports)
    } catch (error) {
      this.close()
      throw error
    }
  }

  /** A service whose port stays keeps its connections. @throws StackError `ERR_ADDR_IN_USE` */
  moveTo(ports: SmallServicePorts): void {
    for (const [name, { port, listener, callbacks }] of this.listeners) {
      if (port === ports[name]) continue
      listener.close()
      this.listeners.delete(name)
      for (const { program } of this.runtime.streams)
        if (program instanceof TcpConnection && program.onClosed === callbacks.closed) program.abort()
      this.counts[name] = 0
      this.freeBlocks(name)
    }
    this.listen('echo', ports.echo, this.echo())
    this.listen('discard', ports.discard, this.discard())
    this.listen('chargen', ports.chargen, this.generate())
  }

  private listen(name: ServiceName, port: number | null, callbacks: Callbacks): void {
    if (port === null || this.listeners.has(name)) return
    const listener = TcpListener.open(this.runtime, { port })
    this.listeners.set(name, { port, listener, callbacks })
    listener.onConnection = () => {
      for (let conn = listener.accept(); conn !== null; conn = listener.accept())
        this.accept(name, conn, callbacks)
    }
  }

  private accept(name: ServiceName, conn: TcpConnection, callbacks: Callbacks): void {
    if (this.counts[name] >= this.connectionsMax) {
      this.runtime.drops.at(LIMITS, name).full++
      this.counters['tcp-refused-full']++
      this.limit.refuse()
      return conn.abort()
    }
    this.counters[ACCEPTED[name]]++
    this.counts[name]++
    conn.onReadable = callbacks.readable
    conn.onWritable = callbacks.writable
    conn.onEnd = callbacks.end
    conn.onClosed = callbacks.closed
    if (name === 'chargen') this.pump(conn)
  }

  private release(name: ServiceName, conn: TcpConnection): void {
    conn.close()
    const held = this.held.get(conn)
    if (held !== undefined) freemsg(held)
    this.held.delete(conn)
    if (--this.counts[name] === 0) this.freeBlocks(name)
  }

  /** Frees what a service holds for its connections, once it has none. */
  private freeBlocks(name: ServiceName): void {
    if (name === 'chargen') {
      this.characters?.free()
      this.characters = null
    } else if (name === 'echo' && this.held.size > 0) {
      for (const mp of this.held.values()) freemsg(mp)
      this.held.clear()
    }
  }

  /** RFC 862: sends all data back, until the peer has closed and received all of it. */
  private echo(): Callbacks {
    const services = this
    return {
      readable() {
        services.reflect(this)
      },
      writable() {
        services.reflect(this)
      },
      end() {
        if (!services.held.has(this)) this.shutdown()
      },
      closed() {
        services.release('echo', this)
      },
    }
  }

  private reflect(conn: TcpConnection): void {
    // The connection was reset, so discard any data that is still queued.
    if (conn.closeReason !== null) return drain(conn)
    const late = this.held.get(conn)
    if (late !== undefined) {
      if (!conn.putmsg(late)) return
      this.held.delete(conn)
    }
    // Unread data stays in the receive window, which stops the peer.
    const down = conn.stream.topNow.other
    while (canputnext(down)) {
      const mp = conn.getmsg()
      if (mp === null) break
      if (conn.putmsg(mp)) continue
      this.held.set(conn, mp)
      return
    }
    if (late !== undefined && conn.ended) conn.shutdown()
  }

  /** RFC 863: discards all data. */
  private discard(): Callbacks {
    const services = this
    return {
      readable: drainThis,
      writable: null,
      end() {
        this.shutdown()
      },
      closed() {
        services.release('discard', this)
      },
    }
  }

  /** RFC 864: sends characters endlessly. Input is discarded, and output continues after the peer half-closes. */
  private generate(): Callbacks {
    const services = this
    return {
      readable: drainThis,
      writable() {
        services.pump(this)
      },
      end: null,
      closed() {
        services.release('chargen', this)
      },
    }
  }

  private pump(conn: TcpConnection): void {
    this.characters ??= PreparedBlock.make(this.runtime.arena, CHARGEN_BLOCK_BYTES, (bytes, at, size) => {
      writePattern(bytes, at, size, 0)
    })
    const { characters } = this
    if (characters === null) return this.abort(conn)
    while (conn.closeReason === null) {
      const mp = characters.share()
      if (mp === null) return this.abort(conn)
      if (conn.putmsg(mp)) continue
      return freemsg(mp)
    }
  }

  private abort(conn: TcpConnection): void {
    this.counters['tcp-no-buffers']++
    conn.abort()
    this.release('chargen', conn)
  }

  /** Stops the services and closes their connections. */
  close(): void {
    this.runtime.drops.release(this.counters)
    this.moveTo({ echo: null, discard: null, chargen: null })
  }
}

function drainThis(this: TcpConnection): void {
  drain(this)
}

function drain(conn: TcpConnection): void {
  for (let mp = conn.getmsg(); mp !== null; mp = conn.getmsg()) freemsg(mp)
}
