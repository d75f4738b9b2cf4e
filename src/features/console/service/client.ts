/** The server's end of one client's connection. */
import { EventEmitter } from 'node:events'
import type { StreamSocket } from '../../../node/services/declaration.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { peerOf } from '../../../stack/socket/net/socket.ts'
import { type AuditAsker, networkRequester } from '../../../stack/transport/audit.ts'
import type { PeerIdentity } from '../../../stack/transport/trust.ts'
import {
  type ConsoleClientMessage,
  ConsoleFrames,
  type ConsoleServerMessage,
  encodeFrames,
  FRAME_DATA,
  FRAME_MESSAGE,
  HEARTBEAT_MS,
  messageFrame,
  parseClientMessage,
} from './protocol.ts'

/** Time for a client to send its request, and to close after an error, in ms. */
const TIMEOUT_MS = 10_000
/** Unsent bytes at which a client misses output that cannot wait for it. */
const BACKLOG_BYTES_MAX = 1024 * 1024

interface ClientEvents {
  /** Any message after the request. */
  message: [ConsoleClientMessage]
  input: [Buffer]
  drain: []
  /** Emitted once, when the client has left or has got its last message. */
  done: []
}

export class ConsoleClient extends EventEmitter<ClientEvents> {
  readonly address: string
  readonly peer: PeerIdentity | null
  readonly requester: AuditAsker
  inputBytes = 0
  isDone = false
  private readonly socket: StreamSocket
  private readonly frames = new ConsoleFrames()
  private onRequest: ((request: ConsoleClientMessage) => void) | null
  private isNew = true
  private timer: NodeJS.Timeout

  constructor(socket: StreamSocket, onRequest: (request: ConsoleClientMessage) => void) {
    super()
    this.socket = socket
    this.onRequest = onRequest
    this.address = (socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '')
    this.peer = peerOf(socket)
    this.requester = networkRequester(this.peer, this.address)
    this.timer = setTimeout(() => socket.resetAndDestroy(), TIMEOUT_MS)
    socket.setNoDelay(true)
    socket.on('data', (bytes: Buffer) => this.receive(bytes))
    socket.on('drain', () => this.emit('drain'))
    socket.on('end', () => socket.destroy())
    socket.on('error', () => {})
    socket.on('close', () => {
      clearTimeout(this.timer)
      this.finish()
    })
  }

  /** The name that other users see. */
  get name(): string {
    return this.peer?.kind === 'person' ? this.peer.name : this.requester.by
  }

  /** True if output that can wait should do so, until `drain`. */
  get isFull(): boolean {
    return this.socket.writableNeedDrain
  }

  /** True if output that cannot wait must be dropped, until `drain`. */
  get isFarBehind(): boolean {
    return this.socket.writableLength > BACKLOG_BYTES_MAX
  }

  private receive(bytes: Buffer): void {
    if (this.isDone) return
    try {
      // Refuse another protocol, such as TLS, without waiting for the end of a frame.
      if (this.isNew && bytes[0] !== FRAME_MESSAGE)
        throw new StackError('ERR_PROTOCOL', 'this port is for "putnext console"')
      this.isNew = false
      for (const [kind, payload] of this.frames.read(bytes)) {
        if (this.isDone) return
        if (kind === FRAME_MESSAGE) this.dispatch(parseClientMessage(payload))
        else if (kind === FRAME_DATA && payload.length > 0) {
          this.inputBytes += payload.length
          this.emit('input', payload)
        }
      }
    } catch (error) {
      this.fail(error)
    }
  }

  private dispatch(message: ConsoleClientMessage): void {
    const { onRequest } = this
    if (onRequest === null) return void this.emit('message', message)
    this.onRequest = null
    clearTimeout(this.timer)
    // A heartbeat also makes TCP notice a client that has vanished.
    this.timer = setInterval(() => this.isFull || this.write(new Uint8Array()), HEARTBEAT_MS)
    onRequest(message)
  }

  setInputPaused(isPaused: boolean): void {
    if (isPaused && !this.isDone) this.socket.pause()
    else this.socket.resume()
  }

  write(bytes: Uint8Array, kind = FRAME_DATA): void {
    if (!this.isDone && this.socket.writable) this.socket.write(encodeFrames(kind, bytes))
  }

  writeLine(value: unknown): void {
    this.write(Buffer.from(`${JSON.stringify(value)}\n`))
  }

  send(message: ConsoleServerMessage): void {
    if (!this.isDone && this.socket.writable) this.socket.write(messageFrame(message))
  }

  notice(text: string): void {
    if (!this.isFarBehind) this.send({ type: 'notice', text })
  }

  /** Ends the connection after all output. The client closes it once it has read that. */
  end(exitCode: number): void {
    this.send({ type: 'end', exitCode })
    this.finish()
  }

  fail(error: unknown): void {
    if (this.isDone) return
    const { code, hint } = error instanceof StackError ? error : { code: 'ERR_HOST', hint: undefined }
    this.send({ type: 'error', code, message: (error as Error).message.slice(0, 1_000), hint })
    clearTimeout(this.timer)
    this.timer = setTimeout(() => this.socket.resetAndDestroy(), TIMEOUT_MS)
    this.finish()
  }

  private finish(): void {
    if (this.isDone) return
    this.isDone = true
    if (this.socket.writable) this.socket.end()
    this.socket.resume()
    this.emit('done')
  }
}
