/**
 * Serves a connection's requests one at a time. A peer may pipeline a thousand requests and read no response. Only the
 * current request holds a file and its memory; a few more are parsed, and the rest stay unread, so TCP flow control
 * stops the peer.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'

/** Maximum parsed requests per connection, including the one being answered. */
export const PIPELINED_MAX = 8
/**
 * Bytes fed to the parser at a time. A 64 KiB chunk can hold thousands of requests, and the parser cannot stop within a
 * chunk.
 */
const CHUNK_BYTES = 256
/** How long a peer may keep sending after a malformed request while it receives the error response, in ms. */
const LINGER_MS = 2_000

type RequestHandler = (request: IncomingMessage, response: ServerResponse) => void

/**
 * Makes a server answer each connection's requests one at a time.
 * @param handler - must end or destroy the response
 * @param statusOf - returns the status for a malformed request, such as `400 Bad Request`
 */
export function serializeRequests(
  server: Server,
  handler: RequestHandler,
  statusOf: (error: Error) => string,
): void {
  const queues = new WeakMap<Socket, RequestQueue>()
  server.on('connection', socket => queues.set(socket, new RequestQueue(socket, handler)))
  const enqueue = (request: IncomingMessage, response: ServerResponse): void =>
    queues.get(request.socket)!.add(request, response)
  server.on('request', enqueue)
  // RFC 9110 §10.1.1: an unknown expectation may be ignored. If Node answered it, the response would be out of turn.
  server.on('checkExpectation', enqueue)
  server.on('clientError', (error: NodeJS.ErrnoException, socket) =>
    queues.get(socket as Socket)!.refuse(statusOf(error), error.code === 'ERR_HTTP_REQUEST_TIMEOUT'),
  )
}

/**
 * Ends a connection with a refusal. Further input is discarded for a while, so that the peer can read the reason.
 * @param status - such as `503 Service Unavailable`
 */
export function endWithStatus(socket: Duplex, status: string): void {
  if (!socket.writable) return
  socket.end(`HTTP/1.1 ${status}\r\nconnection: close\r\ncontent-length: 0\r\n\r\n`)
  socket.resume()
  const late = setTimeout(() => socket.destroy(), LINGER_MS)
  socket.on('close', () => clearTimeout(late))
}

class RequestQueue {
  private readonly socket: Socket
  private readonly handler: RequestHandler
  /** Parsed requests; the first is being answered. */
  private readonly waiting: [IncomingMessage, ServerResponse][] = []
  /** Whether we paused reading, as opposed to node:http, which resumes by itself. */
  private isPaused = false
  /** Status to send for malformed input after the last valid request. */
  private refusal: string | null = null

  constructor(socket: Socket, handler: RequestHandler) {
    this.socket = socket
    this.handler = handler
    const [parse] = socket.listeners('data') as ((chunk: Buffer) => void)[]
    if (parse === undefined) return
    socket.off('data', parse)
    socket.on('data', (chunk: Buffer) => this.feed(chunk, parse))
  }

  private feed(chunk: Buffer, parse: (chunk: Buffer) => void): void {
    const { socket, waiting } = this
    for (let at = 0; at < chunk.length; at += CHUNK_BYTES) {
      if (!socket.writable || this.refusal !== null) return
      if (!socket.isPaused() && waiting.length >= PIPELINED_MAX) {
        this.isPaused = true
        socket.pause()
      }
      if (socket.isPaused()) return void socket.unshift(chunk.subarray(at))
      parse.call(socket, chunk.subarray(at, at + CHUNK_BYTES))
    }
  }

  add(request: IncomingMessage, response: ServerResponse): void {
    this.waiting.push([request, response])
    response.on('close', () => this.next())
    if (this.waiting.length === 1) this.handler(request, response)
  }

  /** @param isLate - the next request has begun but has stalled */
  refuse(status: string, isLate: boolean): void {
    // Ignore a timeout while requests are queued: we may have caused it by pausing reading.
    if (isLate && this.waiting.length > 0) return
    this.refusal = status
    if (this.waiting.length === 0) endWithStatus(this.socket, status)
  }

  private next(): void {
    this.waiting.shift()
    if (this.socket.destroyed) return void (this.waiting.length = 0)
    if (this.isPaused && this.waiting.length < PIPELINED_MAX) {
      this.isPaused = false
      this.socket.resume()
    }
    const [first] = this.waiting
    if (first !== undefined) this.handler(...first)
    else if (this.refusal !== null) endWithStatus(this.socket, this.refusal)
  }
}
