/**
 * An HTTP proxy for programs without SOCKS support. Handles CONNECT tunnels and requests for `http:` URLs, each over
 * its own connection.
 *
 * An unreachable server gives status 502. Half-closes and resets pass in both directions.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { finished } from 'node:stream/promises'
import { resetSocket } from '../../../stack/base/reset-socket.ts'
import { createServer, STATUS_CODES, request as send } from '../../../stack/host/node-http.ts'
import { onOrderlyEnd, watchHalfClosed } from '../../../stack/socket/missed-reset.ts'
import { relay } from '../../../stack/socket/relay.ts'
import { endToEnd, readAuthority, readTarget } from './http-targets.ts'
import type { Dialer } from './socks5.ts'

/** Longest wait for a client's next request. */
const KEEP_ALIVE_MS = 60_000
const HEAD_BYTES_MAX = 64 * 1024
const TEXT = 'text/plain; charset=utf-8'

/** Serves HTTP proxy requests on a client's connection, and takes ownership of it. */
export function serveHttpProxy(client: Duplex, open: Dialer): void {
  const server = createServer({ requireHostHeader: false, maxHeaderSize: HEAD_BYTES_MAX })
  server.keepAliveTimeout = KEEP_ALIVE_MS
  // A client may end its side after a request. Without this, Node drops the answer.
  Object.assign(server, { httpAllowHalfOpen: true })
  onOrderlyEnd(client, () => watchHalfClosed(client))
  server.on('connect', (request: IncomingMessage, _: Duplex, early: Buffer) => {
    if (early.length > 0) client.unshift(early)
    void tunnel(request.url ?? '', client, open)
  })
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    forward(request, response, open).catch((error: Error) => refuse(response, statusOf(error), error.message))
  })
  server.emit('connection', client)
}

const statusOf = ({ code }: NodeJS.ErrnoException): number =>
  code === 'ERR_ACCESS' ? 403 : code === 'ERR_TIMED_OUT' ? 504 : 502

function refuse(response: ServerResponse, status: number, reason: string): void {
  response
    .writeHead(status, STATUS_CODES[status], { 'content-type': TEXT, connection: 'close' })
    .end(`putnext socks: ${reason}\n`)
}

async function tunnel(authority: string, client: Duplex, open: Dialer): Promise<void> {
  const fail = (status: number, reason: string): null => {
    const head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\ncontent-type: ${TEXT}\r\nconnection: close\r\n\r\n`
    client.resume().end(`${head}putnext socks: ${reason}\n`)
    return null
  }
  const to = readAuthority(authority)
  const there =
    to === null
      ? fail(400, 'CONNECT needs HOST:PORT')
      : await open(to).catch((error: Error) => fail(statusOf(error), error.message))
  if (there === null) return
  client.write('HTTP/1.1 200 Connection established\r\n\r\n')
  await relay(client, there)
}

function upstreamHeaders({ headers, rawHeaders, method }: IncomingMessage, authority: string): string[] {
  const isFramed = headers['content-length'] !== undefined || headers['transfer-encoding'] !== undefined
  return [
    // Keep a Host that differs from the URL, as a tunnel would. That is how users reach a virtual host by its address.
    ...(headers.host === undefined ? ['Host', authority] : []),
    ...endToEnd(rawHeaders),
    // Node would send an empty body in chunks, which old servers refuse.
    ...(isFramed || method === 'GET' || method === 'HEAD' ? [] : ['Content-Length', '0']),
  ]
}

async function forward(request: IncomingMessage, response: ServerResponse, open: Dialer): Promise<void> {
  const target = readTarget(request.url ?? '')
  if (target === null)
    return refuse(response, 400, 'this is a proxy: ask for a whole http:// URL, or use CONNECT')
  const there = await open(target.to)
  // A response queued behind another gets no `close` event, so watch the connection instead.
  const { socket, method = 'GET' } = request
  const abort = (): void => void (socket.errored === null ? there.destroy() : resetSocket(there))
  if (socket.destroyed) return abort()
  socket.setMaxListeners(0).once('close', abort)
  let isSent = false
  const passEnd = (): void => {
    if (isSent && socket.readableEnded && socket.errored === null) there.end()
  }
  socket.once('end', passEnd)
  // Node takes a reset for the end of an answer that has no length, so check first whether the answer was complete.
  let startedResponse: IncomingMessage | undefined
  let wasReset = false
  there.on('error', () => (wasReset = startedResponse?.complete !== true))
  try {
    const upstreamResponse = await new Promise<IncomingMessage>((resolve, reject) => {
      const options = {
        method,
        path: target.path,
        maxHeaderSize: HEAD_BYTES_MAX,
        createConnection: () => there as Socket,
      }
      const upstreamRequest = send(
        { ...options, headers: upstreamHeaders(request, target.authority) as never },
        resolve,
      ).on('error', reject)
      upstreamRequest.on('response', head => (startedResponse = head))
      upstreamRequest.on('close', () =>
        reject(new Error('the server closed the connection without an answer')),
      )
      request.pipe(upstreamRequest).on('finish', () => {
        isSent = true
        passEnd()
      })
    })
    // Node has decoded the chunks, and chooses the framing that this client can read.
    const isChunked = upstreamResponse.headers['transfer-encoding']?.toLowerCase() === 'chunked'
    response.sendDate = false
    response.writeHead(
      upstreamResponse.statusCode!,
      upstreamResponse.statusMessage,
      endToEnd(upstreamResponse.rawHeaders, isChunked ? ['transfer-encoding'] : []),
    )
    response.flushHeaders()
    upstreamResponse.pipe(response, { end: false })
    await finished(upstreamResponse).catch(() => {})
    if (upstreamResponse.complete && !wasReset) return void response.end()
    // Without a length or chunks, only a reset shows the client that a part is missing.
    const showsCut = !wasReset && (response.chunkedEncoding || 'content-length' in upstreamResponse.headers)
    response.write('', () => (showsCut ? socket.destroy() : resetSocket(socket)))
  } finally {
    socket.off('close', abort).off('end', passEnd)
    there.destroy()
    request.unpipe().resume()
  }
}
