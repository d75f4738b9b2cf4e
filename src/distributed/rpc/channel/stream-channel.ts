/** Channels over TCP: a connection with `rpcmod` pushed on it, and the listener that accepts such connections. */

import { StackError } from '../../../stack/base/errors.ts'
import type { CallEnds } from '../../../stack/socket/caller-gate.ts'
import { type AddressRace, connectFirst } from '../../../stack/socket/connect-name.ts'
import { forwardedClients } from '../../../stack/socket/forwarded.ts'
import { rpcTransportOf, type SocketHost } from '../../../stack/socket/host.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../stack/socket/tcp/listener.ts'
import { trustFor } from '../../../stack/socket/trusted.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { TcpConnectOptions, TcpListenOptions } from '../../../stack/transport/settings.ts'
import {
  FORWARDED_PROTOCOL,
  type GateOptions,
  type Seal,
  type SealOptions,
  type Trust,
} from '../../../stack/transport/trust.ts'
import type { RpcChannel } from './channel.ts'
import { isRelayAccepted, makeRelayConnect } from './relay-call.ts'
import { type RpcmodOptions, rpcmod } from './rpcmod.ts'
import { makeProbe, type ProbeTarget, RPC_TLS, readProbeReply, serverRefusal } from './tls-probe.ts'

export { rpcTransportOf }

/** Largest record of one fragment, in bytes (RFC 5531 §11). */
const RECORD_BYTES_MAX = 0x7fff_ffff

export class StreamChannel implements RpcChannel {
  readonly runtime: Runtime
  readonly isStream = true
  readonly maxMessageBytes = RECORD_BYTES_MAX
  readonly connection: TcpConnection
  isOpen: boolean
  seal: Seal | null = null
  auditRun: string | null = null
  onOpen: (() => void) | null = null
  onClosed: ((error: StackError | null) => void) | null = null
  onTrouble: ((error: StackError) => void) | null = null
  private readonly limits: RpcmodOptions
  /** The owner's callbacks, kept here while a client waits for TLS. Null at all other times. */
  private deferredCallbacks: { onReadable: (() => void) | null; onWritable: (() => void) | null } | null =
    null

  private constructor(connection: TcpConnection, limits: RpcmodOptions, isOpen: boolean) {
    // The client or server decides whether to keep the process alive, not the stream.
    connection.stream.release()
    this.connection = connection
    this.isOpen = isOpen
    this.limits = limits
    this.runtime = connection.stream.runtime
    connection.stream.push(rpcmod, limits)
    connection.onConnect = () => {
      this.isOpen = true
      this.onOpen?.()
    }
    connection.onEnd = () => this.notifyClosed(null)
    connection.onClosed = (_reason, error) => this.notifyClosed(error)
    connection.onTrouble = error => this.onTrouble?.(error)
  }

  /**
   * Starts connecting. Messages sent before the connection is established are queued. On a stack with `trust` the
   * channel uses TLS (RFC 9289) or fails, and refuses messages until the handshake is complete.
   * @throws StackError as `TcpConnection.connect`
   */
  static connect(
    host: SocketHost,
    options: TcpConnectOptions,
    limits: RpcmodOptions = {},
    target: ProbeTarget = {},
  ): StreamChannel {
    const channel = new StreamChannel(
      TcpConnection.connect(host.runtime, withTransportDefaults(host, options)),
      limits,
      false,
    )
    const { connection } = channel
    const transport = rpcTransportOf(host)
    connection.onClosed = (_reason, error) =>
      channel.notifyClosed(
        error === null || channel.isOpen || channel.seal !== null
          ? error
          : withTransportName(error, transport),
      )
    return channel.secure(target, options.address)
  }

  /** As {@link connect}, to the first of several addresses that accepts the connection. */
  static async connectFirst(
    host: SocketHost,
    race: AddressRace,
    limits: RpcmodOptions,
    target: ProbeTarget,
  ): Promise<StreamChannel> {
    const connection = await connectFirst(host.runtime, withTransportDefaults(host, race)).catch(error => {
      throw error instanceof StackError ? withTransportName(error, rpcTransportOf(host)) : error
    })
    return new StreamChannel(connection, limits, true).secure(target, connection.remote.address)
  }

  /** As {@link connectFirst}, but never with this node's TLS. For a relay. @internal */
  static async connectPlain(host: SocketHost, race: AddressRace): Promise<StreamChannel> {
    return new StreamChannel(await connectFirst(host.runtime, withTransportDefaults(host, race)), {}, true)
  }

  private secure(target: ProbeTarget, address: string): this {
    const trust = trustFor(this.runtime, address)
    try {
      if (target.relayedTo !== undefined) this.requestRelay(target, target.relayedTo)
      else if (trust !== null) this.probe(trust, target, address)
    } catch (error) {
      this.abort()
      throw error
    }
    return this
  }

  /** Sends a call before the owner gets the channel. @param onReply - consumes the reply */
  private negotiate(call: Mblk, onReply: (reply: Mblk) => void): void {
    const { connection } = this
    this.deferredCallbacks ??= { onReadable: null, onWritable: null }
    this.isOpen = false
    connection.onConnect = null
    connection.putmsg(call)
    connection.onReadable = () => {
      const reply = connection.getmsg()
      if (reply === null) return
      connection.onReadable = null
      onReply(reply)
    }
  }

  private requestRelay(target: ProbeTarget, server: NonNullable<ProbeTarget['relayedTo']>): void {
    const { runtime } = this
    const xid = runtime.identity.int32()
    this.negotiate(makeRelayConnect(runtime.arena, xid, server), reply => {
      const isAgreed = isRelayAccepted(reply, xid)
      freemsg(reply)
      if (!isAgreed)
        return this.notifyClosed(new StackError('ERR_CONN_REFUSED', `${this.name} does not relay calls`))
      const trust = trustFor(runtime, server.address)
      if (trust === null) return this.onSecured()
      try {
        this.probe(trust, target, server.address)
      } catch (error) {
        this.notifyClosed(error as StackError)
      }
    })
  }

  private probe(trust: Trust, target: ProbeTarget, address: string): void {
    const { runtime } = this
    const xid = runtime.identity.int32()
    this.negotiate(makeProbe(runtime.arena, xid, target), reply => {
      const agreed = readProbeReply(reply, xid, this.name)
      if (agreed instanceof StackError) return this.notifyClosed(agreed)
      this.auditRun = agreed.auditRun
      try {
        // After a failed handshake the connection reports its end.
        const seal = this.startTls(trust, {
          role: 'client',
          serverName: target.serverName ?? address,
          ...(target.isForwarded === true ? { protocols: [...RPC_TLS.protocols, FORWARDED_PROTOCOL] } : {}),
        })
        seal.onSealed = error => {
          if (error !== null) return
          const refusal = serverRefusal(trust, target, seal.peer, this.name)
          if (refusal === null) this.onSecured()
          else this.notifyClosed(refusal)
        }
      } catch (error) {
        this.notifyClosed(error as StackError)
      }
    })
  }

  private onSecured(): void {
    const { connection } = this
    const { onReadable, onWritable } = this.deferredCallbacks!
    this.deferredCallbacks = null
    this.isOpen = true
    connection.onReadable = onReadable
    connection.onWritable = onWritable
    this.onOpen?.()
    if (!connection.stream.isClosed) connection.onWritable?.()
  }

  acceptTls(trust: Trust): void {
    // The rules are checked for each call, whose reply can carry the reason.
    this.startTls(trust, { role: 'server', allowsAnonymous: true, explainsRefusal: true })
  }

  /** Puts `tls` below a new `rpcmod`. The old one sends its last record, and forgets any plain text that it holds. */
  private startTls(trust: Trust, options: SealOptions): Seal {
    const { stream } = this.stopFraming()
    this.seal = trust.seal(stream, { ...RPC_TLS, ...options })
    stream.push(rpcmod, this.limits)
    return this.seal
  }

  /** Ends record marking after the messages sent so far. @returns the bare connection @internal */
  stopFraming(): TcpConnection {
    const { stream } = this.connection
    stream.remove(stream.find(rpcmod.name))
    return this.connection
  }

  /** @param connection - just accepted; owned by the channel from now on */
  static fromConnection(connection: TcpConnection, limits: RpcmodOptions = {}): StreamChannel {
    return new StreamChannel(connection, limits, true)
  }

  get name(): string {
    const { address, family, port } = this.connection.remote
    return family === 6 ? `[${address}]:${port}` : `${address}:${port}`
  }

  set onReadable(callback: (() => void) | null) {
    ;(this.deferredCallbacks ?? this.connection).onReadable = callback
  }

  set onWritable(callback: (() => void) | null) {
    ;(this.deferredCallbacks ?? this.connection).onWritable = callback
  }

  receive(): Mblk | null {
    return this.deferredCallbacks === null ? this.connection.getmsg() : null
  }

  send(mp: Mblk): boolean {
    return this.deferredCallbacks === null && this.connection.putmsg(mp)
  }

  reply(_envelope: Mblk | null, mp: Mblk): boolean {
    return this.connection.putmsg(mp)
  }

  peerOf(): string {
    return this.name
  }

  /** @internal */
  endsOf(): CallEnds {
    const { remote, local, stream } = this.connection
    return { protocol: 'tcp', remote, local, stream, clients: forwardedClients.get(this.connection) }
  }

  close(): void {
    this.onClosed = null
    this.connection.close()
  }

  abort(): void {
    this.onClosed = null
    this.connection.abort()
  }

  private notifyClosed(error: StackError | null): void {
    const { onClosed } = this
    this.onClosed = null
    onClosed?.(error)
  }
}

/** Accepts connections as channels. */
export class ChannelListener {
  readonly listener: TcpListener
  /** Called from the run queue for each new connection. While it is null, connections stay queued. */
  onChannel: ((channel: StreamChannel) => void) | null = null
  /** Called once if the listener stops without having been closed. */
  onDown: ((error: StackError | null) => void) | null = null
  private readonly limits: RpcmodOptions

  /** @throws StackError as `TcpListener.open` */
  constructor(host: SocketHost, options: TcpListenOptions & GateOptions, limits: RpcmodOptions = {}) {
    this.limits = limits
    this.listener = TcpListener.open(host.runtime, { ...withTransportDefaults(host, options), service: null })
    this.listener.stream.release()
    this.listener.onConnection = () => this.acceptAll()
    this.listener.onDown = error => this.onDown?.(error)
  }

  private acceptAll(): void {
    for (let connection = this.accept(); connection !== null; connection = this.accept())
      this.onChannel?.(StreamChannel.fromConnection(connection, this.limits))
  }

  private accept(): TcpConnection | null {
    if (this.onChannel === null) return null
    return this.listener.accept()
  }

  /** Stops listening. Accepted connections stay open. Idempotent. */
  close(): void {
    this.listener.close()
  }
}

/**
 * Chooses the transport, and disables Nagle's algorithm by default. Calls and replies are already batched here, so
 * Nagle would only add delay.
 */
function withTransportDefaults<T extends TcpConnectOptions | TcpListenOptions | AddressRace>(
  host: SocketHost,
  options: T,
): T {
  const transport = rpcTransportOf(host)
  const settings = { noDelay: true, ...options.settings }
  return transport === undefined ? { ...options, settings } : { transport, ...options, settings }
}

/** Names a user's transport in the error of a connection that never opened. The peer may only lack that transport. */
function withTransportName(error: StackError, transport = 'tcp'): StackError {
  if (transport === 'tcp') return error
  // A server that is not there yet may come, so clients treat this like any refusal.
  const code = error.code === 'ERR_NOT_SUPPORTED' ? 'ERR_CONN_REFUSED' : error.code
  const hint = `the server needs the same transport: "transport: ${transport}" in its file`
  return new StackError(code, `${error.message} (over the transport ${transport})`, { cause: error, hint })
}
