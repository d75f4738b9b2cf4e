/** A socket's connection as what stands below TLS, HTTP/2 and the server of HTTP: see `net-stream-base.ts`. */
import type { Socket } from 'node:net'
import type { SocketHost } from './host.ts'
import { LATER, type TcpHandle } from './net-handle.ts'
import type { StreamBaseOwner } from './net-stream-base.ts'
import type { IdleTimer } from './net-timeout.ts'
import type { KeepAliveOptions, Named } from './net-types.ts'

/** The part of the socket's connection state that is needed here. */
interface Connected {
  readonly host: SocketHost
  readonly handle: TcpHandle | null
  readonly timer: IdleTimer
  readonly typeOfService: number | undefined
  /** Bytes of a write under way. */
  lastWaiting: number
  setKeepAlive(options: KeepAliveOptions): void
  setTypeOfService(value: number): void
  setRef(on: boolean): void
  localName(): Named
  remoteName(isConnecting: boolean): Named
}

export class Below implements StreamBaseOwner {
  private readonly socket: Socket
  private readonly state: Connected
  /** Whether there is a write that the connection has not fully accepted. */
  isWriting = false
  /** Asked for while a write was under way. */
  private shutdownDone: (() => void) | null = null
  /** The socket's own reader wants more. */
  wantsMore = true

  constructor(socket: Socket, state: Connected) {
    this.socket = socket
    this.state = state
  }

  get isReading(): boolean {
    return this.state.handle?.isReading === true
  }

  readStart(): void {
    this.state.handle?.readStart()
  }

  readStop(): void {
    this.state.handle?.readStop()
  }

  write(chunks: readonly Uint8Array[], done: (code: string | null) => void): string | null {
    const { handle, timer } = this.state
    if (handle === null) return 'EPIPE'
    // Node sends its next write only after the previous one has completed.
    if (this.isWriting) return 'EBUSY'
    if (this.socket.writableLength > 0) return this.writeBehind(chunks, done)
    let bytes = 0
    for (const chunk of chunks) bytes += chunk.length
    timer.refresh()
    const answer = handle.write(chunks, bytes, code => {
      this.isWriting = false
      this.state.lastWaiting = 0
      timer.refresh()
      // The layer above already has the socket's error, and ends with its `close`: a write that failed for that reason
      // is not a second error.
      if (code !== null && this.socket.destroyed) this.socket.once('close', () => done(code))
      else done(code)
      this.shutdownNow()
    })
    if (answer === null) this.later(() => done(null))
    else if (answer !== LATER) return answer
    else {
      this.isWriting = true
      this.state.lastWaiting = handle.waitingBytes
    }
    return null
  }

  /** The socket's program wrote before it handed the connection on: that goes first. */
  private writeBehind(chunks: readonly Uint8Array[], done: (code: string | null) => void): null {
    this.socket.write(new Uint8Array(0), error => {
      const code = error ? 'ECANCELED' : this.write(chunks, done)
      if (code !== null) this.later(() => done(code))
    })
    return null
  }

  shutdown(done: () => void): void {
    this.shutdownDone = done
    if (!this.isWriting) this.shutdownNow()
  }

  private shutdownNow(): void {
    const done = this.shutdownDone
    if (done === null) return
    this.shutdownDone = null
    const finish = (): void => this.later(done)
    if (this.state.handle?.shutdown(finish) !== true) finish()
  }

  /** In a turn of the event loop of its own, before the stack waits for the next packet. */
  private later(action: () => void): void {
    const { scheduler } = this.state.host.runtime
    scheduler.programEvents++
    setImmediate(() => {
      scheduler.eventDue()
      action()
    })
  }

  data(data: Buffer): void {
    this.wantsMore = this.socket.push(data)
  }

  ended(): void {
    this.socket.push(null)
    this.socket.read(0)
  }

  destroy(done: () => void): void {
    this.socket.once('close', done).destroy()
  }

  setNoDelay(on: boolean): void {
    this.socket.setNoDelay(on)
  }

  setKeepAlive(enable: boolean, delaySeconds = 0, intervalSeconds?: number, count?: number): void {
    const interval = intervalSeconds === undefined ? undefined : intervalSeconds * 1_000
    this.state.setKeepAlive({ enable, initialDelay: delaySeconds * 1_000, interval, count })
  }

  get typeOfService(): number {
    return this.state.typeOfService ?? 0
  }

  set typeOfService(value: number) {
    this.state.setTypeOfService(value)
  }

  setRef(on: boolean): void {
    this.state.setRef(on)
  }

  localName(): Named {
    return this.state.localName()
  }

  remoteName(): Named {
    return this.state.remoteName(this.socket.connecting)
  }
}
