/** Large answers of the interface of etcd are made in steps, and are right whatever happens between the steps. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { GrpcClient } from '../../src/distributed/grpc/client.ts'
import { make } from '../../src/distributed/protobuf/fields.ts'
import { SingleStore } from '../../src/features/store/service/etcd/etcd-store.ts'
import { maintenanceMethods } from '../../src/features/store/service/etcd/messages/cluster.ts'
import { kvMethods, putRequest } from '../../src/features/store/service/etcd/messages/kv.ts'
import {
  type WatchCreateRequest,
  type WatchResponse,
  watchCreateRequest,
  watchMethods,
} from '../../src/features/store/service/etcd/messages/watch.ts'
import { putOperation } from '../../src/features/store/service/etcd/requests.ts'
import { EtcdServer } from '../../src/features/store/service/etcd/server.ts'
import { ETCD_PORT } from '../../src/features/store/service/etcd/settings.ts'
import { runStepsSync } from '../../src/stack/base/steps.ts'
import { routerConfig, Site } from '../store/site.ts'

const KEYS = 10_000
const site = new Site()
const { world } = site
let server: EtcdServer
let client: GrpcClient

beforeAll(async () => {
  await site.open({ segmentBytes: 1024 * 1024 })
  const node = await world.start(routerConfig(1))
  const store = new SingleStore(
    () => site.store,
    'n1',
    () => [],
  )
  server = await world.until(
    EtcdServer.start(node, store, { port: ETCD_PORT, maxRequestBytes: 200_000, reportLimit: () => {} }),
  )
  client = await world.until(GrpcClient.connect(node, { address: '127.0.0.1', port: ETCD_PORT }))
})
afterAll(async () => {
  client.close()
  server.close()
  await world.until(site.store.close())
  await world.end()
})

const under = (prefix: string) => ({ key: `${prefix}/`, rangeEnd: `${prefix}0` })

/** In one revision. */
async function fill(prefix: string, count: number, bytes = 1): Promise<bigint> {
  const success = Array.from({ length: count }, (_, i) =>
    putOperation(make(putRequest, { key: `${prefix}/${10_000 + i}`, value: Buffer.alloc(bytes, i) })),
  )
  return (await world.until(site.store.txn({ compares: [], success, failure: [] }))).revision
}

/** Deletes and compacts keys between the first two steps of the next reader. */
function disturb(prefix: string): void {
  const { history } = site.store
  // A compaction in steps could be slower than the reader.
  history.run = runStepsSync
  history.hold = () => {
    Reflect.deleteProperty(history, 'hold')
    queueMicrotask(() => {
      history.removeRange(`${prefix}/`, `${prefix}0`, () => {})
      history.commit()
      history.put('other', Buffer.alloc(1), 0n)
      history.commit()
      history.compact(history.revision)
    })
    return history.hold()
  }
}

it('a list is of one revision, though its keys are deleted and compacted while it is read', async () => {
  const revision = await fill('list', KEYS)
  disturb('list')
  const { header, kvs, count } = await world.until(
    client.call(kvMethods.range, { ...under('list'), sortOrder: 2 }),
  )
  expect(site.store.compactedRevision).toBe(revision + 2n)
  expect([header!.revision, kvs.length, count]).toEqual([revision, KEYS, BigInt(KEYS)])
  expect(
    kvs.every(({ key, value }, i) => key === `list/${19_999 - i}` && value[0] === (9_999 - i) % 256),
  ).toBe(true)
  // The compaction was carried out when the reader was done.
  expect(site.store.history.pastBytes).toBe(0)
})

it('so are a hash and a snapshot', async () => {
  const snapshot = (): Promise<Buffer> =>
    new Promise(resolve => {
      const blobs: Uint8Array[] = []
      const program = {
        onAnswer: ({ blob }: { blob: Uint8Array }) => blobs.push(blob),
        onEnd: () => resolve(Buffer.concat(blobs)),
      }
      client.open(maintenanceMethods.snapshot, program).send({}, true)
    })
  const hash = async (): Promise<Buffer> =>
    Buffer.from(`${(await client.call(maintenanceMethods.hashKv, {})).hash}`)
  for (const ask of [hash, snapshot]) {
    const revision = await fill('whole', KEYS / 2)
    const calm = await world.until(ask())
    disturb('whole')
    expect((await world.until(ask())).equals(calm)).toBe(true)
    expect(site.store.compactedRevision).toBe(revision + 2n)
  }
})

it('a deletion answers all previous values, however large', async () => {
  await fill('old', 3, 800_000)
  const { deleted, prevKvs } = await world.until(
    client.call(kvMethods.deleteRange, { ...under('old'), prevKv: true }),
  )
  expect([deleted, ...prevKvs.map(({ value }) => value.length)]).toEqual([3n, 800_000, 800_000, 800_000])
})

function watch(...requests: Partial<WatchCreateRequest>[]) {
  const heard: WatchResponse[] = []
  const call = client.open(watchMethods.watch, {
    onAnswer: answer => void (answer.created || heard.push(answer)),
    onEnd: () => {},
  })
  for (const request of requests) call.send({ createRequest: make(watchCreateRequest, request) }, false)
  return { heard, askProgress: () => call.send({ progressRequest: {} }, false) }
}

it('progress is reported only behind all changes, and no revision is split but into fragments', async () => {
  const startRevision = await fill('p', 100, 4_000)
  const last = await fill('p', 100, 4_000)
  const whole = watch({ ...under('quiet') }, { ...under('p'), startRevision })
  const split = watch({ ...under('p'), startRevision: last, fragment: true })
  whole.askProgress()
  await world.run(1_000)
  expect(whole.heard.map(({ watchId, events }) => [watchId, events.length])).toEqual([
    [1n, 100],
    [1n, 100],
    [-1n, 0],
  ])
  expect(whole.heard.at(-1)!.header!.revision).toBe(last)
  expect(split.heard.map(({ fragment }) => fragment)).toEqual([true, true, false])
})

it('a revision with very many changes reaches a watch whole, and before the next one', async () => {
  const { heard } = watch(under('many'))
  await world.run(100)
  await fill('many', KEYS / 2)
  await fill('many', 1)
  await world.run(1_000)
  expect(heard.map(({ events }) => events.length)).toEqual([KEYS / 2, 1])
})

it('no progress for a watch that begins in the future, and regular progress only for one that asked', async () => {
  const future = watch({ key: 'f', startRevision: site.store.revision + 10n, progressNotify: true })
  const two = watch({ key: 'f' }, { key: 'f', progressNotify: true })
  future.askProgress()
  await world.run(11 * 60_000)
  expect(future.heard).toEqual([])
  expect(two.heard.map(({ watchId }) => watchId)).toEqual([1n])
})

it('a jump of the revision ends a watch that waits for a revision of an earlier store', async () => {
  const { heard } = watch({ key: 'j', startRevision: 1_000_000n })
  await world.run(100)
  await world.until(site.store.jump(2n ** 50n))
  await world.run(100)
  expect(heard).toMatchObject([{ canceled: true, compactRevision: 2n ** 50n }])
})
