/**
 * Another node in place of the host's network. The gateway attaches to it as a program, and pings by its control port.
 *
 * Data is copied on its way to that node, and the flows fail if it stops. Rules see a name before the node applies its
 * search list. At most 32 pings wait for a reply, each for 5 s; further ones count as `pings-full`.
 */
import type { Socket } from 'node:net'
import { isLoopback, parseAddress } from '../../../stack/base/address/address.ts'
import { declareCounters, plainCounters, SPLIT, TALLY } from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { type HeldSyn, type UnreachableKind, windowRoom } from '../../../stack/inet/foreign.ts'
import type { IpcClient } from '../../../stack/ipc/index.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { acceptSocket } from '../../../stack/socket/net/socket.ts'
import { relay } from '../../../stack/socket/relay.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import type { UnintendedDrops } from '../../../stack/streams/health/drops.ts'
import type { EventLog } from '../../base/event-log.ts'
import { attachToNode } from '../../control/attach-to-node.ts'
import { ControlClient } from '../../control/client.ts'
import type { EchoResult } from '../../network/network.ts'
import { GATEWAY_FULL } from '../counters.ts'
import { NodeDns } from './node-dns.ts'

const COUNTERS = declareCounters({
  connections: TALLY,
  'pings-full': SPLIT,
})

const UNREACHABLE: Readonly<Record<string, UnreachableKind>> = {
  ERR_NETWORK_UNREACHABLE: 'net',
  ERR_ADDR_NOT_AVAILABLE: 'net',
  ERR_HOST_UNREACHABLE: 'host',
  ERR_ACCESS: 'prohibited',
}
const SOCKET_OPTIONS = {
  allowHalfOpen: true,
  highWaterMark: 65_536,
  paused: false,
  noDelay: true,
  keepAlive: false,
  keepIdleSeconds: 0,
  mapped: false,
}
/** Maximum number of pending echo requests, and the longest wait for a reply, in ms. */
const PINGS_MAX = 32
const PING_MS = 5_000

const LIMITS = declareCounters({ pings: GATEWAY_FULL })

export class OutsideNode {
  readonly counters = plainCounters(COUNTERS)
  /** Connections that ended with unsent data while a close waited for them. */
  broken = 0
  /** True once the node has ended. A node that starts again is another one. */
  hasEnded = false
  readonly client: IpcClient
  readonly dns: NodeDns
  private readonly control: ControlClient
  /** Connections on the node, with their sockets once they are joined. */
  private readonly open = new Map<TcpConnection, Socket | null>()
  /** Sockets for whose servers a close has waited. */
  private readonly awaited = new WeakSet<Socket>()
  private readonly pings = new Set<AbortController>()

  private constructor(control: ControlClient, client: IpcClient) {
    this.control = control
    this.client = client
    this.dns = new NodeDns(client, () =>
      control.json<{ dns: { servers: string[] } }>('GET', '/names').then(({ dns }) => dns.servers),
    )
  }

  /** @param path - the node's control port */
  static async attach(path: string, events?: EventLog): Promise<OutsideNode> {
    const control = new ControlClient(path)
    const client = await attachToNode(control)
    const outside = new OutsideNode(control, client)
    client.onDown = () => {
      outside.hasEnded = true
      events?.add(
        'warn',
        'gateway.node-gone',
        `the node ${client.node.name} is gone, so the program has no network`,
      )
    }
    return outside
  }

  /** Named ports of the host's loopback, and redirects to it, stay with the host. */
  carries(address: string): boolean {
    return !isLoopback(parseAddress(address)!)
  }

  /** Addresses of both families. @returns null if the node or its name servers do not answer */
  find(name: string): Promise<readonly string[] | null> {
    return this.client.findName?.(name, 0).catch(() => null) ?? Promise.resolve(null)
  }

  /** The addresses of a name, if possible of this family. @throws StackError `ERR_NOT_FOUND` */
  async lookup(name: string, family: 4 | 6 = 4): Promise<{ name: string; addresses: string[] }> {
    const found = parseAddress(name) === null ? await this.find(name) : [name]
    const same = found?.filter(address => address.includes(':') === (family === 6)) ?? []
    if (found?.length) return { name, addresses: same.length > 0 ? same : [...found] }
    throw new StackError('ERR_NOT_FOUND', `the node ${this.client.node.name} cannot resolve ${name}`)
  }

  /** Connects, or fails the SYN unless `tryNext` takes it. @param accept - completes the program's handshake */
  connect(
    syn: HeldSyn,
    { address, port }: { address: string; port: number },
    inside: SocketHost,
    accept: (join: (inner: TcpConnection) => void) => void,
    tryNext: (() => void) | null,
  ): void {
    let outer: TcpConnection
    try {
      outer = TcpConnection.connect(this.client.runtime, { address, port })
    } catch {
      return tryNext ? tryNext() : syn.unreachable('net')
    }
    this.counters.connections = this.open.set(outer, null).size
    syn.onAbort = () => {
      this.open.get(outer)?.resetAndDestroy()
      outer.abort()
      this.untrack(outer)
    }
    outer.onClosed = (reason, error) => {
      const kind = UNREACHABLE[error?.code ?? '']
      syn.onAbort!()
      if (tryNext) tryNext()
      else if (kind !== undefined) syn.unreachable(kind)
      else if (reason === 'timed-out') syn.drop()
      else syn.refuse()
    }
    outer.onConnect = () => {
      accept(this.hold(outer, inside))
    }
  }

  /** Carries a connection that the node has accepted to the program, which `inner` is calling. */
  relayInbound(outer: TcpConnection, inside: SocketHost, inner: TcpConnection): void {
    const join = this.hold(outer, inside)
    inner.onConnect = () => join(inner)
    inner.onClosed = () => {
      this.open.get(outer)?.resetAndDestroy()
      this.untrack(outer)
    }
  }

  /** @returns the function that joins `outer` to the program's connection */
  private hold(outer: TcpConnection, inside: SocketHost): (inner: TcpConnection) => void {
    // The socket keeps data, an end or a reset that arrives during the program's handshake.
    const socket = acceptSocket(this.client, outer, { ...SOCKET_OPTIONS, paused: true })
      .on('error', () => {})
      .unref()
    this.counters.connections = this.open.set(outer, socket).size
    return inner => {
      // Binds the send buffer to the program's window.
      windowRoom(inner.stream)
      void relay(acceptSocket(inside, inner, SOCKET_OPTIONS).unref(), socket).then(() => this.untrack(outer))
    }
  }

  private untrack(outer: TcpConnection): void {
    const socket = this.open.get(outer)
    if (socket && this.awaited.has(socket) && !socket.writableFinished) this.broken++
    this.open.delete(outer)
    this.counters.connections = this.open.size
  }

  /** Sends one echo request. @returns null if the node was not asked, or is gone */
  async ping(
    address: string,
    bytes: number,
    ttl: number,
    drops: UnintendedDrops,
  ): Promise<EchoResult | null> {
    if (this.pings.size >= PINGS_MAX) {
      this.counters['pings-full']++
      drops.at(LIMITS, 'gateway').pings++
      return null
    }
    const controller = new AbortController()
    this.pings.add(controller)
    const lines = this.control.ping({ address, bytes, ttl, count: 1, timeoutMs: PING_MS }, controller.signal)
    const first = await lines.next().catch(() => null)
    await lines.return(null)
    this.pings.delete(controller)
    return first?.value ?? null
  }

  get unfinished(): number {
    let sum = 0
    for (const [outer, socket] of this.open) if (!socket?.writableFinished) sum += 1 + outer.bytesWritten
    return sum
  }

  get behind(): number {
    const lagging = [...this.open.values()].filter(socket => socket?.writableLength)
    for (const socket of lagging) this.awaited.add(socket!)
    return lagging.length
  }

  close(): Promise<void> {
    for (const ping of this.pings) ping.abort()
    // An upload that was cut short must not look complete.
    for (const [outer, socket] of this.open) if (!socket?.writableFinished) outer.abort()
    return this.client.close()
  }
}
