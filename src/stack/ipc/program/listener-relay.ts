/** The relay's TCP listeners: one on the node for each of the program's servers. */
import { OPEN_LISTENER, Server } from '../../socket/net/server.ts'
import { TcpListener } from '../../socket/tcp/listener.ts'
import type { TcpListenOptions } from '../../transport/settings.ts'
import type { IpcClient } from '../interface.ts'
import type { ConnectionRelay } from './connection-relay.ts'
import type { AddressAndPort, Listen } from './messages.ts'
import { codeOf } from './replies.ts'

class ProgramServer extends Server {
  readonly #client: IpcClient
  readonly #order: Listen

  constructor(client: IpcClient, order: Listen) {
    super(client, { allowHalfOpen: true, pauseOnConnect: true })
    this.#client = client
    this.#order = order
  }

  override [OPEN_LISTENER](options: TcpListenOptions): TcpListener {
    return TcpListener.open(this.#client.runtime, { ...options, ...this.#order.sharing })
  }
}

interface Listening {
  /** The listen order, with the port that was actually bound. */
  order: Listen
  /** The server on the node. Null while the node is down. */
  server: Server | null
}

export class ListenerRelay {
  private readonly all = new Map<number, Listening>()
  private readonly connections: ConnectionRelay

  constructor(connections: ConnectionRelay) {
    this.connections = connections
  }

  get ids(): readonly number[] {
    return [...this.all.keys()]
  }

  nameOf(id: number): AddressAndPort | null {
    return this.all.get(id)?.order.at ?? null
  }

  /** @returns the port */
  async listen(client: IpcClient, order: Listen): Promise<number> {
    const server = await this.open(client, order)
    const at = { ...order.at, port: server.address()!.port }
    this.all.set(order.id, { order: { ...order, at }, server })
    // After a restart of the node, any process that shares the listener may be the first to open it.
    if (order.sharing.onlyHolds)
      for (const each of this.all.values())
        if (each.order.at.address === at.address && each.order.at.port === at.port)
          each.order = { ...each.order, sharing: { ...each.order.sharing, joins: true } }
    return at.port
  }

  close(id: number): void {
    this.all.get(id)?.server?.close()
    this.all.delete(id)
  }

  /** Called when the node has ended, along with its listeners. */
  onNodeDown(): void {
    for (const listening of this.all.values()) listening.server = null
  }

  async restore(client: IpcClient, id: number): Promise<void> {
    const listening = this.all.get(id)
    if (listening === undefined) return
    const server = await this.open(client, listening.order)
    if (this.all.has(id)) listening.server = server
    else server.close()
  }

  private open(client: IpcClient, order: Listen): Promise<Server> {
    const { at, isOnly6 } = order
    return this.openAt(client, order, at.address).catch(error => {
      // A node without IPv6 serves IPv4 alone.
      if (at.address !== '::' || isOnly6 || codeOf(error) === 'EADDRINUSE') throw error
      return this.openAt(client, order, '0.0.0.0')
    })
  }

  private openAt(client: IpcClient, order: Listen, host: string): Promise<Server> {
    const { id, at, isOnly6, backlog } = order
    const server = new ProgramServer(client, order)
    server.on('connection', socket => this.connections.accept(id, socket))
    return new Promise((resolve, reject) => {
      // Once listening, the server fails only if the node ends.
      server.on('error', reject)
      server.listen({ host, port: at.port, ipv6Only: isOnly6, backlog }, () => resolve(server))
    })
  }
}
