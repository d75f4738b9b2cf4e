/**
 * The relay's DNS forwarder. Node's resolver can use only kernel sockets, so it queries this forwarder on the kernel's
 * loopback, which passes queries and answers over the node's stack.
 */
import kernelDgram from 'node:dgram'
import kernelNet from 'node:net'
import { createSocket, type DatagramSocket } from '../../socket/index.ts'
import { netOn } from '../../socket/net/net.ts'
import { relay } from '../../socket/relay.ts'
import type { IpcClient } from '../interface.ts'
import type { NameServerPath } from './messages.ts'

const LOOPBACK = '127.0.0.1'
/** Maximum name servers per program. A server counts once for each local address. */
const SERVERS_MAX = 64
/** Maximum resolver sockets waiting for one server. The oldest is evicted. */
const REQUESTERS_MAX = 64
/** Lifetime of a waiting resolver socket in ms. Longer than a resolver's timeout. */
const REQUESTER_MS = 30_000
/** Attempts to find a port that is free for both UDP and TCP. */
const PORT_ATTEMPTS = 16
/** Offset of the flags byte in a DNS message (RFC 1035 §4.1.1). */
const FLAGS = 2
const FLAG_QR = 0x80
const FLAG_TC = 0x02
const HEADER_BYTES = 12

export class NameRelay {
  /** The attached client. Null while the node is down. */
  client: IpcClient | null = null
  /** The loopback port that forwards to each server. */
  private readonly ports = new Map<string, Promise<number>>()

  /** @returns the kernel loopback port that forwards to this server */
  portTo(server: NameServerPath): Promise<number> {
    const key = `${server.address} ${server.port} ${server.localAddress}`
    let port = this.ports.get(key)
    if (port === undefined) {
      if (this.ports.size >= SERVERS_MAX)
        return Promise.reject(Object.assign(new Error('too many servers'), { code: 'EMFILE' }))
      port = this.open(server)
      this.ports.set(key, port)
    }
    return port
  }

  private async open(server: NameServerPath): Promise<number> {
    for (let attempts = 1; ; attempts++) {
      const datagrams = kernelDgram.createSocket('udp4')
      const port = await new Promise<number>((resolve, reject) => {
        datagrams.once('error', reject).bind(0, LOOPBACK, () => resolve(datagrams.address().port))
      })
      const streams = kernelNet.createServer({ allowHalfOpen: true })
      const error = await new Promise<Error | null>(resolve => {
        streams.once('error', resolve).listen(port, LOOPBACK, () => resolve(null))
      })
      if (error === null) {
        this.relayDatagrams(datagrams, server)
        this.relayStreams(streams, server)
        return port
      }
      datagrams.close()
      if (attempts === PORT_ATTEMPTS) throw error
    }
  }

  private relayDatagrams(own: kernelDgram.Socket, server: NameServerPath): void {
    const requesters = new Map<number, DatagramSocket>()
    const requesterAt = (client: IpcClient, port: number): DatagramSocket => {
      const known = requesters.get(port)
      if (known !== undefined) return known
      const requester = createSocket(client, server.address.includes(':') ? 'udp6' : 'udp4')
      const end = (): void => {
        clearTimeout(late)
        if (requesters.get(port) !== requester) return
        requesters.delete(port)
        requester.close()
      }
      const late = setTimeout(end, REQUESTER_MS)
      requester.on('message', response => own.send(response, port, LOOPBACK))
      requester.on('error', end)
      if (server.localAddress !== undefined) requester.bind(0, server.localAddress)
      requester.connect(server.port, server.address)
      requesters.set(port, requester)
      for (const [oldest, each] of requesters) {
        if (requesters.size <= REQUESTERS_MAX) break
        requesters.delete(oldest)
        each.close()
      }
      return requester
    }
    own.on('error', () => {})
    own.on('message', (query, { port }) => {
      if (query.length < HEADER_BYTES) return
      // To refuse, send a truncated answer: the resolver then retries over TCP and sees the failure there.
      const refuse = (): void => own.send(truncatedResponse(query), port, LOOPBACK)
      if (this.client === null) return refuse()
      const requester = requesterAt(this.client, port)
      const send = (): void => requester.send(query)
      requester.once('error', refuse)
      if (isConnected(requester)) send()
      else requester.once('connect', send)
    })
  }

  private relayStreams(own: kernelNet.Server, server: NameServerPath): void {
    own.on('connection', near => {
      if (this.client === null) return void near.resetAndDestroy()
      const { address: host, ...rest } = server
      void relay(near, netOn(this.client).connect({ host, ...rest }))
    })
  }
}

function isConnected(socket: DatagramSocket): boolean {
  try {
    socket.remoteAddress()
    return true
  } catch {
    return false
  }
}

/** Builds an empty answer with the truncated flag set. */
function truncatedResponse(query: Uint8Array): Uint8Array {
  const response = Uint8Array.from(query)
  response[FLAGS]! |= FLAG_QR | FLAG_TC
  return response
}
