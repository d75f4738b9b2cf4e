/** Thousands of watches in one call of the interface of etcd. */
import { expect, it } from 'vitest'
import { GrpcClient } from '../../src/distributed/grpc/client.ts'
import { make } from '../../src/distributed/protobuf/fields.ts'
import { World } from '../../src/entry/sim.ts'
import { ETCD_DEFAULTS } from '../../src/features/store/service/etcd/declaration.ts'
import { kvMethods } from '../../src/features/store/service/etcd/messages/kv.ts'
import { watchCreateRequest, watchMethods } from '../../src/features/store/service/etcd/messages/watch.ts'
import { ETCD_PORT } from '../../src/features/store/service/etcd/settings.ts'
import { routerConfig, storeConfig, text } from '../store/site.ts'

const WATCHES = 2_000
const CHANGES = 5

it('each hears of each change once, in order, also if their client stood still', async () => {
  const world = new World()
  const { services, ...machine } = storeConfig(1)
  const node = await world.start({ ...machine, services: { ...services, etcd: ETCD_DEFAULTS } })
  const router = await world.start(routerConfig(1))
  const watching = await world.until(GrpcClient.connect(router, { address: '10.0.1.2', port: ETCD_PORT }))
  const changing = await world.until(GrpcClient.connect(node, { address: '127.0.0.1', port: ETCD_PORT }))
  const heard = new Map<bigint, string>()
  const call = watching.open(watchMethods.watch, {
    onAnswer: ({ watchId, events }) => {
      const values = events.map(({ kv }) => text(kv?.value))
      heard.set(watchId, (heard.get(watchId) ?? '') + values.join(''))
    },
    onEnd: () => {},
  })
  for (let i = 0; i < WATCHES; i++)
    call.send({ createRequest: make(watchCreateRequest, { key: 'k', startRevision: 2n }) }, false)
  await world.run(1_000)
  // Its client stands still meanwhile.
  world.machine('router').isPaused = true
  for (let change = 0; change < CHANGES; change++)
    await world.until(changing.call(kvMethods.put, { key: 'k', value: Buffer.from(`${change}`) }))
  world.machine('router').isPaused = false
  await world.run(10_000)
  expect(heard.size).toBe(WATCHES)
  expect(new Set(heard.values())).toEqual(new Set(['01234']))
  for (const client of [watching, changing]) client.close()
  await world.end()
})
