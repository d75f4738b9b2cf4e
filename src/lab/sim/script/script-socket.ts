/**
 * A script's socket: maps the calls of socket(7) to a {@link TcpConnection} or {@link TcpListener}, with Linux's
 * errors. A blocking call is an attempt that is retried after every event, and returns null while blocked.
 */

import { patternBytes } from '../../../stack/packet/build.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../stack/socket/tcp/listener.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { CloseReason } from '../../../stack/transport/close-reason.ts'
import {
  CONNECTION_SETTINGS,
  type ConnectionSettings,
  type TcpConnectOptions,
} from '../../../stack/transport/settings.ts'
import type { TcpInfo } from '../../../stack/transport/tcp-info.ts'
import type { CallAttempt, CallResult } from './call.ts'
import { asErrno, Errno, scriptErrno } from './errno.ts'
import {
  connectionEvents,
  listenerEvents,
  NEVER_CONNECTED,
  type PollEvent,
  type QueueRequest,
  queueBytes,
} from './socket-state.ts'

type Phase = 'idle' | 'listening' | 'connecting' | 'connected'

/** The errno that the next call sees, by close reason; null for a graceful close. */
const REASON_ERRNO: Readonly<Record<CloseReason, string | null>> = {
  done: null,
  refused: 'ECONNREFUSED',
  reset: 'ECONNRESET',
  'timed-out': 'ETIMEDOUT',
  unreachable: 'EHOSTUNREACH',
  aborted: 'ECONNABORTED',
  'no-memory': 'ENOBUFS',
}

const DONE: CallResult = { value: 0 }

export interface ScriptAddress {
  readonly address: string
  readonly port: number
}

export class ScriptSocket {
  readonly family: 4 | 6
  nonblock: boolean
  /** Settings that differ from the stack's defaults. */
  settings: Partial<ConnectionSettings> = {}
  bound: ScriptAddress | null = null
  connection: TcpConnection | null = null
  listener: TcpListener | null = null
  reuseAddress = false
  reusePort = false
  ipv6Only = false
  /** SO_LINGER: milliseconds, null for off. */
  lingerMs: number | null = null
  /** SO_RCVTIMEO, SO_SNDTIMEO: microseconds, 0 for ever. */
  receiveTimeoutUs = 0
  sendTimeoutUs = 0
  private phase: Phase = 'idle'
  private readShut = false
  /** The asynchronous error that the next call reports, once. */
  private error: Errno | null = null
  private errorReported = false
  /** The completion of a non-blocking connect has not been reported yet. */
  private unreportedConnect = false
  private readonly runtime: Runtime
  /** Offsets in the test data: how much was written (with `size`), and how much was read. */
  private written = 0
  readOffset = 0

  constructor(runtime: Runtime, family: 4 | 6, nonblock: boolean) {
    this.runtime = runtime
    this.family = family
    this.nonblock = nonblock
  }

  static accepted(
    runtime: Runtime,
    from: ScriptSocket,
    connection: TcpConnection,
    nonblock: boolean,
  ): ScriptSocket {
    const socket = new ScriptSocket(runtime, from.family, nonblock)
    socket.settings = connection.settings
    socket.phase = 'connected'
    socket.attach(connection)
    return socket
  }

  get isListening(): boolean {
    return this.phase === 'listening'
  }

  private attach(connection: TcpConnection): void {
    this.connection = connection
    this.error = null
    this.errorReported = false
    connection.onConnect = () => {
      this.phase = 'connected'
    }
    connection.onClosed = (reason, error) => {
      if (error !== null) this.error = scriptErrno(error)
      else if (REASON_ERRNO[reason] !== null) this.error = new Errno(REASON_ERRNO[reason]!, reason)
    }
  }

  describe(): Record<string, unknown> {
    const { phase, family, nonblock } = this
    const state = this.connection?.state ?? (phase === 'listening' ? 'LISTEN' : 'CLOSED')
    return { family, phase, state, nonblock, local: this.localName() }
  }

  // ---- names

  bind(address: string, port: number): CallResult {
    if (this.bound !== null || this.phase !== 'idle') throw new Errno('EINVAL', 'bound already')
    this.bound = { address, port }
    return DONE
  }

  localName(): ScriptAddress {
    const name = this.connection?.local ?? this.listener?.local
    if (name !== undefined) return { address: name.address, port: name.port }
    return this.bound ?? { address: this.family === 4 ? '0.0.0.0' : '::', port: 0 }
  }

  remoteName(): ScriptAddress {
    if (this.connection === null || this.phase !== 'connected' || this.isFinished)
      throw new Errno('ENOTCONN', 'not connected')
    const { address, port } = this.connection.remote
    return { address, port }
  }

  // ---- opening

  listen(backlog: number): CallResult {
    if (this.phase === 'listening') return DONE
    if (this.phase !== 'idle') throw new Errno('EINVAL', 'a connected socket does not listen')
    const { address, port } = this.localName()
    this.listener = asErrno(() =>
      TcpListener.open(this.runtime, {
        address,
        port,
        // Linux queues one more connection than the backlog.
        backlog: Math.max(1, backlog + 1),
        ipv6Only: this.ipv6Only,
        reusePort: this.reusePort,
        settings: this.settings,
      }),
    )
    this.phase = 'listening'
    return DONE
  }

  accept(make: (connection: TcpConnection) => CallResult): CallAttempt {
    return () => {
      if (this.listener === null) throw new Errno('EINVAL', 'not listening')
      const connection = this.listener.accept()
      return connection === null ? null : make(connection)
    }
  }

  connect(address: string, port: number, waits: boolean): CallAttempt {
    if (this.phase === 'listening') throw new Errno('EISCONN', 'a listening socket')
    if (this.phase === 'connected') return this.connectResult()
    const isNew = this.phase === 'idle'
    if (isNew) this.startConnect(address, port)
    this.unreportedConnect = !waits
    return () => {
      if (this.phase === 'connected') {
        this.unreportedConnect = false
        return DONE
      }
      this.throwError()
      if (!waits) throw new Errno(isNew ? 'EINPROGRESS' : 'EALREADY', 'the handshake is on its way')
      return null
    }
  }

  /** connect(2) on a connected socket: EISCONN, except that it succeeds once after a connect that did not wait. */
  private connectResult(): CallAttempt {
    const unreported = this.unreportedConnect
    this.unreportedConnect = false
    if (!unreported) throw new Errno('EISCONN', 'connected already')
    return () => DONE
  }

  private startConnect(address: string, port: number): void {
    const { bound } = this
    const options: TcpConnectOptions = {
      address,
      port,
      settings: this.settings,
      ...(bound === null || isWildcard(bound.address) ? {} : { localAddress: bound.address }),
      ...(bound === null ? {} : { localPort: bound.port }),
    }
    const connection = asErrno(() => TcpConnection.connect(this.runtime, options))
    this.phase = 'connecting'
    this.attach(connection)
  }

  // ---- errors

  /** Whether the connection has ended and no data is left to read. */
  get isFinished(): boolean {
    return this.connection !== null && this.connection.closeReason !== null
  }

  /** Takes the asynchronous error; null if there is none, or it was already reported. */
  takeError(): Errno | null {
    const reason = this.connection?.closeReason ?? null
    if (this.errorReported || this.connection === null || reason === null) return null
    const name = REASON_ERRNO[reason]
    let error = this.error ?? (name === null ? null : new Errno(name, reason))
    // As on Linux, a reset after the peer's FIN is a broken pipe.
    if (this.connection.ended && error?.errno === 'ECONNRESET') error = new Errno('EPIPE', reason)
    this.errorReported = true
    this.unreportedConnect = false
    if (this.phase === 'connecting') this.disconnected()
    return error
  }

  /** Resets the socket after a failed connect, so that it can try again. */
  private disconnected(): void {
    this.connection?.close()
    this.connection = null
    this.phase = 'idle'
  }

  private throwError(): void {
    const error = this.takeError()
    if (error !== null) throw error
  }

  // ---- data

  /** @param into - destination buffer, filled from `at`; the attempt completes once any bytes arrive */
  receive(into: Uint8Array, at: number): number | 'end' | null {
    const { connection } = this
    if (this.phase === 'idle' || this.phase === 'listening' || connection === null) {
      this.throwError()
      throw new Errno('ENOTCONN', 'not connected')
    }
    if (this.phase === 'connected') {
      const count = connection.fill(into, at, into.length - at)
      if (count > 0) return count
    }
    // As on Linux, data already received can still be read after a shutdown.
    if (this.readShut) return 'end'
    this.throwError()
    if (connection.ended || this.isFinished) return 'end'
    return null
  }

  /**
   * Sends as many bytes as there is room for.
   * @param urgent - the last byte is urgent (MSG_OOB)
   * @param more - hold back a partial segment (MSG_MORE)
   * @returns bytes sent; 0 if the call must wait
   */
  send(bytes: Uint8Array, urgent: boolean, more: boolean): number {
    const { connection } = this
    this.throwError()
    if (this.phase === 'connecting') return 0
    if (this.phase !== 'connected' || connection === null || this.isFinished)
      throw new Errno('EPIPE', 'not connected')
    const taken = asErrno(() => (urgent ? connection.writeUrgent(bytes) : connection.write(bytes)))
    // Apply MSG_MORE by corking; the next write without it uncorks. Corking after the write works: nothing was sent
    // yet.
    const cork = more || this.settings.cork === true
    if (taken > 0 && cork !== connection.settings.cork) connection.set({ cork })
    return taken
  }

  /** Puts back an error that occurred after part of a call was done: the next call reports it. */
  restoreError(error: Errno): void {
    this.error = error
    this.errorReported = false
  }

  /** Returns the next bytes of this socket's test data. */
  nextBytes(length: number): Uint8Array {
    return patternBytes(length, this.written)
  }

  /** @param length - bytes of {@link nextBytes} that were sent */
  consumeBytes(length: number): void {
    this.written += length
  }

  // ---- ending

  /** Like Linux's inet_shutdown: shutting down reads stops a listener, and a pending connect is aborted. */
  shutdown(how: 'rd' | 'wr' | 'rdwr'): CallResult {
    if (this.phase === 'listening') {
      if (how === 'wr') return DONE
      this.listener?.close()
      this.listener = null
      this.phase = 'idle'
      return DONE
    }
    if (this.phase === 'connecting') {
      this.connection?.abort()
      this.disconnected()
      return DONE
    }
    if (this.connection === null || this.isFinished) throw new Errno('ENOTCONN', 'not connected')
    if (how !== 'wr') this.readShut = true
    if (how !== 'rd') this.connection.shutdown()
    return DONE
  }

  /** close(2). With SO_LINGER the call waits until all data is acknowledged, or no more acknowledgements can come. */
  close(): CallAttempt {
    const { connection, lingerMs } = this
    this.listener?.close()
    if (connection === null) return () => DONE
    if (lingerMs === 0) connection.abort()
    else if (lingerMs === null || this.phase !== 'connected' || this.isFinished) connection.close()
    else {
      connection.shutdown()
      return () => {
        if (!this.isFinished && !FIN_ACKNOWLEDGED.includes(connection.state)) return null
        connection.close()
        return DONE
      }
    }
    return () => DONE
  }

  /** Closes the socket without waiting, as a process exit does. */
  drop(): void {
    this.connection?.close()
    this.listener?.close()
  }

  // ---- looking

  /** The events that poll(2) would report. */
  poll(): PollEvent[] {
    const { connection, listener } = this
    if (listener !== null) return listenerEvents(listener)
    if (connection === null) return NEVER_CONNECTED
    const ended = connection.ended || this.isFinished || this.readShut
    const failed = this.isFinished && !this.errorReported && REASON_ERRNO[connection.closeReason!] !== null
    return connectionEvents(connection, { connected: this.phase === 'connected', ended, failed })
  }

  /** As the ioctls of tcp(7). @throws Errno EINVAL on a socket that listens */
  ioctl(request: QueueRequest): number {
    if (this.phase === 'listening') throw new Errno('EINVAL', 'a listening socket has no data')
    return this.connection === null ? 0 : queueBytes(this.connection, request)
  }

  /** Returns a snapshot of the connection, or just the state if there is no connection. */
  info(): Partial<TcpInfo> {
    if (this.connection === null) return { state: this.phase === 'listening' ? 'LISTEN' : 'CLOSED' }
    return this.connection.info() ?? { state: this.connection.state }
  }

  /** Changes the socket's settings, and those of its connection or listener if it has one. @throws Errno */
  set(settings: Partial<ConnectionSettings>): void {
    asErrno(() => {
      this.connection?.set(settings)
      this.listener?.set(settings)
    })
    this.settings = { ...this.settings, ...settings }
  }

  /** @param congestion - the stack's control */
  effective(congestion: string = CONNECTION_SETTINGS.congestion): ConnectionSettings {
    if (this.connection !== null && !this.isFinished) return this.connection.settings
    return { ...CONNECTION_SETTINGS, congestion, ...this.settings }
  }
}

const FIN_ACKNOWLEDGED: readonly string[] = ['FIN-WAIT-2', 'TIME-WAIT', 'CLOSED']

const isWildcard = (address: string): boolean => address === '0.0.0.0' || address === '::'
