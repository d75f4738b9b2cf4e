/** A replicated store through its etcd API: backups, displaced holders, and a follower that is behind. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { GrpcClient } from '../../src/distributed/grpc/client.ts'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { StoreClient } from '../../src/distributed/store/client/client.ts'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { Leases } from '../../src/distributed/store/lease/index.ts'
import { STORE_PORT } from '../../src/distributed/store/protocol/port.ts'
import { StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { Follower } from '../../src/distributed/store/raft/follower.ts'
import type { Node } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { committedKeys } from '../../src/features/store/backup/keys.ts'
import { ETCD_DEFAULTS } from '../../src/features/store/service/etcd/declaration.ts'
import { maintenanceMethods } from '../../src/features/store/service/etcd/messages/cluster.ts'
import { leaseMethods } from '../../src/features/store/service/etcd/messages/lease.ts'
import { ETCD_PORT } from '../../src/features/store/service/etcd/settings.ts'
import { SnapshotReader } from '../../src/features/store/service/etcd/snapshot-reader.ts'
import { connectEtcd } from '../../src/features/store/service/etcd-client/connect.ts'
import { EtcdStoreServer } from '../../src/features/store/service/etcd-client/store-server.ts'
import { memberConfig, place, routerConfig, text } from './site.ts'

const FOLLOWER = { ...place(3), port: ETCD_PORT }
const URL = `etcd://${FOLLOWER.address}:${ETCD_PORT}`
const BEFORE = { from: '100', gone: 'kept' }

let world: World
let router: Node
let store: StoreClient
let follower: GrpcClient
const until = <T>(promise: Promise<T>): Promise<T> => world.until(promise)

beforeEach(async () => {
  world = new World({ seed: 7 })
  for (const member of [1, 2, 3]) {
    const { services, ...machine } = memberConfig(member)
    await world.start({ ...machine, services: { ...services, etcd: ETCD_DEFAULTS } })
  }
  router = await world.start(routerConfig(3))
  await until(foundGroup(router, [place(1), place(2), place(3)]))
  store = await until(connectStore(router, place(1)))
  follower = await until(GrpcClient.connect(router, FOLLOWER))
})
afterEach(async () => {
  follower.close()
  await until(store.close())
  await world.end()
})

async function halfDone(): Promise<void> {
  for (const [key, value] of Object.entries(BEFORE)) await store.put(key, value)
  const lease = await new Leases(store, router.runtime).acquire('job', { savepoint: true })
  await lease.store.put('from', '50')
  await lease.store.remove('gone')
  await lease.store.put('new', 'half')
}

async function textsOf(
  keys:
    | AsyncIterable<{ key: string; value: Uint8Array; lease: bigint }>
    | ReturnType<SnapshotReader['values']>,
): Promise<object> {
  const texts: Record<string, string | null> = {}
  for await (const { key, value, lease } of keys) if (lease === 0n) texts[key] = text(value)
  return texts
}

it('a store that is kept in etcd is unhealthy while etcd has no leader, and no longer', async () => {
  const { services } = checkNodeConfig({ version: 1, name: 'n3', services: { store: URL } })
  await world.stop('n2')
  const node = await world.start({ ...memberConfig(2), services })
  const problem = () => node.status().unhealthyServices?.['store']
  await world.run(12_000)
  expect(problem()).toBeUndefined()
  await world.kill('n1')
  await world.run(40_000)
  expect(problem()).toMatch(/^etcd does not answer a read/)
  await world.start(memberConfig(1))
  await world.run(40_000)
  expect(problem()).toBeUndefined()
})

it('a snapshot has no changes of an open savepoint', async () => {
  await until(halfDone())
  await world.run(1_000)
  const blobs: Buffer[] = []
  await until(
    new Promise(onEnd => {
      const onAnswer = ({ blob }: { blob: Uint8Array }): void => void blobs.push(Buffer.from(blob))
      follower.open(maintenanceMethods.snapshot, { onAnswer, onEnd }).send({}, true)
    }),
  )
  const file = Buffer.concat(blobs)
  const reader = new SnapshotReader({ size: file.length, read: (at, size) => file.subarray(at, at + size) })
  expect(await textsOf(reader.values())).toEqual(BEFORE)
})

it('nor has a backup through a node whose store is kept there', async () => {
  await until(halfDone())
  const server = await until(EtcdStoreServer.start(router, { url: URL }))
  const rpc = await until(
    RpcClient.connect(router, { address: '127.0.0.1', port: STORE_PORT, transport: 'tcp' }),
  )
  const api = new StoreV1Client(rpc)
  expect(await until(textsOf(committedKeys(new StoreClient(api), api)))).toEqual(BEFORE)
  rpc.close()
  await until(server.close())
})

it.each(['removed', 'overwritten'])('a holder whose key is %s changes nothing', async how => {
  const etcd = await until(connectEtcd(router, URL))
  const lease = await until(new Leases(etcd, router.runtime).acquire('job'))
  await until(lease.store.put('data', 'held'))
  const { key } = (await until(etcd.list('lease/'))).values[0]!
  await until<unknown>(how === 'removed' ? etcd.remove(key) : etcd.put(key, 'x'))
  await expect(until(lease.store.put('data', 'late'))).rejects.toMatchObject({
    reason: 'lease-lost',
    mayHaveRun: false,
  })
  expect(text((await until(etcd.get('data')))?.value)).toBe('held')
  await until(etcd.close())
})

it("a follower that is behind does not list a lease's old keys", async () => {
  const { lease } = await until(store.grant({ ttlMs: 60_000, savepoint: false }))
  const keys = async () => (await follower.call(leaseMethods.timeToLive, { id: lease, keys: true })).keys
  await until(store.put('a', '', { lease }))
  expect(await until(keys())).toEqual(['a'])
  // Followers store new entries, but do not learn that they are committed.
  const { accept } = Follower.prototype
  const behind = vi.spyOn(Follower.prototype, 'accept').mockImplementation(function (this: Follower, append) {
    accept.call(this, { ...append, commit: 0 })
  })
  await until(store.put('b', '', { lease }))
  const listed = until(keys()).finally(() => behind.mockRestore())
  await expect(listed).rejects.toThrow('request timed out')
  expect(await until(keys())).toEqual(['a', 'b'])
})
