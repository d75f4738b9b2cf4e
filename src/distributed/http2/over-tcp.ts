/** Runs an HTTP/2 connection over TCP. Input is read only while the peer keeps reading our output. */
import type { TcpConnection } from '../../stack/socket/tcp/connection.ts'
import { Http2Connection, type Http2Handlers } from './connection.ts'

/** Unsent output, in bytes, above which reading from the peer pauses. */
const BACKLOG_BYTES = 1024 * 1024

/** Receive buffer shared by all connections: its content is processed before the next read. */
const receiveBuffer = Buffer.allocUnsafeSlow(64 * 1024)

export class Http2OverTcp {
  readonly http2: Http2Connection
  private readonly tcp: TcpConnection
  private isFlushScheduled = false
  private isReading = false
  private isClosed = false

  /** @param tcp - owned by this object from now on */
  constructor(tcp: TcpConnection, role: 'server' | 'client', program: Omit<Http2Handlers, 'onOutput'>) {
    this.tcp = tcp
    this.http2 = new Http2Connection(role, {
      ...program,
      onOutput: () => this.scheduleFlush(),
      onEnd: reason => {
        program.onEnd(reason)
        this.scheduleFlush()
      },
    })
    tcp.onReadable = () => this.read()
    tcp.onWritable = () => this.flush()
    tcp.onEnd = () => this.http2.closed('the peer closed the connection')
    tcp.onClosed = (_, error) => this.onDisconnect(error?.message ?? 'the connection is over')
    this.scheduleFlush()
  }

  /** Aborts the connection and all its streams. */
  abort(): void {
    this.isClosed = true
    this.tcp.abort()
    this.http2.closed('the connection was aborted')
  }

  private read(): void {
    this.isReading = true
    while (!this.isClosed && this.http2.output.size < BACKLOG_BYTES) {
      const size = this.tcp.fill(receiveBuffer, 0, receiveBuffer.length)
      if (size === 0) break
      this.http2.receive(receiveBuffer.subarray(0, size), this.tcp.stream.runtime.clock.now() / 1_000)
    }
    this.isReading = false
    this.flush()
  }

  /** Flushes in a microtask, so that responses that finish together are sent together. */
  private scheduleFlush(): void {
    if (this.isFlushScheduled || this.isReading) return
    this.isFlushScheduled = true
    queueMicrotask(() => {
      this.isFlushScheduled = false
      this.flush()
    })
  }

  private flush(): void {
    const { http2, tcp } = this
    if (this.isClosed) return
    const wasFull = http2.output.size >= BACKLOG_BYTES
    try {
      while (http2.output.size > 0) {
        const size = tcp.write(http2.output.peek())
        if (size === 0) break
        http2.sent(size)
      }
    } catch (error) {
      return this.onDisconnect((error as Error).message)
    }
    if (http2.isClosed && http2.output.size === 0) this.close()
    else if (wasFull && http2.output.size < BACKLOG_BYTES) this.read()
  }

  private close(): void {
    this.isClosed = true
    this.tcp.close()
  }

  private onDisconnect(reason: string): void {
    if (this.isClosed) return
    this.close()
    this.http2.closed(reason)
  }
}
