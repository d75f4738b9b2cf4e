/** Requests to the interface of etcd wait for messages and disks, never for a timer. All times are virtual. */
import { expect, it } from 'vitest'
import { GrpcClient } from '../../src/distributed/grpc/client.ts'
import { make } from '../../src/distributed/protobuf/fields.ts'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { World } from '../../src/entry/sim.ts'
import { ETCD_DEFAULTS } from '../../src/features/store/service/etcd/declaration.ts'
import { kvMethods } from '../../src/features/store/service/etcd/messages/kv.ts'
import { leaseMethods } from '../../src/features/store/service/etcd/messages/lease.ts'
import { watchCreateRequest, watchMethods } from '../../src/features/store/service/etcd/messages/watch.ts'
import { ETCD_PORT } from '../../src/features/store/service/etcd/settings.ts'
import { memberConfig, place, routerConfig } from '../store/site.ts'

it('on wires without delay, followers answer and notify their watchers as soon as the leader does', async () => {
  const world = new World({ seed: 7 })
  const members = [1, 2, 3]
  for (const member of members) {
    const { services, ...machine } = memberConfig(member, {
      snapshotBytes: 1_000_000,
      segmentBytes: 1_000_000,
    })
    await world.start({ ...machine, services: { ...services, etcd: ETCD_DEFAULTS } })
  }
  const router = await world.start(routerConfig(3))
  await world.until(foundGroup(router, [place(1), place(2), place(3)]))
  await world.run(1_000)
  const clients = await world.until(
    Promise.all(members.map(member => GrpcClient.connect(router, { ...place(member), port: ETCD_PORT }))),
  )
  const eventsMs: number[] = []
  for (const client of clients)
    client
      .open(watchMethods.watch, {
        onAnswer: ({ events }) => void (events.length > 0 && eventsMs.push(world.nowMs)),
        onEnd: () => {},
      })
      .send({ createRequest: make(watchCreateRequest, { key: 'k' }) }, false)
  const value = Buffer.from('v')
  // The first change of a follower also opens its session with the leader.
  for (const client of clients) await world.until(client.call(kvMethods.put, { key: 'first', value }))

  /** @returns the answer, and the virtual time that it took */
  const timed = async <T>(call: () => Promise<T>): Promise<[answer: T, ms: number]> => {
    await world.run(103)
    const began = world.nowMs
    return world.until(call().then(answer => [answer, world.nowMs - began]))
  }
  for (const client of clients) {
    eventsMs.length = 0
    const [{ header }, put] = await timed(() => client.call(kvMethods.put, { key: 'k', value }))
    const answeredMs = world.nowMs
    const [, get] = await timed(() => client.call(kvMethods.range, { key: 'k' }))
    expect(eventsMs).toHaveLength(3)
    expect(Math.max(...eventsMs) - answeredMs).toBeLessThan(0.5)
    const [lease, grant] = await timed(() => client.call(leaseMethods.grant, { ttl: 60n }))
    const [, revoke] = await timed(() => client.call(leaseMethods.revoke, { id: lease.id }))
    const [, compact] = await timed(() => client.call(kvMethods.compact, { revision: header!.revision }))
    // A synced write takes 0.22 ms here; the shortest timer on the way has 1 ms.
    expect([put, grant, revoke, compact, get].filter(ms => ms >= 0.5)).toEqual([])
  }
  for (const client of clients) client.close()
  await world.end()
})
