/** A store in this process, for `bench store`: filled, opened and used. */

import { StoreClient } from '../../../distributed/store/client/client.ts'
import { OperationKind, type Txn } from '../../../distributed/store/protocol/store-types.ts'
import { StoreService } from '../../../distributed/store/server/service.ts'
import { Store } from '../../../distributed/store/server/store.ts'
import { createTimers } from '../../../stack/machine/deadline.ts'
import { HostMachine } from '../../../stack/machine/host.ts'
import type { OneCall } from '../../../tools/bench/harness/loads.ts'

const filledWith = (bytes: number): Uint8Array => new Uint8Array(bytes).fill(0x78)
const VALUE = filledWith(100)
/** Number of keys, the same as for SQLite in `sqlite-load.c`. */
const KEYS = 1_000
/** Changes per transaction when filling a store. */
const FILL_BATCH = 1_000

export interface LocalStore {
  readonly store: Store
  readonly client: StoreClient
}

export async function openLocal(folder: string): Promise<LocalStore> {
  const machine = new HostMachine()
  const { disk, identity: random } = machine.beginLife()
  const time = { clock: machine.clock, timers: createTimers(machine) }
  const store = await Store.open({ disk, folder, name: 'bench', found: true, random, ...time })
  return { store, client: new StoreClient(new StoreService(() => store, 'bench', time)) }
}

export function putOf(...keys: readonly string[]): Txn {
  return putUnder(keys.map(key => ({ key, lease: 0n })))
}

export function putUnder(keys: readonly { readonly key: string; readonly lease: bigint }[]): Txn {
  const success = keys.map(({ key, lease }) => ({
    kind: OperationKind.PUT,
    put: { key, value: VALUE, lease, previous: false, keepValue: false, keepLease: false },
  }))
  return { compares: [], success, failure: [] }
}

/** The key with this number in a filled store. */
export const keyOf = (number: number): string => `key/${String(number).padStart(9, '0')}`

const commonDivisor = (a: number, b: number): number => (b === 0 ? a : commonDivisor(b, a % b))

/** Returns a generator that visits all keys of the store, each far from the previous one. */
export function spread(keys: number): () => string {
  let step = Math.max(1, Math.floor(keys * 0.618))
  while (commonDivisor(keys, step) > 1) step++
  let at = 0
  return () => {
    at = (at + step) % keys
    return keyOf(at)
  }
}

/** Puts one key after the other, each in a transaction of its own. */
export function putter(client: StoreClient, keys = KEYS, valueBytes?: number): OneCall {
  const next = spread(keys)
  if (valueBytes === undefined) return () => client.txn(putOf(next()))
  const value = filledWith(valueBytes)
  return () => client.put(next(), value)
}

export function getter(client: StoreClient, keys: number): OneCall {
  const next = spread(keys)
  return async () => {
    if ((await client.get(next())) === null) throw new Error('a key is missing')
  }
}

/**
 * Creates a store with `keys` keys and takes a snapshot.
 * @param later - number of key changes after the snapshot
 */
export async function fill(folder: string, keys: number, later: number): Promise<void> {
  const local = await openLocal(folder)
  await put(local, keys, keys)
  await local.store.save()
  await put(local, later, keys)
  await local.store.close()
}

async function put({ store }: LocalStore, changes: number, keys: number): Promise<void> {
  for (let done = 0; done < changes; done += FILL_BATCH) {
    const count = Math.min(FILL_BATCH, changes - done)
    await store.txn(putOf(...Array.from({ length: count }, (_, i) => keyOf((done + i) % keys))))
  }
}
