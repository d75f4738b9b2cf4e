/** The relay thread. It attaches to the node and carries the data of the program's sockets in both directions. */
import { parentPort, workerData } from 'node:worker_threads'
import type { StackError } from '../../base/errors.ts'
import { attach } from '../client.ts'
import type { IpcClient } from '../interface.ts'
import { ConnectionRelay } from './connection-relay.ts'
import { DatagramRelay } from './datagram-relay.ts'
import { insist } from './insist.ts'
import { ListenerRelay } from './listener-relay.ts'
import { log } from './log.ts'
import { MailReader } from './mail.ts'
import {
  type LookupConfig,
  NO_NAMES,
  type RelayCommand,
  type RelayData,
  type RelayQuery,
  type RelayRequest,
} from './messages.ts'
import { NameRelay } from './name-relay.ts'
import { nodeLinks, sortAddresses } from './node-addresses.ts'
import { fetchLookupConfig, openPort } from './node-control.ts'
import { codeOf, nodeDownError, post, reply } from './replies.ts'
import { scratchAllocator } from './scratch.ts'

const { path, control, lateMs, share, orders } = workerData as RelayData
/** Workers share only the servers that their primary passes to them. */
const options = share === null ? {} : { share, exclusive: true }

/** Shortest time between two questions about the node's names, in ms. */
const NAMES_MS = 1_000

class Relay {
  /** The attached client. Null while the node is down. */
  private client: IpcClient | null = null
  private readonly connections = new ConnectionRelay()
  private readonly listeners = new ListenerRelay(this.connections)
  private readonly datagrams = new DatagramRelay()
  private readonly nameRelay = new NameRelay()
  /** The node's names. Null until the program asks for them. */
  private names: LookupConfig | null = null
  private namesAt = 0

  async start(): Promise<void> {
    try {
      this.use(await attach(path, options))
    } catch (error) {
      const { message, hint } = error as StackError
      log(`${message}: sockets get the error ENETDOWN${hint === undefined ? '' : `\nhint: ${hint}`}`)
      void this.reattach(() => {})
    }
  }

  private use(client: IpcClient): void {
    this.client = this.nameRelay.client = client
    client.onDown = () => void this.onNodeDown(client)
  }

  private async reattach(onLate: () => void): Promise<IpcClient> {
    const attempt = (): Promise<IpcClient> => openPort(control, path).then(() => attach(path, options))
    const client = (await insist(attempt, { shouldRetry: () => true, lateMs, onLate }))!
    this.use(client)
    return client
  }

  /** @throws ENETDOWN while the node is down */
  private get node(): IpcClient {
    if (this.client === null) throw nodeDownError()
    return this.client
  }

  /**
   * Handles the node's exit. Connections fail on their own; servers and UDP sockets are rebound once the node restarts.
   */
  private async onNodeDown(old: IpcClient): Promise<void> {
    const { name } = old.node
    this.client = this.nameRelay.client = null
    this.datagrams.onNodeDown()
    this.listeners.onNodeDown()
    const isNeeded = this.boundIds.length > 0
    if (isNeeded) log(`node ${name} has gone; this program listens again when the node is back`)
    const client = await this.reattach(() => {
      if (isNeeded) log(`node ${name} is still away: servers and sockets get the error ENETDOWN`)
      for (const id of this.boundIds) post({ kind: 'broken', id, code: 'ENETDOWN' })
    })
    void old.close()
    await Promise.all([this.renewNames(), ...this.boundIds.map(id => this.restore(client, id))])
    if (isNeeded && this.client === client) log(`node ${name} is back, and this program listens again`)
  }

  /** Ids of the sockets that are bound to a port on the node. */
  private get boundIds(): readonly number[] {
    return [...this.listeners.ids, ...this.datagrams.ids]
  }

  private async restore(client: IpcClient, id: number): Promise<void> {
    const owner = this.listeners.nameOf(id) === null ? this.datagrams : this.listeners
    await insist(() => owner.restore(client, id), {
      shouldRetry: () => this.client === client && owner.nameOf(id) !== null,
      lateMs,
      onLate: error => {
        const name = owner.nameOf(id)
        if (name === null) return
        log(`this program cannot have ${name.address} port ${name.port} again: ${codeOf(error)}`)
        post({ kind: 'broken', id, code: codeOf(error) })
      },
    })
  }

  handleCommand(order: RelayCommand | RelayRequest): void {
    switch (order.kind) {
      case 'question':
        return void reply(order, this.handleQuery(order.question))
      case 'connect':
        return this.connections.connect(this.client, order)
      case 'noDelay':
        return void this.connections.get(order.id)?.setNoDelay(order.isOn)
      case 'keepAlive':
        return void this.connections.get(order.id)?.setKeepAlive(...order.args)
      case 'typeOfService':
        return void this.connections.get(order.id)?.setTypeOfService(order.value)
      case 'close':
        for (const part of [this.listeners, this.datagrams, this.connections]) part.close(order.id)
        return
      case 'give':
        return this.connections.give(order.id)
      case 'send':
        return this.datagrams.send(order)
      case 'renewNames':
        void this.renewNames()
    }
  }

  private async handleQuery(query: RelayQuery): Promise<unknown> {
    switch (query.kind) {
      case 'listen':
        return this.listeners.listen(this.node, query)
      case 'reset':
        return this.connections.reset(query.id)
      case 'bind':
        return this.datagrams.bind(this.node, query.id, query.state, query.queue)
      case 'send':
        return this.datagrams.sendChecked(query)
      case 'room':
        return this.datagrams.room(query.id)
      case 'join':
        return this.datagrams.join(query.id, query.to)
      case 'set':
        return this.datagrams.set(query.id, query.setting)
      case 'share':
        return this.datagrams.share(query.id)
      case 'find':
        return (await this.node.findName?.(query.name, query.family)) ?? null
      case 'sort':
        return sortAddresses(this.node, query.addresses, query.onlyConfigured)
      case 'links':
        return nodeLinks(this.node)
      case 'askServer':
        return this.nameRelay.portTo(query.server)
      case 'names':
        this.namesAt = performance.now()
        this.names = (await fetchLookupConfig(control)) ?? NO_NAMES
        return this.names
      case 'end':
        await Promise.all([this.connections.finish(query.taken), this.datagrams.finish()])
        return await this.client?.close()
    }
  }

  private async renewNames(): Promise<void> {
    if (this.names === null || performance.now() < this.namesAt + NAMES_MS) return
    this.namesAt = performance.now()
    const names = await fetchLookupConfig(control)
    if (names === null || JSON.stringify(names) === JSON.stringify(this.names)) return
    this.names = names
    post({ kind: 'names', names })
  }
}

const relay = new Relay()
await relay.start()
const mail = new MailReader<RelayCommand | RelayRequest>(
  orders,
  order => relay.handleCommand(order),
  (id, data, to) => relay.handleCommand({ kind: 'send', id, data, to }),
  scratchAllocator(),
)
// Orders sent during startup have been queued in the port.
parentPort!.on('message', message => mail.receive(message))
