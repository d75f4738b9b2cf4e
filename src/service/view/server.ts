/** The HTTP server of the page, on a node's own stack. */
import { readFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { PACKAGE_ROOT } from '../../host/package-path.ts'
import type { StreamNetwork } from '../../socket/stream-listener.ts'
import { ROUTES } from './questions.ts'
import type { Shown } from './shown.ts'

const FILES: Readonly<Record<string, readonly [name: string, type: string]>> = {
  '/': ['index.html', 'text/html'],
  '/page.js': ['page.js', 'text/javascript'],
  '/page.css': ['page.css', 'text/css'],
}

async function answer(shown: Shown, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { pathname, searchParams } = new URL(request.url!, 'http://page')
  const send = (status: number, type: string, body: string | Buffer): void =>
    void response.writeHead(status, { 'content-type': `${type}; charset=utf-8` }).end(body)
  const file = FILES[pathname]
  if (file !== undefined) return send(200, file[1], readFileSync(join(PACKAGE_ROOT, 'dist/page', file[0])))
  const route = ROUTES[`${request.method} ${pathname}`]
  if (route === undefined) return send(404, 'text/plain', 'not found')
  try {
    const question = JSON.parse(
      request.method === 'GET' ? (searchParams.get('q') ?? '{}') : await text(request),
    )
    send(200, 'application/json', JSON.stringify((await route(shown, question)) ?? null))
  } catch (error) {
    const { message, hint } = error as Error & { hint?: string }
    send(400, 'application/json', JSON.stringify({ error: { message, hint } }))
  }
}

export async function servePage(
  network: StreamNetwork,
  shown: Shown,
  port: number,
): Promise<{ close(): void }> {
  const server = createServer((request, response) => void answer(shown, request, response))
  const listener = await network.listenStreams({ port })
  listener.onConnection = socket => {
    socket.setNoDelay(true)
    server.emit('connection', socket as unknown as Socket)
  }
  return { close: () => listener.close() }
}
