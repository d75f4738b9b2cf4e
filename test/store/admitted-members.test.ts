/** Members and their witness admit each other without `from`, as after an upgrade from a release that had none. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/index.ts'
import { StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { RaftV1Client } from '../../src/distributed/store/raft/raft-types.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, place, routerConfig } from './site.ts'

let world: World

beforeEach(async () => {
  world = new World({ seed: 1 })
  await world.start(routerConfig(4))
})

afterEach(() => world.end())

/** Only the router, which is the client, may call. */
const closed = (number: number) => memberConfig(number, { from: [`10.0.${number}.1`] })

function witness(from?: 'anyone' | string[]) {
  const { name, links, routes } = memberConfig(3)
  const services = { witness: { directory: '/witness', from } }
  const own = links.map(({ name, addresses }) => ({ name, driver: 'wire', wire: 'w3', addresses }))
  return checkNodeConfig({ version: 1, name, control: false, links: own, routes, services })
}

async function restart(config: ReturnType<typeof closed>): Promise<void> {
  await world.stop(config.name)
  await world.start(config)
}

async function found(...others: number[]): Promise<Group> {
  for (const number of [1, ...others]) await world.start(memberConfig(number))
  await world.until(foundGroup(world.node('router'), [place(1), ...others.map(place)]))
  return world.until(Group.connect(world.node('router'), place(1)))
}

async function expectWrite(at: number): Promise<void> {
  const store = await world.until(connectStore(world.node('router'), { ...place(at), timeoutMs: 30_000 }))
  await expect(world.until(store.put('key', 'value'))).resolves.toBeDefined()
  await world.until(store.close())
}

it('a member admits a leader that was added while it was down', async () => {
  const group = await found(2, 3)
  await world.stop('n3')
  await world.start(memberConfig(4))
  await world.until(group.add(place(4)))
  await world.until(group.transferLeadership('n4'))
  group.close()
  await world.start(closed(3))
  await world.run(20_000)
  // Three of four must have the write.
  await world.stop('n2')
  await expectWrite(4)
  const leader = await world.until(Group.connect(world.node('router'), place(4)))
  await world.until(leader.transferLeadership('n3'))
  leader.close()
})

it('members that call from other addresses than the log has keep their quorum', async () => {
  ;(await found(2, 3)).close()
  await expectWrite(1)
  for (const number of [1, 2, 3]) {
    const config = closed(number)
    const { address } = place(number)
    const links = JSON.stringify(config.links).replace(address, `10.0.${number}.77/24","${address}`)
    await restart({ ...config, links: JSON.parse(links) })
    await expectWrite(number)
  }
  await world.run(120_000)
  await world.kill('n1')
  await expectWrite(2)
})

it("a host that does not know the group's id cannot call as a member", async () => {
  ;(await found()).close()
  await restart(closed(1))
  const stranger = await world.start(memberConfig(2))
  const rpc = await world.until(RpcClient.connect(stranger, { ...place(1), transport: 'tcp' }))
  for (const cluster of [0n, 1n]) {
    const sent = new RaftV1Client(rpc).send({
      cluster,
      from: { id: 1n, name: 'n2', ...place(2) },
      messages: [],
    })
    await expect(world.until(sent)).rejects.toMatchObject({ code: 'ERR_ACCESS' })
  }
  rpc.close()
})

it("a host that knows the group's id and a member's does not become that member", async () => {
  const group = await found(2, 3)
  group.close()
  const stranger = await world.start(memberConfig(4))
  const connect = () => world.until(RpcClient.connect(stranger, { ...place(1), transport: 'tcp' }))
  const before = await connect()
  const { cluster, members } = await world.until(new StoreV1Client(before).members())
  before.close()
  await restart(closed(1))
  const rpc = await connect()
  for (let times = 0; times < 3; times++) {
    const from = members.find(({ name }) => name === 'n2')!
    const sent = new RaftV1Client(rpc).send({ cluster, from, messages: [] })
    await expect(world.until(sent)).rejects.toMatchObject({ code: 'ERR_ACCESS' })
    await world.run(3_000)
  }
  rpc.close()
})

it('a witness with a list admits no other host, whatever that knows', async () => {
  const group = await found(2)
  await world.start(witness('anyone'))
  await world.until(group.setWitness('10.0.3.2:7382'))
  group.close()
  const n3 = witness(['10.0.1.2'])
  await restart(n3)
  await world.kill('n1')
  await world.run(10_000)
  const refused = world
    .node(n3.name)
    .events.since()
    .filter(({ name }) => name === 'caller.refused')
  expect(refused.map(({ text }) => text)).toEqual([expect.stringContaining('add 10.0.2.2 to "from"')])
})

it('adding a node that does not admit the members says so', async () => {
  const group = await found()
  await world.start(closed(2))
  await expect(world.until(group.add(place(2)))).rejects.toMatchObject({ reason: 'member-closed' })
  group.close()
})

it('a witness serves the stores that it has, and no new one', async () => {
  const group = await found(2)
  await world.start(witness())
  await expect(world.until(group.setWitness('10.0.3.2:7382'))).rejects.toMatchObject({
    reason: 'witness-closed',
  })
  await restart(witness('anyone'))
  await world.until(group.setWitness('10.0.3.2:7382'))
  group.close()
  for (const config of [witness(), closed(1), closed(2)]) await restart(config)
  await expectWrite(1)
  await world.run(10_000)
  await world.kill('n1')
  await expectWrite(2)
})
