/** Relays the datagrams of a port of the host. Each client gets a socket of its own on the node, so that replies find their way back. */
import type { RemoteInfo, Socket } from 'node:dgram'
import type { EventEmitter } from 'node:events'
import type { PortImpairer } from './port-impairer.ts'

/** Most clients with a socket. The one that has not sent for longest makes room. */
const CLIENTS_MAX = 1_024
/** Most datagrams of a client that wait for its socket to open. */
const WAITING_MAX = 256

/** A UDP socket of Linux or of a stack. */
export interface RelayedDatagrams extends EventEmitter {
  connect(port: number, address: string, connected: () => void): void
  send(data: Uint8Array): void
  close(): unknown
}

export interface DatagramTarget {
  /** A socket that is not connected yet. */
  readonly socket: RelayedDatagrams
  readonly address: string
  readonly port: number
}

export interface RelayPlan {
  readonly open: (sender: RemoteInfo) => Promise<DatagramTarget>
  readonly admits?: (sender: RemoteInfo) => boolean
  readonly impairer?: PortImpairer | undefined
}

class RelayedClient {
  isClosed = false
  private socket: RelayedDatagrams | null = null
  /** Null once the socket is connected. */
  private waiting: Uint8Array[] | null = []

  connect({ socket, address, port }: DatagramTarget, reply: (data: Uint8Array) => void): void {
    if (this.isClosed) return void socket.close()
    this.socket = socket
    socket.on('message', reply).on('close', () => (this.isClosed = true))
    // An ICMP error cannot be passed on. After any other, the client's next datagram gets a new socket.
    socket.on('error', ({ code }) => code === 'ECONNREFUSED' || this.close())
    socket.connect(port, address, (error?: Error) => {
      if (error) return this.close()
      const waiting = this.waiting!
      this.waiting = null
      for (const data of waiting) this.send(data)
    })
  }

  send(data: Uint8Array): void {
    if (this.isClosed) return
    if (this.waiting === null) this.socket!.send(data)
    else if (this.waiting.length < WAITING_MAX) this.waiting.push(data)
  }

  close(): void {
    try {
      if (!this.isClosed) this.socket?.close()
    } catch {
      // A socket whose node has ended closes itself before it reports that.
    }
    this.isClosed = true
  }
}

/** @returns a function that closes the sockets of the clients so far, as the end of `port` does */
export function relayDatagrams(port: Socket, { open, admits, impairer }: RelayPlan): () => void {
  const clients = new Map<string, RelayedClient>()
  let isOpen = true
  const pass = (direction: 'in' | 'out', data: Uint8Array, deliver: () => void): void =>
    impairer === undefined ? deliver() : impairer.pass(direction, data.length, () => isOpen && deliver())
  const newClient = (sender: RemoteInfo): RelayedClient => {
    const client = new RelayedClient()
    const reply = (data: Uint8Array): void =>
      pass('out', data, () => port.send(data, sender.port, sender.address))
    open(sender)
      .then(target => client.connect(target, reply))
      .catch(() => client.close())
    return client
  }
  const onDatagram = (data: Uint8Array, sender: RemoteInfo): void => {
    const key = `${sender.address} ${sender.port}`
    const known = clients.get(key)
    const client = known === undefined || known.isClosed ? newClient(sender) : known
    clients.delete(key)
    clients.set(key, client)
    client.send(data)
    if (clients.size <= CLIENTS_MAX) return
    const [oldest, itsClient] = clients.entries().next().value!
    clients.delete(oldest)
    itsClient.close()
  }
  const closeClients = (): void => {
    for (const client of clients.values()) client.close()
    clients.clear()
  }
  port.on('message', (data, sender) => {
    if (admits?.(sender) !== false) pass('in', data, () => onDatagram(data, sender))
  })
  // A failed send concerns only one datagram.
  port.on('error', () => {}).on('close', closeClients)
  port.on('close', () => (isOpen = false))
  return closeClients
}
