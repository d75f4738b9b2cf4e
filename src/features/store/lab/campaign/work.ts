/**
 * The operations that a campaign's clients perform on stores. Each is recorded in the history, for `judge.ts` to check.
 */

import type { Intent, RecordedClient, Recorder } from '../../../../distributed/campaign/recorder.ts'
import type { Step } from '../../../../distributed/campaign/serializable.ts'
import { RpcError, type SocketHost } from '../../../../distributed/rpc/index.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import type { Transaction } from '../../../../distributed/store/client/transaction.ts'
import { commitTogether } from '../../../../distributed/store/commit/together.ts'
import { Fence, Leases } from '../../../../distributed/store/lease/index.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import {
  CompareTarget,
  Comparison,
  OperationKind,
} from '../../../../distributed/store/protocol/store-types.ts'
import { pick } from '../../../../lab/sim/fault-kinds.ts'
import { delay } from '../../../../stack/base/delay.ts'
import type { Random } from '../../../../stack/base/prng.ts'

/** State shared by all clients: unique numbers, and resources that leases protect. */
export class Shared {
  private last = 0
  private readonly fences = new Map<string, Fence>()

  next(): number {
    return ++this.last
  }

  /** Returns the fence of a named resource outside the stores. */
  fence(name: string): Fence {
    const fence = this.fences.get(name) ?? new Fence()
    this.fences.set(name, fence)
    return fence
  }
}

export interface CampaignWorker {
  readonly node: SocketHost
  readonly stores: readonly StoreClient[]
  readonly client: RecordedClient
  /** Makes further clients on the same node. */
  readonly recorder: Pick<Recorder, 'client'>
  readonly random: Random
  readonly shared: Shared
}

const REGISTERS = 3
const LISTS = ['x', 'y', 'z']
const STEPS_MAX = 4
/** One lease for all clients, so that there is always contention. */
export const LEASE = 'job'
const LEASE_MS_MIN = 100
const LEASE_MS_MAX = 1_000
const LEASE_WAIT_MS = 3_000
const LEASE_USES = 2
const LAST_MOMENT_MS = 0.1

/** Whether an error means that the operation had no effect. */
function hasFailed(error: unknown): boolean {
  return (error instanceof RpcError || error instanceof StoreRefusal) && !error.mayHaveRun
}

export const text = (value: Uint8Array | null | undefined): string | null =>
  value == null ? null : new TextDecoder().decode(value)

const nameOf = (store: StoreClient): string => store.place!.name

/** Reads, writes, or compare-and-swaps one register. */
export async function useRegister({
  stores,
  client,
  recorder,
  random,
  shared,
}: CampaignWorker): Promise<void> {
  const store = pick(random, stores)
  const key = `register${random.below(REGISTERS)}`
  const location = { key: `${nameOf(store)}/${key}` }
  const value = `${shared.next()}`
  const kind = random.below(4)
  if (kind === 0) return writeAll(store, recorder, shared)
  const read = { ...location, f: 'read', value: null }
  const before = await client.do(read, async () => text((await store.get(key))?.value), hasFailed)
  if (kind !== 1 || before === null) return
  await client.do(
    { ...location, f: 'cas', value: [before, value] },
    () => compareAndSwap(store, key, before, value),
    hasFailed,
  )
}

/** Writes all registers in one turn, so that they reach the store together. Each write is a separate operation. */
async function writeAll(
  store: StoreClient,
  recorder: CampaignWorker['recorder'],
  shared: Shared,
): Promise<void> {
  const write = (number: number): Promise<void> => {
    const [key, value] = [`register${number}`, `${shared.next()}`]
    const intent = { key: `${nameOf(store)}/${key}`, f: 'write', value }
    return recorder.client().do(intent, () => store.put(key, value).then(() => {}), hasFailed)
  }
  await Promise.all(Array.from({ length: REGISTERS }, (_, number) => write(number)))
}

async function compareAndSwap(
  store: StoreClient,
  key: string,
  before: string,
  value: string,
): Promise<boolean> {
  const [expected, next] = [before, value].map(one => new TextEncoder().encode(one))
  const compare = { key, end: '', result: Comparison.EQUAL, target: CompareTarget.COMPARE_VALUE, number: 0n }
  const put = { key, value: next!, lease: 0n, previous: false, keepValue: false, keepLease: false }
  const { result } = await store.txn({
    compares: [{ ...compare, value: expected! }],
    success: [{ kind: OperationKind.PUT, put }],
    failure: [],
  })
  return result.succeeded
}

/** Increments a counter, retrying on conflict. */
export async function count({ stores, client, random }: CampaignWorker): Promise<void> {
  const store = pick(random, stores)
  const action = () =>
    store.transact(async txn => {
      const sum = Number(text(await txn.get('count')) ?? 0) + 1
      txn.put('count', `${sum}`)
      return sum
    })
  await client.do({ f: 'add', key: `${nameOf(store)}/count`, value: 1 }, action, hasFailed)
}

/** Reads and appends to lists in a transaction, on one store or across two. */
export async function changeLists(worker: CampaignWorker): Promise<void> {
  const { stores, client, random, shared } = worker
  const first = pick(random, stores)
  const among = random.below(2) === 0 ? [first] : [...new Set([first, pick(random, stores)])]
  const steps = Array.from({ length: 1 + random.below(STEPS_MAX) }, (): Step => {
    const key = `${nameOf(pick(random, among))}/${pick(random, LISTS)}`
    return random.below(2) === 0 ? ['r', key, null] : ['append', key, shared.next()]
  })
  await client.do({ f: 'txn', value: steps }, () => runSteps(among, steps), hasFailed)
}

async function runSteps(stores: readonly StoreClient[], steps: readonly Step[]): Promise<Step[]> {
  const [only] = stores
  if (stores.length === 1) return only!.transact(txn => doSteps(new Map([[nameOf(only!), txn]]), steps))
  const shares = new Map<string, Transaction>()
  for (const store of stores) shares.set(nameOf(store), await store.begin())
  const done = await doSteps(shares, steps)
  const [first, ...rest] = stores.map(store => [store, shares.get(nameOf(store))!] as const)
  await commitTogether(first!, ...rest)
  return done
}

async function doSteps(txns: ReadonlyMap<string, Transaction>, steps: readonly Step[]): Promise<Step[]> {
  const done: Step[] = []
  for (const [f, key, value] of steps) {
    const [store = '', name = ''] = key.split('/')
    const txn = txns.get(store)!
    const list = (text(await txn.get(name)) ?? '')
      .split(' ')
      .filter(one => one !== '')
      .map(Number)
    if (f === 'append') txn.put(name, [...list, value].join(' '))
    done.push(f === 'append' ? [f, key, value] : [f, key, list])
  }
  return done
}

/** Reads all that {@link changeLists} changes. */
export async function readLists({ stores, client }: CampaignWorker): Promise<void> {
  const steps = stores.flatMap(store => LISTS.map((key): Step => ['r', `${nameOf(store)}/${key}`, null]))
  await client.do({ f: 'txn', value: steps }, () => runSteps(stores, steps), hasFailed)
}

/**
 * Acquires a lease and uses three resources reserved for its holder. The first is used until the lease expires by the
 * holder's clock, the second checks the lease's number, and the third is a key in the store.
 */
export async function useLease(worker: CampaignWorker): Promise<void> {
  const { node, stores, client, recorder, random, shared } = worker
  const [store] = stores as readonly [StoreClient]
  const ttlMs = LEASE_MS_MIN + random.below(LEASE_MS_MAX - LEASE_MS_MIN)
  const lease = await new Leases(store, node.runtime).acquire(LEASE, { ttlMs, waitMs: LEASE_WAIT_MS })
  const value = Number(lease.number)
  const use = (label: string): Intent => ({ f: 'use', key: `${nameOf(store)}/${label}`, value })
  let isHeld = true
  const byClock = recorder.client()
  const useByClock = async (): Promise<void> => {
    for (
      ;
      isHeld && lease.remainingMs > 0;
      await delay(node.runtime, Math.max(0.001, lease.remainingMs - LAST_MOMENT_MS))
    )
      await byClock.do(use('by-clock'), async () => null, hasFailed)
  }
  void useByClock()
  for (let uses = 0; uses < LEASE_USES; uses++) {
    const put = () => store.put('held', `${value}`, { holder: lease.holder }).then(() => null)
    await client.do(use('in-store'), put, hasFailed).catch(() => {})
    await delay(node.runtime, random.below(LEASE_MS_MAX))
    const admit = async () => shared.fence(nameOf(store)).admit(lease.number)
    await client.do(use('by-number'), admit, () => true).catch(() => {})
  }
  isHeld = false
  await lease.release()
}
