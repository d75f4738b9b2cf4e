/** The relay's UDP sockets: one on the node for each of the program's. */

import type { SocketOptions } from '../../socket/dgram/types.ts'
import { DatagramSocket } from '../../socket/index.ts'
import { BARRIER_REQUEST, DROPPED_REQUEST } from '../../transport/datagram-end.ts'
import type { IpcClient } from '../interface.ts'
import {
  type AddressAndPort,
  type ConnectedNames,
  type DatagramState,
  GROUP_OPTIONS,
  QUEUED,
  QUEUED_MAX,
  queuedCost,
  REFUSED,
  type Send,
  type Setting,
  UDP_IPV6ONLY,
  UDP_REUSEADDR,
  UDP_REUSEPORT,
  type UdpOption,
  UNSENT,
} from './messages.ts'
import { codeOf, errnoError, nodeDownError, post, postDatagram } from './replies.ts'
import { scratchAllocator } from './scratch.ts'
import { SendBacklog } from './send-backlog.ts'

/** Calls that wait for a reply from the node. All others complete synchronously. */
const ASYNC_OPTIONS: ReadonlySet<UdpOption> = new Set([...GROUP_OPTIONS, 'setMulticastInterface'])

const scratch = scratchAllocator()

class ProgramSocket extends DatagramSocket {
  private onReply: (error: Error | null) => void = () => {}
  readonly backlog: SendBacklog
  private readonly queue: Int32Array
  /** Number of received datagrams that were dropped, and not yet reported to the node. */
  private overflows = 0

  constructor(client: IpcClient, options: SocketOptions, queue: Int32Array) {
    super(client, options)
    this.queue = queue
    this.backlog = new SendBacklog(this.sender, queue)
    this.once('close', () => this.backlog.close())
  }

  countOverflow(): void {
    if (this.overflows++ === 0) setImmediate(() => this.reportDrops())
  }

  reportDrops(): void {
    const dropped = { received: this.overflows, sent: Atomics.exchange(this.queue, REFUSED, 0) }
    this.overflows = 0
    if (this.isOpen && dropped.received + dropped.sent > 0)
      this.stream.ioctl(DROPPED_REQUEST, dropped).catch(() => {})
  }

  /** Whether datagrams that the program has sent are still in this thread. */
  get hasBacklog(): boolean {
    return this.isOpen && (!this.backlog.isEmpty || this.stream.bottom.other.first !== null)
  }

  /** Resolves when the node has the datagrams sent so far. */
  async flush(): Promise<void> {
    await this.backlog.flushed()
    // The socket itself reports a broken stream.
    if (this.hasBacklog) await this.stream.ioctl(BARRIER_REQUEST).catch(() => {})
  }

  /** Applies a setting. Resolves when the node has confirmed it. */
  change({ name, args }: Setting): Promise<void> {
    return new Promise((resolve, reject) => {
      this.onReply = error => (error === null ? resolve() : reject(error))
      ;(this as unknown as Record<UdpOption, (...args: unknown[]) => void>)[name](...args)
      if (!ASYNC_OPTIONS.has(name)) resolve()
    })
  }

  connectTo(to: AddressAndPort): Promise<void> {
    return new Promise((resolve, reject) => {
      this.connect(to.port, to.address, (error?: Error) => (error ? reject(error) : resolve()))
    })
  }

  /** @throws the node's refusal */
  async sendChecked(order: Send): Promise<void> {
    const error = await new Promise<Error | null>(resolve => this.backlog.send(order, resolve))
    if (error !== null) throw errnoError(codeOf(error))
  }

  share(): Promise<unknown> {
    return this.stream.ioctl('udp.share')
  }

  /** False once the socket is closed, which also happens when the node ends. */
  get isOpen(): boolean {
    return !this.closed
  }

  end(): void {
    this.reportDrops()
    if (this.isOpen) this.close()
  }

  protected override allocate(bytes: number): Buffer {
    return scratch(bytes)
  }

  protected override onLateReply(error: Error | null): void {
    this.onReply(error)
  }
}

/** One socket of the program. */
interface BoundSocket {
  state: DatagramState
  /** The socket on the node. Null while the node is down. */
  socket: ProgramSocket | null
  /** See {@link QUEUED}. */
  readonly queue: Int32Array
}

export class DatagramRelay {
  private readonly all = new Map<number, BoundSocket>()
  /** The sockets that the program has closed, and that stay open until their datagrams have left: the port of each. */
  private readonly closing = new Map<Promise<void>, number>()

  get ids(): readonly number[] {
    return [...this.all.keys()]
  }

  nameOf(id: number): AddressAndPort | null {
    return this.all.get(id)?.state.at ?? null
  }

  /** @returns the port */
  async bind(client: IpcClient, id: number, state: DatagramState, queue: Int32Array): Promise<number> {
    const bound: BoundSocket = { state, socket: null, queue }
    for (const [closed, port] of [...this.closing]) if (port === state.at.port) await closed
    bound.socket = await open(client, id, bound)
    const { port } = bound.socket.address()
    bound.state = { ...state, at: { ...state.at, port } }
    this.all.set(id, bound)
    return port
  }

  /** Sends a datagram. While the node is down it is dropped, as the network might do. */
  send(order: Send): void {
    this.socketFor(order)?.backlog.send(order)
  }

  async sendChecked(order: Send): Promise<void> {
    const socket = this.socketFor(order)
    await socket?.sendChecked(order).catch(error => {
      if (this.socketOf(order.id) === socket) throw error
    })
  }

  /** @returns null if the datagram is dropped, which frees its room in the send buffer */
  private socketFor({ id, data }: Send): ProgramSocket | null {
    const socket = this.socketOf(id)
    const queue = this.all.get(id)?.queue
    if (queue === undefined) return null
    if (socket === null) Atomics.sub(queue, UNSENT, queuedCost(data))
    else if (queue[REFUSED] !== 0) socket.reportDrops()
    return socket
  }

  /** @throws ENETDOWN if the node ends while datagrams wait */
  async room(id: number): Promise<void> {
    const socket = this.socketOf(id)
    await socket?.backlog.flushed()
    if (socket?.isOpen === false && this.all.has(id)) throw nodeDownError()
  }

  /** Called when the program exits. Resolves when the node has all its datagrams. */
  async finish(): Promise<void> {
    for (const id of this.ids) this.close(id)
    await Promise.all(this.closing.keys())
  }

  private socketOf(id: number): ProgramSocket | null {
    const socket = this.all.get(id)?.socket
    return socket?.isOpen ? socket : null
  }

  /** @throws EBADF, ENETDOWN */
  private requireSocket(id: number): [BoundSocket, ProgramSocket] {
    const bound = this.all.get(id)
    const socket = this.socketOf(id)
    if (bound === undefined) throw errnoError('EBADF')
    if (socket === null) throw nodeDownError()
    return [bound, socket]
  }

  /** @returns the local name */
  async join(id: number, peer: AddressAndPort | null): Promise<ConnectedNames> {
    await this.socketOf(id)?.flush()
    const [bound, socket] = this.requireSocket(id)
    if (peer === null) socket.disconnect()
    else await socket.connectTo(peer)
    bound.state = { ...bound.state, peer }
    const { address, port } = peer === null ? bound.state.at : socket.address()
    return { local: { address, port }, remote: peer && { ...peer, address: socket.remoteAddress().address } }
  }

  async set(id: number, setting: Setting): Promise<void> {
    await this.socketOf(id)?.flush()
    const [bound, socket] = this.requireSocket(id)
    await socket.change(setting)
    bound.state = { ...bound.state, settings: recordSetting(bound.state.settings, setting) }
  }

  async share(id: number): Promise<DatagramState> {
    const [bound, socket] = this.requireSocket(id)
    await socket.share()
    bound.state = { ...bound.state, flags: bound.state.flags | UDP_REUSEADDR }
    return bound.state
  }

  close(id: number): void {
    const bound = this.all.get(id)
    this.all.delete(id)
    if (bound === undefined || bound.socket === null) return
    const { socket, state } = bound
    if (!socket.hasBacklog) return socket.end()
    socket.removeAllListeners('message')
    const closed = socket.flush().then(() => {
      socket.end()
      this.closing.delete(closed)
    })
    this.closing.set(closed, state.at.port)
  }

  /** Called when the node has ended, along with its sockets. */
  onNodeDown(): void {
    for (const bound of this.all.values()) bound.socket = null
  }

  async restore(client: IpcClient, id: number): Promise<void> {
    const bound = this.all.get(id)
    if (bound === undefined) return
    const socket = await open(client, id, bound)
    if (this.all.has(id)) bound.socket = socket
    else socket.end()
  }
}

async function open(client: IpcClient, id: number, bound: BoundSocket): Promise<ProgramSocket> {
  const { at, family, flags, peer, settings } = bound.state
  const { queue } = bound
  const options: SocketOptions = {
    type: family === 4 ? 'udp4' : 'udp6',
    reuseAddr: (flags & UDP_REUSEADDR) !== 0,
    reusePort: (flags & UDP_REUSEPORT) !== 0,
    ipv6Only: (flags & UDP_IPV6ONLY) !== 0,
  }
  const socket = new ProgramSocket(client, options, queue)
  socket.on('message', (data, { address, port }) => {
    // The receive buffer is full. As in Linux, one datagram may go over the limit.
    if (Atomics.load(queue, QUEUED) >= Atomics.load(queue, QUEUED_MAX)) return socket.countOverflow()
    Atomics.add(queue, QUEUED, queuedCost(data))
    postDatagram(id, data, { address, port })
  })
  socket.on('error', error => {
    // udp(7): only a connected socket gets the errors that ICMP reports.
    if (socket.isOpen && bound.socket === socket && bound.state.peer !== null)
      post({ kind: 'broken', id, code: codeOf(error) })
  })
  try {
    await new Promise<void>((resolve, reject) =>
      socket.once('error', reject).bind(at.port, at.address, resolve),
    )
    for (const setting of settings) await socket.change(setting)
    if (peer !== null) await socket.connectTo(peer)
    return socket
  } catch (error) {
    socket.end()
    throw error
  }
}

/** Adds a setting to the list, keeping only the last value of each option and the groups that are still joined. */
function recordSetting(settings: readonly Setting[], setting: Setting): Setting[] {
  const keyOf = ({ name, args }: Setting): string =>
    name.startsWith('set') ? name : name.replace('drop', 'add') + JSON.stringify(args)
  const remaining = settings.filter(each => keyOf(each) !== keyOf(setting))
  return setting.name.startsWith('drop') ? remaining : [...remaining, setting]
}
