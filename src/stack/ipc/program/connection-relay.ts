/**
 * The relay's TCP connections. Each connection on the node is joined to an in-process socket pair, whose other end the
 * program holds. Such a pair knows no reset, so `relay` does not fit: resets travel as messages.
 */
import kernelNet from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { orThrow } from '../../host/host-error.ts'
import { asTcp, hostProxyPath, isThisHost, queryHostProxy } from '../../host/host-proxy.ts'
import { loadShim } from '../../host/shim.ts'
import { onOrderlyEnd } from '../../socket/missed-reset.ts'
import { Socket } from '../../socket/net/socket.ts'
import type { IpcClient } from '../interface.ts'
import type { AddressAndPort, Connect } from './messages.ts'
import { RelayEnd } from './relay-end.ts'
import { codeOf, errnoError, post } from './replies.ts'

const HALF_OPEN = { allowHalfOpen: true }

export class ConnectionRelay {
  private readonly shim = loadShim()
  private readonly all = new Map<number, kernelNet.Socket>()
  /**
   * Near ends of failed connections. They stay open until the program has received the error, or it would see a clean
   * close.
   */
  private readonly failed = new Map<number, RelayEnd>()
  /** Connections whose program end was passed to another process. */
  private readonly transferred = new WeakSet<kernelNet.Socket>()
  /** Id of the last accepted connection. Accepted ids count down; ids of outgoing connections count up. */
  private lastAccepted = 0
  /** Each connection's position in the order of announcements to the program, from 0. */
  private readonly announced = new WeakMap<kernelNet.Socket, number>()
  private announcedCount = 0
  private readonly post: typeof post

  constructor(toProgram = post) {
    this.post = toProgram
  }

  get(id: number): kernelNet.Socket | undefined {
    return this.all.get(id)
  }

  connect(client: IpcClient | null, order: Connect): void {
    const { id, to } = order
    if (client === null) return this.post({ kind: 'broken', id, code: 'ENETDOWN' })
    this.dial(client, order).then(
      socket => {
        const fd = this.join(id, socket)
        this.post({ kind: 'connected', id, fd, local: localOf(socket), remote: remoteOf(socket, to) })
      },
      error => {
        this.all.delete(id)
        this.post({ kind: 'broken', id, code: codeOf(error) })
      },
    )
  }

  private async dial(client: IpcClient, order: Connect): Promise<kernelNet.Socket> {
    const onNode = (where: Connect): Promise<kernelNet.Socket> =>
      this.open(new Socket(client, HALF_OPEN), where)
    try {
      return await onNode(order)
    } catch (refusal) {
      if (codeOf(refusal as Error) !== 'ECONNREFUSED' || !isThisHost(order.to.address)) throw refusal
      // Fall back to the kernel's loopback, where a non-Node helper such as a browser or database may listen.
      const helper = await this.open(new kernelNet.Socket(HALF_OPEN), order).catch(() =>
        this.connectViaProxy(order),
      )
      if (helper === null) throw refusal
      // `localhost` has two addresses. Try the other one on the node too, so that a server on the node always wins over
      // the helper.
      const own = await onNode(atOtherLoopback(order)).catch(() => null)
      const isWanted = this.all.has(order.id)
      if (own !== null || !isWanted) helper.destroy()
      if (own !== null) return own
      if (helper.destroyed) throw refusal
      this.all.set(order.id, helper)
      return helper
    }
  }

  /** Connects to the machine's loopback, if the kernel's is that of a closed network. */
  private async connectViaProxy({ id, to }: Connect): Promise<kernelNet.Socket | null> {
    const path = hostProxyPath()
    if (path === undefined || !this.all.has(id)) return null
    const socket = new kernelNet.Socket(HALF_OPEN)
    this.all.set(id, socket)
    const response = await queryHostProxy(socket, path, { kind: 'connect', to }).catch(() => null)
    if (response?.local !== undefined) return asTcp(socket, response.local)
    socket.destroy()
    return null
  }

  /** Connects the socket. Also rejects if the program closes the socket meanwhile. */
  private open(socket: kernelNet.Socket, { id, to, from, family }: Connect): Promise<kernelNet.Socket> {
    const bound = from === null ? {} : { localAddress: from.address, localPort: from.port }
    this.all.set(id, socket)
    return new Promise((resolve, reject) => {
      socket.on('error', reject).once('close', () => reject(errnoError('ECANCELED')))
      socket.connect({ host: to.address, port: to.port, family, ...bound }, () => resolve(socket))
    })
  }

  accept(listener: number, socket: kernelNet.Socket): void {
    const id = --this.lastAccepted
    this.all.set(id, socket)
    const fd = this.join(id, socket)
    const remote = remoteOf(socket, { address: '', port: 0 })
    this.post({ kind: 'accepted', listener, id, fd, local: localOf(socket), remote })
  }

  /** @returns the descriptor of the program's end */
  private join(id: number, socket: kernelNet.Socket): number {
    const ends = new Int32Array(2)
    orThrow(this.shim.unixPair(ends), 'making a connection within this process')
    const own = new RelayEnd(ends[0]!)
    this.announced.set(socket, this.announcedCount++)
    socket.on('error', error => {
      if (this.transferred.has(socket)) return void own.destroy()
      this.failed.set(id, own)
      this.post({ kind: 'broken', id, code: codeOf(error), isConnection: true })
    })
    // The program closed its end while the peer is still sending. As with the kernel, the peer still gets the written
    // data.
    own.on('error', () => {
      // Both directions are full, so the peer may be blocked writing and never read.
      if (socket.writableNeedDrain && socket.readableLength > 0) return void socket.resetAndDestroy()
      for (const part of own.unread) socket.write(part)
      socket.destroySoon()
    })
    own.on('close', () => {
      if (!socket.writableEnded) socket.destroy()
    })
    socket.on('close', () => {
      this.all.delete(id)
      if (!this.failed.has(id) && !own.writableEnded) own.destroy()
    })
    socket.pipe(own, { end: false })
    onOrderlyEnd(socket, () => own.end())
    own.pipe(socket)
    return ends[1]!
  }

  /**
   * Marks a connection as passed to another process. Sets no-delay, which HTTP servers want and that process cannot
   * set.
   */
  give(id: number): void {
    const socket = this.all.get(id)
    if (socket === undefined) return
    this.transferred.add(socket)
    socket.setNoDelay(true)
  }

  async reset(id: number): Promise<void> {
    // Wait two turns, which include a poll phase, so that the program's earlier writes are forwarded.
    await nextTurn()
    await nextTurn()
    const socket = this.all.get(id)
    if (socket?.connecting === false && !socket.destroyed) socket.resetAndDestroy()
    else socket?.destroy()
  }

  close(id: number): void {
    for (const sockets of [this.all, this.failed]) {
      sockets.get(id)?.destroy()
      sockets.delete(id)
    }
  }

  /**
   * Called when the program exits. Resolves once all its written data is sent.
   * @param taken - number of connections that the program was notified of; it will never close the others
   */
  async finish(taken: number): Promise<void> {
    const known = [...this.all.values()].filter(socket => (this.announced.get(socket) ?? taken) < taken)
    const open = known.filter(
      socket => !socket.writableFinished && !socket.destroyed && !this.transferred.has(socket),
    )
    await Promise.all(
      open.map(socket => new Promise(resolve => socket.once('finish', resolve).once('close', resolve))),
    )
  }
}

const localOf = (socket: kernelNet.Socket): AddressAndPort => ({
  address: socket.localAddress ?? '',
  port: socket.localPort ?? 0,
})

const remoteOf = (socket: kernelNet.Socket, otherwise: AddressAndPort): AddressAndPort => ({
  address: socket.remoteAddress ?? otherwise.address,
  port: socket.remotePort ?? otherwise.port,
})

const atOtherLoopback = ({ id, to, family }: Connect): Connect => ({
  kind: 'connect',
  id,
  from: null,
  family: family === 4 ? 6 : 4,
  to: { address: family === 4 ? '::1' : '127.0.0.1', port: to.port },
})
