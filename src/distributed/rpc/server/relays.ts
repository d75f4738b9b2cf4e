/** The connections that a server relays to another, for clients that cannot reach that one: see `relay-call.ts`. */
import { isLoopback, parseAddress } from '../../../stack/base/address/address.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { clientAt } from '../../../stack/socket/caller-gate.ts'
import { resolveName } from '../../../stack/socket/connect-name.ts'
import { clientText, forwardedClients, NO_CLIENTS } from '../../../stack/socket/forwarded.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import type { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { isRelayAgreed, makeRelayFor, type RelayConnect } from '../channel/relay-call.ts'
import { StreamChannel } from '../channel/stream-channel.ts'
import { isAddress } from '../client/source.ts'

const RELAYS_MAX = 1_024
/** A connection ends after one to two times this long without data from its client, in ms. */
const IDLE_MS = 30_000

interface RelayPlace {
  /** An address or a name. */
  readonly address: string
  readonly port: number
}

/** Returns the place of the server that a client asks for; null to refuse. */
export type RelayRoute = (request: RelayConnect) => RelayPlace | null

interface RelayedPair {
  readonly client: StreamChannel
  /** Null while it connects. */
  server: StreamChannel | null
  readonly ended: AbortController
  /** The client's `bytesRead` at the last sweep. */
  sweptAt: number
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
    const place = this.pairs.size < RELAYS_MAX ? this.route(request) : null
    const names = this.namesOf(client.connection)
    if (place === null || names === null) return client.abort()
    const pair: RelayedPair = { client, server: null, ended: new AbortController(), sweptAt: -1 }
    this.pairs.add(pair)
    this.sweepLater()
    client.onReadable = client.onWritable = client.onTrouble = null
    client.onClosed = client.connection.onError = () => this.end(pair)
    this.connect(place, pair.ended.signal)
      .then(server => (this.pairs.has(pair) ? this.introduce(pair, server, xid, names) : server.abort()))
      .catch(() => this.end(pair))
  }

  private async connect({ address, port }: RelayPlace, signal: AbortSignal): Promise<StreamChannel> {
    const { host } = this
    const addresses = isAddress(host, address) ? [address] : await resolveName(host, address)
    return StreamChannel.connectPlain(host, { addresses, port, limitMs: IDLE_MS, signal })
  }

  /** @returns null for a caller on this machine. The server would take it for this node, and it needs no relay */
  private namesOf(connection: TcpConnection): string | null {
    const caller = clientAt(this.host.runtime, connection)
    const address = parseAddress(caller.address.split('%')[0]!)
    if (!caller.isOutside && (address === null || isLoopback(address))) return null
    return [...(forwardedClients.get(connection) ?? NO_CLIENTS), caller].map(clientText).join(' ')
  }

  private introduce(pair: RelayedPair, server: StreamChannel, xid: number, names: string): void {
    const { client } = pair
    pair.server = server
    server.onClosed = server.connection.onError = () => this.end(pair)
    server.onReadable = () => {
      const reply = server.receive()
      if (reply === null) return
      // Only a server that has understood the names does not take the client for this node.
      if (!isRelayAgreed(reply, xid) || !client.send(reply)) {
        freemsg(reply)
        return this.end(pair)
      }
      const [near, far] = [client.unframed(), server.unframed()]
      this.carry(near, far)
      this.carry(far, near)
    }
    const call = makeRelayFor(this.host.runtime.arena, xid, names)
    if (server.send(call)) return
    freemsg(call)
    this.end(pair)
  }

  private carry(from: TcpConnection, to: TcpConnection): void {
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
      if (bytesRead === pair.sweptAt) this.end(pair)
      pair.sweptAt = bytesRead
    }
    if (this.pairs.size > 0) this.sweepLater()
  }

  /** What either side has accepted is still sent, such as the last reply. */
  private end(pair: RelayedPair): void {
    if (!this.pairs.delete(pair)) return
    pair.ended.abort()
    pair.client.close()
    pair.server?.close()
    if (this.pairs.size === 0) this.host.runtime.timers.cancel(this.sweeper)
  }

  close(): void {
    for (const pair of this.pairs) this.end(pair)
  }
}
