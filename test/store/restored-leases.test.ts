/** A restored store waits for the holders of the lost one; in virtual time. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { StoreClient } from '../../src/distributed/store/client/client.ts'
import { Leases } from '../../src/distributed/store/lease/leases.ts'
import { StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import type { Backup } from '../../src/features/store/backup/backup.ts'
import { loadBackup, sourceOf } from '../../src/features/store/backup/copy.ts'
import { withTtls } from '../../src/features/store/backup/leased-keys.ts'

const quiet = {
  note() {},
  warn() {},
  progress() {},
  progressDone() {},
  waitFor: <T>(_: string, work: Promise<T>) => work,
}
let world: World
beforeEach(() => {
  world = new World()
})
afterEach(() => world.end())

async function start(name: string) {
  const input = {
    version: 1,
    name,
    arena: { size: '16MiB' },
    control: false,
    services: { store: { directory: '/store' } },
  } as const
  const node = await world.start(checkNodeConfig(input))
  const rpc = await world.until(
    RpcClient.connect(node, { address: '127.0.0.1', port: 7379, transport: 'tcp', timeoutMs: 60_000 }),
  )
  const api = new StoreV1Client(rpc)
  const store = new StoreClient(api)
  return { api, store, leases: new Leases(store, node.runtime) }
}

async function save(api: StoreV1Client): Promise<Backup> {
  const { stores, keys, ttlOf } = await sourceOf(api, quiet)
  const leased = await withTtls(keys, ttlOf)
  return { stores, revision: 0n, people: null, hasEtcdUsers: false, leased, keys: () => [], close() {} }
}

it('gives no lease away before its former holder has stopped', async () => {
  const lost = await start('lost')
  const saved = await world.until(lost.leases.acquire('saved', { ttlMs: 200_000 }))
  await world.until(lost.store.put('leader', 'a', { lease: saved.holder.lease }))
  const backup = await world.until(save(lost.api))
  const later = await world.until(lost.leases.acquire('later', { ttlMs: 60_000 }))
  await world.kill('lost')

  const { api, store, leases } = await start('next')
  await world.until(
    loadBackup(
      backup,
      api,
      { replaces: false, succeeds: [], leaseTtlMs: 60_000 },
      quiet,
      new AbortController().signal,
    ),
  )
  const got = new Map<string, bigint>()
  for (const name of ['saved', 'later']) void leases.acquire(name).then(({ number }) => got.set(name, number))
  const { lease } = await world.until(store.grant({ ttlMs: 100_000, savepoint: false }))
  const lock = () => world.until(store.put(`lock/${lease.toString(16)}`, '', { lease }))
  await world.run(59_000)
  expect([...got.keys()]).toEqual([])
  await expect(lock()).rejects.toMatchObject({ reason: 'restored' })
  await world.run(3_000)
  expect([...got.keys()]).toEqual(['later'])
  expect(got.get('later')).toBeGreaterThan(later.number)
  await lock()
  await world.run(137_000)
  expect(got.has('saved')).toBe(false)
  expect(await world.until(store.get('leader'))).not.toBeNull()
  await world.run(3_000)
  expect(got.get('saved')).toBeGreaterThan(saved.number)
  expect(await world.until(store.get('leader'))).toBeNull()
})
