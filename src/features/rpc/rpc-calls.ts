/**
 * Remote calls with raw bytes as arguments and results. The `putnext rpc …` commands run them on a node's stack, or
 * directly on the kernel's.
 */

import { setTimeout as delay } from 'node:timers/promises'
import { type OpaqueAuth, sysAuth } from '../../distributed/rpc/auth.ts'
import { checkedClient } from '../../distributed/rpc/client/checked-client.ts'
import { RpcClient } from '../../distributed/rpc/client/client.ts'
import type { RpcLookup } from '../../distributed/rpc/client/options.ts'
import { connectPrivileged } from '../../distributed/rpc/client/privileged-port.ts'
import { isAddress } from '../../distributed/rpc/client/source.ts'
import { RpcError } from '../../distributed/rpc/outcome.ts'
import { rpcbindLookup } from '../../distributed/rpc/rpcbind/client.ts'
import { RPCBIND_PROGRAM } from '../../distributed/rpc/rpcbind/well-known.ts'
import type { RpcProcedure } from '../../distributed/rpc/stub-types.ts'
import { expectStore, type FoundStore } from '../../distributed/store/client/identity.ts'
import { RAFT_RULE } from '../../distributed/store/protocol/port.ts'
import type { RpcCallLine } from '../../node/control/rpc-messages.ts'
import { StackError } from '../../stack/base/errors.ts'
import { forOtherSystems, rpcTransportOf, type SocketHost } from '../../stack/socket/host.ts'

export interface RpcCallsRequest {
  readonly address: string
  /** See `RpcConnectOptions.serverName`. */
  readonly serverName?: string | undefined
  /** For a store's port, over TCP: id of the only store to call, in decimal; with `0`, the answers name the store. */
  readonly store?: string | undefined
  /** Server port. If omitted, it is looked up with rpcbind. */
  readonly port?: number | undefined
  readonly transport: 'tcp' | 'udp'
  readonly program: number
  readonly version: number
  readonly procedure: number
  /** XDR-encoded arguments, in base64. */
  readonly args: string
  /** Number of calls, made one after the other. */
  readonly count: number
  readonly intervalMs: number
  /** Timeout for each call and for the port lookup, in ms. */
  readonly timeoutMs: number
  /** User id for AUTH_SYS; without it the call is anonymous (AUTH_NONE). */
  readonly uid?: number | undefined
}

/** The rules that name the servers of Putnext's own programs, by program number. See `RpcConnectOptions.serverRule`. */
const SERVER_RULES = new Map([
  [0x20706e01, RAFT_RULE], // store
  [0x20706e02, RAFT_RULE],
  [0x20706e03, 'election'],
  [0x20706e04, RAFT_RULE], // witness
  [0x20706e05, 'jobs'],
  [0x20706e08, 'mapreduce'],
  [0x20706e11, 'centre-nodes'],
  [0x20706e12, RAFT_RULE], // state machine
])

/** RFC 5531 §8.3: lower numbers are assigned to standard programs, such as NFS. */
const FIRST_UNASSIGNED_PROGRAM = 0x2000_0000

/** NFS, MOUNT, NLM and NFS_ACL, which are called from a privileged port if this process may have one. */
const FILE_PROGRAMS = [100_003, 100_005, 100_021, 100_227]

/**
 * Makes the calls and reports the outcome of each.
 * @throws StackError if the server cannot be found or reached; a failed call is reported, not thrown
 */
export async function rpcCalls(
  given: SocketHost,
  request: RpcCallsRequest,
  signal: AbortSignal,
  report: (line: RpcCallLine) => void,
): Promise<void> {
  const { address, port, transport, program, version, timeoutMs } = request
  const host = program < FIRST_UNASSIGNED_PROGRAM ? forOtherSystems(given) : given
  const carrier = transport === 'udp' ? 'tcp' : (rpcTransportOf(host) ?? 'tcp')
  const credentials = credentialsOf(request)
  let isRegistered = false
  const lookup: RpcLookup = async (...wanted) => {
    const registered = await rpcbindLookup(host, { address, timeoutMs })(...wanted)
    isRegistered = true
    return registered
  }
  const endpoint = port === undefined ? { lookup } : { port }
  const serverRule = SERVER_RULES.get(program)
  const options = {
    address,
    serverName: request.serverName,
    transport,
    program,
    version,
    timeoutMs,
    persistent: false,
    lazy: true,
    ...endpoint,
    ...(serverRule === undefined ? {} : { serverRule }),
    ...(credentials === null ? {} : { credentials }),
  }
  let found: { readonly store?: FoundStore } = {}
  const onFound = (store: FoundStore): void => {
    found = { store }
  }
  const isForFiles = FILE_PROGRAMS.includes(program) && request.procedure !== 0
  const privileged =
    isForFiles && transport === 'tcp' && isAddress(host, address)
      ? await connectPrivileged(host, options, signal).catch(error =>
          Promise.reject(withEndpoint(error, request, isRegistered)),
        )
      : null
  const client =
    privileged ??
    (request.store === undefined || port === undefined
      ? await RpcClient.connect(host, options)
      : checkedClient(host, { ...options, port }, expectStore(BigInt(request.store), onFound)))
  // On abort, stop waiting for a server that may never be reached.
  const abort = () => client.close()
  signal.addEventListener('abort', abort)
  try {
    await client.ready().catch(error => {
      // A store that failed the check is reported with the call, which the closed client refuses.
      if (signal.aborted || found.store !== undefined) return
      throw carrier === 'tcp' ? withEndpoint(error, request, isRegistered) : error
    })
    const args = Buffer.from(request.args, 'base64')
    const procedure = rawProcedure(request)
    for (let sequence = 1; sequence <= request.count && !signal.aborted; sequence++) {
      const startedAt = performance.now()
      const line = await callOnce(client, procedure, args, sequence, signal)
      if (signal.aborted) return
      report({ ...line, ...found, ...(carrier === 'tcp' ? {} : { carrier }) })
      const rest = request.intervalMs - (performance.now() - startedAt)
      if (sequence < request.count && rest > 0) await delay(rest, undefined, { signal }).catch(() => {})
    }
  } finally {
    signal.removeEventListener('abort', abort)
    client.close()
  }
}

/**
 * Adds the server that refused to a "connection refused" error.
 * @param isRegistered - whether rpcbind has given the program's port
 */
function withEndpoint(
  error: unknown,
  { address, port, transport, program }: RpcCallsRequest,
  isRegistered: boolean,
): unknown {
  if (!(error instanceof StackError) || error.code !== 'ERR_CONN_REFUSED') return error
  const rewrap = (message: string, hint: string) =>
    new StackError(error.code, message, { cause: error, hint })
  if (port !== undefined) {
    const hint =
      program === RPCBIND_PROGRAM
        ? 'without an rpcbind a server is reached by its own port: --port'
        : `"putnext rpc info ${address}" shows what an rpcbind there knows`
    return rewrap(`nothing listens at ${address} on ${transport} port ${port}`, hint)
  }
  if (!isRegistered) return rewrap(`no rpcbind listens at ${address}`, "give the server's port: --port")
  return rewrap(
    `nothing listens at ${address} where its rpcbind says that program ${program} is`,
    'the server is gone, and did not unregister from its rpcbind: start it',
  )
}

async function callOnce(
  client: RpcClient,
  procedure: RpcProcedure<Uint8Array, Uint8Array>,
  args: Uint8Array,
  sequence: number,
  signal: AbortSignal,
): Promise<RpcCallLine> {
  const startedAt = performance.now()
  try {
    const result = await client.call(procedure, args, { signal })
    return {
      kind: 'answer',
      sequence,
      from: client.peer,
      milliseconds: millisecondsSince(startedAt),
      result: Buffer.from(result).toString('base64'),
    }
  } catch (error) {
    if (!(error instanceof RpcError)) throw error
    const { code, message, hint, outcome, status, versions } = error
    const milliseconds = millisecondsSince(startedAt)
    const reason = { text: error.why(), denial: error.isUnreachable ? undefined : error.detail }
    return { kind: 'failed', sequence, milliseconds, code, message, hint, outcome, status, versions, reason }
  }
}

function millisecondsSince(startedAt: number): number {
  return Math.round((performance.now() - startedAt) * 1_000) / 1_000
}

function credentialsOf({ uid }: RpcCallsRequest): OpaqueAuth | null {
  if (uid === undefined) return null
  return sysAuth({ stamp: 0, machineName: 'putnext', uid, gid: uid, gids: [] })
}

/** @throws StackError `ERR_BAD_ARGUMENT` if the arguments are not valid XDR */
function rawProcedure(request: RpcCallsRequest): RpcProcedure<Uint8Array, Uint8Array> {
  const { program, version, procedure, args } = request
  if (Buffer.from(args, 'base64').length % 4 !== 0)
    throw new StackError('ERR_BAD_ARGUMENT', 'the arguments are not XDR, which comes in words of four bytes')
  return {
    name: `procedure ${procedure} of program ${program} version ${version}`,
    program,
    version,
    procedure,
    // Assume that only the NULL procedure is idempotent. Other calls are resent only by a transport that relies on
    // retransmission.
    isIdempotent: procedure === 0,
    argument: {
      encode: (xdr, bytes) => xdr.putOpaqueFixed('args', bytes, bytes.length),
      decode: xdr => xdr.opaqueFixed('args', xdr.left),
    },
    result: {
      encode: (xdr, bytes) => xdr.putOpaqueFixed('result', bytes, bytes.length),
      decode: xdr => xdr.opaqueFixed('result', xdr.left),
    },
  }
}

/** Makes the calls of a request. */
export type CallMaker = (request: RpcCallsRequest, report: (line: RpcCallLine) => void) => Promise<void>
