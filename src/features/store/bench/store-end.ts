/**
 * The measuring process of `bench store`. It opens a store in a folder and either uses it or serves it on a Putnext
 * stack. Started by `store-process.ts` with its options as the only argument.
 */

import { basename } from 'node:path'
import { RpcClient } from '../../../distributed/rpc/client/client.ts'
import { MachineMember } from '../../../distributed/state-machine/member/member.ts'
import type { StoreClient } from '../../../distributed/store/client/client.ts'
import type { MemberAddress } from '../../../distributed/store/client/leader-link.ts'
import { STORE_PORT } from '../../../distributed/store/protocol/port.ts'
import { openStore } from '../../../distributed/store/server/open.ts'
import { StoreServer } from '../../../distributed/store/server/server.ts'
import { collectLessOften, tuneCompiler } from '../../../node/loop/tune-v8.ts'
import { kernelHost } from '../../../stack/kernel/host.ts'
import { HostMachine } from '../../../stack/machine/host.ts'
import { CallerGate } from '../../../stack/socket/caller-gate.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { openStack, type StackOptions } from '../../../tools/bench/end/stack.ts'
import { HeapWatch } from '../../../tools/bench/harness/heap.ts'
import {
  type LoadSeconds,
  measureLatency,
  measureThroughput,
  type OneCall,
} from '../../../tools/bench/harness/loads.ts'
import { serveRequests } from '../../../tools/bench/harness/serve-requests.ts'
import { ETCD_DEFAULTS } from '../service/etcd/declaration.ts'
import { ETCD_PORT } from '../service/etcd/settings.ts'
import { startEtcd } from '../service/etcd/start.ts'
import {
  bootstrapMembers,
  etcdPutsAnywhere,
  fillMembers,
  grpcFill,
  grpcGet,
  grpcLeader,
  grpcPuts,
  grpcSettled,
  hasCaughtUp,
  keyValues,
  localEndpoints,
  longestPause,
  machinePuts,
  makeFirstLeader,
  memberLeader,
  memberPuts,
} from './members/members-load.ts'
import { slowDisk } from './slow-disk.ts'
import { commitCall, floorCall, renewal, type StoreAddresses } from './store-calls.ts'
import { holdLeases } from './store-leases.ts'
import { fill, getter, type LocalStore, openLocal, putter } from './store-local.ts'

export interface StoreEndOptions {
  /** Folder that holds the store. */
  readonly folder: string
  /** Stack on which to serve the store. If unset, only this process uses the store. */
  readonly stack?: StackOptions
  /** The store is replicated with other members. */
  readonly isMember?: boolean
  /** The process runs a state machine with these members, in place of a store. */
  readonly machineMembers?: readonly string[]
  readonly electionMs?: number
  /** Extra delay per disk sync, in ms. */
  readonly syncMs?: number
  /** The process is only a client and has no store. */
  readonly hasNoStore?: boolean
}

export type StoreBenchRequest =
  /** Runs transactions from clients in this process, or reads over a given number of keys. */
  | ({ readonly ask: 'commits'; readonly clients: number } & LoadSeconds)
  | ({ readonly ask: 'puts' | 'gets'; readonly keys: number } & LoadSeconds)
  /** Renews a lease on the store at `address`. */
  | ({ readonly ask: 'renewals'; readonly address: string; readonly inFlight: number } & LoadSeconds)
  /** `together` runs transactions across the remote store and this one. `floor` runs only their unavoidable waits. */
  | ({ readonly ask: 'together' | 'floor' } & StoreAddresses & LoadSeconds)
  | { readonly ask: 'hold'; readonly leases: number }
  | { readonly ask: 'fill'; readonly keys: number; readonly later: number }
  | { readonly ask: 'open' }
  /** Runs client commits on the three members of a store or a state machine. `grpc` uses the store's etcd API. */
  | ({
      readonly ask: 'members' | 'machine' | 'grpc'
      readonly addresses: readonly string[]
      readonly clients: number
    } & LoadSeconds)
  /** Makes the first of our members the leader. */
  | { readonly ask: 'lead'; readonly addresses: readonly string[] }
  /**
   * `settled` waits until all members are in sync, `leader` finds the leader, `pause` measures the longest time without
   * a reply, until shortly after the process `pid` has ended.
   */
  | ({ readonly ask: 'settled' | 'leader' } & MemberEndpoints)
  | ({ readonly ask: 'pause'; readonly pid: number } & MemberEndpoints)
  | ({ readonly ask: 'fill-members'; readonly keys: number; readonly valueBytes: number } & MemberEndpoints)
  | ({ readonly ask: 'has-all'; readonly member: number } & MemberEndpoints)
  /** These requests fill and read a store through the etcd API. */
  | ({ readonly ask: 'grpc-fill'; readonly keys: number } & MemberEndpoints)
  | ({ readonly ask: 'grpc-get'; readonly key: number } & MemberEndpoints)
  | ({ readonly ask: 'etcd'; readonly ports: readonly number[]; readonly clients: number } & LoadSeconds)

/** Location of three members: addresses for our store, ports for etcd. */
export type MemberEndpoints =
  { readonly addresses: readonly string[] } | { readonly ports: readonly number[] }

/** How long a store takes to open, and the memory that it keeps. */
export interface OpenCost {
  readonly ms: number
  readonly bytes: number
}

const { folder, stack, isMember, machineMembers, electionMs, syncMs, hasNoStore } = JSON.parse(
  process.argv[2]!,
) as StoreEndOptions
const host = stack === undefined ? null : await serve(stack)
let opened: LocalStore | null = null
/** A client of the store, as programs use it. */
let program: StoreClient | null = null
let puts: OneCall | null = null

async function serve(on: StackOptions): Promise<SocketHost> {
  const { runtime } = await openStack(on)
  if (hasNoStore === true) return { runtime }
  // As every node does that serves a store.
  tuneCompiler()
  collectLessOften()
  const { disk: fast } = new HostMachine().beginLife()
  const disk = syncMs === undefined ? fast : slowDisk(fast, syncMs)
  const name = isMember === true ? basename(folder) : 'bench'
  if (machineMembers !== undefined) {
    const options = {
      disk,
      directory: folder,
      name,
      address: on.address!,
      members: machineMembers,
      electionMs,
      from: 'anyone' as const,
    }
    await MachineMember.start({ runtime }, keyValues, options)
    return { runtime }
  }
  const replicated = isMember === true ? { address: on.address!, electionMs } : undefined
  const store = await StoreServer.start(
    { runtime },
    { disk, directory: folder, name, replicated, from: 'anyone' },
  )
  if (isMember === true)
    await startEtcd({ runtime }, store, {
      name,
      address: on.address!,
      config: ETCD_DEFAULTS,
      gate: new CallerGate({ runtime }, { noun: 'etcd', place: '', from: 'anyone' }),
    })
  return { runtime }
}

async function local(): Promise<LocalStore> {
  opened ??= await openLocal(folder)
  return opened
}

const connect = (address: string): Promise<RpcClient> =>
  RpcClient.connect(host!, { address, port: STORE_PORT, transport: 'tcp' })

/** Serves all rounds, like the connection of the null calls that renewals are compared with. */
let renewer: RpcClient | undefined

async function withConnection<T>(address: string, action: (rpc: RpcClient) => Promise<T>): Promise<T> {
  const rpc = await connect(address)
  try {
    return await action(rpc)
  } finally {
    rpc.close()
  }
}

async function open(): Promise<OpenCost> {
  const watch = new HeapWatch()
  const memory = async (): Promise<number> =>
    (await watch.collected()).usedBytes + process.memoryUsage().arrayBuffers
  const before = await memory()
  const start = performance.now()
  await local()
  const ms = performance.now() - start
  const bytes = (await memory()) - before
  watch.close()
  return { ms, bytes }
}

const addressesOf = (members: MemberEndpoints): readonly string[] =>
  'addresses' in members ? members.addresses : []

/** Returns the socket host to call from, and the members' etcd API addresses. */
async function grpcEndpoints(
  members: MemberEndpoints,
): Promise<[host: SocketHost, members: MemberAddress[]]> {
  if ('ports' in members) return [kernelHost(), localEndpoints(members.ports)]
  await bootstrapMembers(host!, members.addresses)
  return [host!, members.addresses.map(address => ({ address, port: ETCD_PORT }))]
}

async function handleRequest(request: StoreBenchRequest): Promise<unknown> {
  switch (request.ask) {
    case 'commits':
      program ??= await openStore(folder)
      return measureThroughput(putter(program), request.clients, request)
    case 'puts':
      return measureLatency(putter((await local()).client, request.keys), request)
    case 'gets':
      return measureLatency(getter((await local()).client, request.keys), request)
    case 'renewals':
      renewer ??= await connect(request.address)
      return measureThroughput(await renewal(renewer), request.inFlight, request)
    case 'together':
      return withConnection(request.own, here =>
        withConnection(request.address, async rpc =>
          measureLatency(await commitCall(rpc, here, request), request),
        ),
      )
    case 'floor':
      return withConnection(request.address, async rpc =>
        measureLatency(await floorCall(rpc, folder), request),
      )
    case 'hold':
      return holdLeases(await local(), request.leases)
    case 'fill':
      return fill(folder, request.keys, request.later)
    case 'open':
      return open()
    case 'members':
      puts ??= await memberPuts(host!, request.addresses)
      return measureThroughput(puts, request.clients, request)
    case 'machine':
      puts ??= await machinePuts(host!, request.addresses)
      return measureThroughput(puts, request.clients, request)
    case 'lead':
      return makeFirstLeader(host!, request.addresses)
    case 'settled':
      return grpcSettled(...(await grpcEndpoints(request)))
    case 'leader':
      if ('addresses' in request) {
        puts ??= await memberPuts(host!, request.addresses)
        return memberLeader(host!, request.addresses)
      }
      return request.ports.indexOf((await grpcLeader(kernelHost(), localEndpoints(request.ports))).port)
    case 'pause':
      if ('addresses' in request) puts ??= await memberPuts(host!, request.addresses)
      else puts ??= etcdPutsAnywhere(request.ports)
      return longestPause(puts, request.pid)
    case 'etcd':
    case 'grpc': {
      const { clients } = request
      return measureThroughput(await grpcPuts(...(await grpcEndpoints(request)), clients), clients, request)
    }
    case 'fill-members':
      return fillMembers(host!, addressesOf(request), request)
    case 'has-all':
      return hasCaughtUp(host!, addressesOf(request), request.member)
    case 'grpc-fill':
      return grpcFill(...(await grpcEndpoints(request)), request.keys)
    case 'grpc-get':
      return grpcGet(...(await grpcEndpoints(request)), request.key)
  }
}

serveRequests(handleRequest)
