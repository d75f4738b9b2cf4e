/** What programs do wrong, and disks: each gets an error that says what it was, and nothing is lost. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import type { Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { routerConfig, storeConfig, text } from './site.ts'

describe('store: bad input', () => {
  let world: World
  let node: Node
  let store: StoreClient

  beforeEach(async () => {
    world = new World()
    node = await world.start(storeConfig(1))
    const caller = await world.start(routerConfig(1))
    store = await world.until(connectStore(caller, { address: '10.0.1.2' }))
    await world.until(store.put('a', '1'))
  })

  afterEach(async () => {
    await world.until(store.close())
    await world.end()
  })

  const isThere = async (): Promise<void> => {
    expect(text((await world.until(store.get('a')))?.value)).toBe('1')
  }

  it('a key and a value that are too long', async () => {
    await expect(world.until(store.put('k'.repeat(65_537), ''))).rejects.toMatchObject({
      code: 'ERR_BAD_ARGUMENT',
      message: 'a key has 65536 bytes at most, and this one 65537',
    })
    const txn = store.begin()
    expect(() => txn.put('k', new Uint8Array(1_572_865))).toThrow(
      'a value has 1572864 bytes at most, and this one',
    )
    await isThere()
  })

  it('a cookie with one changed bit, whichever: it holds nothing, and ends nothing', async () => {
    const grant = await world.until(store.grant({ ttlMs: 600_000, savepoint: false }))
    await world.until(store.put('held', 'x', { lease: grant.lease }))
    const random = new Prng(1)
    for (let i = 0; i < 16; i++) {
      const cookie = grant.cookie.slice()
      cookie[i]! ^= 1 << random.below(8)
      const holder = { ...grant, cookie }
      await expect(world.until(store.put('a', '2', { holder }))).rejects.toMatchObject({
        code: 'ERR_PERMISSION',
        message: expect.stringContaining('this lease has ended'),
      })
      expect(await world.until(Promise.resolve(store.api.renew(holder)))).toBe(0)
      expect(await world.until(Promise.resolve(store.api.release(holder)))).toBe('lease-lost')
    }
    await world.until(store.put('b', '2', { holder: grant }))
    expect(await world.until(store.get('held'))).not.toBeNull()
    await isThere()
  })

  it("another node's journal", async () => {
    await world.kill('n1')
    const stranger = { ...storeConfig(1), services: { ...storeConfig(1).services } }
    const services = { ...stranger.services, store: { ...stranger.services.store!, name: 'n7' } }
    await expect(world.start({ ...stranger, services })).rejects.toMatchObject({
      code: 'ERR_BAD_CONFIG',
      message: expect.stringMatching(/^J8: .*belongs to "n1", not to "n7"/),
    })
    await world.start(storeConfig(1))
    await isThere()
  })

  it('a full disk: readers and writers wait until there is room, then go on; or are told after a while', async () => {
    const { disk } = world.machine('n1')
    disk.settings.sizeBytes = 0
    const change = world.until(store.put('b', '1'))
    await world.run(10_000)
    disk.settings.sizeBytes = Number.POSITIVE_INFINITY
    await change
    await isThere()
    disk.settings.sizeBytes = 0
    const full = { code: 'ERR_DISK_FULL', hint: 'make room on that disk: the store goes on by itself' }
    await expect(world.until(store.put('c', '1'))).rejects.toMatchObject(full)
    disk.settings.sizeBytes = Number.POSITIVE_INFINITY
    await world.until(store.put('d', '1'))
    await isThere()
    expect(node.events.since().map(({ name }) => name)).toContain('store.opened')
  })
})
