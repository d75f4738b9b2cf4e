/**
 * A connection on a node's stack, as a `Duplex` in another process. It is carried over the control port's socket (the
 * carrier), in frames that distinguish the end of one direction from a reset with its reason.
 * A frame is a kind (1 byte), a length (4 bytes, big-endian) and that many bytes. A data frame holds data, an end frame
 * is empty, and a reset frame holds `{"code", "message"}` and is the last frame. Backpressure comes from the carrier.
 */
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { resetSocket } from '../../stack/base/reset-socket.ts'
import { relay } from '../../stack/socket/relay.ts'
import type { StreamSocket } from '../services/declaration.ts'

/** The name in the `Upgrade` header. */
export const STREAM_PROTOCOL = 'putnext-stream'

const KIND_DATA = 0
const KIND_END = 1
const KIND_RESET = 2
const HEADER_BYTES = 5
/** Maximum frame size in bytes. A longer frame is a protocol error. */
const DATA_BYTES_MAX = 16 * 1024 * 1024
const RESET_BYTES_MAX = 4_096
const HIGH_WATER_BYTES = 256 * 1024
/** Time in ms that a closing process waits for its end frame to be sent. */
const CLOSE_MS = 1_000
/** Time in ms allowed for sending the data that a departed process left behind. */
const LINGER_MS = 60_000
/** Interval in ms for probing whether the other side of a paused carrier is still there. */
const PROBE_MS = 1_000

/** An error with a Node-style code, such as `ECONNRESET`. */
interface CodedError extends Error {
  code?: string
}

function header(kind: number, length: number): Buffer {
  const bytes = Buffer.alloc(HEADER_BYTES)
  bytes[0] = kind
  bytes.writeUInt32BE(length, 1)
  return bytes
}

/**
 * As with a `node:net` socket, `destroy` closes gracefully, even with an error: the peer sees a normal end. A reset
 * happens on {@link BridgedStream.resetAndDestroy}, or when the process dies.
 */
export class BridgedStream extends Duplex {
  /** Called when the other process ends its data and then closes. Without this handler, such a close is an error. */
  onHangUp: (() => void) | null = null
  private readonly carrier: Duplex
  private readonly head = Buffer.alloc(HEADER_BYTES)
  private headBytes = 0
  /** Bytes of the current frame that are still to come. */
  private left = 0
  private reset: Buffer[] | null = null
  private ended = false
  private endSent = false
  private hungUp = false
  private resetReason: CodedError | null = null
  private idle: NodeJS.Timeout | null = null
  private probe: NodeJS.Timeout | null = null

  /**
   * @param carrier - the underlying stream, which this one takes over
   * @param brokeOff - error message for a carrier that ends early
   */
  constructor(carrier: Duplex, brokeOff = 'the other side broke off') {
    super({ allowHalfOpen: true, highWaterMark: HIGH_WATER_BYTES })
    this.carrier = carrier
    carrier.on('data', (chunk: Buffer) => this.receive(chunk))
    carrier.on('error', error => this.destroy(error))
    const gone = (isEnded: boolean): void => {
      if (isEnded || this.destroyed || this.hungUp) return
      if (this.ended && this.onHangUp !== null) {
        this.hungUp = true
        this.onHangUp()
      } else this.resetAndDestroy(codedError('ECONNRESET', brokeOff))
    }
    // A peer that has sent its end frame keeps the carrier open until it has received ours.
    carrier.on('end', () => gone(this.ended && this.writableEnded))
    carrier.on('close', () => gone(this.ended && this.writableFinished))
    carrier.pause()
  }

  override _read(): void {
    this.carrier.resume()
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    // The other process has hung up: discard the data.
    if (this.hungUp) return done()
    this.idle?.refresh()
    this.carrier.cork()
    this.carrier.write(header(KIND_DATA, chunk.length))
    let isPending = true
    this.carrier.write(chunk, error => isPending && done(error))
    this.carrier.uncork()
    // As on a socket, a write that the kernel has taken is done. Otherwise a reset would discard the next write.
    isPending = this.carrier.writableLength > 0 || !this.carrier.writable
    if (!isPending) done()
  }

  override _final(done: (error?: Error | null) => void): void {
    if (this.hungUp) return done()
    this.endSent = true
    this.carrier.write(header(KIND_END, 0), done)
  }

  /** @param reason - the error reported to both sides, with a code such as `ECONNRESET` */
  resetAndDestroy(reason?: CodedError): this {
    this.resetReason ??= reason ?? codedError('ECONNRESET', 'reset')
    return this.destroy(reason)
  }

  override _destroy(error: CodedError | null, done: (error: Error | null) => void): void {
    const { carrier } = this
    if (this.probe !== null) clearInterval(this.probe)
    if (this.idle !== null) clearTimeout(this.idle)
    if (carrier.destroyed) return done(error)
    if (this.resetReason !== null) {
      const { code = 'ECONNRESET', message } = this.resetReason
      const text = Buffer.from(JSON.stringify({ code, message: message.slice(0, 1_000) }))
      carrier.write(header(KIND_RESET, text.length))
      carrier.write(text)
    } else if (!this.endSent && !this.hungUp) carrier.write(header(KIND_END, 0))
    // Discard input, and flush pending output first: this process may exit as soon as the close is reported.
    carrier.resume()
    let late: NodeJS.Timeout | null = null
    const closed = (): void => {
      if (late === null) return
      clearTimeout(late)
      late = null
      done(error)
    }
    late = setTimeout(closed, CLOSE_MS)
    carrier.once('close', closed)
    carrier.end(closed)
  }

  // ---- what node:http asks of a socket that it keeps

  /** Emits `timeout` after `ms` without traffic in either direction. 0 disables it. */
  setTimeout(ms: number): this {
    if (this.idle !== null) clearTimeout(this.idle)
    this.idle = ms > 0 && !this.destroyed ? setTimeout(() => this.emit('timeout'), ms).unref() : null
    return this
  }

  /** Does nothing: the socket to the node is local and needs no keep-alive. */
  setKeepAlive(): this {
    return this
  }

  setNoDelay(): this {
    return this
  }

  ref(): this {
    ;(this.carrier as Partial<Socket>).ref?.()
    return this
  }

  unref(): this {
    ;(this.carrier as Partial<Socket>).unref?.()
    return this
  }

  private receive(chunk: Buffer): void {
    this.idle?.refresh()
    let at = 0
    while (at < chunk.length && !this.destroyed && !this.hungUp) {
      if (this.left === 0 && this.headBytes < HEADER_BYTES) {
        const size = Math.min(HEADER_BYTES - this.headBytes, chunk.length - at)
        chunk.copy(this.head, this.headBytes, at, at + size)
        this.headBytes += size
        at += size
        if (this.headBytes === HEADER_BYTES) this.onHeader()
        continue
      }
      const size = Math.min(this.left, chunk.length - at)
      this.onBody(chunk.subarray(at, at + size))
      at += size
    }
  }

  /** Handles a complete frame header. */
  private onHeader(): void {
    const kind = this.head[0]!
    this.left = this.head.readUInt32BE(1)
    if (kind === KIND_DATA && this.left === 0) this.headBytes = 0
    else if (kind === KIND_DATA && this.left <= DATA_BYTES_MAX && !this.ended) {
      // The frame's body follows.
    } else if (kind === KIND_END && this.left === 0 && !this.ended) {
      this.headBytes = 0
      this.ended = true
      this.push(null)
    } else if (kind === KIND_RESET && this.left <= RESET_BYTES_MAX) {
      this.reset = []
      this.ended = true
      if (this.left === 0) this.fail('')
    } else this.resetAndDestroy(codedError('EPROTO', 'a malformed frame'))
  }

  private onBody(bytes: Buffer): void {
    this.left -= bytes.length
    if (this.reset !== null) {
      this.reset.push(bytes)
      if (this.left === 0) this.fail(Buffer.concat(this.reset).toString())
      return
    }
    if (this.left === 0) this.headBytes = 0
    if (!this.push(bytes)) this.pauseCarrier()
  }

  /**
   * Pauses the carrier while data is not being read. A paused carrier does not report its end, so probe with empty
   * frames: they fail if the other side is gone.
   */
  private pauseCarrier(): void {
    const { carrier } = this
    carrier.pause()
    this.probe ??= setInterval(() => {
      if (carrier.isPaused() && carrier.writable && carrier.writableLength === 0)
        carrier.write(header(KIND_DATA, 0))
    }, PROBE_MS).unref()
  }

  private fail(text: string): void {
    const { code, message } = readReset(text)
    // The other side has already hung up: send it nothing more.
    this.hungUp = true
    this.carrier.destroy()
    // As on a socket, the reader gets a turn for the data before the reset.
    setImmediate(() => this.destroy(codedError(code, message)))
  }
}

function readReset(text: string): { code: string; message: string } {
  try {
    const { code, message } = JSON.parse(text) as { code?: unknown; message?: unknown }
    if (typeof code === 'string' && typeof message === 'string') return { code, message }
  } catch {
    // Fall back to the default below.
  }
  return { code: 'ECONNRESET', message: 'reset' }
}

function codedError(code: string, message: string): CodedError {
  return Object.assign(new Error(message), { code })
}

/** Relays between a connection of the node and the process that uses it, which may leave before its data is sent. */
export function joinStreams(socket: StreamSocket, bridged: BridgedStream): void {
  let late: NodeJS.Timeout | undefined
  bridged.onHangUp = () => {
    late = setTimeout(() => resetSocket(socket), LINGER_MS)
    if (bridged.readableEnded) bridged.destroy()
    else bridged.once('end', () => bridged.destroy())
  }
  void relay(socket, bridged).then(() => clearTimeout(late))
}
