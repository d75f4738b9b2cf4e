/** What clients ask of a store over a network, when there are many of them, or much to tell. */
import { describe, expect, it } from 'vitest'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { Leases } from '../../src/distributed/store/lease/index.ts'
import type { ChangesOfRevision } from '../../src/distributed/store/protocol/store-types.ts'
import type { Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { routerConfig, storeConfig, text } from './site.ts'

const MANY = 300
const MIB = 1024 * 1024

async function onNetwork(
  program: (connect: () => Promise<StoreClient>, world: World, caller: Node) => Promise<void>,
): Promise<void> {
  const world = new World()
  await world.start(storeConfig(1))
  const caller = await world.start(routerConfig(1))
  await world.until(program(() => connectStore(caller, { address: '10.0.1.2' }), world, caller))
  await world.end()
}

describe('store: many clients', () => {
  it('wait for one lease, and each gets it', () =>
    onNetwork(async (connect, _, caller) => {
      const served: number[] = []
      const clients = await Promise.all(Array.from({ length: MANY }, connect))
      await Promise.all(
        clients.map((client, i) =>
          new Leases(client, caller.runtime).hold('job', async () => void served.push(i)),
        ),
      )
      expect(served).toHaveLength(MANY)
    }))

  it('wait on if the store is down for longer than their leases last', async () => {
    const world = new World()
    await world.start(storeConfig(1))
    const caller = await world.start(routerConfig(1))
    const connect = async () =>
      new Leases(await connectStore(caller, { address: '10.0.1.2' }), caller.runtime)
    const held = await world.until(connect().then(leases => leases.acquire('job')))
    const waiting = connect().then(leases => leases.acquire('job'))
    const impatient = connect().then(leases => leases.acquire('job', { waitMs: 70_000 }))
    const given = expect(impatient).rejects.toThrow()
    await world.run(1_000)
    await world.kill('n1')
    await world.run(100_000)
    await given
    expect(held.signal.aborted).toBe(true)
    await world.start(storeConfig(1))
    expect((await world.until(waiting)).number).toBeGreaterThan(held.number)
    await world.end()
  })

  it('hear of what happens after the disk refused something, as soon as the store is open again', async () => {
    const world = new World()
    await world.start(storeConfig(1))
    const caller = await world.start(routerConfig(1))
    const connect = () => connectStore(caller, { address: '10.0.1.2' })
    const [first, next] = [await world.until(connect()), await world.until(connect())]
    const held = await world.until(new Leases(first, caller.runtime).acquire('job'))
    const waiting = new Leases(next, caller.runtime).acquire('job')
    await world.run(100)
    const { settings } = world.machine('n1').disk
    settings.fault = operation => (operation === 'sync' || operation === 'write' ? { kind: 'error' } : null)
    first.put('a', '1').catch(() => {})
    await world.run(100)
    settings.fault = () => null
    await world.run(3_000)
    const before = world.nowMs
    await world.until(held.release())
    await world.until(waiting)
    expect(world.nowMs - before).toBeLessThan(1_000)
    await world.end()
  })

  it('watch on after the node with the store was killed, and miss nothing', async () => {
    const world = new World()
    await world.start(storeConfig(1))
    const caller = await world.start(routerConfig(1))
    const connect = () => connectStore(caller, { address: '10.0.1.2' })
    const [watching, changing] = [await world.until(connect()), await world.until(connect())]
    const seen: string[] = []
    const watched = (async () => {
      for await (const { changes } of watching.watch('a')) {
        seen.push(...changes.map(({ now }) => text(now.value)!))
        if (seen.length === 3) return
      }
    })()
    await world.run(25_000)
    for (const value of ['1', '2', '3']) {
      await world.kill('n1')
      await world.run(3_000)
      await world.start(storeConfig(1))
      await world.until(changing.put('a', value))
    }
    await world.until(watched)
    expect(seen).toEqual(['1', '2', '3'])
    await world.end()
  })

  it('watch what does not change, and keep nobody from working', () =>
    onNetwork(async (connect, world, caller) => {
      const lease = await new Leases(await connect(), caller.runtime).acquire('other', { ttlMs: 2_000 })
      const watching = Array.from({ length: MANY }, async () => (await connect()).watch('quiet').next())
      await world.delay(5_000)
      const client = await connect()
      await client.put('quiet', 'now')
      for (const { value } of await Promise.all(watching)) expect(value.changes).toHaveLength(1)
      lease.check()
    }))
})

describe('store: much to tell', () => {
  it('a range and a revision of any size arrive whole; a value has 1.5 MiB at most', () =>
    onNetwork(async connect => {
      const client = await connect()
      const keys = Array.from({ length: 7 }, (_, i) => `w/${i}`)
      for (const key of keys) await client.put(key, new Uint8Array(key === 'w/3' ? 1.5 * MIB : MIB))
      await expect(client.put('more', new Uint8Array(1.5 * MIB + 1))).rejects.toThrow()

      const { values, more, count } = await client.list('w/')
      expect(values.map(({ key }) => key)).toEqual(keys)
      expect({ more, count }).toEqual({ more: false, count: 7n })
      expect(await client.list('w/', { limit: 5n })).toMatchObject({ more: true, count: 7n })
      expect(await client.begin().list('w/')).toHaveLength(7)

      const txn = client.begin()
      for (const key of keys) txn.remove(key)
      const removed = await txn.commit()
      expect((await client.watch('', removed).next()).value).toMatchObject({ revision: removed, more: false })
      const parts: ChangesOfRevision[] = []
      for await (const part of client.watch('', removed, { fragments: true })) {
        parts.push(part)
        if (!part.more) break
      }
      expect(parts.length).toBeGreaterThan(1)
      expect(parts.flatMap(({ changes }) => changes.map(({ now }) => now.key))).toEqual(keys)
    }))

  it('what would be too much for an answer is refused before anything changes', () =>
    onNetwork(async connect => {
      const client = await connect()
      for (let i = 0; i < 4; i++) await client.put(`w/${i}`, new Uint8Array(MIB))
      const remove = { key: 'w/', end: 'w0', previous: true }
      const asked = client.txn({ compares: [], success: [{ kind: 2, remove }], failure: [] })
      await expect(asked).rejects.toMatchObject({ reason: 'answer-too-long' })
      expect((await client.list('w/', { keysOnly: true })).values).toHaveLength(4)
      const sorted = client.list('w/', { order: 2, target: 3 })
      await expect(sorted).rejects.toMatchObject({ reason: 'answer-too-long' })
    }))

  it('a watch begins where it is told to, says how far it has come, and with which revision it was compacted', () =>
    onNetwork(async connect => {
      const client = await connect()
      const later = client.watch('a', 5n).next()
      const quiet = client.watch('quiet', 0n, { progressMs: 1_000 })
      for (let i = 2; i < 7; i++) await client.put('a', `${i}`)
      const { revision, changes } = (await later).value
      expect([revision, text(changes[0].now.value)]).toEqual([5n, '5'])
      expect((await quiet.next()).value).toEqual({ revision: 6n, changes: [], more: false })
      await client.api.compact(4n)
      const late = client.watch('a', 2n).next()
      await expect(late).rejects.toMatchObject({ reason: 'compacted', revision: 4n })
    }))
})
