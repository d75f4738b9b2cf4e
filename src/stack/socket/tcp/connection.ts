/**
 * TCP without copies: a program's view of a connection, one level below `net.Socket`. Incoming data is handed over as
 * the original message, and belongs to the program until it frees it or sends it on.
 *
 * All callbacks are called by the run queue, with the connection as `this`, never from within one of the program's
 * calls. Data that a program does not read stays queued and closes the window: that is how it pauses.
 */

import { StackError } from '../../base/errors.ts'
import { callGuarded, rethrow } from '../../base/rethrow.ts'
import { checkSent } from '../../checks/calls/sent.ts'
import { drainWritten } from '../../checks/drain.ts'
import { esballoc, freemsg } from '../../streams/mblk/alloc.ts'
import { HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import { type Mblk, toProgram } from '../../streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead, messageBytes } from '../../streams/mblk/message.ts'
import { messageFrom, readMessage } from '../../streams/mblk/pullup.ts'
import { M_DATA } from '../../streams/mblk/types.ts'
import { countReceived } from '../../streams/payload.ts'
import { putnext } from '../../streams/putnext.ts'
import { canputnext, getq, qenable } from '../../streams/queue.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { Stream } from '../../streams/stream.ts'
import { type CloseReason, closeError } from '../../transport/close-reason.ts'
import type { SocketName } from '../../transport/names.ts'
import {
  CONN_CON,
  type ConnectionEnd,
  DISCON_IND,
  makePrimitive,
  ORDREL_IND,
  ORDREL_REQ,
  primitiveOf,
  SOFT_ERROR_IND,
  softErrorCode,
  URGENT_IND,
  URGENT_REQ,
} from '../../transport/primitives.ts'
import type { ConnectionSettings, TcpConnectOptions } from '../../transport/settings.ts'
import type { StateName } from '../../transport/states.ts'
import type { TcpInfo } from '../../transport/tcp-info.ts'
import type { Admission } from '../../transport/trust.ts'
import { checkMessage, checkOwned } from './arguments.ts'
import { openTcp } from './open.ts'

/** Bytes that {@link TcpConnection.write} copies into one message. */
const WRITE_BYTES = 64 * 1024

/** Waits until the program's call has returned. The run queue cannot do that, since the stream may be down. */
async function reportRefusal(connection: TcpConnection, error: StackError): Promise<void> {
  await undefined
  if (!connection.stream.isClosed) callGuarded(() => connection.onError?.(error))
}

/**
 * A zero-copy TCP connection, one level below `net.Socket`. Get one from {@link TcpConnection.connect} or from
 * `TcpListener.accept`.
 *
 * Data arrives as the stack's original messages, which the program must free or send on. Unread data stays queued and
 * closes the receive window, so a program pauses the peer by not reading. Callbacks run with the connection as `this`,
 * and never from within one of the program's calls.
 */
export class TcpConnection {
  /** The underlying stream. Modules may be pushed on it while it is open. */
  readonly stream: Stream
  /** The client's identity and its right to call, if a node with `trust` accepted the connection or a gate refused it; otherwise null. */
  admission: Admission | null
  /** Bytes read through {@link getmsg} and {@link fill}. */
  bytesRead = 0
  /** Bytes accepted by {@link putmsg}, {@link write} and {@link sendOwned}. */
  bytesWritten = 0
  /** Whether the peer's data has ended and all of it was read. */
  ended = false
  /** Called once, when the handshake of {@link connect} is complete. */
  onConnect: (() => void) | null = null
  /** Called when a refused or partial write can continue. */
  onWritable: (() => void) | null = null
  /** Called once, when the peer has closed its side and all its data was read. This side may keep sending. */
  onEnd: (() => void) | null = null
  /**
   * Called once when the connection has ended and all earlier data was read, but not after {@link close} or
   * {@link abort}. `error` is null for `done`; otherwise it is the error a program would see (`ERR_CONN_RESET`,
   * `ERR_CONN_REFUSED`, `ERR_TIMED_OUT`, …). The stream must still be closed.
   */
  onClosed: ((reason: CloseReason, error: StackError | null) => void) | null = null
  /**
   * If set, a write on a dead connection does not throw, but is refused as if there were no room. This callback then gets
   * the error once, without waiting for unread data as {@link onClosed} does. Not called after {@link close}.
   */
  onError: ((error: StackError) => void) | null = null
  /** Called when the peer announces urgent data (RFC 6093): {@link urgentAhead} says where it ends. */
  onUrgent: (() => void) | null = null
  /**
   * Called for a soft error (RFC 9293 §3.9.1.8), at most once until the peer acknowledges more data: `ERR_TIMED_OUT`
   * after several retransmission timeouts (`r1Retries`), or `ERR_HOST_UNREACHABLE` and similar from ICMP. Not called if
   * the setting `troubleReports` is off.
   */
  onTrouble: ((error: StackError, code: number) => void) | null = null
  private dataCallback: (() => void) | null = null
  private readonly connection: ConnectionEnd
  /** {@link shutdown} was called. */
  private isShutDown = false
  private hasReportedRefusal = false

  private constructor(stream: Stream, admission: Admission | null) {
    this.admission = admission
    this.stream = stream
    this.connection = stream.driverState as ConnectionEnd
    stream.program = this
    stream.hold()
  }

  /**
   * Begins to connect; {@link onConnect} or {@link onClosed} reports the outcome. Data written earlier is queued.
   * @throws StackError `ERR_BAD_ADDRESS`, `ERR_BAD_ARGUMENT`, `ERR_ADDR_NOT_AVAILABLE` (no such local address, or no
   * port left), `ERR_ADDR_IN_USE`, `ERR_NETWORK_UNREACHABLE`, `ERR_NO_BUFFERS` (too many connections),
   * `ERR_NETWORK_DOWN` (the stack is closed)
   */
  static connect(runtime: Runtime, options: TcpConnectOptions): TcpConnection {
    return new TcpConnection(openTcp(runtime, 'connect', options), null)
  }

  /** For `TcpListener`. @internal */
  static accepted(stream: Stream, admission: Admission | null): TcpConnection {
    return new TcpConnection(stream, admission)
  }

  /** The TCP state (RFC 9293 §3.3.2). It is `CLOSED` after the connection has ended. */
  get state(): StateName {
    return this.connection.stateName
  }

  /**
   * The local address and port. IPv4 connections have family 4 even on a dual-stack listener, where node:net shows them
   * v4-mapped; compare with the listener's `local.family`.
   */
  get local(): SocketName {
    return this.connection.local
  }

  /** The peer's address and port. */
  get remote(): SocketName {
    return this.connection.remote
  }

  /**
   * Why the connection ended; null while it is open. Set before {@link onClosed}, which waits until earlier data was
   * read.
   */
  get closeReason(): CloseReason | null {
    return this.connection.reason
  }

  /** Called when data becomes available (edge-triggered), or when this callback is set. Read all of it, or pause. */
  set onReadable(callback: (() => void) | null) {
    this.dataCallback = callback
    if (callback !== null && this.stream.topNow.first !== null) qenable(this.stream.topNow)
  }

  // ---- reading

  /**
   * Takes the next data, without a copy.
   * @returns an owned chain of M_DATA blocks, or null if none waits
   */
  getmsg(): Mblk | null {
    const top = this.stream.topNow
    if (top.first !== null && top.first.type !== M_DATA) {
      // An event, not data: the run queue delivers it.
      qenable(top)
      return null
    }
    const mp = getq(top)
    if (mp === null) return null
    // If the queue is now empty, request a wake-up for the next message: the reader may stop without calling again.
    if (top.first === null) top.wantsReader = true
    const size = messageBytes(mp)
    this.bytesRead += size
    countReceived(this.stream, size)
    return toProgram(mp)
  }

  /** Puts back data that {@link getmsg} returned, in front. @param mp - consumed @internal */
  unread(mp: Mblk): void {
    this.bytesRead -= messageBytes(mp)
    this.stream.ungetmsg(mp)
  }

  /**
   * Copies received data into the caller's memory. The rest stays queued.
   * @returns bytes copied; 0 if none are available
   */
  fill(into: Uint8Array, offset: number, length: number): number {
    let done = 0
    while (done < length) {
      const mp = this.getmsg()
      if (mp === null) break
      const size = messageBytes(mp)
      const part = Math.min(size, length - done)
      readMessage(mp, 0, into, offset + done, part, 'edge')
      done += part
      if (part === size) freemsg(mp)
      else {
        adjmsg(mp, part)
        this.unread(dropEmptyHead(mp))
      }
    }
    this.stream.runtime.watcher?.copied(this.stream, done)
    return done
  }

  /** Bytes left to read up to the end of the peer's urgent data; 0 if none is announced (RFC 9293 MUST-33). */
  get urgentAhead(): number {
    return this.connection.urgentAhead
  }

  // ---- writing

  /**
   * Sends a message without copying. Its blocks stay in use until the peer has acknowledged them.
   * @param mp - an M_DATA chain; consumed if the result is true. If false, the caller keeps it and waits for
   * {@link onWritable}
   * @throws StackError if sending was shut down or the connection has ended, unless {@link onError} is set; `mp` is
   * freed then. TypeError `ERR_INVALID_ARG_TYPE` if `mp` is not a message
   */
  putmsg(mp: Mblk): boolean {
    checkMessage(mp)
    checkSent(this.putmsg, mp)
    if (this.isDead) {
      if (this.reportDead()) return false
      freemsg(mp)
      throw this.refusal
    }
    const size = messageBytes(mp)
    if (!this.stream.putmsg(mp)) return false
    this.bytesWritten += size
    return true
  }

  /**
   * Copies bytes in and sends them.
   * @returns bytes taken; if fewer than given, wait for {@link onWritable}
   * @throws StackError as {@link putmsg}
   */
  write(bytes: Uint8Array): number {
    if (this.isDead) {
      if (this.reportDead()) return 0
      throw this.refusal
    }
    const { stream } = this
    const { arena } = stream.runtime
    let done = 0
    while (done < bytes.length && canputnext(stream.topNow.other)) {
      const part = Math.min(WRITE_BYTES, bytes.length - done, this.connection.messageRoom)
      const mp = arena.spares(part + HEADROOM_BYTES)
        ? messageFrom(arena, bytes, done, done + part, 'edge')
        : null
      if (mp === null) {
        this.connection.retryLater(stream.topNow.other)
        break
      }
      done += part
      stream.runtime.watcher?.copied(stream, part)
      stream.putmsg(mp)
    }
    this.bytesWritten += done
    return done
  }

  /**
   * Sends the caller's memory without copying it.
   * @param bytes - must not change until `onReleased` is called
   * @param onReleased - called once, unless the result is false: when the peer has acknowledged the bytes, a short
   * write was copied, or the connection has ended
   * @returns false if there is no room: wait for {@link onWritable}
   * @throws StackError as {@link putmsg}; `onReleased` has been called then. TypeError `ERR_INVALID_ARG_TYPE`,
   * immediately
   */
  sendOwned(bytes: Uint8Array, onReleased: (bytes: Uint8Array) => void): boolean {
    checkOwned(bytes, onReleased)
    const { stream } = this
    if (this.isDead ? this.reportDead() : !canputnext(stream.topNow.other)) return false
    const mp = esballoc(stream.runtime.arena, bytes, onReleased)
    if (mp !== null) return this.putmsg(mp)
    this.connection.retryLater(stream.topNow.other)
    return false
  }

  /**
   * Writes bytes and marks everything up to the last one as urgent (RFC 6093; RFC 9293 MUST-30). Urgent data stays in
   * order. After a partial write, write the rest with this method too.
   * @returns bytes accepted
   * @throws StackError as {@link putmsg}
   */
  writeUrgent(bytes: Uint8Array): number {
    const { stream } = this
    const done = this.write(bytes)
    if (done === 0 || this.isDead) return done
    const mp = makePrimitive(stream.runtime.arena, URGENT_REQ)
    // Urgency is only a hint: if no block is left for it, the data is sent as ordinary data.
    if (mp !== null) putnext(stream.topNow.other, mp)
    return done
  }

  /** Whether no write can succeed any more. @internal */
  get isDead(): boolean {
    const { stream } = this
    if (this.isShutDown || stream.isClosed || this.connection.reason !== null) return true
    return stream.head.error !== null || stream.head.hangup
  }

  /** Reports the first write on the dead connection to {@link onError}. @returns false if that is not set */
  private reportDead(): boolean {
    if (this.onError === null) return false
    if (!this.hasReportedRefusal) void reportRefusal(this, this.refusal)
    this.hasReportedRefusal = true
    return true
  }

  /** The error of a write on the dead connection. @internal */
  get refusal(): StackError {
    const { stream, connection } = this
    if (stream.isClosed) return new StackError('ERR_STREAM_CLOSED', 'the connection was closed')
    if (this.isShutDown) return new StackError('ERR_STREAM_CLOSED', 'this direction was shut down')
    if (connection.reason === null)
      return stream.head.error ?? new StackError('ERR_HANGUP', 'the stream hung up')
    return connection.error ?? new StackError('ERR_STREAM_CLOSED', 'the connection is over')
  }

  /**
   * Ends this side's data, after the data already written; reading continues. Calling it twice is harmless.
   * @throws StackError `ERR_NO_BUFFERS` if a module is pushed and no block is left for the request: try again
   */
  shutdown(): void {
    const { stream, connection } = this
    if (this.isShutDown || stream.isClosed) return
    if (!connection.shutdownNow()) {
      const mp = makePrimitive(stream.runtime.arena, ORDREL_REQ)
      if (mp === null) throw new StackError('ERR_NO_BUFFERS', 'shutdown: no block left')
      putnext(stream.topNow.other, mp)
    }
    this.isShutDown = true
  }

  // ---- the end

  /**
   * Closes the connection: sends the remaining data, then a FIN. If received data is unread, the peer gets a reset (RFC
   * 2525 §2.17). No callbacks follow. Idempotent.
   */
  close(): void {
    this.stream.close()
  }

  /**
   * Resets and closes the connection. As on Linux, written data is sent once before the reset, unless the windows or
   * Nagle's rule hold it back.
   */
  abort(): void {
    if (this.stream.isClosed) return
    this.stream.release()
    this.connection.silent = true
    if (this.connection.reason === null) {
      drainWritten(this.stream)
      this.connection.flush?.()
    }
    this.connection.abort()
    this.stream.close()
  }

  /** Sends the data that TCP has now, as far as the windows and Nagle's rule allow. @internal */
  flush(): void {
    if (this.connection.reason === null) this.connection.flush?.()
  }

  /** Changes settings; those not named stay. @throws StackError `ERR_BAD_ARGUMENT`, and nothing has changed then */
  set(settings: Partial<ConnectionSettings>): void {
    this.connection.change(settings)
  }

  /** The connection's current settings. {@link set} changes them. */
  get settings(): ConnectionSettings {
    return this.connection.settings
  }

  /**
   * Returns a snapshot like Linux's TCP_INFO. Null once the connection has ended, and over an IPC port;
   * `stream.ioctl('tcp.info')` works everywhere.
   */
  info(): TcpInfo | null {
    return this.connection.info()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  // ---- what the stream head calls; not for programs

  /** Hands data to the program, and delivers the events queued between the data. @internal */
  readable(): void {
    const { stream } = this
    const top = stream.topNow
    while (top.first !== null && !stream.isClosed) {
      if (top.first.type !== M_DATA) {
        this.reportPrimitive(getq(top)!)
        continue
      }
      if (this.dataCallback === null) return
      this.dataCallback()
      // The program left data unread, so it is pausing.
      if (top.first?.type === M_DATA) return
    }
    top.wantsReader = true
  }

  /** @param mp - consumed */
  private reportPrimitive(mp: Mblk): void {
    const primitive = primitiveOf(mp)
    if (primitive === SOFT_ERROR_IND) return this.reportSoftError(mp)
    freemsg(mp)
    switch (primitive) {
      case CONN_CON:
        return this.onConnect?.()
      case ORDREL_IND:
        this.ended = true
        return this.onEnd?.()
      case URGENT_IND:
        return this.onUrgent?.()
      case DISCON_IND:
        this.stream.release()
        return this.onClosed?.(this.connection.reason!, this.connection.error)
    }
  }

  /** @param mp - consumed */
  private reportSoftError(mp: Mblk): void {
    const code = softErrorCode(mp)
    freemsg(mp)
    if (this.onTrouble !== null) this.onTrouble(closeError('timed-out', code)!, code)
  }

  /** @internal */
  writable(): void {
    this.onWritable?.()
  }

  /** A module on the stream failed, or the stack is gone. @internal */
  down(): void {
    const { error } = this.stream.poll()
    this.connection.silent = true
    this.connection.abort()
    this.onClosed?.('aborted', error ?? new StackError('ERR_HANGUP', 'the stack was closed'))
  }

  /** @internal */
  control(mp: Mblk): void {
    freemsg(mp)
  }

  /** @internal */
  uncaught(error: unknown): void {
    rethrow(error)
  }
}
