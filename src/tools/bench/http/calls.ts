/** Servers and clients for each kind of call or request that the benchmarks compare. */
import http from 'node:http'
import http2 from 'node:http2'
import { createRequire } from 'node:module'
import type { Server as NetServer } from 'node:net'
import { RpcClient } from '../../../distributed/rpc/client.ts'
import { RpcServer } from '../../../distributed/rpc/server.ts'
import { kernelHost } from '../../../stack/kernel/host.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { createServer, serve } from '../../../stack/socket/net.ts'
import { callFrames, serveFrames } from '../../distributed/bench/rpc/rpc-frames.ts'
import {
  BLOB_BYTES,
  BLOB_CALL,
  benchService,
  NULL_CALL,
  PORT_RPC,
} from '../../distributed/bench/rpc/rpc-program.ts'
import type { OneCall } from '../harness/loads.ts'
import { callGrpc, makeGrpcServer, serveGrpc } from './grpc.ts'

/** `frames` is an echo over node:net; `local` is an in-process function call. */
export type CallKind = 'rpc' | 'grpc' | 'frames' | 'local' | 'http1' | 'http2' | 'express'

export interface Calls {
  readonly call: OneCall
  end(): void
}

/** The part of an Express application that the benchmark uses. The package is installed only in a git clone. */
interface ExpressApp extends http.RequestListener {
  get(path: string, handler: (request: unknown, response: { send(body: string): void }) => void): void
}

/** Port of all servers except those of ONC RPC. */
export const PORT_CALLS = 8_080
const BODY = 'hello\n'

/** Uses the kernel's socket host if `host` is null and the kind is `rpc`: Putnext's RPC always needs a socket host. */
export const socketHostOf = (kind: CallKind | undefined, host: SocketHost | null): SocketHost | null =>
  host === null && kind === 'rpc' ? kernelHost() : host

/** @param host - null for Node's own sockets @param address - listen address when using Node's sockets */
export async function serveCalls(kind: CallKind, host: SocketHost | null, address: string): Promise<void> {
  switch (kind) {
    case 'local':
      return
    case 'frames':
      return serveFrames(address, PORT_CALLS)
    case 'rpc': {
      const server = new RpcServer(host!)
      server.add(benchService())
      await server.listen({ port: PORT_RPC, transports: ['tcp'] })
      return
    }
    case 'grpc': {
      if (host === null) return serveGrpc(address, PORT_CALLS)
      const { ServerCredentials } = await import('@grpc/grpc-js')
      const injector = (await makeGrpcServer()).createConnectionInjector(ServerCredentials.createInsecure())
      serve(injector, createServer(host).listen(PORT_CALLS))
      return
    }
    default: {
      const server = await makeHttpServer(kind)
      if (host !== null) serve(server, createServer(host))
      const at = host === null ? address : undefined
      await new Promise<void>(resolve => server.listen(PORT_CALLS, at, resolve))
    }
  }
}

async function makeHttpServer(kind: 'http1' | 'http2' | 'express'): Promise<NetServer> {
  if (kind === 'http2') return http2.createServer((_request, response) => response.end(BODY))
  if (kind === 'http1') return http.createServer((_request, response) => response.end(BODY))
  const app = (createRequire(import.meta.url)('express') as () => ExpressApp)()
  app.get('/', (_request, response) => response.send(BODY))
  return http.createServer(app)
}

/** @param isBlob - make calls with 1 MiB results instead of null calls @throws if no server is listening */
export async function openCalls(
  kind: CallKind,
  host: SocketHost | null,
  address: string,
  isBlob: boolean,
): Promise<Calls> {
  switch (kind) {
    case 'grpc':
      return callGrpc(address, PORT_CALLS, isBlob ? 'blob' : 'null')
    case 'frames':
      return callFrames(address, PORT_CALLS)
    case 'rpc':
      return callRpc(host!, address, isBlob)
    case 'http2':
      return callHttp2(address)
    default:
      return { call: async () => {}, end: () => {} }
  }
}

async function callRpc(host: SocketHost, address: string, isBlob: boolean): Promise<Calls> {
  const client = await RpcClient.connect(host, { transport: 'tcp', address, port: PORT_RPC })
  const blob: OneCall = async () => {
    const view = await client.call(BLOB_CALL, BLOB_BYTES)
    const { length } = view
    view.free()
    return length
  }
  return { call: isBlob ? blob : () => client.call(NULL_CALL, undefined), end: () => client.close() }
}

async function callHttp2(address: string): Promise<Calls> {
  const session = http2.connect(`http://${address}:${PORT_CALLS}`)
  await new Promise((resolve, reject) => session.once('connect', resolve).once('error', reject))
  const call = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const stream = session.request({ ':path': '/' })
      stream.on('error', reject).on('end', resolve).resume()
    })
  return { call, end: () => session.destroy() }
}
