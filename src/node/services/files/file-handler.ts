/** Answers HTTP requests for files: GET and HEAD, index pages, conditions, ranges. RFC 9110. */

import type { FileHandle } from 'node:fs/promises'
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { checkConditions, ifRangeMatches, type Validators, validatorsOf } from './conditions.ts'
import { contentTypeOf } from './content-type.ts'
import { listingPage, readListing } from './listing.ts'
import { type ByteRange, contentRange, readRangeHeader } from './ranges.ts'
import {
  directoryLocation,
  isHidden,
  type OpenResult,
  readRequestPath,
  type ServedDirectory,
} from './served-directory.ts'

/** Requests that got their whole answer, and those that got status 500. */
export type RequestCounters = Record<'files-answered' | 'files-failed', number>

interface FileHandlerOptions {
  readonly counters: RequestCounters | undefined
  /** Whether to list a directory that has no index page. */
  readonly listings: boolean
  /** Serve and show names that begin with a dot. */
  readonly hidden: boolean
}

const METHODS = 'GET, HEAD, OPTIONS'
const INDEX = 'index.html'
const READ_BYTES = 256 * 1024
/** Prefix of the boundary between parts; the rest is random, see RFC 2046 §5.1.1. */
const BOUNDARY = 'putnext-'

const REASONS: Readonly<Record<number, string>> = {
  400: 'bad request',
  403: 'forbidden',
  404: 'not found',
  405: 'only GET and HEAD',
  412: 'precondition failed',
  416: 'range not satisfiable',
  500: 'internal error',
}

export class FileHandler {
  private readonly directory: ServedDirectory
  private readonly options: FileHandlerOptions

  constructor(served: ServedDirectory, options: FileHandlerOptions) {
    this.directory = served
    this.options = options
  }

  /** Answers one request; never throws. */
  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { counters } = this.options
    try {
      await this.route(request, response)
      if (counters !== undefined) counters['files-answered']++
    } catch {
      // The peer disconnected, or the file could not be read to its end. A response already started cannot be
      // completed.
      if (response.headersSent) return void response.destroy()
      if (counters !== undefined) counters['files-failed']++
      refuse(request, response, 500)
    }
  }

  private async route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    response.setHeader('x-content-type-options', 'nosniff')
    // Discard the request body: unread, it would block the next request on the connection.
    request.resume()
    // RFC 9112 §3.2: an HTTP/1.1 request must have a Host header.
    if (request.httpVersion === '1.1' && request.headers.host === undefined)
      return refuse(request, response, 400, { connection: 'close' })
    if (request.method === 'OPTIONS') return void response.writeHead(204, { allow: METHODS }).end()
    if (request.method !== 'GET' && request.method !== 'HEAD')
      return refuse(request, response, 405, { allow: METHODS })
    const path = readRequestPath(request.url ?? '/')
    if (path.kind === 'refused') return refuse(request, response, 400)
    if (!this.options.hidden && isHidden(path.names)) return refuse(request, response, 404)
    const opened = await this.directory.open(path.names)
    if (opened.kind === 'directory') return this.sendDirectory(request, response, path, opened)
    if (opened.kind === 'file' && !path.directory)
      return sendFile(request, response, path.names.at(-1)!, opened)
    if (opened.kind === 'file') await opened.handle.close()
    refuse(request, response, opened.kind === 'refused' ? 403 : 404)
  }

  private async sendDirectory(
    request: IncomingMessage,
    response: ServerResponse,
    path: { readonly names: readonly string[]; readonly directory: boolean },
    opened: Extract<OpenResult, { kind: 'directory' }>,
  ): Promise<void> {
    const { names } = path
    try {
      // Redirect to add the trailing slash: links on the page are relative to the last slash (RFC 3986 §5.2.4).
      if (!path.directory) return refuse(request, response, 301, { location: directoryLocation(names) })
      const index = await this.directory.open([...names, INDEX])
      if (index.kind === 'file') return await sendFile(request, response, INDEX, index)
      if (index.kind === 'directory') await index.directory.close()
      if (!this.options.listings) return refuse(request, response, 403)
      const { entries, cut } = await readListing(opened.directory, opened.path, this.options.hidden)
      const isServable = await Promise.all(
        entries.map(({ name }) => this.directory.wouldServe(join(opened.path, name), [...names, name])),
      )
      const page = listingPage(
        names,
        entries.filter((_, i) => isServable[i]),
        cut,
      )
      sendText(request, response, 200, page, {
        'content-type': 'text/html; charset=utf-8',
        'cache-control': 'no-cache',
      })
    } finally {
      // Reading the directory to its end may already have closed it.
      await opened.directory.close().catch(() => {})
    }
  }
}

function refuse(
  request: IncomingMessage,
  response: ServerResponse,
  status: number,
  headers: OutgoingHttpHeaders = {},
): void {
  const type = { 'content-type': 'text/plain; charset=utf-8' }
  sendText(request, response, status, `${REASONS[status] ?? 'see Location'}\n`, { ...type, ...headers })
}

function sendText(
  request: IncomingMessage,
  response: ServerResponse,
  status: number,
  text: string,
  headers: OutgoingHttpHeaders,
): void {
  response.writeHead(status, { ...headers, 'content-length': Buffer.byteLength(text) })
  response.end(request.method === 'HEAD' ? undefined : text)
}

async function sendFile(
  request: IncomingMessage,
  response: ServerResponse,
  name: string,
  { handle, stats }: Extract<OpenResult, { kind: 'file' }>,
): Promise<void> {
  try {
    const own = validatorsOf(stats.size, stats.mtimeMs, Date.now())
    // Set Date here: Node updates its own only once a second, so it may be earlier than Last-Modified.
    response.setHeader('date', new Date(own.dateMs).toUTCString())
    const validators = { etag: own.etag, 'last-modified': new Date(own.lastModifiedMs).toUTCString() }
    const condition = checkConditions(request.headers, own)
    if (condition === 304) return void response.writeHead(304, validators).end()
    if (condition === 412) return refuse(request, response, 412)
    const type = contentTypeOf(name)
    const headers = { ...validators, 'accept-ranges': 'bytes', 'content-type': type }
    const selection = selectRanges(request, own, stats.size)
    if (selection.kind === 'unsatisfiable')
      return refuse(request, response, 416, { 'content-range': `bytes */${stats.size}` })
    if (selection.kind === 'parts' && selection.ranges.length > 1)
      return await sendParts(response, handle, selection.ranges, stats.size, { ...validators, type })
    const range = selection.kind === 'parts' ? selection.ranges[0]! : { first: 0, last: stats.size - 1 }
    const part = selection.kind === 'parts' ? { 'content-range': contentRange(range, stats.size) } : {}
    response.writeHead(selection.kind === 'parts' ? 206 : 200, {
      ...headers,
      ...part,
      'content-length': range.last - range.first + 1,
    })
    await sendBody(response, handle, request.method === 'HEAD' ? [] : [range])
  } finally {
    await handle.close()
  }
}

/** RFC 9110 §14.2: only a GET has ranges. */
function selectRanges(
  request: IncomingMessage,
  own: Validators,
  size: number,
): ReturnType<typeof readRangeHeader> {
  const { range, 'if-range': ifRange } = request.headers
  if (request.method !== 'GET' || Array.isArray(ifRange)) return { kind: 'whole' }
  return readRangeHeader(ifRangeMatches(ifRange, own) ? range : undefined, size)
}

/** Several ranges: multipart/byteranges, RFC 9110 §14.6. */
async function sendParts(
  response: ServerResponse,
  handle: FileHandle,
  ranges: readonly ByteRange[],
  size: number,
  { type, ...validators }: { readonly type: string; readonly etag: string },
): Promise<void> {
  const boundary = `${BOUNDARY}${Math.random().toString(36).slice(2)}`
  const heads = ranges.map(
    range =>
      `\r\n--${boundary}\r\ncontent-type: ${type}\r\ncontent-range: ${contentRange(range, size)}\r\n\r\n`,
  )
  const end = `\r\n--${boundary}--\r\n`
  const bytes = ranges.reduce(
    (sum, { first, last }, i) => sum + heads[i]!.length + last - first + 1,
    end.length,
  )
  response.writeHead(206, {
    ...validators,
    'accept-ranges': 'bytes',
    'content-type': `multipart/byteranges; boundary=${boundary}`,
    'content-length': bytes,
  })
  await sendBody(response, handle, [...ranges.flatMap((range, i) => [heads[i]!, range]), end])
}

/** Sends texts and ranges of the file, and ends the response. @throws if the file has become shorter, or the peer has gone */
function sendBody(
  response: ServerResponse,
  handle: FileHandle,
  parts: readonly (string | ByteRange)[],
): Promise<void> {
  async function* chunks(): AsyncGenerator<Buffer> {
    for (const part of parts)
      if (typeof part === 'string') yield Buffer.from(part)
      else yield* readRange(handle, part)
  }
  return pipeline(Readable.from(chunks(), { objectMode: false, highWaterMark: READ_BYTES }), response)
}

async function* readRange(handle: FileHandle, { first, last }: ByteRange): AsyncGenerator<Buffer> {
  for (let at = first; at <= last;) {
    const chunk = Buffer.allocUnsafeSlow(Math.min(READ_BYTES, last + 1 - at))
    const { bytesRead } = await handle.read(chunk, 0, chunk.length, at)
    if (bytesRead === 0) throw new Error('the file has become shorter')
    at += bytesRead
    yield chunk.subarray(0, bytesRead)
  }
}
