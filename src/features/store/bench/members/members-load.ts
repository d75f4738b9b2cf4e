/** Clients of a three-member store. Each puts keys one at a time. */

import { existsSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { GrpcClient } from '../../../../distributed/grpc/client.ts'
import { connectStateMachine } from '../../../../distributed/state-machine/client/connect.ts'
import { defineStateMachine } from '../../../../distributed/state-machine/definition.ts'
import { foundGroup, Group } from '../../../../distributed/store/client/group.ts'
import type { MemberAddress } from '../../../../distributed/store/client/leader-link.ts'
import { connectStore } from '../../../../distributed/store/client/remote.ts'
import { STORE_PORT } from '../../../../distributed/store/protocol/port.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { unlessAborted } from '../../../../stack/base/delay.ts'
import { kernelHost } from '../../../../stack/kernel/host.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import type { OneCall } from '../../../../tools/bench/harness/loads.ts'
import { maintenanceMethods } from '../../service/etcd/messages/cluster.ts'
import { kvMethods, type RequestOp } from '../../service/etcd/messages/kv.ts'
import { keyOf, putter, spread } from '../store-local.ts'

const VALUE_BYTES = 256
export const VALUE = new Uint8Array(VALUE_BYTES).fill(0x78)
export const KEYS = 10_000
/** Number of clients that share a connection. */
const CLIENTS_PER_CONNECTION = 100
const RETRY_MS = 20
const TRIES_MAX = 20_000
/** When filling a store: changes per transaction, and concurrent transactions. */
const FILL_BATCH = 100
const FILLERS = 8
/** A member counts as caught up if it lags by fewer entries than this. */
const BEHIND_MAX = 1_000

/** @returns the index of the leader */
export async function memberLeader(host: SocketHost, addresses: readonly string[]): Promise<number> {
  const group = await Group.connect(host, { address: addresses[0]!, port: STORE_PORT })
  const { members } = await group.members()
  group.close()
  return addresses.indexOf(members.find(({ leads }) => leads)?.address ?? '')
}

/** Makes the first member the leader. */
export async function makeFirstLeader(host: SocketHost, addresses: readonly string[]): Promise<void> {
  await bootstrapMembers(host, addresses)
  const group = await Group.connect(host, { address: addresses[0]!, port: STORE_PORT })
  const { members } = await group.members()
  const first = members.find(({ address }) => address === addresses[0])!
  if (!first.leads) await group.transferLeadership(first.name)
  group.close()
}

export async function memberPuts(host: SocketHost, addresses: readonly string[]): Promise<OneCall> {
  await bootstrapMembers(host, addresses)
  const store = await connectStore(host, { address: addresses[0]!, others: addresses.slice(1) })
  return putter(store, KEYS, VALUE_BYTES)
}

/** Puts `keys` keys, several per transaction. */
export async function fillMembers(
  host: SocketHost,
  addresses: readonly string[],
  { keys, valueBytes }: { readonly keys: number; readonly valueBytes: number },
): Promise<void> {
  await bootstrapMembers(host, addresses)
  const store = await connectStore(host, { address: addresses[0]!, others: addresses.slice(1) })
  const value = new Uint8Array(valueBytes).fill(0x78)
  for (let first = 0; first < keys; first += FILL_BATCH)
    await store.transact(txn => {
      for (let i = first; i < Math.min(keys, first + FILL_BATCH); i++) txn.put(`filled/${i}`, value)
    })
  await store.close()
}

/** Whether a member has nearly caught up with the leader. */
export async function hasCaughtUp(
  host: SocketHost,
  addresses: readonly string[],
  member: number,
): Promise<boolean> {
  const group = await Group.connect(host, { address: addresses[0]!, port: STORE_PORT })
  const { members } = await group.members()
  group.close()
  const found = members.find(({ address }) => address === addresses[member])
  return found !== undefined && found.behind < BEHIND_MAX
}

/** Founds a store with these members, unless it already exists. */
export async function bootstrapMembers(host: SocketHost, addresses: readonly string[]): Promise<void> {
  const [first, ...others] = addresses.map(address => ({ address, port: STORE_PORT }))
  try {
    await foundGroup(host, [first!, ...others])
  } catch (error) {
    // It was founded in an earlier round.
    if (!(error instanceof StoreRefusal && error.reason === 'founded-before')) throw error
  }
}

export const localEndpoints = (ports: readonly number[]): MemberAddress[] =>
  ports.map(port => ({ address: '127.0.0.1', port }))

/** Time for which calls go on after the first one that the next leader has answered, in ms. */
const AFTER_MS = 100

/**
 * Longest time between two answers, in milliseconds, for a client that makes one call at a time.
 * @param pid - of the leader, which is about to be killed
 */
export async function longestPause(call: OneCall, pid: number): Promise<number> {
  let end = Number.POSITIVE_INFINITY
  let longest = 0
  for (let before = performance.now(); before < end;) {
    await call()
    const now = performance.now()
    longest = Math.max(longest, now - before)
    before = now
    if (end === Number.POSITIVE_INFINITY && !existsSync(`/proc/${pid}`)) end = now + AFTER_MS
  }
  return longest
}

/** Timeout per request in ms, because a member without a leader leaves requests pending. */
const TIMEOUT_MS = 50

/** Puts keys through whichever member answers, as etcd's clients do. */
export function etcdPutsAnywhere(ports: readonly number[]): OneCall {
  const host = kernelHost()
  let [at, client] = [0, null as GrpcClient | null]
  return async () => {
    for (;;)
      try {
        client ??= await GrpcClient.connect(host, { address: '127.0.0.1', port: ports[at]! })
        const put = client.call(kvMethods.put, { key: 'key', value: VALUE })
        return await unlessAborted(put, AbortSignal.timeout(TIMEOUT_MS))
      } catch {
        client?.close()
        client = null
        at = (at + 1) % ports.length
      }
  }
}

/** Puts keys over gRPC directly to the leader, which saves etcd a hop. */
export async function grpcPuts(
  host: SocketHost,
  members: readonly MemberAddress[],
  clients: number,
): Promise<OneCall> {
  const endpoint = await grpcLeader(host, members)
  const count = Math.ceil(clients / CLIENTS_PER_CONNECTION)
  const connections = await Promise.all(
    Array.from({ length: count }, () => GrpcClient.connect(host, endpoint)),
  )
  let number = 0
  return () => {
    const key = keyOf(number % KEYS)
    return connections[number++ % count]!.call(kvMethods.put, { key, value: VALUE })
  }
}

const grpcPut = (key: string): RequestOp => ({
  requestPut: { key, value: VALUE, lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false },
  requestRange: null,
  requestDeleteRange: null,
  requestTxn: null,
})

/** Puts `keys` keys, several per transaction. */
export async function grpcFill(
  host: SocketHost,
  members: readonly MemberAddress[],
  keys: number,
): Promise<void> {
  const client = await GrpcClient.connect(host, await grpcLeader(host, members))
  let next = 0
  const fill = async (): Promise<void> => {
    while (next < keys) {
      const first = next
      next += FILL_BATCH
      const success = Array.from({ length: Math.min(FILL_BATCH, keys - first) }, (_, i) =>
        grpcPut(keyOf(first + i)),
      )
      await client.call(kvMethods.txn, { success })
    }
  }
  await Promise.all(Array.from({ length: FILLERS }, fill))
  client.close()
}

/** Resolves when a key can be read. */
export async function grpcGet(
  host: SocketHost,
  members: readonly MemberAddress[],
  key: number,
): Promise<void> {
  const client = await GrpcClient.connect(host, await grpcLeader(host, members))
  const { kvs } = await client.call(kvMethods.range, { key: keyOf(key) })
  client.close()
  if (kvs.length !== 1) throw new Error('a key is missing')
}

/** Resolves when all members have the same applied index. */
export async function grpcSettled(host: SocketHost, members: readonly MemberAddress[]): Promise<void> {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const applied = await Promise.all(members.map(endpoint => appliedAt(host, endpoint)))
    if (Math.max(...applied) === Math.min(...applied)) return
    await delay(RETRY_MS)
  }
  throw new Error('a member does not catch up')
}

/** @returns the member's applied index, or NaN if it does not answer */
async function appliedAt(host: SocketHost, endpoint: MemberAddress): Promise<number> {
  try {
    const client = await GrpcClient.connect(host, endpoint)
    const { raftAppliedIndex } = await client.call(maintenanceMethods.status, {})
    client.close()
    return Number(raftAppliedIndex)
  } catch {
    return Number.NaN
  }
}

export async function grpcLeader(
  host: SocketHost,
  members: readonly MemberAddress[],
): Promise<MemberAddress> {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    for (const endpoint of members)
      try {
        const client = await GrpcClient.connect(host, endpoint)
        const { leader, header } = await client.call(maintenanceMethods.status, {})
        client.close()
        if (leader !== 0n && leader === header?.memberId) return endpoint
      } catch {
        // The member is still starting.
      }
    await delay(RETRY_MS)
  }
  throw new Error('etcd has no leader')
}

/** A replicated state machine that does what the store's `put` does. */
export const keyValues = defineStateMachine({
  name: 'bench',
  initial: () => ({ revision: 0, values: new Map<string, Uint8Array>() }),
  commands: {
    put(state, { key, value }: { key: string; value: Uint8Array }) {
      state.values.set(key, value)
      return ++state.revision
    },
  },
})

export async function machinePuts(host: SocketHost, members: readonly string[]): Promise<OneCall> {
  const client = await connectStateMachine(host, keyValues, { members })
  const next = spread(KEYS)
  return () => client.put({ key: next(), value: VALUE })
}
