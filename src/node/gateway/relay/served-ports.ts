/** Makes a guest's TCP servers those of the node outside: that node listens on each port on which the guest does. */
import { isLoopback, parseAddress } from '../../../stack/base/address/address.ts'
import { declareCounters, plainCounters, TALLY } from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../stack/socket/tcp/listener.ts'
import { attempt } from '../../base/attempt.ts'
import type { Node } from '../../node.ts'
import { guestSockets } from '../faults/guest-resets.ts'
import type { GatewayPart } from '../types.ts'
import type { OutsideNode } from './through-node.ts'

const COUNTERS = declareCounters({
  accepted: TALLY,
})

/** Time between two polls of the guest's sockets, in ms. Linux reports no new listener by itself. */
const POLL_MS = 100

interface ServedPort {
  close(): void
  /** Resolves with null once the node listens, or with the reason why it does not. */
  readonly opened: Promise<StackError | null>
  readonly hasV6: boolean
}

const isV6 = (address: string): boolean => address.includes(':')

export class ServedPorts implements GatewayPart {
  readonly counters = plainCounters(COUNTERS)
  private readonly inside: Node
  private readonly outside: OutsideNode
  private readonly pid: number
  private readonly guestAddresses: readonly string[]
  private readonly ports = new Map<number, ServedPort>()
  /** The ports on which the guest listens at any address. */
  private listening: ReadonlySet<number> = new Set()
  private timer: NodeJS.Timeout | null

  /** @param pid - a process in the guest */
  constructor(inside: Node, outside: OutsideNode, pid: number, guestAddresses: readonly string[]) {
    this.inside = inside
    this.outside = outside
    this.pid = pid
    this.guestAddresses = guestAddresses
    this.timer = setInterval(() => this.poll(), POLL_MS).unref()
  }

  /** Resolves once the node listens on all ports on which the guest listens now. */
  async settle(): Promise<void> {
    this.poll()
    await Promise.all([...this.ports.values()].map(({ opened }) => opened))
  }

  /** @throws StackError if the guest listens on the port, and the node cannot serve it */
  async serves(port: number): Promise<boolean> {
    await this.settle()
    if (this.outside.hasEnded)
      throw new StackError(
        'ERR_HANGUP',
        `the node ${this.outside.client.node.name} has ended under the program`,
        {
          hint: 'start the program again after the node',
        },
      )
    if (!this.listening.has(port)) return false
    const served = this.ports.get(port)
    if (served === undefined)
      throw new StackError(
        'ERR_ADDR_NOT_AVAILABLE',
        `port ${port} is open only on the program's own loopback`,
        {
          hint: 'let the program listen on 0.0.0.0 or ::',
        },
      )
    const failure = await served.opened
    if (failure !== null) throw failure
    return this.ports.get(port) === served
  }

  private poll(): void {
    if (this.timer === null || this.outside.hasEnded) return
    /** For each port, whether the guest listens on it with IPv6. */
    const wanted = new Map<number, boolean>()
    const listeners = this.guestListeners()
    for (const { address, port } of listeners)
      if (!isLoopback(parseAddress(address)!)) wanted.set(port, wanted.get(port) || isV6(address))
    this.listening = new Set(listeners.map(({ port }) => port))
    for (const [port, { close, hasV6 }] of this.ports)
      if (wanted.get(port) !== hasV6) {
        close()
        this.ports.delete(port)
      }
    for (const [port, hasV6] of wanted) if (!this.ports.has(port)) this.listen(port, hasV6)
  }

  private guestListeners(): { address: string; port: number }[] {
    // The process may have ended.
    const sockets = attempt(() => guestSockets(this.pid)) ?? []
    return sockets.flatMap(({ local, listenerInode }) => (listenerInode ? local : []))
  }

  private listen(port: number, hasV6: boolean): void {
    const { client } = this.outside
    const address = hasV6 ? '::' : '0.0.0.0'
    const listener = TcpListener.open(client.runtime, { address, port, reuseAddress: true, service: null })
    let close = (): void => {}
    const opened = new Promise<StackError | null>(resolve => {
      close = () => {
        listener.close()
        resolve(null)
      }
      listener.onOpen = error => {
        if (error === null) return resolve(null)
        const text = `the node ${client.node.name} cannot listen on the program's port ${port}: ${error.message}`
        this.inside.events.add('warn', 'gateway.not-served', text)
        resolve(new StackError(error.code, text, { cause: error }))
      }
    })
    this.ports.set(port, { close, opened, hasV6 })
    listener.onConnection = () => {
      for (let outer = listener.accept(); outer !== null; outer = listener.accept()) {
        this.counters.accepted++
        this.outside.relayInbound(outer, this.inside, this.connectToGuest(outer, port))
      }
    }
  }

  /** The program sees its client's own address and port, where the guest can send to these. */
  private connectToGuest({ remote }: TcpConnection, port: number): TcpConnection {
    const client = remote.address.replace(/^::ffff:(?=.*\.)/, '')
    const address = this.guestAddresses.find(one => isV6(one) === isV6(client))!
    const { runtime } = this.inside
    if (!isLoopback(parseAddress(client)!))
      try {
        return TcpConnection.connect(runtime, { address, port, localAddress: client, localPort: remote.port })
      } catch {
        // An earlier connection still has the client's port.
        return TcpConnection.connect(runtime, { address, port, localAddress: client })
      }
    return TcpConnection.connect(runtime, { address, port })
  }

  close(): void {
    if (this.timer !== null) clearInterval(this.timer)
    this.timer = null
    for (const { close } of this.ports.values()) close()
    this.ports.clear()
  }
}
