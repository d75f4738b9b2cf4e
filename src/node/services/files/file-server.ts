/** A `node:http` server for the files of a directory. It can listen on any stack. */
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import { createServer } from '../../../stack/host/node-http.ts'
import { admitRequest } from '../admission.ts'
import { FileHandler, type RequestCounters } from './file-handler.ts'
import { serializeRequests } from './request-queue.ts'
import { ServedDirectory, type SymlinkPolicy } from './served-directory.ts'

export interface FileServerOptions {
  readonly directory: string
  readonly symlinks?: SymlinkPolicy
  /** Show directories that have no index page; true by default. */
  readonly listings?: boolean
  /** Whether to serve names that begin with a dot. Default: false. */
  readonly hidden?: boolean
  /** Called when a request has finished. */
  readonly onRequest?: (entry: RequestEntry) => void
}

/** One request, as a line of a log. */
export interface RequestEntry {
  readonly remote: string
  readonly method: string
  readonly target: string
  readonly status: number
  /** Bytes of the body; if the response was cut off, the bytes sent until then. */
  readonly bytes: number
  readonly milliseconds: number
  /** False if the peer disconnected before the end. */
  readonly complete: boolean
}

/** Timeout for a client to send its request headers, in ms. */
const HEADERS_TIMEOUT_MS = 20_000
const KEEP_ALIVE_MS = 15_000
/** Timeout for a client that reads none of its response, in ms. */
const STALLED_MS = 300_000
const TARGET_SHOWN_MAX = 500
/** Status for each kind of invalid request; all others get 400. */
const CLIENT_FAULTS: Readonly<Record<string, string>> = {
  ERR_HTTP_REQUEST_TIMEOUT: '408 Request Timeout',
  HPE_HEADER_OVERFLOW: '431 Request Header Fields Too Large',
}
const MAPPED = /^::ffff:(?=\d+\.)/

/**
 * Makes a server; it does not listen yet.
 * @throws StackError `ERR_NOT_FOUND`, `ERR_ACCESS` for the directory
 */
export function createFileServer(options: FileServerOptions, counters?: RequestCounters): Server {
  const { directory, symlinks = 'inside', listings = true, hidden = false, onRequest } = options
  const handler = new FileHandler(new ServedDirectory(directory, symlinks, hidden), {
    listings,
    hidden,
    counters,
  })
  const server = createServer({
    headersTimeout: HEADERS_TIMEOUT_MS,
    requestTimeout: HEADERS_TIMEOUT_MS,
    keepAliveTimeout: KEEP_ALIVE_MS,
    // The handler rejects a missing Host itself, so that pipelined responses stay in order.
    requireHostHeader: false,
  })
  server.timeout = STALLED_MS
  // RFC 9112 §9.6: a client that has ended its own direction still wants the response.
  Object.assign(server, { httpAllowHalfOpen: true })
  serializeRequests(
    server,
    (request, response) => {
      if (onRequest !== undefined) logRequest(request, response, onRequest)
      const denial = admitRequest(request, response)
      if (denial === null) void handler.handle(request, response)
      else response.writeHead(403, { 'content-type': 'text/plain; charset=utf-8' }).end(`${denial}\n`)
    },
    error => CLIENT_FAULTS[(error as NodeJS.ErrnoException).code ?? ''] ?? '400 Bad Request',
  )
  return server
}

function logRequest(
  request: IncomingMessage,
  response: ServerResponse,
  report: (entry: RequestEntry) => void,
): void {
  const { socket, method = '', url = '' } = request
  const startMs = performance.now()
  const before = socket.bytesWritten
  // A dual-stack server sees IPv4 peers as v4-mapped addresses. Log the plain IPv4 address.
  const address = (socket.remoteAddress ?? '').replace(MAPPED, '')
  const remote = socket.remotePort === undefined ? address : `${address}#${socket.remotePort}`
  response.on('close', () =>
    report({
      remote,
      method,
      target: url.slice(0, TARGET_SHOWN_MAX),
      status: response.statusCode,
      bytes: response.writableFinished ? bodyBytes(method, response) : socket.bytesWritten - before,
      milliseconds: Math.round((performance.now() - startMs) * 1_000) / 1_000,
      complete: response.writableFinished,
    }),
  )
}

function bodyBytes(method: string, response: ServerResponse): number {
  return method === 'HEAD' || response.statusCode === 304
    ? 0
    : Number(response.getHeader('content-length') ?? 0)
}
