/** Joins one simulated TCP connection to a connection with the real server. The real side never blocks. */
import { closeSync, readSync, writeSync } from 'node:fs'
import type { Socket } from 'node:net'
import { getSystemErrorName } from 'node:util'
import type { Shim } from '../../../stack/host/shim.ts'
import type { SocketCalls } from '../../../stack/host/socket-calls.ts'
import type { ConnectionEnd } from '../../../stack/transport/primitives.ts'
import type { Untyped } from '../patches.ts'

/** Most bytes that wait for a server which does not read. Then the client's window closes. */
const INPUT_MAX = 256 * 1024
/** Most bytes that wait for a client which does not read. Then the server's writes block. */
const OUTPUT_MAX = 256 * 1024

const scratch = Buffer.allocUnsafeSlow(OUTPUT_MAX)

export class ServerRelay {
  private readonly socket: Socket
  private readonly shim: Shim & SocketCalls
  private readonly path: string
  private readonly wake: () => void
  private fd: number | 'new' | 'closed' = 'new'
  private input: Buffer = Buffer.alloc(0)
  private inputEnd: 'due' | 'passed' | undefined
  private readonly output: Buffer[] = []
  private outputBytes = 0
  private outputEnd: 'due' | 'passed' | undefined
  /** The server has closed its socket with input unread, or before more input came. */
  private isReset = false
  /** Some of the client's bytes may wait for the server, here or in its Unix socket. */
  private hasUnread = false

  /** @param wake - called when there is something to pass */
  constructor(socket: Socket, shim: Shim & SocketCalls, path: string, wake: () => void) {
    this.socket = socket
    this.shim = shim
    this.path = path
    this.wake = wake
    socket.on('data', (bytes: Buffer) => {
      this.input = Buffer.concat([this.input, bytes])
      this.noteUnread(true)
      if (this.input.length >= INPUT_MAX) socket.pause()
    })
    socket.on('end', () => (this.inputEnd = 'due'))
    // An error is followed by "close", which the server sees as the end of its connection.
    for (const event of ['data', 'end', 'error', 'close']) socket.on(event, wake)
  }

  get isNew(): boolean {
    return this.fd === 'new'
  }

  get isClosed(): boolean {
    return this.fd === 'closed'
  }

  /** Passes the client's next action to the server. @returns true if there was one */
  send(): boolean {
    const { fd } = this
    if (fd === 'closed' || (this.isReset && !this.socket.destroyed)) return false
    if (fd === 'new') this.connect()
    else if (this.input.length > 0 && !this.isReset && this.write(fd)) return true
    else if (this.socket.destroyed && (this.input.length === 0 || this.isReset || this.socket.errored))
      this.close()
    else if (this.input.length === 0 && this.inputEnd === 'due') {
      this.inputEnd = 'passed'
      this.shim.socketShutdown(fd)
    } else return false
    return true
  }

  /** Reads as much from the server as the client has room for. @returns true if there were bytes */
  receive(): boolean {
    const freeBytes = OUTPUT_MAX - this.socket.writableLength - this.outputBytes
    if (typeof this.fd !== 'number' || this.outputEnd !== undefined || freeBytes <= 0) return false
    const fd = this.fd
    const length = this.attempt(() => readSync(fd, scratch, 0, freeBytes, null))
    if (length === 0) this.outputEnd = 'due'
    if (!length) return false
    this.output.push(Buffer.from(scratch.subarray(0, length)))
    this.outputBytes += length
    return true
  }

  /** Passes the server's bytes and its end to the client. It must run in the host's incarnation. */
  flush(): void {
    const { socket, outputBytes } = this
    const bytes = Buffer.concat(this.output.splice(0))
    const isFull = socket.writableLength + outputBytes >= OUTPUT_MAX
    this.outputBytes = 0
    if (socket.destroyed) return
    if (outputBytes > 0) socket.write(bytes, isFull ? this.wake : undefined)
    if (this.isReset) socket.resetAndDestroy()
    else if (this.outputEnd === 'due') {
      this.outputEnd = 'passed'
      socket.end()
    }
    if (this.input.length < INPUT_MAX) socket.resume()
    if (this.hasUnread && this.input.length === 0 && typeof this.fd === 'number')
      this.noteUnread(this.shim.socketUnsent(this.fd) > 0)
  }

  close(): void {
    if (typeof this.fd === 'number') closeSync(this.fd)
    this.fd = 'closed'
  }

  /** As on Linux, the client gets a reset if the server is killed with input unread. */
  private noteUnread(hasUnread: boolean): void {
    this.hasUnread = hasUnread
    const end: ConnectionEnd | undefined = (this.socket as Untyped)._handle?.tcp?.connection.stream
      .driverState
    if (end) end.losesData = hasUnread
  }

  private connect(): void {
    const result = this.shim.unixConnect(this.path)
    this.fd = result < 0 ? 'closed' : result
    if (result >= 0) return
    const code = getSystemErrorName(result)
    if (!['ECONNREFUSED', 'ENOENT', 'EAGAIN'].includes(code))
      throw new Error(`the server's socket ${this.path} cannot be opened (${code})`)
    this.isReset = true
  }

  private write(fd: number): boolean {
    const length = this.attempt(() => writeSync(fd, this.input))
    if (length) this.input = this.input.subarray(length)
    return length !== undefined
  }

  /** @returns the result of a read or write; undefined if it would block, or the server has closed */
  private attempt(transfer: () => number): number | undefined {
    try {
      return transfer()
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code === 'EPIPE' || code === 'ECONNRESET') this.isReset = true
      else if (code !== 'EAGAIN') throw error
      return undefined
    }
  }
}
