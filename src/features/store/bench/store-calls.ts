/** The calls that `bench store` makes to another node's store, and the unavoidable waits of a two-store transaction. */

import { randomUUID } from 'node:crypto'
import { nullProcedure } from '../../../distributed/rpc/client/call.ts'
import type { RpcClient } from '../../../distributed/rpc/client/client.ts'
import { StoreClient } from '../../../distributed/store/client/client.ts'
import { STORE_PORT } from '../../../distributed/store/protocol/port.ts'
import {
  type Change,
  type StorePlace,
  StoreV1Client,
  storeV1Procedures,
} from '../../../distributed/store/protocol/store-types.ts'
import { HostMachine } from '../../../stack/machine/host.ts'
import type { OneCall } from '../../../tools/bench/harness/loads.ts'
import { putOf } from './store-local.ts'

/** Lease TTL in ms. Longer than any load. */
const TTL_MS = 600_000
/** Bytes the journal writes for a small transaction, into a preallocated file. */
const WRITTEN_BYTES = 400
const FILE_BYTES = 1024 * 1024

const { program, version } = storeV1Procedures.txn
const NULL_CALL = nullProcedure(program, version)

/** Renews one lease. */
export async function renewal(rpc: RpcClient): Promise<OneCall> {
  const store = new StoreV1Client(rpc)
  const lease = await new StoreClient(store).grant({ ttlMs: TTL_MS, savepoint: false })
  return async () => {
    if ((await store.renew(lease)) === 0) throw new Error('a lease has ended that was renewed')
  }
}

export interface StoreAddresses {
  /** Address of the coordinating store. */
  readonly address: string
  /** Address of the participating store. */
  readonly own: string
}

/** A transaction that changes one key in each of two stores. @param here - client of the participant store */
export async function commitCall(rpc: RpcClient, here: RpcClient, stores: StoreAddresses): Promise<OneCall> {
  const store = new StoreV1Client(rpc)
  const endpointOf = async (of: StoreV1Client, address: string): Promise<StorePlace> => {
    const { cluster, name } = await of.status()
    return { cluster, name, address, port: STORE_PORT }
  }
  const coordinator = await endpointOf(store, stores.address)
  const participant = await endpointOf(new StoreV1Client(here), stores.own)
  let number = 0
  return async () => {
    const change: Change = { txn: putOf(`both/${number++ % 1_000}`), holder: null, request: null }
    const reply = await store.together({ coordinator, own: change, parts: [{ store: participant, change }] })
    if (!reply.isDone) throw new Error(`a transaction was refused: ${reply.refusal}`)
  }
}

/** The minimum cost of a two-store transaction: two round trips and two synced writes, in sequence. */
export async function floorCall(rpc: RpcClient, folder: string): Promise<OneCall> {
  const { disk } = new HostMachine().beginLife()
  const file = await disk.open(`${folder}/floor-${randomUUID()}`, 'make')
  await file.write(new Uint8Array(FILE_BYTES), 0)
  await file.sync()
  const bytes = new Uint8Array(WRITTEN_BYTES).fill(1)
  let at = 0
  return async () => {
    for (let i = 0; i < 2; i++) {
      await rpc.call(NULL_CALL, undefined)
      await file.writeDurably(bytes, at)
      at = (at + WRITTEN_BYTES) % (FILE_BYTES - WRITTEN_BYTES)
    }
  }
}
