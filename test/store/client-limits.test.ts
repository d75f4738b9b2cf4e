// @module-tag short
/** What one client may have of a node's store, and that it does not keep itself or others from the rest. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { RpcContext } from '../../src/distributed/rpc/stub-types.ts'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { commitTogether } from '../../src/distributed/store/commit/together.ts'
import { Leases } from '../../src/distributed/store/lease/index.ts'
import {
  type Change,
  type Operation,
  OperationKind,
} from '../../src/distributed/store/protocol/store-types.ts'
import { CLIENT_LIMITS } from '../../src/distributed/store/server/client-limits.ts'
import { ClientQuotas } from '../../src/distributed/store/server/client-quotas.ts'
import { ServedStore } from '../../src/distributed/store/server/served.ts'
import type { Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { routerConfig, Site, storeConfig } from './site.ts'

const removal = (key: string): Operation => ({
  kind: OperationKind.REMOVE,
  remove: { key, end: '', previous: false },
})

const LIMITS = { requests: 8, bytes: 10_000, transactions: 2, watches: 100, leases: 5 }

describe('store: limits of a client', () => {
  let world: World
  let caller: Node
  let store: StoreClient
  let other: StoreClient
  const connect = (number: number) => world.until(connectStore(caller, { address: `10.0.${number}.2` }))

  beforeEach(async () => {
    world = new World()
    await world.start(storeConfig(1, LIMITS))
    await world.start(storeConfig(2))
    caller = await world.start(routerConfig(2))
    ;[store, other] = [await connect(1), await connect(2)]
    await world.until(store.put('a', '1'))
  })

  afterEach(async () => {
    for (const client of [store, other]) await world.until(client.close())
    await world.end()
  })

  /** @returns the messages of those that were refused */
  async function refusals(promises: readonly Promise<unknown>[]): Promise<string[]> {
    const results = await world.until(Promise.allSettled(promises))
    return results.flatMap(one => (one.status === 'rejected' ? [(one.reason as Error).message] : []))
  }

  it('requests, and their bytes: what is beyond is refused by name, and may be sent again', async () => {
    const many = (count: number, value: string) =>
      refusals(Array.from({ length: count }, (_, i) => store.put(`k${i}`, value)))
    expect(await many(12, 'x')).toEqual(
      Array(4).fill(expect.stringContaining('services.store.limits.requests')),
    )
    const large = 'x'.repeat(4_000)
    expect(await many(4, large)).toEqual(
      Array(2).fill(expect.stringContaining('services.store.limits.bytes')),
    )
    expect(await many(8, 'x')).toEqual([])
  })

  it('transactions over several stores', async () => {
    const transfer = (key: string): Promise<void> => {
      const [own, part] = [store.begin(), other.begin()]
      for (const txn of [own, part]) txn.put(key, 'x')
      return commitTogether([store, own], [other, part])
    }
    const message = expect.stringContaining('services.store.limits.transactions')
    expect(await refusals(['a', 'b', 'c'].map(transfer))).toEqual([message])
    expect(await refusals(['a', 'b'].map(transfer))).toEqual([])
  })

  it('leases, until they are released or expire, and over a restart', async () => {
    // One is the session of the connection.
    const grants = (count: number, ttlMs: number) =>
      Array.from({ length: count }, () => store.grant({ ttlMs, savepoint: false }))
    const message = expect.stringContaining('services.store.limits.leases')
    expect(await refusals(grants(5, 5_000))).toEqual([message])
    await world.run(6_000)
    const leases = new Leases(store, caller.runtime)
    const held = await world.until(Promise.all(['a', 'b', 'c', 'd'].map(name => leases.acquire(name))))
    await world.losePower('n1')
    await world.start(storeConfig(1, LIMITS))
    // All are renewed, the session too.
    await world.run(25_000)
    expect(held.map(lease => lease.signal.aborted)).toEqual([false, false, false, false])
    expect(await refusals(grants(1, 1_000))).toEqual([message])
    await world.until(held[0]!.release())
    expect(await refusals(grants(1, 1_000))).toEqual([])
    for (const lease of held.slice(1)) await world.until(lease.release())
  })

  it('watches: as many as it may have do not keep its transactions and renewals waiting', async () => {
    const since = (await world.until(store.put('w', '0'))) + 1n
    const watches = Array.from({ length: 101 }, () => store.watch('w', since).next())
    const message = expect.stringContaining('services.store.limits.watches')
    expect(await world.until(watches[100]!.catch((error: Error) => error.message))).toEqual(message)
    const before = world.nowMs
    await world.until(store.put('b', '1'))
    expect(world.nowMs - before).toBeLessThan(100)
    await world.until(store.put('w', '1'))
    await world.until(Promise.all(watches.slice(0, 100)))
  })
})

it('a change that comes twice is answered twice, and never refused while it may still be done', async () => {
  const site = new Site()
  await site.open()
  const { world, store, time } = site
  const served = new ServedStore(new ClientQuotas({ ...CLIENT_LIMITS, requests: 1 }), () => store, 's1', time)
  const context = { peer: '10.0.0.1:7' } as RpcContext
  const { lease: session } = await world.until(store.grant({ ttlMs: 60_000, savepoint: false }))
  const change = (number: number): Change => ({
    txn: { compares: [], success: [removal('a'), removal('b')], failure: [] },
    holder: null,
    request: { session, number, settled: 1 },
  })
  const replies = [1, 1, 2].map(number => served.txn(change(number), context))
  expect(await world.until(Promise.all(replies))).toMatchObject([
    { isDone: true },
    { isDone: true },
    { isDone: false, refusal: 'requests-limit' },
  ])
  expect(await world.until(served.txn(change(2), context))).toMatchObject({ isDone: true })
})
