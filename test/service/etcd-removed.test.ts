/** A member that was removed from its store sends clients of etcd away; one that is only cut off does not. */
import { expect, it } from 'vitest'
import { GrpcClient } from '../../src/distributed/grpc/client.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { World } from '../../src/entry/sim.ts'
import { ETCD_DEFAULTS } from '../../src/features/store/service/etcd/declaration.ts'
import { kvMethods } from '../../src/features/store/service/etcd/messages/kv.ts'
import { ETCD_PORT } from '../../src/features/store/service/etcd/settings.ts'
import { memberConfig, place, routerConfig } from '../store/site.ts'

it('a follower and a leader that are removed end their connections and refuse new ones, also after a restart', async () => {
  const world = new World()
  const start = (member: number) => {
    const { services, ...machine } = memberConfig(member)
    return world.start({ ...machine, services: { ...services, etcd: ETCD_DEFAULTS } })
  }
  for (const member of [1, 2, 3]) await start(member)
  const router = await world.start(routerConfig(3))
  await world.until(foundGroup(router, [place(1), place(2), place(3)]))
  const connect = (member: number) =>
    world.until(GrpcClient.connect(router, { ...place(member), port: ETCD_PORT }))
  const read = (client: GrpcClient) =>
    world.until(client.call(kvMethods.range, { key: 'k', serializable: true }))
  const clients = [await connect(1), await connect(2), await connect(3)]

  for (const name of ['n1', 'n2']) world.machine(name).isPaused = true
  await world.run(3_000)
  await read(clients[2]!)
  for (const name of ['n1', 'n2']) world.machine(name).isPaused = false
  await world.run(2_000)

  const group = await world.until(Group.connect(router, place(2)))
  await world.until(group.transferLeadership('n1'))
  for (const member of [3, 1]) {
    await world.until(group.remove(`n${member}`))
    await world.run(2_000)
    expect(clients[member - 1]!.ended).not.toBeNull()
    await expect(read(await connect(member))).rejects.toMatchObject({ status: 'UNAVAILABLE' })
  }
  await world.stop('n3')
  await start(3)
  await world.run(1_000)
  await expect(read(await connect(3))).rejects.toMatchObject({ status: 'UNAVAILABLE' })
  await world.until(clients[1]!.call(kvMethods.put, { key: 'k' }))
  group.close()
  await world.end()
})
