/**
 * A connection that behaves like the handle below a node:net Socket. Each event is delivered in its own event loop
 * turn, so work that a listener deferred (`process.nextTick`, promises) is done before the next event. Events run in
 * the async context in which the connection was opened. Programs rely on both. While reading is stopped, not even the
 * end of the input is reported.
 */
import { AsyncResource } from 'node:async_hooks'
import { StackError } from '../../base/errors.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { ConnectionEnd } from '../../transport/primitives.ts'
import { type HostedProgram, type Keepalive, keepaliveOf, type SocketHost } from '../host.ts'
import { outsideCallbacks } from '../outside-callbacks.ts'
import type { TcpConnection } from '../tcp/connection.ts'
import { takeAtMost, takeChunk } from './inbox.ts'
import { Outbox, type WriteChunk } from './outbox.ts'

/** The receiver of a handle's events. */
export interface HandleOwner {
  /** Target size of a chunk, in bytes. */
  readonly chunkBytes: number
  /** @param error - why connecting failed; null on success */
  connected(error: StackError | null): void
  /** @returns false to stop reading */
  data(data: Buffer): boolean
  /**
   * Lets the owner read from the connection itself.
   * @returns false to stop reading; null to use {@link data} instead
   */
  take(connection: TcpConnection): boolean | null
  /** Whether the waiting data may cause several callbacks, so that it has to be read outside Node's callbacks. */
  readsOutside(connection: TcpConnection): boolean
  ended(): void
  /** @param code - an errno name */
  readFailed(code: string): void
  /** Called when there is room again after a message was refused. */
  onRoom(): void
}

/** Called when a write was fully accepted, or with an errno name if it failed. */
export type WriteDone = (code: string | null) => void

/** See {@link TcpHandle.write}. */
export const LATER = 'later'

/** Retry delay when no block of memory is left, in ms: there is no notification when one is freed. */
const NO_MEMORY_MS = 2

const runStep = (handle: TcpHandle): void => handle.step()
const finishShutdown = (handle: TcpHandle): void => handle.finishShutdown()

export class TcpHandle extends AsyncResource {
  readonly connection: TcpConnection
  private readonly keepalive: Keepalive | null
  private readonly program: HostedProgram | undefined
  private readonly runtime: Runtime
  private readonly outbox: Outbox
  private owner: HandleOwner | null
  private reading = false
  private connecting: boolean
  /** Whether a turn of the event loop is scheduled. */
  private due = false
  // Events from the stack that have not been delivered to the owner yet.
  private connected = false
  private readable = false
  private writable = false
  private ended = false
  private isClosed = false
  /** Why the connection failed. A socket's error has only its errno name. */
  error: StackError | null = null

  private writeDone: WriteDone | null = null
  private shutdownDone: (() => void) | null = null
  /** Whether a sender is waiting for room after a refused message. */
  private wantsRoom = false
  /** Whether a failure is reported although nothing is pending. */
  private watchesFailure = false
  private hasReportedReset = false
  private wantsRef = true
  private holdsRef = false
  /** Whether the reader is served next, because the last step served the writer. */
  private readFirst = true

  constructor(host: SocketHost, connection: TcpConnection, owner: HandleOwner, connecting: boolean) {
    super('TCPWRAP')
    this.keepalive = keepaliveOf(host)
    this.program = host.program
    this.program?.handles.add(this)
    this.connection = connection
    this.runtime = connection.stream.runtime
    this.owner = owner
    this.connecting = connecting
    this.outbox = new Outbox(connection)
    connection.onReadable = () => {
      this.readable = true
      if (this.reading) this.wake()
    }
    connection.onWritable = () => {
      this.writable = true
      if (this.writeDone !== null || this.wantsRoom) this.wake()
    }
    connection.onEnd = () => {
      this.ended = true
      if (this.reading) this.wake()
    }
    connection.onClosed = (_reason, error) => {
      this.isClosed = true
      this.error = error
      this.wake()
    }
    if (connecting)
      connection.onConnect = () => {
        this.connected = true
        // On a local connection, let the server be notified first, as on the kernel's loopback: a program may close the
        // server as soon as its client connects.
        if (connection.local.address === connection.remote.address) setImmediate(() => this.wake())
        else this.wake()
      }
    this.updateRef()
  }

  get isReading(): boolean {
    return this.reading
  }

  /** Whether a read would find data, the end or an error. */
  get hasPendingRead(): boolean {
    return this.ended || this.isClosed || this.connection.stream.topNow.first !== null
  }

  /** Bytes of the current write that the connection has not accepted yet. */
  get waitingBytes(): number {
    return this.outbox.waitingBytes
  }

  get bytesRead(): number {
    return this.connection.bytesRead
  }

  /** Total bytes written, including the rest of the current write. */
  get bytesWritten(): number {
    return this.connection.bytesWritten + this.outbox.waitingBytes
  }

  private wake(): void {
    if (this.due) return
    this.due = true
    const { scheduler } = this.runtime
    if (this.program !== undefined) this.program.later(this.step.bind(this))
    else if (scheduler.takesEvent && scheduler.programEvents === 0) scheduler.event = this
    else setImmediate(runStep, this)
    scheduler.programEvents++
  }

  /** Delivers one event. Called only by the event loop. */
  step(): void {
    this.due = false
    this.runtime.scheduler.beginEvent()
    try {
      if (this.owner !== null) this.runInAsyncScope(this.next, this)
    } finally {
      this.endEvent()
    }
  }

  private endEvent(): void {
    if (this.owner !== null) {
      this.updateRef()
      if (this.isDue()) this.wake()
    }
    this.runtime.scheduler.endEvent()
  }

  private isDue(): boolean {
    if (this.connecting) return this.connected || this.isClosed
    if (this.reading && (this.readable || this.ended || this.isClosed)) return true
    if (this.wantsRoom && (this.writable || this.isClosed)) return true
    if (this.watchesFailure && this.isClosed) return true
    return this.writeDone !== null && (this.writable || this.isClosed)
  }

  private next(): void {
    if (this.connecting) return this.nextWhileConnecting()
    const { writeDone, reading } = this
    const mayRead = reading && this.readable
    if (writeDone !== null && this.writable && !this.isClosed && !(mayRead && this.readFirst)) {
      this.readFirst = true
      return this.continueWrite(writeDone)
    }
    this.readFirst = false
    if (mayRead) return this.owner!.readsOutside(this.connection) ? this.readOutside() : this.read()
    if (this.wantsRoom && this.writable && writeDone === null) return this.reportRoom()
    if (reading && this.ended) return this.end()
    if (this.isClosed) this.fail()
  }

  private nextWhileConnecting(): void {
    if (!this.connected && !this.isClosed) return
    this.connecting = false
    if (this.connected) this.owner!.connected(null)
    else this.owner!.connected(this.error)
  }

  /** The handle stays due until then, so that no other event overtakes the data. */
  private readOutside(): void {
    const { scheduler } = this.runtime
    const outside = this.program?.outside ?? outsideCallbacks
    this.due = true
    scheduler.programEvents++
    outside(() => {
      scheduler.beginEvent()
      // Counts as pending meanwhile, so that the answers leave together, and not from the ticks between callbacks.
      scheduler.programEvents++
      try {
        if (this.owner !== null && this.reading) this.read()
      } finally {
        scheduler.programEvents--
        this.due = false
        this.endEvent()
        scheduler.expectsMore = false
      }
    })
  }

  private read(): void {
    const owner = this.owner!
    const { connection } = this
    const before = connection.bytesRead
    const filled = owner.take(connection)
    if (filled !== null) {
      if (connection.bytesRead === before || connection.stream.topNow.first === null) this.readable = false
      this.reading &&= filled
      return
    }
    const most = owner.chunkBytes
    const chunk = this.program === undefined ? takeChunk(connection, most) : takeAtMost(connection, most)
    if (chunk === null || chunk.length < most) this.readable = false
    if (chunk === null || chunk.length === 0) return
    if (!owner.data(chunk)) this.reading = false
  }

  private end(): void {
    this.reading = false
    this.owner!.ended()
  }

  /** The connection has ended while an operation is still pending. */
  private fail(): void {
    const { writeDone } = this
    if (this.reading) {
      this.reading = false
      if (this.error !== null) this.owner!.readFailed(this.errorCode(this.ended))
      else this.owner!.ended()
    } else if (writeDone !== null) {
      this.writeDone = null
      this.outbox.clear()
      writeDone(this.errorCode())
    } else if (this.watchesFailure) {
      this.watchesFailure = false
      if (this.error !== null) this.owner!.readFailed(this.errorCode())
    } else if (this.wantsRoom) this.reportRoom() // The sender's next call finds the failure.
  }

  /** For a socket that no longer reads: reports a later reset or timeout at once, and not at the next write. */
  watchFailure(): void {
    this.watchesFailure = true
    if (this.isClosed) this.wake()
  }

  /** The errno name of a write on the dead connection. */
  refusalCode(): string {
    this.error ??= this.connection.refusal
    return this.errorCode()
  }

  /** The code that a system call would return: the connection's error once, from then on EPIPE. */
  private errorCode(
    peerEnded = this.ended || (this.connection.stream.driverState as ConnectionEnd).peerEnded,
  ): string {
    const { error, hasReportedReset } = this
    this.hasReportedReset = true
    if (hasReportedReset || error === null) return 'EPIPE'
    // As on Linux, a reset after the peer's FIN is a broken pipe.
    return peerEnded && error.errnoName === 'ECONNRESET' ? 'EPIPE' : error.errnoName
  }

  // ---- reading

  readStart(): void {
    if (this.reading) return
    this.reading = true
    this.updateRef()
    if (this.isDue()) this.wake()
  }

  readStop(): void {
    this.reading = false
    this.updateRef()
  }

  /** Checks again for data that was left unread. */
  retryRead(): void {
    this.readable = true
    if (this.reading) this.wake()
  }

  // ---- writing

  /**
   * Starts a write; only one may be in progress.
   * @param chunks - must not change until the write is done
   * @param isGiven - the caller never uses the chunks again, so the stack may keep them
   * @returns null if all was accepted immediately; {@link LATER} if `done` will be called; an errno name on failure
   */
  write(chunks: readonly Uint8Array[], bytes: number, done: WriteDone, isGiven = false): string | null {
    if (this.isClosed) return this.errorCode()
    this.outbox.put(chunks, bytes, isGiven)
    return this.sendFirst(done)
  }

  /**
   * Fast path for short writes.
   * @returns undefined if the write is not short or the connection has ended; nothing was written then, so use
   * {@link write}
   */
  writeShort(chunks: readonly WriteChunk[], done: WriteDone): string | null | undefined {
    return this.isClosed || !this.outbox.putShort(chunks) ? undefined : this.sendFirst(done)
  }

  private sendFirst(done: WriteDone): string | null {
    this.runtime.scheduler.socketsUsed = true
    const state = this.send()
    if (state === 'done') return null
    if (state === 'failed') return this.errorCode()
    this.writeDone = done
    this.updateRef()
    return LATER
  }

  private send(): 'done' | 'later' | 'failed' {
    this.writable = false
    try {
      const state = this.outbox.send()
      // Linux sends within `write`, so Nagle's rule holds back a simulated program's second write.
      if (this.program !== undefined) this.connection.flush()
      if (state === 'done') return 'done'
      if (state === 'no-memory') setTimeout(() => this.retryWrite(), NO_MEMORY_MS)
      return 'later'
    } catch (error) {
      // Record the error now: `onClosed` reports it only after the remaining data is read.
      if (error instanceof StackError) this.error ??= error
      this.outbox.clear()
      return 'failed'
    }
  }

  private retryWrite(): void {
    this.writable = true
    if (this.owner !== null && this.writeDone !== null) this.wake()
  }

  /**
   * Whether a zero-copy message may be sent now: only if no write is pending. If not, {@link HandleOwner.onRoom} is
   * called once it may.
   */
  maySend(): boolean {
    if (this.writeDone === null) return true
    this.wantsRoom = true
    return false
  }

  /** Waits for room after the connection refused a message. */
  awaitRoom(): void {
    this.wantsRoom = true
    this.writable = false
  }

  private reportRoom(): void {
    this.wantsRoom = false
    this.owner!.onRoom()
  }

  private continueWrite(done: WriteDone): void {
    const state = this.send()
    if (state === 'later') return
    this.writeDone = null
    this.writable = true
    done(state === 'done' ? null : this.errorCode())
  }

  /** Shuts down the sending side. @returns false if the connection has already ended; `done` is not called then */
  shutdown(done: () => void): boolean {
    if (this.isClosed) return false
    this.shutdownDone = done
    this.updateRef()
    this.shutdownNow()
    return true
  }

  private shutdownNow(): void {
    if (this.owner === null) return
    try {
      this.connection.shutdown()
    } catch {
      // No block is left for the shutdown request: retry later.
      setTimeout(() => this.shutdownNow(), NO_MEMORY_MS)
      return
    }
    // Like libuv, report the completed shutdown after ticks and promises, but before immediates.
    queueMicrotask(() => process.nextTick(finishShutdown, this))
  }

  /** For the event loop only. */
  finishShutdown(): void {
    const done = this.shutdownDone
    if (done === null) return
    this.shutdownDone = null
    this.updateRef()
    this.runInAsyncScope(done)
  }

  // ---- the end

  /**
   * @param reset - abort instead of closing gracefully
   * @param closed - called in its own turn, after any write in progress was cancelled. Without it no callback runs
   */
  close(reset = false, closed?: () => void): void {
    if (this.owner === null) return
    this.owner = null
    const { connection, writeDone, shutdownDone } = this
    this.shutdownDone = null
    this.outbox.clear()
    if (reset) connection.abort()
    else connection.close()
    this.releaseRef()
    this.program?.handles.delete(this)
    if (closed === undefined) return
    if (writeDone !== null) setImmediate(() => this.runInAsyncScope(writeDone, undefined, 'ECANCELED'))
    if (shutdownDone !== null) setImmediate(() => this.runInAsyncScope(shutdownDone))
    // Run after the immediates that are already queued, like libuv's close callbacks.
    setImmediate(() => setImmediate(() => this.runInAsyncScope(closed)))
  }

  // ---- keeping the program running

  waitsFor(): string | null {
    if (!this.holdsRef) return null
    const { address, port } = this.connection.remote
    const need = this.writeDone === null ? 'data from' : 'room to write to'
    return `${this.connecting ? 'an answer from' : need} ${address} port ${port}`
  }

  ref(): void {
    this.wantsRef = true
    this.updateRef()
  }

  unref(): void {
    this.wantsRef = false
    this.updateRef()
  }

  /**
   * Updates the keepalive. As in libuv, reading keeps the program running unless it called `unref()`; a pending
   * connect, write or shutdown always does.
   */
  private updateRef(): void {
    const { keepalive } = this
    if (keepalive === null) return
    const isBusy = this.connecting || this.writeDone !== null || this.shutdownDone !== null
    if (!isBusy && !(this.reading && this.wantsRef)) return this.releaseRef()
    if (this.owner === null) return this.releaseRef()
    if (this.holdsRef) return
    this.holdsRef = true
    keepalive.ref()
  }

  private releaseRef(): void {
    if (!this.holdsRef) return
    this.holdsRef = false
    this.keepalive?.unref()
  }
}
