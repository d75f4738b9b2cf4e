/**
 * One HTTP/1 request and its response on a TCP connection, both held in memory. Unlike `node:http`, this runs on a
 * stack's own timers, and so in virtual time.
 */
import { StackError } from '../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import type { BufferedMessage, BufferedMessageReader } from './buffered-message.ts'
import { formatHead, type HttpRefusal } from './http-head.ts'

/** Receive buffer shared by all connections: its content is copied before the next read. */
const received = Buffer.allocUnsafeSlow(16 * 1024)

export interface OutgoingContent {
  /** Header fields, with names in lower case. */
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | Uint8Array
}

/** Serializes a message after which the connection closes. @param first - the request line or the status line */
export function serializeMessage(
  first: string,
  { headers, body }: OutgoingContent,
  sendsBody = true,
): Buffer {
  const content = Buffer.from(body ?? '')
  const length = body === undefined ? {} : { 'content-length': `${content.length}` }
  const fields = Object.entries({ ...headers, ...length, connection: 'close' })
  const head = formatHead(
    first,
    fields.map(([name, value]) => ({ name, value })),
  )
  return Buffer.concat([Buffer.from(head, 'latin1'), ...(sendsBody ? [content] : [])])
}

export class HttpExchange<Head> {
  /** Called once, with the peer's message or with the reason why it is malformed. Later input is discarded. */
  onMessage: ((message: BufferedMessage<Head> | HttpRefusal) => void) | null = null
  /** Called once, when the connection is closed. The error is null after {@link close}. */
  onClosed: ((error: StackError | null) => void) | null = null
  private readonly tcp: TcpConnection
  private readonly timer: Timer
  private reader: BufferedMessageReader<Head> | null
  private unsent: Buffer | null = null
  private shutsDown = false
  private onFlushed: (() => void) | null = null
  private readonly limitMs: number
  private isClosed = false

  /** @param tcp - owned from now on @param limitMs - time after which the connection is reset */
  constructor(tcp: TcpConnection, reader: BufferedMessageReader<Head>, limitMs: number) {
    const { timers, clock } = tcp.stream.runtime
    this.tcp = tcp
    this.reader = reader
    this.limitMs = limitMs
    this.timer = new Timer(() =>
      this.close(new StackError('ERR_TIMED_OUT', `no answer within ${limitMs / 1_000} s`)),
    )
    timers.arm(this.timer, after(clock.now(), milliseconds(limitMs)))
    tcp.onReadable = () => this.read()
    tcp.onWritable = () => this.flush()
    tcp.onEnd = () => this.deliver(this.reader?.end() ?? null)
    tcp.onClosed = (_, error) => this.close(error)
  }

  /** @param shutsDown - end this direction afterwards; the exchange is over when the peer has done so too */
  send(bytes: Buffer, shutsDown: boolean): void {
    this.unsent = bytes
    this.shutsDown = shutsDown
    this.flush()
  }

  /** Sends a part of a long message, and starts the time limit again. @returns false if the exchange is over */
  async sendPart(bytes: Buffer, isLast: boolean): Promise<boolean> {
    if (this.isClosed) return false
    const { timers, clock } = this.tcp.stream.runtime
    timers.arm(this.timer, after(clock.now(), milliseconds(this.limitMs)))
    await new Promise<void>(resolve => {
      this.onFlushed = resolve
      this.send(bytes, isLast)
    })
    return !this.isClosed
  }

  /** @param error - resets the connection */
  close(error: StackError | null = null): void {
    if (this.isClosed) return
    this.isClosed = true
    this.tcp.stream.runtime.timers.cancel(this.timer)
    if (error === null) this.tcp.close()
    else this.tcp.abort()
    this.onFlushed?.()
    this.onClosed?.(error)
  }

  private read(): void {
    while (!this.isClosed) {
      const size = this.tcp.fill(received, 0, received.length)
      if (size === 0) return
      this.deliver(this.reader?.push(received.subarray(0, size)) ?? null)
    }
  }

  private deliver(message: BufferedMessage<Head> | HttpRefusal | null): void {
    if (message === null) return
    this.reader = null
    this.onMessage?.(message)
  }

  private flush(): void {
    if (this.isClosed || this.unsent === null) return
    try {
      this.unsent = this.unsent.subarray(this.tcp.write(this.unsent))
      if (this.unsent.length > 0) return
      this.unsent = null
      if (this.shutsDown) this.tcp.shutdown()
      this.onFlushed?.()
    } catch (error) {
      this.close(error as StackError)
    }
  }
}
