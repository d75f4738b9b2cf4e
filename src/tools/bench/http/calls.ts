/** Servers and clients for each kind of request that `bench http` compares. */

import http from 'node:http'
import http2 from 'node:http2'
import { createRequire } from 'node:module'
import type { Server as NetServer } from 'node:net'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { createServer, serve } from '../../../stack/socket/net/net.ts'
import { wrongLength } from '../harness/harness.ts'
import type { Calls } from '../harness/loads.ts'
import { callGrpc, importGrpc, makeGrpcServer, serveGrpc } from './grpc.ts'

export type CallKind = 'grpc' | 'http1' | 'http2' | 'express'

/** The part of an Express application that the benchmark uses. The package is installed only in a git clone. */
interface ExpressApp extends http.RequestListener {
  get(path: string, handler: (request: unknown, response: { send(body: string): void }) => void): void
}

/** Port of the servers. */
export const PORT_CALLS = 8_080
const BODY = 'hello\n'

/** @param host - null for Node's own sockets @param address - listen address when using Node's sockets */
export async function serveCalls(kind: CallKind, host: SocketHost | null, address: string): Promise<void> {
  if (kind === 'grpc') {
    if (host === null) return serveGrpc(address, PORT_CALLS)
    const { ServerCredentials } = await importGrpc()
    const injector = (await makeGrpcServer()).createConnectionInjector(ServerCredentials.createInsecure())
    serve(injector, createServer(host).listen(PORT_CALLS))
    return
  }
  const server = await makeHttpServer(kind)
  if (host !== null) serve(server, createServer(host))
  const at = host === null ? address : undefined
  await new Promise<void>(resolve => server.listen(PORT_CALLS, at, resolve))
}

async function makeHttpServer(kind: 'http1' | 'http2' | 'express'): Promise<NetServer> {
  if (kind === 'http2') return http2.createServer((_request, response) => response.end(BODY))
  if (kind === 'http1') return http.createServer((_request, response) => response.end(BODY))
  const app = (createRequire(import.meta.url)('express') as () => ExpressApp)()
  app.get('/', (_request, response) => response.send(BODY))
  return http.createServer(app)
}

/** HTTP/1.1 has no client here, since wrk calls it. @throws if no server is listening */
export function openCalls(kind: CallKind, address: string): Promise<Calls> {
  return kind === 'grpc' ? callGrpc(address, PORT_CALLS, 'null') : callHttp2(address)
}

async function callHttp2(address: string): Promise<Calls> {
  const session = http2.connect(`http://${address}:${PORT_CALLS}`)
  await new Promise((resolve, reject) => session.once('connect', resolve).once('error', reject))
  const call = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const stream = session.request({ ':path': '/' })
      let bytes = 0
      stream.on('error', reject).on('data', (chunk: Buffer) => {
        bytes += chunk.length
      })
      stream.on('end', () => (bytes === BODY.length ? resolve() : reject(wrongLength(bytes, BODY.length))))
    })
  return { call, end: () => session.destroy() }
}
