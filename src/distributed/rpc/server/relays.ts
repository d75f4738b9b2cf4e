/** The connections that a server relays to another, for clients that cannot reach that one: see `relay-call.ts`. */
import { isLoopback, parseAddress } from '../../../stack/base/address/address.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { type CallerGate, clientAt } from '../../../stack/socket/caller-gate.ts'
import { resolveName } from '../../../stack/socket/connect-name.ts'
import { formatClient, forwardedClients, NO_CLIENTS } from '../../../stack/socket/forwarded.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import type { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { isRelayAccepted, makeRelayFor, type RelayConnect } from '../channel/relay-call.ts'
import { StreamChannel } from '../channel/stream-channel.ts'
import { isAddress } from '../client/source.ts'
import { peerAddress } from '../peer-address.ts'
import type { RpcContext } from '../stub-types.ts'

const RELAYS_MAX = 1_024
/** A relay is made before TLS shows who calls, so one host must not get them all. */
const RELAYS_PER_HOST_MAX = 128
/** A connection ends after one to two times this long without data from its client, in ms. */
const IDLE_MS = 30_000

interface RelayAddress {
  /** An address or a name. */
  readonly address: string
  readonly port: number
}

/** Returns the place of the server that a client asks for; null to refuse. */
export type RelayRoute = (request: RelayConnect) => RelayAddress | null

interface RelayedPair {
  readonly client: StreamChannel
  /** The client's address. */
  readonly from: string
  /** Null while it connects. */
  server: StreamChannel | null
  readonly controller: AbortController
  /** The client's `bytesRead` at the last sweep. */
  bytesAtSweep: number
}

/** The client's address, by a connection that a member relays to this server. */
const relayedAddresses = new WeakMap<object, string>()
/** Cached, since the next call usually has the same peer. */
let last = { peer: '', address: '' }

/** The address under which a call counts against the limits for each client. */
export function clientAddressOf({ connection, peer }: RpcContext): string {
  const relayed = connection && relayedAddresses.get(connection)
  if (relayed !== undefined) return relayed
  if (peer !== last.peer) last = { peer, address: peerAddress(peer) }
  return last.address
}

/**
 * The server's side of RELAY_FOR, after it has noted the names.
 * @returns false for a client on the server's own node: the gate could not see which user of the machine that is
 */
export function acceptRelayed(connection: TcpConnection, gate: CallerGate): boolean {
  const client = forwardedClients.get(connection)!.at(-1)!
  if (client.isOutside) return true
  if (client.address === connection.local.address || gate.isOwnAddress(client.address)) return false
  // Any other caller could escape its limits by naming a new client each time.
  if (gate.isMemberAddress(connection.remote.address) && !relayedAddresses.has(connection))
    relayedAddresses.set(connection, client.address)
  return true
}

export class RpcRelays {
  private readonly host: SocketHost
  private readonly route: RelayRoute
  private readonly pairs = new Set<RelayedPair>()
  private readonly sweeper = new Timer(() => this.sweep())

  constructor(host: SocketHost, route: RelayRoute) {
    this.host = host
    this.route = route
  }

  /** @param client - owned from now on; reset if the request is refused */
  open(client: StreamChannel, xid: number, request: RelayConnect): void {
    const from = client.connection.remote.address
    const endpoint = this.hasRoomFor(from) ? this.route(request) : null
    const names = this.clientNames(client.connection)
    if (endpoint === null || names === null) return client.abort()
    const pair: RelayedPair = {
      client,
      from,
      server: null,
      controller: new AbortController(),
      bytesAtSweep: -1,
    }
    this.pairs.add(pair)
    this.sweepLater()
    client.onReadable = client.onWritable = client.onTrouble = null
    client.onClosed = client.connection.onError = () => this.end(pair)
    this.connect(endpoint, pair.controller.signal)
      .then(server => (this.pairs.has(pair) ? this.sendRelayFor(pair, server, xid, names) : server.abort()))
      .catch(() => this.end(pair))
  }

  private hasRoomFor(address: string): boolean {
    const { pairs } = this
    return (
      pairs.size < RELAYS_MAX &&
      [...pairs].filter(({ from }) => from === address).length < RELAYS_PER_HOST_MAX
    )
  }

  private async connect({ address, port }: RelayAddress, signal: AbortSignal): Promise<StreamChannel> {
    const { host } = this
    const addresses = isAddress(host, address) ? [address] : await resolveName(host, address)
    return StreamChannel.connectPlain(host, { addresses, port, limitMs: IDLE_MS, signal })
  }

  /** @returns null for a caller on this machine. The server would take it for this node, and it needs no relay */
  private clientNames(connection: TcpConnection): string | null {
    const caller = clientAt(this.host.runtime, connection)
    const address = parseAddress(caller.address.split('%')[0]!)
    if (!caller.isOutside && (address === null || isLoopback(address))) return null
    return [...(forwardedClients.get(connection) ?? NO_CLIENTS), caller].map(formatClient).join(' ')
  }

  private sendRelayFor(pair: RelayedPair, server: StreamChannel, xid: number, names: string): void {
    const { client } = pair
    pair.server = server
    server.onClosed = server.connection.onError = () => this.end(pair)
    server.onReadable = () => {
      const reply = server.receive()
      if (reply === null) return
      // Only a server that has understood the names does not take the client for this node.
      if (!isRelayAccepted(reply, xid) || !client.send(reply)) {
        freemsg(reply)
        return this.end(pair)
      }
      const [near, upstream] = [client.stopFraming(), server.stopFraming()]
      this.pipe(near, upstream)
      this.pipe(upstream, near)
    }
    const call = makeRelayFor(this.host.runtime.arena, xid, names)
    if (server.send(call)) return
    freemsg(call)
    this.end(pair)
  }

  private pipe(from: TcpConnection, to: TcpConnection): void {
    const move = (): void => {
      for (let mp = from.getmsg(); mp !== null; mp = from.getmsg()) if (!to.putmsg(mp)) return from.unread(mp)
    }
    from.onReadable = to.onWritable = move
  }

  private sweepLater(): void {
    const { clock, timers } = this.host.runtime
    if (!this.sweeper.armed) timers.arm(this.sweeper, after(clock.now(), milliseconds(IDLE_MS)))
  }

  private sweep(): void {
    for (const pair of this.pairs) {
      const { bytesRead } = pair.client.connection
      if (bytesRead === pair.bytesAtSweep) this.end(pair)
      pair.bytesAtSweep = bytesRead
    }
    if (this.pairs.size > 0) this.sweepLater()
  }

  /** Closes both connections gracefully, so that the last reply still arrives. */
  private end(pair: RelayedPair): void {
    if (!this.pairs.delete(pair)) return
    pair.controller.abort()
    pair.client.close()
    pair.server?.close()
    if (this.pairs.size === 0) this.host.runtime.timers.cancel(this.sweeper)
  }

  close(): void {
    for (const pair of this.pairs) this.end(pair)
  }
}
