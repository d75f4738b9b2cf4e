/** The relay's UDP sockets: one on the node for each of the program's. */
import { DatagramSocket } from '../../socket/index.ts'
import type { IpcClient } from '../interface.ts'
import { codeOf, errnoError, nodeDown, post, postDatagram } from './answers.ts'
import {
  type AddressAndPort,
  type DatagramState,
  GROUP_OPTIONS,
  type JoinedNames,
  QUEUED,
  QUEUED_MAX,
  queuedCost,
  type Send,
  type Setting,
  UDP_IPV6ONLY,
  UDP_REUSEADDR,
  UDP_REUSEPORT,
  type UdpOption,
} from './messages.ts'

/** Calls that wait for a reply from the node. All others complete synchronously. */
const ANSWERED_BY_NODE: ReadonlySet<UdpOption> = new Set([...GROUP_OPTIONS, 'setMulticastInterface'])

class ProgramSocket extends DatagramSocket {
  private onAnswer: (error: Error | null) => void = () => {}

  /** Applies a setting. Resolves when the node has confirmed it. */
  change({ name, args }: Setting): Promise<void> {
    return new Promise((resolve, reject) => {
      this.onAnswer = error => (error === null ? resolve() : reject(error))
      ;(this as unknown as Record<UdpOption, (...args: unknown[]) => void>)[name](...args)
      if (!ANSWERED_BY_NODE.has(name)) resolve()
    })
  }

  join(to: AddressAndPort): Promise<void> {
    return new Promise((resolve, reject) => {
      this.connect(to.port, to.address, (error?: Error) => (error ? reject(error) : resolve()))
    })
  }

  pass({ data, to }: Send, done?: (error: Error | null) => void): void {
    if (to === null) this.send(data, done)
    else this.send(data, to.port, to.address, done)
  }

  /** @throws the node's refusal */
  async passChecked(order: Send): Promise<void> {
    const error = await new Promise<Error | null>(resolve => this.pass(order, resolve))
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
    if (this.isOpen) this.close()
  }

  protected override answeredLate(error: Error | null): void {
    this.onAnswer(error)
  }
}

/** One socket of the program. */
interface Bound {
  state: DatagramState
  /** The socket on the node. Null while the node is down. */
  socket: ProgramSocket | null
  /** See {@link QUEUED}. */
  readonly queue: Int32Array
}

export class DatagramRelay {
  private readonly all = new Map<number, Bound>()

  get ids(): readonly number[] {
    return [...this.all.keys()]
  }

  nameOf(id: number): AddressAndPort | null {
    return this.all.get(id)?.state.at ?? null
  }

  /** @returns the port */
  async bind(client: IpcClient, id: number, state: DatagramState, queue: Int32Array): Promise<number> {
    const bound: Bound = { state, socket: null, queue }
    bound.socket = await open(client, id, bound)
    const { port } = bound.socket.address()
    bound.state = { ...state, at: { ...state.at, port } }
    this.all.set(id, bound)
    return port
  }

  /** Sends a datagram. While the node is down it is dropped, as the network might do. */
  send(order: Send): void {
    this.socketOf(order.id)?.pass(order)
  }

  async sendChecked(order: Send): Promise<void> {
    const socket = this.socketOf(order.id)
    await socket?.passChecked(order).catch(error => {
      if (this.socketOf(order.id) === socket) throw error
    })
  }

  private socketOf(id: number): ProgramSocket | null {
    const socket = this.all.get(id)?.socket
    return socket?.isOpen ? socket : null
  }

  /** @throws EBADF, ENETDOWN */
  private use(id: number): [Bound, ProgramSocket] {
    const bound = this.all.get(id)
    const socket = this.socketOf(id)
    if (bound === undefined) throw errnoError('EBADF')
    if (socket === null) throw nodeDown()
    return [bound, socket]
  }

  /** @returns the local name */
  async join(id: number, peer: AddressAndPort | null): Promise<JoinedNames> {
    const [bound, socket] = this.use(id)
    if (peer === null) socket.disconnect()
    else await socket.join(peer)
    bound.state = { ...bound.state, peer }
    const { address, port } = peer === null ? bound.state.at : socket.address()
    return { local: { address, port }, remote: peer && { ...peer, address: socket.remoteAddress().address } }
  }

  async set(id: number, setting: Setting): Promise<void> {
    const [bound, socket] = this.use(id)
    await socket.change(setting)
    bound.state = { ...bound.state, settings: remember(bound.state.settings, setting) }
  }

  async share(id: number): Promise<DatagramState> {
    const [bound, socket] = this.use(id)
    await socket.share()
    bound.state = { ...bound.state, flags: bound.state.flags | UDP_REUSEADDR }
    return bound.state
  }

  close(id: number): void {
    this.all.get(id)?.socket?.end()
    this.all.delete(id)
  }

  /** Called when the node has ended, along with its sockets. */
  lost(): void {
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

async function open(client: IpcClient, id: number, bound: Bound): Promise<ProgramSocket> {
  const { at, family, flags, peer, settings } = bound.state
  const { queue } = bound
  const socket = new ProgramSocket(client, {
    type: family === 4 ? 'udp4' : 'udp6',
    reuseAddr: (flags & UDP_REUSEADDR) !== 0,
    reusePort: (flags & UDP_REUSEPORT) !== 0,
    ipv6Only: (flags & UDP_IPV6ONLY) !== 0,
  })
  socket.on('message', (data, { address, port }) => {
    // The receive buffer is full. As in Linux, one datagram may go over the limit.
    if (Atomics.load(queue, QUEUED) >= Atomics.load(queue, QUEUED_MAX)) return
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
    if (peer !== null) await socket.join(peer)
    return socket
  } catch (error) {
    socket.end()
    throw error
  }
}

/** Adds a setting to the list, keeping only the last value of each option and the groups that are still joined. */
function remember(settings: readonly Setting[], setting: Setting): Setting[] {
  const keyOf = ({ name, args }: Setting): string =>
    name.startsWith('set') ? name : name.replace('drop', 'add') + JSON.stringify(args)
  const others = settings.filter(each => keyOf(each) !== keyOf(setting))
  return setting.name.startsWith('drop') ? others : [...others, setting]
}
