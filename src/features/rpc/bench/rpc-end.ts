/** One end of `bench rpc`. Started by `rpc-arms.ts` with its options as the only argument. */
import { kernelHost } from '../../../stack/kernel/host.ts'
import { openStack, type StackOptions } from '../../../tools/bench/end/stack.ts'
import {
  type Calls,
  type LoadSeconds,
  measureLatency,
  measureLocalCall,
  measureThroughput,
} from '../../../tools/bench/harness/loads.ts'
import { serveRequests } from '../../../tools/bench/harness/serve-requests.ts'
import { callGrpc, serveGrpc } from '../../../tools/bench/http/grpc.ts'
import { callFrames, serveFrames } from './rpc-frames.ts'
import { callRpc, PORT_RPC, serveRpc } from './rpc-program.ts'

/** `turns`: one call at a time. `flight`: concurrent null calls on one connection. `blobs`: 1 MiB replies. */
export type RpcLoad = 'turns' | 'flight' | 'blobs'

export interface RpcEndOptions {
  /** `frames` is an echo over node:net; `local` is an in-process function call. */
  readonly kind: 'rpc' | 'grpc' | 'frames' | 'local'
  /** Options of the process's own stack; absent for the kernel's sockets. */
  readonly stack?: StackOptions
  /** The server's address. */
  readonly address: string
  readonly isServer: boolean
}

export type RpcBenchRequest =
  /** Bytes that were copied in user space, by place. */
  { readonly ask: 'copies' } | ({ readonly ask: RpcLoad; readonly inFlight: number } & LoadSeconds)

const { kind, stack, address, isServer } = JSON.parse(process.argv[2]!) as RpcEndOptions
const own = stack === undefined ? null : { runtime: (await openStack(stack)).runtime }
const host = kind === 'rpc' ? (own ?? kernelHost()) : null

function open(isBlob: boolean): Promise<Calls> {
  if (host !== null) return callRpc(host, address, isBlob)
  return kind === 'grpc'
    ? callGrpc(address, PORT_RPC, isBlob ? 'blob' : 'null')
    : callFrames(address, PORT_RPC)
}

if (isServer && host !== null) await serveRpc(host)
if (isServer && kind === 'grpc') await serveGrpc(address, PORT_RPC)
if (isServer && kind === 'frames') await serveFrames(address, PORT_RPC)

/** Serves all rounds, so that none of them times a new connection. */
let client: Calls | undefined

serveRequests(async (question: RpcBenchRequest): Promise<unknown> => {
  if (question.ask === 'copies') {
    const copies = host?.runtime.arena.copies
    return { stack: copies?.stack.bytes ?? 0, edge: copies?.edge.bytes ?? 0 }
  }
  if (kind === 'local') return measureLocalCall(question)
  client ??= await open(question.ask === 'blobs')
  const { call } = client
  return question.ask === 'turns'
    ? measureLatency(call, question)
    : measureThroughput(call, question.inFlight, question)
})
