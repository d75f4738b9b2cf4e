/**
 * Byte streams of the node's own stack for other processes. GET /tcp with `Upgrade: putnext-stream` connects, and both
 * directions then carry the frames of `bridged-stream.ts`; POST /tcp/listen announces connections as lines of JSON,
 * each to be accepted with GET /tcp?accept=ID within a time limit.
 */

import type { Duplex } from 'node:stream'
import { StackError } from '../../stack/base/errors.ts'
import { trustOf } from '../../stack/transport/trust.ts'
import { checkRequest } from '../base/check-request.ts'
import { portInUse } from '../network/port-in-use.ts'
import type { Node } from '../node.ts'
import type { StreamSocket } from '../services/declaration.ts'
import { ServiceLimit } from '../services/service-limit.ts'
import { BridgedStream, joinStreams, STREAM_PROTOCOL } from './bridged-stream.ts'
import type { ControlContext } from './context.ts'
import { type TcpListenRequest, type TcpRequest, tcpRequest } from './requests.ts'

/** Time after which an announced connection that has not been accepted is reset, in ms. */
const ACCEPT_TIMEOUT_MS = 10_000
/** Maximum announced but unaccepted connections per node. Further ones are reset. */
const UNACCEPTED_MAX = 64

/** One line of the response to POST /tcp/listen. */
export type ListenLine =
  | { readonly kind: 'listening'; readonly address: string; readonly port: number }
  | { readonly kind: 'connection'; readonly id: number; readonly address: string; readonly port: number }

interface UnacceptedSocket {
  readonly socket: StreamSocket
  readonly timer: NodeJS.Timeout
}

/** A node's announced but unaccepted connections, by id. */
interface AcceptQueue {
  readonly sockets: Map<number, UnacceptedSocket>
  readonly limit: ServiceLimit
}

const acceptQueues = new WeakMap<Node, AcceptQueue>()
let lastId = 0

export async function upgradeToStream(node: Node, url: URL, carrier: Duplex): Promise<void> {
  const request = tcpQuery(url)
  const socket = 'accept' in request ? accept(node, request.accept) : await connect(node, request, carrier)
  if (carrier.destroyed) return void socket.resetAndDestroy()
  const { localAddress = '', localPort = 0, remoteAddress = '', remotePort = 0 } = socket
  carrier.write(
    `HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: ${STREAM_PROTOCOL}\r\n` +
      `putnext-local: ${localAddress} ${localPort}\r\nputnext-remote: ${remoteAddress} ${remotePort}\r\n\r\n`,
  )
  joinStreams(socket, new BridgedStream(carrier))
}

function tcpQuery(url: URL): TcpRequest {
  const query = Object.fromEntries(url.searchParams)
  const numbers = ['port', 'toPort', 'accept', 'timeoutMs'].filter(key => key in query)
  return checkRequest(tcpRequest, {
    ...query,
    ...Object.fromEntries(numbers.map(key => [key, Number(query[key])])),
  }) as TcpRequest
}

async function connect(
  node: Node,
  request: Exclude<TcpRequest, { accept: number }>,
  carrier: Duplex,
): Promise<StreamSocket> {
  const { to, toPort, port, address, timeoutMs } = request
  const isTrusted = request.trust !== undefined
  if (isTrusted && trustOf(node.runtime) === null)
    throw new StackError('ERR_BAD_ARGUMENT', `the node ${node.name} has no certificate`, {
      hint: 'leave out --trust, or give the node "trust" in its file',
    })
  const disconnected = new AbortController()
  const hangUp = (): void => disconnected.abort()
  // Read from the socket to detect a client that leaves. Keep any data that the client sends early, before the
  // response.
  const early: Buffer[] = []
  const onChunk = (chunk: Buffer): void => {
    early.push(chunk)
    carrier.pause()
  }
  carrier.on('close', hangUp).on('end', hangUp).on('data', onChunk)
  if (carrier.destroyed || carrier.readableEnded) hangUp()
  const late = timeoutMs === undefined ? null : AbortSignal.timeout(timeoutMs)
  const signal = late === null ? disconnected.signal : AbortSignal.any([disconnected.signal, late])
  try {
    return await node.network.openStream(
      {
        address: to,
        port: toPort,
        localPort: port,
        isTrusted,
        serverName: request.serverName,
        transport: request.transport,
        ...(address === undefined ? {} : { localAddress: address }),
      },
      signal,
    )
  } catch (error) {
    if (late?.aborted !== true) throw error
    throw new StackError('ERR_TIMED_OUT', `${to} port ${toPort} did not answer in ${timeoutMs} ms`, {
      cause: error,
    })
  } finally {
    carrier.off('close', hangUp).off('end', hangUp).off('data', onChunk).pause()
    for (const chunk of early) carrier.unshift(chunk)
  }
}

function accept(node: Node, id: number): StreamSocket {
  const waiting = acceptQueues.get(node)?.sockets
  const found = waiting?.get(id)
  if (found === undefined)
    throw new StackError('ERR_NOT_FOUND', `connection ${id} does not wait: it was taken, or has gone`)
  waiting!.delete(id)
  clearTimeout(found.timer)
  return found.socket
}

function acceptQueueOf(node: Node): AcceptQueue {
  return acceptQueues.getOrInsertComputed(node, () => {
    const text = `${UNACCEPTED_MAX} connections wait for programs that listen through the control port (the limit); new ones are reset`
    const limit = new ServiceLimit((name, what) => node.events.add('warn', name, what), 'listen.full', text)
    return { sockets: new Map(), limit }
  })
}

/** Announces a connection. @returns its id, null if too many wait */
function announce(node: Node, socket: StreamSocket): number | null {
  const { sockets: waiting, limit } = acceptQueueOf(node)
  if (waiting.size >= UNACCEPTED_MAX) {
    limit.refuse()
    return null
  }
  const id = ++lastId
  const expire = (): void => {
    if (waiting.delete(id)) socket.resetAndDestroy()
  }
  const timer = setTimeout(expire, ACCEPT_TIMEOUT_MS)
  waiting.set(id, { socket, timer })
  // Ignore errors for now: the socket has no other error listener until it is accepted.
  socket.on('error', () => {})
  return id
}

export async function postListen({ node, body, response, signal }: ControlContext): Promise<void> {
  const { port, address, count = Number.POSITIVE_INFINITY } = body as TcpListenRequest
  const endpoint = { port, ...(address === undefined ? {} : { address }) }
  const listener = await node.network.listenStreams(endpoint).catch(error => {
    throw portInUse(node.features, error, 'tcp', port, node.config.services)
  })
  let left = count
  const report = (line: ListenLine): void => {
    if (!response.destroyed) response.write(`${JSON.stringify(line)}\n`)
  }
  try {
    response.writeHead(200, { 'content-type': 'application/x-ndjson' })
    report({ kind: 'listening', address: listener.address, port: listener.port })
    await new Promise<void>(resolve => {
      signal.addEventListener('abort', () => resolve(), { once: true })
      if (signal.aborted) resolve()
      listener.onConnection = socket => {
        const id = left <= 0 ? null : announce(node, socket)
        if (id === null) return void socket.resetAndDestroy()
        report({ kind: 'connection', id, address: socket.remoteAddress ?? '', port: socket.remotePort ?? 0 })
        if (--left === 0) resolve()
      }
    })
  } finally {
    listener.close()
  }
}
