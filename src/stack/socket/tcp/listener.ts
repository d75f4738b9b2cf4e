/** A listener from which a program accepts TCP connections. */

import { StackError } from '../../base/errors.ts'
import { rethrow } from '../../base/rethrow.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { AnyDriver } from '../../streams/module.ts'
import { getq } from '../../streams/queue.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { type OpenOptions, Stream } from '../../streams/stream.ts'
import type { SocketName } from '../../transport/names.ts'
import { openAs, portClaimsOf } from '../../transport/port-claims.ts'
import { CONN_CON, CONN_IND, DISCON_IND, type ListeningEnd, primitiveOf } from '../../transport/primitives.ts'
import type { ConnectionSettings, TcpListenOptions } from '../../transport/settings.ts'
import {
  type GateOptions,
  gatedPort,
  gateOf,
  type SealedBacklog,
  sealedListeners,
} from '../../transport/trust.ts'
import { listenDriver } from '../listen-driver.ts'
import { TcpConnection } from './connection.ts'
import { openTcp } from './open.ts'

/**
 * A listening TCP socket whose connections exchange messages instead of Node.js buffers. Create one with
 * {@link TcpListener.open}.
 */
export class TcpListener {
  /** The underlying stream. */
  readonly stream: Stream
  private readonly listening: ListeningEnd
  /** Options shared by all accepted connections, so that accepting allocates none. */
  private readonly acceptOptions: OpenOptions
  /** On a node with `trust`: the connections between TCP's handshake and the end of TLS's. */
  private sealed: SealedBacklog | null = null
  /** On a node with several processors: frees the port for the others. */
  private unclaim: (() => void) | null = null
  private waitingCallback: (() => void) | null = null
  /** Number of calls of {@link accept}. */
  private accepts = 0
  /** Called once when an asynchronous listen completes (see {@link isOpen}), with `error` if it failed. */
  onOpen: ((error: StackError | null) => void) | null = null
  /** Called once if the listener stops without having been closed, because the stack is gone. */
  onDown: ((error: StackError | null) => void) | null = null

  private constructor(stream: Stream) {
    this.stream = stream
    this.listening = stream.bottom.state as ListeningEnd
    this.acceptOptions = { options: { accept: this.listening }, isSocket: stream.payload !== null }
    stream.onReadable = () => this.reportPrimitives()
    stream.onDown = () => this.onStackClosed()
    stream.hold()
  }

  /**
   * Starts listening. If `service` is given and the node has `trust`, the listener yields only connections that have
   * completed TLS and were authorised.
   * @throws StackError `ERR_ADDR_IN_USE`, `ERR_ADDR_NOT_AVAILABLE`, `ERR_BAD_ADDRESS`, `ERR_BAD_ARGUMENT`,
   * `ERR_NETWORK_DOWN` (the stack is closed)
   */
  static open(runtime: Runtime, { service, ...options }: TcpListenOptions & GateOptions): TcpListener {
    const listener = openAs(runtime, service, () => TcpListener.openPort(runtime, options))
    const gate = service === null ? null : gateOf(runtime)
    listener.sealed =
      gate?.backlogFor(service ?? undefined, gatedPort(runtime, options.port, options.transport), {
        accept: () => listener.acceptStream(),
        onReady: () => listener.reportWaiting(),
      }) ?? null
    if (listener.sealed !== null) sealedListeners.set(listener.stream, listener.sealed.services)
    return listener
  }

  private static openPort(runtime: Runtime, options: TcpListenOptions): TcpListener {
    const { transport = 'tcp', ...rest } = options
    const other = transport === 'tcp' ? listenDriver(runtime, 'tcp', options) : null
    if (other === null) return TcpListener.openClaimed(runtime, options)
    const listen = { ...rest, address: other.address }
    return new TcpListener(Stream.open(runtime, other.driver, { options: { listen } }))
  }

  private static openClaimed(runtime: Runtime, options: TcpListenOptions): TcpListener {
    const open = (listen: TcpListenOptions) => new TcpListener(openTcp(runtime, 'listen', listen))
    const claims = portClaimsOf(runtime)
    if (claims === null) return open(options)
    let listener!: TcpListener
    const claim = {
      protocol: 'tcp',
      address: options.address,
      port: options.port,
      owner: claims.opener,
      reusePort: options.reusePort === true,
    } as const
    const unclaim = claims.take(claim, port => {
      listener = open({ ...options, port })
      return listener.local.port
    })
    listener.unclaim = unclaim
    return listener
  }

  /**
   * Whether the listener is open: immediately on a stack in this process, and after {@link onOpen} over an IPC port.
   */
  get isOpen(): boolean {
    return this.listening.isOpen
  }

  /** The local address and port, including the chosen port if 0 was requested. */
  get local(): SocketName {
    return this.listening.local
  }

  /** Called when connections become available (edge-triggered). Accept until null. */
  set onConnection(callback: (() => void) | null) {
    this.waitingCallback = callback
    if (callback === null) return
    this.listening.notifyAgain()
    this.sealed?.notifyAgain()
  }

  private reportWaiting(): void {
    const { accepts } = this
    try {
      this.waitingCallback?.()
    } catch (error) {
      rethrow(error)
      if (this.stream.isClosed) return
      // The program has not accepted until null, so it is called again. If it has accepted nothing, that waits for the
      // next connection, or it might throw forever.
      if (this.accepts === accepts) this.listening.notifyOfNext?.()
      else (this.sealed ?? this.listening).notifyAgain()
    }
  }

  private reportPrimitives(): void {
    for (let mp = getq(this.stream.top); mp !== null; mp = getq(this.stream.top)) {
      const primitive = primitiveOf(mp)
      freemsg(mp)
      if (primitive === CONN_IND && this.sealed !== null) this.sealed.fill()
      else if (primitive === CONN_IND) this.reportWaiting()
      else if (primitive === CONN_CON) this.onOpen?.(null)
      else if (primitive === DISCON_IND) this.reportEnd()
      if (this.stream.isClosed) return
    }
  }

  /** The stack was closed: if listening has not begun yet, reports the failure to `onOpen`. */
  private onStackClosed(): void {
    this.stream.release()
    const { error } = this.stream.poll()
    if (!this.listening.isOpen) this.onOpen?.(error ?? new StackError('ERR_HANGUP', 'the stack was closed'))
  }

  private reportEnd(): void {
    this.stream.release()
    const { isOpen, error } = this.listening
    if (isOpen) this.onDown?.(error)
    else this.onOpen?.(error)
  }

  /**
   * Returns the oldest established connection; null if there is none.
   * @throws StackError if an autopushed module refuses the connection, which is then closed
   */
  accept(): TcpConnection | null {
    this.accepts++
    if (this.sealed === null) {
      const stream = this.acceptStream()
      return stream === null ? null : TcpConnection.accepted(stream, null)
    }
    const next = this.sealed.next()
    return next === null ? null : TcpConnection.accepted(next.stream, next.admission)
  }

  private acceptStream(): Stream | null {
    if (this.stream.isClosed || !this.listening.hasNext) return null
    const { runtime, bottom } = this.stream
    return Stream.open(runtime, bottom.info as AnyDriver, this.acceptOptions)
  }

  /**
   * Changes the settings for future replies (SYN-ACKs, resets) and future connections.
   * @throws StackError `ERR_BAD_ARGUMENT`; nothing is changed then
   */
  set(settings: Partial<ConnectionSettings>): void {
    if (!this.stream.isClosed) this.listening.change(settings)
  }

  /** Stops listening; connections not yet accepted are reset, accepted ones continue. Calling it twice is harmless. */
  close(): void {
    this.sealed?.close()
    this.unclaim?.()
    this.stream.close()
  }

  [Symbol.dispose](): void {
    this.close()
  }
}
