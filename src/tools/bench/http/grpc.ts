/**
 * The benchmark's calls over `@grpc/grpc-js`, which is installed only in a git clone of Putnext.
 * Uses raw bytes, not Protocol Buffers.
 */

import type { Server } from '@grpc/grpc-js'
import { StackError } from '../../../stack/base/errors.ts'
import { wrongLength } from '../harness/harness.ts'
import type { Calls } from '../harness/loads.ts'

/** Size of a large result. */
export const BLOB_BYTES = 1024 * 1024

const identity = (bytes: Buffer): Buffer => bytes
const method = (name: string) => ({
  path: `/bench.Bench/${name}`,
  requestStream: false,
  responseStream: false,
  requestSerialize: identity,
  requestDeserialize: identity,
  responseSerialize: identity,
  responseDeserialize: identity,
})
const METHODS = { Nothing: method('Nothing'), Blob: method('Blob') }
const EMPTY = Buffer.alloc(0)

/** Imports the package by a name that a user's bundler cannot follow: the bundle would fail where it is missing. */
export const importGrpc = (name = '@grpc/grpc-js'): Promise<typeof import('@grpc/grpc-js')> => import(name)

/** @returns true if the package is installed */
export async function hasGrpc(): Promise<boolean> {
  return importGrpc().then(
    () => true,
    () => false,
  )
}

/** Creates a server for null calls and blobs. The server is not listening yet. */
export async function makeGrpcServer(): Promise<Server> {
  const { Server } = await importGrpc()
  const blob = Buffer.alloc(BLOB_BYTES, 'x')
  const server = new Server()
  type Answer = (error: null, value: Buffer) => void
  server.addService(METHODS, {
    Nothing: (_call: unknown, callback: Answer) => callback(null, EMPTY),
    Blob: (_call: unknown, callback: Answer) => callback(null, blob),
  })
  return server
}

/** Serves gRPC on kernel sockets. */
export async function serveGrpc(address: string, port: number): Promise<void> {
  const { ServerCredentials } = await importGrpc()
  const server = await makeGrpcServer()
  await new Promise<void>((resolve, reject) => {
    server.bindAsync(`${address}:${port}`, ServerCredentials.createInsecure(), error =>
      error === null ? resolve() : reject(error),
    )
  })
}

/** @param kind - null calls or blobs */
export async function callGrpc(address: string, port: number, kind: 'null' | 'blob'): Promise<Calls> {
  const { credentials, makeGenericClientConstructor } = await importGrpc()
  const Client = makeGenericClientConstructor(METHODS, 'Bench')
  const client = new Client(`${address}:${port}`, credentials.createInsecure())
  const name = kind === 'null' ? 'Nothing' : 'Blob'
  type Unary = (argument: Buffer, done: (error: Error | null, value?: Buffer) => void) => void
  const unary = (client[name] as unknown as Unary).bind(client)
  const call = (): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      unary(EMPTY, (error, value) => {
        if (error !== null) reject(new StackError('ERR_HOST', `grpc: ${error.message}`, { cause: error }))
        else if (kind === 'null') resolve(undefined)
        else if (value!.length === BLOB_BYTES) resolve(BLOB_BYTES)
        else reject(wrongLength(value!.length, BLOB_BYTES))
      })
    })
  return { call, end: () => client.close() }
}
