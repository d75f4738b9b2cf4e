/** A client stays with its own store, whatever comes to serve the addresses that it knows. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { LeaderLink } from '../../src/distributed/store/client/leader-link.ts'
import { connectStore, connectToStore } from '../../src/distributed/store/client/remote.ts'
import { isUnavailable } from '../../src/distributed/store/client/unavailable.ts'
import { Leases } from '../../src/distributed/store/lease/leases.ts'
import { LOADING_KEY } from '../../src/distributed/store/users/centre-keys.ts'
import type { Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, place, routerConfig, storeConfig, text } from './site.ts'

let world: World
let router: Node
let folders = 0

beforeEach(async () => {
  world = new World({ seed: 7 })
  router = await world.start(routerConfig(4))
})
afterEach(() => world.end())

const connect = (first: number, others: number[] = [], timeoutMs = 30_000): Promise<StoreClient> =>
  world.until(
    connectStore(router, { ...place(first), others: others.map(one => place(one).address), timeoutMs }),
  )
const failure = (act: Promise<unknown>) => world.until(act.then(() => 'no error').catch(error => error))
const read = async (store: StoreClient, key: string) => text((await world.until(store.get(key)))?.value)

/** Starts a new store of one node, whose key `name` has this value. */
async function single(number: number, name: string): Promise<StoreClient> {
  await world.start(storeConfig(number, {}, { directory: `/store${++folders}` }))
  const store = await connect(number)
  await world.until(store.put('name', name))
  return store
}

async function three(): Promise<Group> {
  for (const member of [1, 2, 3]) await world.start(memberConfig(member))
  await world.until(foundGroup(router, [place(1), place(2), place(3)]))
  await world.until((await connect(1)).put('name', 'own'))
  return world.until(Group.connect(router, place(1)))
}

/** Does to a store what a load does besides copying keys. @param loadMs - how long the copying takes */
async function load(number: number, predecessor: bigint, loadMs = 0): Promise<StoreClient> {
  const { client, callLeader: ask } = await world.until(connectToStore(router, place(number)))
  expect(await world.until(ask(api => api.jump(BigInt(++folders) * 1_000_000_000n)))).toBe('')
  await world.until(client.put(LOADING_KEY, ''))
  await world.run(loadMs)
  await world.until(client.put('name', 'restored'))
  await world.until(client.remove(LOADING_KEY))
  expect(await world.until(ask(api => api.succeed([predecessor])))).toBe('')
  return client
}

async function restore(number: number, predecessor: bigint, loadMs = 0): Promise<StoreClient> {
  await world.start(storeConfig(number, {}, { directory: `/store${++folders}` }))
  return load(number, predecessor, loadMs)
}

it('a slow leader does not send the client to the store that a removed member serves now', async () => {
  const group = await three()
  const store = await connect(1, [2, 3])
  await world.until(group.remove('n3'))
  await world.kill('n3')
  const other = await single(3, 'other')
  world.machine('n1').isPaused = true
  const calls = Promise.all([store.get('name'), store.put('paid', 'yes')])
  await world.run(300)
  world.machine('n1').isPaused = false
  expect(text((await world.until(calls))[0]?.value)).toBe('own')
  expect([await read(await connect(1), 'paid'), await read(other, 'paid')]).toEqual(['yes', null])
})

it('another store at the only address: pending and later calls fail for good, until the own one is back', async () => {
  await world.start(storeConfig(1))
  const store = await connect(1)
  await world.until(store.put('name', 'own'))
  await world.kill('n1')
  const pending = [store.put('a', '1'), store.get('name'), store.watch('', 1n).next()].map(call =>
    call.catch(error => error),
  )
  const other = await single(1, 'other')
  const errors = await world.until(Promise.all(pending))
  const before = world.nowMs
  errors.push(await failure(store.put('b', '1')))
  expect(world.nowMs - before).toBeLessThan(1_000)
  expect(errors.map(error => [error.reason, isUnavailable(error), error.mayHaveRun])).toEqual(
    [true, false, false, false].map(mayHaveRun => ['other-store', false, mayHaveRun]),
  )
  expect(errors[3].message).toContain(`10.0.1.2 port 7379: its id is ${other.place!.cluster}`)
  expect((await world.until(other.list(''))).values).toHaveLength(1)
  await world.kill('n1')
  await world.start(storeConfig(1))
  expect(await read(store, 'name')).toBe('own')
})

it('silent members and another store: the error names that store, for a group too', async () => {
  const group = await three()
  const store = await connect(1, [], 2_000)
  for (const name of ['n1', 'n2', 'n3']) await world.kill(name)
  await single(3, 'other')
  expect(await failure(store.get('name'))).toMatchObject({ reason: 'other-store' })
  expect(await failure(group.remove('n2'))).toMatchObject({ reason: 'other-store' })
})

it('given addresses that serve different stores are refused, unless the first and most agree', async () => {
  await three()
  await single(4, 'other')
  for (const [first, ...others] of [
    [4, 1, 2],
    [1, 4],
  ])
    await expect(connect(first!, others)).rejects.toMatchObject({ code: 'ERR_BAD_CONFIG' })
  expect(await read(await connect(2, [4, 1]), 'name')).toBe('own')
})

it('a link for one id takes any member of that store, and no other', async () => {
  await three()
  const other = await single(4, 'other')
  const { cluster } = (await connect(1)).place!
  const link = await world.until(LeaderLink.connect(router, [place(4), place(2)], { cluster }))
  expect(link.endpoints.map(one => one.address).sort()).toEqual([1, 2, 3].map(one => place(one).address))
  const wrong = LeaderLink.connect(router, [place(1)], { cluster: other.place!.cluster })
  expect(await failure(wrong)).toMatchObject({ reason: 'other-store' })
})

it('an idle client finds its store after every member was replaced', async () => {
  for (const member of [1, 2, 3, 4]) await world.start(memberConfig(member))
  await world.until(foundGroup(router, [place(1), place(2)]))
  const store = await connect(1)
  const group = await world.until(Group.connect(router, place(1)))
  for (const [added, removed] of [
    [3, 'n2'],
    [4, 'n1'],
  ] as const) {
    await world.until(group.add(place(added)))
    await world.run(1_000)
    await world.until(group.remove(removed))
    await world.kill(removed)
  }
  await world.until(store.put('name', 'own'))
  expect(await read(await connect(4), 'name')).toBe('own')
})

it('after a restore, calls wait for the load, leases end, and a pending change is not repeated', async () => {
  const store = await single(1, 'own')
  const first = store.place!.cluster
  const lease = await world.until(new Leases(store, router.runtime).acquire('one', { ttlMs: 600_000 }))
  const watch = store
    .watch('other', 1n)
    .next()
    .catch(error => error)
  await world.kill('n1')
  const [change, reading] = [store.put('a', '1').catch(error => error), store.get('name')]
  const restored = await restore(1, first, 8_000)
  expect(text((await world.until(reading))?.value)).toBe('restored')
  expect(lease.signal.aborted).toBe(true)
  expect(await world.until(change)).toMatchObject({ mayHaveRun: true })
  expect(await world.until(watch)).toMatchObject({ reason: 'compacted' })
  expect(store.place!.cluster).toBe(restored.place!.cluster)
  await world.until(store.put('b', '1'))
  expect([await read(restored, 'a'), await read(restored, 'b')]).toEqual([null, '1'])
  // The same backup once more. The change begins after the connection has ended, so it is known not to have run.
  await world.stop('n1')
  const unsent = store.put('c', '1')
  const again = await restore(1, first)
  await world.until(unsent)
  expect(await read(again, 'c')).toBe('1')
})

it('a load that outlasts a call is a temporary failure', async () => {
  await single(1, 'own')
  const store = await connect(1, [], 1_000)
  await world.kill('n1')
  await world.start(storeConfig(1, {}, { directory: '/restored' }))
  const loading = await connect(1)
  await world.until(Promise.resolve(loading.api.jump!(1_000_000_000n)))
  await world.until(loading.put(LOADING_KEY, ''))
  expect(isUnavailable(await failure(store.get('name')))).toBe(true)
})

it('a successor is followed only when no member answers, be it slow or without a leader', async () => {
  const group = await three()
  const store = await connect(1, [2, 3], 15_000)
  await world.until(group.remove('n3'))
  await world.kill('n3')
  await restore(3, store.place!.cluster)
  for (const name of ['n1', 'n2']) world.machine(name).isPaused = true
  const slow = store.get('name')
  await world.run(5_000)
  for (const name of ['n1', 'n2']) world.machine(name).isPaused = false
  expect(text((await world.until(slow))?.value)).toBe('own')
  await world.kill('n1')
  expect(isUnavailable(await failure(store.get('name')))).toBe(true)
  await world.kill('n2')
  expect(await read(store, 'name')).toBe('restored')
})

it('members that refuse connections are given up only after 10 s, counted anew for each outage', async () => {
  const group = await three()
  const store = await connect(1, [2, 3])
  await world.until(group.remove('n3'))
  await world.kill('n3')
  await restore(3, store.place!.cluster)
  const restart = async (withStore: boolean): Promise<void> => {
    for (const member of [1, 2]) await world.stop(`n${member}`)
    for (const member of [1, 2])
      await world.start({
        ...memberConfig(member),
        ...(!withStore && { services: routerConfig(1).services }),
      })
  }
  for (const [outageMs, name] of [
    [9_000, 'own'],
    [9_000, 'own'],
    [17_000, 'restored'],
  ] as const) {
    await restart(false)
    await world.run(outageMs)
    const reading = store.get('name')
    await world.run(100)
    await restart(true)
    expect(text((await world.until(reading))?.value)).toBe(name)
  }
})

it('a successor at all addresses is followed at once', async () => {
  const store = await single(1, 'own')
  await world.stop('n1')
  await restore(1, store.place!.cluster)
  const before = world.nowMs
  expect(await read(store, 'name')).toBe('restored')
  expect(world.nowMs - before).toBeLessThan(1_000)
})
