/**
 * The control port of a node: HTTP and JSON on a Unix socket. Answers are JSON documents, errors are
 * `{"error": {"code", "message", "hint"}}` with a status that fits; see docs/reference/formats.md.
 * A starting node replaces or removes socket files that dead nodes have left behind, but never that of a running node.
 * A request must begin within 10 s of connecting, and its body may be nested 256 levels deep.
 */

import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import type { GenericSchema } from 'valibot'
import { type ErrorCode, StackError } from '../../stack/base/errors.ts'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import { jsonProblem, parseJson } from '../../stack/base/text/json.ts'
import { createServer } from '../../stack/host/node-http.ts'
import { listenOnSocket } from '../../stack/host/socket-file.ts'
import { checkRequest } from '../base/check-request.ts'
import { type Features, hooksOf } from '../features.ts'
import type { Node } from '../node.ts'
import { Captures } from '../plumbing/captures.ts'
import { UPGRADES } from './changes.ts'
import { CONNECTIONS_MAX, ControlConnections, REFUSALS_MAX } from './connections.ts'
import type { ControlContext, ControlGate } from './context.ts'
import type { ControlHooks, ControlRoute } from './control-hooks.ts'
import { controlRoutes } from './routes.ts'

/** Maximum request body in bytes. Fits a 1 MiB store value and its key as base64. */
const BODY_BYTES_MAX = 3 * 1024 * 1024
const HEADER_TIMEOUT_MS = 10_000
/** Interval between checks for connections that have been idle too long, in ms. */
const POLL_MS = 2_000

/** HTTP status of each error code. Other errors get 500, and a wrong method gets 405 with the header `Allow`. */
const STATUS: Partial<Record<ErrorCode, number>> = {
  ERR_ACCESS: 403,
  ERR_ADDR_IN_USE: 409,
  ERR_ADDR_NOT_AVAILABLE: 409,
  ERR_ALREADY: 409,
  ERR_BAD_ADDRESS: 400,
  ERR_BAD_ARGUMENT: 400,
  ERR_BAD_CONFIG: 422,
  ERR_BUSY: 409,
  ERR_CONN_REFUSED: 502,
  ERR_HOST_UNREACHABLE: 502,
  ERR_NETWORK_UNREACHABLE: 502,
  ERR_DEVICE_GONE: 410,
  ERR_IOCTL: 422,
  ERR_MSG_TOO_LONG: 413,
  ERR_NOT_FOUND: 404,
  ERR_NOT_SUPPORTED: 501,
  ERR_NO_BUFFERS: 503,
  ERR_PERMISSION: 403,
  ERR_PLUMBING: 409,
  ERR_TIMED_OUT: 504,
}

/** Options of {@link ControlPort.open}. */
export interface ControlOptions {
  /** Where to listen. */
  readonly path: string
  /** Called when a client asks the node to shut down; it should close the control port and the node. */
  readonly onShutdown?: () => void
  /** Not for programs. */
  readonly gate?: ControlGate
}

/**
 * The management API of a node: HTTP with JSON on a Unix socket. Start it with {@link ControlPort.open}. The routes are
 * listed in docs/reference/formats.md.
 */
export class ControlPort {
  /** The path of the socket file. */
  readonly path: string
  private readonly node: Node
  private readonly captures: Captures
  private readonly server: Server
  private readonly onShutdown: (() => void) | undefined
  private readonly gate: ControlGate | undefined
  private readonly closing = new AbortController()
  private readonly upgraded = new Set<Duplex>()
  private readonly connections: ControlConnections

  private constructor(node: Node, options: ControlOptions) {
    this.node = node
    this.captures = new Captures(node)
    this.path = options.path
    this.onShutdown = options.onShutdown
    this.gate = options.gate
    this.connections = new ControlConnections((name, text) => node.events.add('warn', name, text))
    this.server = createServer({
      headersTimeout: HEADER_TIMEOUT_MS,
      requestTimeout: 0,
      connectionsCheckingInterval: POLL_MS,
    })
    this.server.maxConnections = CONNECTIONS_MAX + REFUSALS_MAX
    // A client that has ended its own direction, as "nc -NU" does, still wants the response.
    Object.assign(this.server, { httpAllowHalfOpen: true })
    this.server.on('connection', socket => this.connections.add(socket))
    this.server.on('drop', () => this.connections.countDrop())
    this.server.on('request', (request, response) => void this.handleRequest(request, response))
    this.server.on('upgrade', (request, socket, head) => {
      // Bytes that arrived with the request belong to the upgraded stream.
      if (head.length > 0) socket.unshift(head)
      this.upgrade(request, socket)
    })
    this.server.on('clientError', (_error, socket) => socket.destroy())
    this.gate?.attach(this.server)
  }

  /**
   * Opens the control port of a node.
   * @throws StackError `ERR_ADDR_IN_USE` if a node listens there already; see {@link listenOnSocket}
   */
  static async open(node: Node, options: ControlOptions): Promise<ControlPort> {
    const port = new ControlPort(node, options)
    await listenOnSocket(port.server, options.path)
    return port
  }

  /** Lets the process end while the port has no client. */
  unref(): this {
    this.server.unref()
    return this
  }

  /** Stops listening, ends what is in progress, and removes the socket file. */
  async close(): Promise<void> {
    this.closing.abort()
    this.captures.close()
    for (const socket of this.upgraded) socket.destroy()
    const closed = new Promise<void>(resolve => this.server.close(() => resolve()))
    // The response to a shutdown request may still be in flight, so close only idle connections now, and the rest
    // within a second.
    this.server.closeIdleConnections()
    const late = setTimeout(() => this.server.closeAllConnections(), 1_000)
    await closed
    clearTimeout(late)
  }

  private async handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { socket } = request
    const disconnected = new AbortController()
    const hangUp = (): void => disconnected.abort()
    response.on('close', hangUp)
    response.on('error', hangUp)
    // Treat the socket's end as a hangup, to stop a streaming response: it is the only sign that a client process died.
    socket.on('end', hangUp)
    response.on('close', () => {
      socket.off('end', hangUp)
      this.connections.onRequestEnd(socket)
    })
    this.connections.onRequestStart(socket)
    try {
      if (this.connections.isRefused(socket)) throw new PortFull()
      if (socket.readableEnded) hangUp()
      const url = parseRequestUrl(request)
      const route = findRoute(this.node.features, request.method ?? 'GET', url.pathname, response)
      const text = await readText(request)
      const handler = 'load' in route ? await route.load() : route
      const body = handler.schema === undefined ? undefined : checkBody(handler.schema, text)
      if (route.method === 'POST') this.gate?.admit(route.path, body)
      const signal = AbortSignal.any([disconnected.signal, this.closing.signal])
      const shutdown = (): void => {
        const { onShutdown } = this
        if (onShutdown === undefined)
          throw new StackError('ERR_NOT_SUPPORTED', 'this node ends only with its program', {
            hint: `end process ${process.pid}, or have the program give ControlPort.open an onShutdown`,
          })
        response.on('finish', () => setImmediate(onShutdown))
      }
      const run = (): unknown =>
        handler.run({
          node: this.node,
          captures: this.captures,
          counters: this.connections.counters,
          url,
          body,
          response,
          signal,
          shutdown,
          gate: this.gate,
        })
      const checked = handler.schema === undefined ? '' : text
      const result = await (route.method === 'POST' ? this.change(request, checked, run) : run())
      if (!response.headersSent) sendJson(response, 200, result ?? {})
      else if (!response.writableEnded) response.end()
    } catch (error) {
      this.refuse(response, error)
    }
  }

  /** Runs a request that may change something, unless a feature refuses it. */
  private change(request: IncomingMessage, body: string, run: () => unknown): unknown {
    return hooksOf<ControlHooks>(this.node.features).reduceRight<() => unknown>(
      (inner, { aroundChange }) =>
        aroundChange ? () => aroundChange(this.node, request, body, inner) : inner,
      run,
    )()
  }

  private refuse(response: ServerResponse, error: unknown): void {
    const { status, document } = errorResponse(error)
    if (status === 500)
      this.node.events.add('error', 'control.fault', String((error as Error).stack ?? error))
    if (response.destroyed) return
    if (error instanceof PortFull) response.setHeader('connection', 'close')
    // Once the response has begun, its status cannot change, so report the error in its last line.
    if (response.headersSent) response.end(`${JSON.stringify(document)}\n`)
    else sendJson(response, status, document)
  }

  private upgrade(request: IncomingMessage, socket: Duplex): void {
    socket.on('error', () => socket.destroy())
    this.upgraded.add(socket)
    this.connections.onRequestStart(socket)
    socket.on('close', () => this.upgraded.delete(socket))
    // Do all the work inside `begin`: no caller catches errors here, so an exception outside it would end the node.
    const begin = async (): Promise<void> => {
      if (this.connections.isRefused(socket)) throw new PortFull()
      const url = parseRequestUrl(request)
      const run = UPGRADES.get(url.pathname)
      if (run === undefined)
        throw new StackError('ERR_NOT_FOUND', `there is nothing to upgrade to at ${url.pathname}`)
      this.gate?.admit(url.pathname, undefined)
      await this.change(request, '', () => run(this.node, url, socket))
    }
    begin().catch(error => {
      const { status, document } = errorResponse(error)
      const text = JSON.stringify(document)
      socket.end(
        `HTTP/1.1 ${status} Refused\r\ncontent-type: application/json\r\ncontent-length: ${Buffer.byteLength(text)}\r\nconnection: close\r\n\r\n${text}`,
      )
    })
  }
}

/** The control port has reached its limit of active commands. */
class PortFull extends StackError {
  constructor() {
    super('ERR_BUSY', `${CONNECTIONS_MAX} commands are using this node, which is the limit`, {
      hint: 'try again later, or stop a long-running command such as capture or serve',
    })
  }
}

/** The path exists, but not with this method. */
class WrongMethod extends StackError {}

/** Converts an error for a client: a status, and a document from which {@link ControlClient} rebuilds the error. */
export function errorResponse(error: unknown): { status: number; document: unknown } {
  if (!(error instanceof StackError)) {
    const message = error instanceof Error ? error.message : String(error)
    return { status: 500, document: { error: { code: 'ERR_INTERNAL', message } } }
  }
  const { code, message, hint, mayHaveRun } = error
  return {
    status: error instanceof WrongMethod ? 405 : error instanceof PortFull ? 503 : (STATUS[code] ?? 500),
    document: {
      error: { code, message, ...(hint === undefined ? {} : { hint }), ...(mayHaveRun && { mayHaveRun }) },
    },
  }
}

/** @throws StackError for a request target that is not a valid URL, such as `//` */
function parseRequestUrl(request: IncomingMessage): URL {
  const target = request.url ?? '/'
  const url = URL.parse(target, 'http://node')
  if (url === null) throw new StackError('ERR_BAD_ARGUMENT', `"${target.slice(0, 80)}" is not a path`)
  return url
}

/** Finds the route for a request. An unknown path or method throws an error that has its own HTTP status. */
function findRoute(
  features: Features,
  method: string,
  path: string,
  response: ServerResponse,
): ControlRoute<ControlContext> {
  const here = controlRoutes(features).filter(route => route.path === path)
  const found = here.find(route => route.method === method)
  if (found !== undefined) return found
  if (here.length > 0) {
    response.setHeader('allow', here.map(route => route.method).join(', '))
    throw new WrongMethod(
      'ERR_NOT_SUPPORTED',
      `${path} takes ${here.map(route => route.method).join(', ')}, not ${method}`,
    )
  }
  const known = controlRoutes(features).map(route => route.path)
  throw new StackError('ERR_NOT_FOUND', `there is nothing at ${path}`, { hint: didYouMean(path, known) })
}

/**
 * Reads the body of a request as text.
 * @throws StackError `ERR_MSG_TOO_LONG`
 */
export async function readText(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = []
  let length = 0
  for await (const chunk of request as AsyncIterable<Buffer>) {
    length += chunk.length
    if (length > BODY_BYTES_MAX)
      throw new StackError('ERR_MSG_TOO_LONG', `the body is longer than ${BODY_BYTES_MAX} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString('utf8')
}

function checkBody(schema: GenericSchema, text: string): unknown {
  let value: unknown
  try {
    value = text === '' ? {} : parseJson(text)
  } catch (error) {
    throw new StackError('ERR_BAD_ARGUMENT', `the body is ${jsonProblem(error)}`)
  }
  return checkRequest(schema, value)
}

/** Sends `document` as a JSON response with the given HTTP status, and ends the response. */
export function sendJson(response: ServerResponse, status: number, document: unknown): void {
  const text = `${JSON.stringify(document)}\n`
  response.writeHead(status, {
    'content-type': 'application/json; charset=utf-8',
    'content-length': Buffer.byteLength(text),
  })
  response.end(text)
}
