/** The HTTP server of the page. */
import { readFile } from 'node:fs/promises'
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { StackError } from '../../../stack/base/errors.ts'
import { parseJson } from '../../../stack/base/text/json.ts'
import { createServer } from '../../../stack/host/node-http.ts'
import { distFile } from '../../../stack/host/package-path.ts'
import { admit, formatCookie, isTicket, type PageAccess } from './access.ts'
import { withoutTickets } from './capture-tickets.ts'
import type { PageSource } from './page-source.ts'
import { ROUTES, startCapture } from './routes.ts'

const BODY_BYTES_MAX = 16_384

const FILES = new Map<string, readonly [name: string, type: string]>([
  ['/', ['index.html', 'text/html']],
  ['/page.mjs', ['page.mjs', 'text/javascript']],
  ['/page.css', ['page.css', 'text/css']],
  ['/icon.svg', ['icon.svg', 'image/svg+xml']],
])

const HEADERS = new Map([
  [
    'content-security-policy',
    "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  ],
  ['x-content-type-options', 'nosniff'],
  ['referrer-policy', 'same-origin'],
  ['cache-control', 'no-store'],
])

const STATUS: Readonly<Record<string, number>> = {
  ERR_ACCESS: 403,
  ERR_NOT_FOUND: 404,
  ERR_NOT_SUPPORTED: 501,
}

function send(response: ServerResponse, status: number, type: string, body: string | Buffer): void {
  const length = Buffer.byteLength(body)
  response.writeHead(status, { 'content-type': `${type}; charset=utf-8`, 'content-length': length }).end(body)
}

function sendError(response: ServerResponse, error: unknown, isPlainText: boolean): void {
  if (response.headersSent) return void response.destroy()
  const { code, message, hint } =
    error instanceof StackError
      ? error
      : {
          code:
            error instanceof RangeError || error instanceof SyntaxError ? 'ERR_BAD_ARGUMENT' : 'ERR_INTERNAL',
          message: String((error as Error | null)?.message),
          hint: undefined,
        }
  const status = code === 'ERR_INTERNAL' ? 500 : (STATUS[code] ?? 400)
  if (isPlainText) send(response, status, 'text/plain', `${message}\n${hint ?? ''}\n`)
  else send(response, status, 'application/json', JSON.stringify({ error: { code, message, hint } }))
}

async function readBody(request: IncomingMessage): Promise<string> {
  if (!(Number(request.headers['content-length']) <= BODY_BYTES_MAX))
    throw new StackError('ERR_BAD_ARGUMENT', `a request needs a content-length of at most ${BODY_BYTES_MAX}`)
  return Buffer.concat(await request.toArray()).toString()
}

async function pageFile(name: string): Promise<Buffer> {
  return readFile(distFile(join('page', name))).catch(cause => {
    throw new StackError('ERR_NOT_FOUND', 'the web UI is not built', { cause, hint: 'run scripts/setup' })
  })
}

/** Sends a capture until the client goes. */
async function sendCapture(source: PageSource, query: unknown, response: ServerResponse): Promise<void> {
  const disconnected = new AbortController()
  // A response that waits behind another on its connection gets no `close`.
  response.req.once('close', () => disconnected.abort())
  const chunks = withoutTickets(startCapture(source, query, disconnected.signal))
  // The first chunk shows that the joint exists, while an error can still be sent.
  const first = await chunks.next()
  response.writeHead(200, { 'content-type': 'application/x-pcapng' }).write(first.value ?? '')
  await pipeline({ [Symbol.asyncIterator]: () => chunks }, response, { signal: disconnected.signal })
}

async function handleRequest(
  source: () => PageSource,
  access: PageAccess,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const [path = '', query] = request.url!.split(/\?(.*)/)
  const parameters = new URLSearchParams(query)
  const file = request.method === 'GET' ? FILES.get(path) : undefined
  response.setHeaders(HEADERS)
  try {
    // The ticket moves into a cookie, so that it does not stand in the address bar of a presentation.
    if (path === '/' && typeof access === 'object' && isTicket(parameters.get('ticket') ?? '', access.ticket))
      return void response.writeHead(303, { 'set-cookie': formatCookie(access.ticket), location: './' }).end()
    admit(access, request.headers, file !== undefined)
    if (file !== undefined) return send(response, 200, file[1], await pageFile(file[0]))
    const name = `${request.method} ${path}`
    const readQuery = async (): Promise<unknown> =>
      parseJson(request.method === 'GET' ? (parameters.get('q') ?? '{}') : await readBody(request))
    if (name === 'GET /api/capture') return await sendCapture(source(), await readQuery(), response)
    if (name === 'GET /api/series')
      return await pipeline(
        source().timeline.seriesCsv(),
        response.writeHead(200, { 'content-type': 'text/csv; charset=utf-8' }),
      )
    const route = ROUTES[name]
    if (route === undefined) throw new StackError('ERR_NOT_FOUND', `the web UI has no ${name.slice(0, 80)}`)
    send(
      response,
      200,
      'application/json',
      JSON.stringify((await route(source(), await readQuery())) ?? null),
    )
  } catch (error) {
    sendError(response, error, !path.startsWith('/api/'))
  }
}

/** @param source - called for each question that is admitted */
export function createPageServer(source: () => PageSource, access: PageAccess): Server {
  return createServer((request, response) => void handleRequest(source, access, request, response))
}
