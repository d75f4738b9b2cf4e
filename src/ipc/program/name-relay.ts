/**
 * The relay's part of looking up names. Node's own resolver can only use the kernel's sockets, so it asks here, on the loopback of the kernel, and each
 * question and answer passes on over the node's stack.
 */
import kernelDgram from 'node:dgram'
import kernelNet from 'node:net'
import { resetSocket } from '../../base/reset-socket.ts'
import { createSocket, type DatagramSocket } from '../../socket/dgram.ts'
import { netOn } from '../../socket/net.ts'
import type { IpcClient } from '../interface.ts'
import type { AddressAndPort } from './messages.ts'

const LOOPBACK = '127.0.0.1'
/** Name servers that one program asks. */
const SERVERS_MAX = 64
/** Sockets of the resolver that wait for answers of one server; the oldest makes room. */
const ASKERS_MAX = 64
/** Longer than a resolver waits for an answer. */
const ASKER_MS = 30_000
/** UDP and TCP have to get the same port. */
const PORT_TRIES = 16
/** RFC 1035 §4.1.1: the third byte of a message. */
const FLAGS = 2
const IS_ANSWER = 0x80
const IS_CUT = 0x02
const HEADER_BYTES = 12

export class NameRelay {
  /** Null while the node is away. */
  client: IpcClient | null = null
  /** Ports of the loopback that lead to servers. */
  private readonly ports = new Map<string, Promise<number>>()

  /** @returns the port at which the kernel's loopback leads to this server */
  portTo(server: AddressAndPort): Promise<number> {
    const key = `${server.address} ${server.port}`
    let port = this.ports.get(key)
    if (port === undefined) {
      if (this.ports.size >= SERVERS_MAX)
        return Promise.reject(Object.assign(new Error('too many servers'), { code: 'EMFILE' }))
      port = this.open(server)
      this.ports.set(key, port)
    }
    return port
  }

  private async open(server: AddressAndPort): Promise<number> {
    for (let tries = 1; ; tries++) {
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
      if (tries === PORT_TRIES) throw error
    }
  }

  private relayDatagrams(own: kernelDgram.Socket, server: AddressAndPort): void {
    const askers = new Map<number, DatagramSocket>()
    const askerAt = (client: IpcClient, port: number): DatagramSocket => {
      const known = askers.get(port)
      if (known !== undefined) return known
      const asker = createSocket(client, server.address.includes(':') ? 'udp6' : 'udp4')
      const end = (): void => {
        clearTimeout(late)
        if (askers.get(port) !== asker) return
        askers.delete(port)
        asker.close()
      }
      const late = setTimeout(end, ASKER_MS)
      asker.on('message', answer => own.send(answer, port, LOOPBACK))
      asker.on('error', end)
      asker.connect(server.port, server.address)
      askers.set(port, asker)
      for (const [oldest, each] of askers) {
        if (askers.size <= ASKERS_MAX) break
        askers.delete(oldest)
        each.close()
      }
      return asker
    }
    own.on('error', () => {})
    own.on('message', (question, { port }) => {
      if (question.length < HEADER_BYTES) return
      // The resolver learns of the failure when it retries over TCP.
      const refuse = (): void => own.send(cutAnswer(question), port, LOOPBACK)
      if (this.client === null) return refuse()
      const asker = askerAt(this.client, port)
      const send = (): void => asker.send(question)
      asker.once('error', refuse)
      if (isConnected(asker)) send()
      else asker.once('connect', send)
    })
  }

  private relayStreams(own: kernelNet.Server, server: AddressAndPort): void {
    own.on('connection', near => {
      if (this.client === null) return void near.resetAndDestroy()
      const far = netOn(this.client).connect({ host: server.address, port: server.port, allowHalfOpen: true })
      far.on('error', () => resetSocket(near))
      near.on('error', () => far.destroy())
      near.on('close', () => far.destroy())
      near.pipe(far)
      far.pipe(near)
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

/** An answer that has no room for anything. */
function cutAnswer(question: Uint8Array): Uint8Array {
  const answer = Uint8Array.from(question)
  answer[FLAGS]! |= IS_ANSWER | IS_CUT
  return answer
}
