import { ok } from 'node:assert/strict'
import { RpcClient, RpcServer, rpcHandler } from 'putnext/rpc'
import { startLab } from 'putnext/sim'
import { connectStore } from 'putnext/store'
import { xdr } from 'putnext/xdr'

export const lab = 'lab.yaml'
export const opening = { filter: { kinds: ['call', 'service', 'fault', 'finding'] } }

const SERVERS = ['s1', 's2', 's3']
const FARM = { address: '10.77.2.100', port: 7_000 }
const SHOP = { program: 0x2000_0501, version: 1, isIdempotent: true }
const TEXT = xdr.string(255)
const ADD = { ...SHOP, name: 'ADD', procedure: 1, argument: xdr.array(TEXT, 3), result: xdr.void }
const LIST = { ...SHOP, name: 'LIST', procedure: 2, argument: TEXT, result: xdr.array(TEXT, 100) }

/** Starts three of the student's servers behind a balancer. `farm.afterAdd` may keep a server from answering. */
async function openFarm({ makeServer }) {
  const balancer = { ...FARM, protocol: 'rpc', idempotent: [1, 2], backends: SERVERS }
  const keeper = { services: { store: { directory: 'data' } } }
  const { world, lab } = await startLab({
    defaults: { link: { impair: { delay: '2ms' } } },
    nodes: { keeper, front: { services: { balancer } }, s1: {}, s2: {}, s3: {}, client: {} },
    links: ['client -- front', ...SERVERS.flatMap(name => [`front -- ${name}`, `keeper -- ${name}`])],
  })
  const connect = name => world.until(connectStore(lab.node(name), { address: '10.77.1.2' }))
  const farm = { world, lab, store: await connect('keeper'), afterAdd: () => {} }
  const thrown = []
  for (const name of SERVERS) {
    const shop = makeServer(await connect(name))
    const add = async order => {
      await shop.add(...order)
      await farm.afterAdd(name)
    }
    const handlers = [rpcHandler(ADD, add), rpcHandler(LIST, customer => shop.list(customer))]
    const server = new RpcServer(lab.node(name), { onError: error => thrown.push(error) })
    server.add({ program: SHOP.program, version: SHOP.version, name: 'SHOP', handlers })
    await world.until(server.listen({ port: FARM.port }))
  }
  // The balancer's health checks have to find the servers.
  await world.run(2_000)
  const client = await world.until(RpcClient.connect(lab.node('client'), { ...FARM, transport: 'tcp' }))
  const call = (procedure, argument) =>
    client.call(procedure, argument).catch(error => Promise.reject(thrown[0] ?? error))
  farm.add = (...order) => call(ADD, order)
  farm.basketOf = async customer => (await world.until(call(LIST, customer))).sort().join(', ') || 'nothing'
  return farm
}

export const checks = {
  'each customer has one basket, whichever server answers': async exercise => {
    const { world, store, add, basketOf } = await openFarm(exercise)
    await world.until(add('ann', 'c1', 'bread'))
    await world.until(add('anna', 'c2', 'cheese'))
    await world.until(add('ann', 'c3', 'bread'))
    for (const _ of SERVERS) {
      const basket = await basketOf('ann')
      ok(
        basket === 'bread, bread',
        `ann put in bread twice, and anna cheese; a server says that ann has ${basket}`,
      )
    }
    // The servers of this check share a process, so a variable outside makeServer would have worked so far.
    for (const { key } of (await world.until(store.list(''))).values) await world.until(store.remove(key))
    const left = await basketOf('ann')
    ok(left === 'nothing', `the store is empty, and ann still has ${left}: keep nothing in a server's memory`)
  },

  'calls at the same time lose no item': async exercise => {
    const { world, add, basketOf } = await openFarm(exercise)
    await world.until(Promise.all(['bread', 'milk', 'tea'].map((item, at) => add('ann', `c${at}`, item))))
    const basket = await basketOf('ann')
    ok(
      basket === 'bread, milk, tea',
      `ann put in bread, milk and tea, and has ${basket}: one server wrote over the change of another`,
    )
  },

  'a server that dies before its answer doubles no item': async exercise => {
    const farm = await openFarm(exercise)
    const stored = new Promise(resolve => {
      farm.afterAdd = name => new Promise(() => resolve(name))
    })
    const added = farm.add('ann', 'c1', 'bread')
    const name = await farm.world.until(Promise.race([stored, added]))
    farm.afterAdd = () => {}
    await farm.lab.killNode(name)
    await farm.world.until(added)
    const basket = await farm.basketOf('ann')
    ok(
      basket === 'bread',
      `${name} died, another server ran the call again, and ann has ${basket}: use the click`,
    )
  },
}
