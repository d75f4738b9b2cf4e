/** Balancers that take turns by a lease, and the stores that have it. */
import { expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { StoreClient } from '../../src/distributed/store/client/client.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { STORE_PORT } from '../../src/distributed/store/protocol/port.ts'
import { StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { addPredecessors } from '../../src/features/store/backup/succession.ts'
import { marksOf } from '../support/lab/marked-lab.ts'
import { Caller, ECHO, FarmWorld, serverAddress, VIRTUAL } from './farm-world.ts'
import { ok, WEB, WebClient, WebServer } from './http-servers.ts'

it('three stores: the farm goes on when the one that leads dies', async () => {
  const farm = new FarmWorld()
  const { world } = farm
  await farm.begin()
  const stores = ['10.0.0.210', '10.0.0.211', '10.0.0.212'] as const
  for (const [i, address] of stores.entries())
    await farm.add(`keeper${i}`, address, { services: { store: { directory: 'store', replicated: true } } })
  const client = await farm.add('client', '10.0.0.202')
  const [first, ...others] = stores.map(address => ({ address, port: STORE_PORT }))
  await world.until(foundGroup(client, [first!, ...others]))
  const group = await world.until(Group.connect(client, first!))
  await world.until(group.transferLeadership('keeper0'))
  group.close()
  const balancer = {
    address: VIRTUAL,
    port: ECHO,
    checkMs: 100,
    store: [...stores],
    backends: [1, 2].map(serverAddress),
  }
  for (const number of [1, 2]) await farm.addServer(number, 'nat')
  const fronts = []
  for (const [i, address] of ['10.0.0.201', '10.0.0.203'].entries()) {
    fronts.push(await farm.add(`front${i}`, address, { forwarding: true, services: { balancer } }))
    await world.run(2_000)
  }
  const caller = new Caller(client)
  caller.ask()
  await world.run(100)
  await world.kill('keeper0')
  for (let asked = 0; asked < 50; asked++) {
    caller.ask()
    await world.run(100)
    expect([asked, fronts.map(node => node.balancer!.status().serves)]).toEqual([asked, [true, false]])
  }
  expect([caller.broken, caller.answers]).toEqual([null, 51])
  caller.close()
  await world.end()
})

it('a balancer takes no lease from another store, and serves again once that is the successor', async () => {
  const farm = new FarmWorld()
  const { world } = farm
  await farm.begin()
  const keeper = { address: '10.0.0.210', port: STORE_PORT, transport: 'tcp' } as const
  const startStore = (directory: string) =>
    farm.add('keeper', keeper.address, { services: { store: { directory } } })
  await startStore('lost')
  await farm.addServer(1, 'nat')
  const balancer = { address: VIRTUAL, port: ECHO, store: keeper.address, backends: [serverAddress(1)] }
  const front = await farm.add('front', '10.0.0.201', { forwarding: true, services: { balancer } })
  const rpc = await world.until(RpcClient.connect(front, keeper))
  const api = new StoreV1Client(rpc)
  const { cluster } = await world.until(api.status())
  await world.run(2_000)
  expect(front.balancer!.status().serves).toBe(true)
  await world.kill('keeper')
  await startStore('restored')
  const { cluster: other } = await world.until(api.status())
  expect(other).not.toBe(cluster)
  await world.until(new StoreClient(api).put('color', 'red'))
  await world.run(8_000)
  expect(front.balancer!.status().serves).toBe(false)
  await world.until(addPredecessors(api, [cluster]))
  await world.run(5_000)
  expect(front.balancer!.status().serves).toBe(true)
  rpc.close()
  await world.end()
})

it('a balancer of requests whose lease ended says nothing of connections that it has closed', async () => {
  const farm = new FarmWorld()
  const { world } = farm
  await farm.begin()
  await farm.add('keeper', '10.0.0.210', { services: { store: { directory: 'store' } } })
  new WebServer(await farm.add('s1', serverAddress(1)), () => ok('s1'))
  const balancer = {
    ...{ address: VIRTUAL, port: WEB, protocol: 'http' as const, checkMs: 100 },
    ...{ store: '10.0.0.210', takeOverMs: 5_000, backends: [serverAddress(1)] },
  }
  const front = await farm.add('front', '10.0.0.201', { forwarding: true, services: { balancer } })
  const marks = marksOf(front)
  const client = await farm.add('client', '10.0.0.202')
  await world.run(1_000)
  const one = new WebClient(client, WEB)
  one.get('/')
  await world.run(200)
  expect(one.take()).toMatch(/s1$/)
  await world.kill('keeper')
  await world.run(20_000)
  const said = front.events.since().map(({ text }) => text)
  expect(said).toContain(`answers no longer for ${VIRTUAL}: its lease has ended`)
  expect(said.filter(text => text.startsWith(`${VIRTUAL}:`))).toEqual([])
  const held = marks.find(({ text }) => text.startsWith('holds lease'))!
  expect(marks.filter(({ role }) => role !== undefined)).toMatchObject([
    { role: ['balancer', 'active'], because: [held.name] },
    { role: ['balancer', null], text: `no longer answers for ${VIRTUAL}` },
  ])
  one.connection.close()
  await world.end()
})
