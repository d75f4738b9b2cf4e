// @module-tag short
/** Where a node begins a new store, and where it does not: whoever lost its disk must not give leases anew. */
import { describe, expect, it } from 'vitest'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { STORE_PORT } from '../../src/distributed/store/protocol/port.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, routerConfig, storeConfig } from './site.ts'

async function startOver(prepare: (disk: ReturnType<typeof diskOf>) => Promise<unknown>): Promise<World> {
  const world = new World()
  await world.until(prepare(diskOf(world)))
  await world.start(storeConfig(1))
  return world
}
const diskOf = (world: World) => world.machine('n1').disk.mount()

it('J1: a folder that is there without a store may wait for its disk', async () => {
  for (const names of [[], ['lost+found']])
    await expect(
      startOver(async disk => {
        await disk.makeFolder('/store')
        for (const name of names) await disk.makeFolder(`/store/${name}`)
      }),
    ).rejects.toMatchObject({ code: 'ERR_NOT_FOUND', message: expect.stringContaining('J1') })
})

it('J1: a new store begins in a folder of its own, also if its program died while it was made', async () => {
  const events = async (world: World) =>
    world
      .node('n1')
      .events.since()
      .filter(({ name }) => name === 'store.new')
  expect(await events(await startOver(async () => {}))).toHaveLength(1)
  const world = await startOver(async disk => {
    await disk.makeFolder('/store')
    await (await disk.open('/store/lock', 'make')).close()
  })
  expect(await events(world)).toHaveLength(1)
  await world.kill('n1')
  await world.start(storeConfig(1))
  expect(await events(world)).toHaveLength(0)
})

it('a node that closes while its store is opened anew leaves it closed', async () => {
  const world = new World()
  const node = await world.start(storeConfig(1))
  const store = await world.until(
    connectStore(await world.start(routerConfig(1)), { address: '10.0.1.2', timeoutMs: 1 }),
  )
  const { settings } = world.machine('n1').disk
  const lastEvent = () => node.events.since().at(-1)!.name
  settings.fault = () => ({ kind: 'error' })
  await expect(world.until(store.put('a', '1'))).rejects.toThrow()
  expect(lastEvent()).toBe('store.ended')
  settings.fault = () => ({ kind: 'stall', ms: 200 })
  await world.run(1_000)
  await world.stop('n1')
  expect(lastEvent()).toBe('node.closed')
  await world.run(10_000)
  expect(lastEvent()).toBe('node.closed')
  await world.start(storeConfig(1))
})

describe('a store that several nodes are to have, whose disk refuses something while it is founded', () => {
  async function waiting() {
    const world = new World()
    await world.start(memberConfig(1))
    const router = await world.start(routerConfig(1))
    const found = () => world.until(foundGroup(router, [{ address: '10.0.1.2', port: STORE_PORT }]))
    const put = async () => {
      const store = await world.until(connectStore(router, { address: '10.0.1.2' }))
      return world.until(store.put('a', '1'))
    }
    return { world, found, put, settings: world.machine('n1').disk.settings }
  }

  it('is founded all the same, if the disk is well again', async () => {
    const { found, put, settings } = await waiting()
    let errors = 1
    settings.fault = () => (errors-- > 0 ? { kind: 'error' } : null)
    await found()
    expect(await put()).toBe(2n)
  })

  it('is founded later, if the disk is full', async () => {
    const { world, found, put, settings } = await waiting()
    settings.fault = () => ({ kind: 'full' })
    for (let attempt = 0; attempt < 2; attempt++)
      await expect(found()).rejects.toMatchObject({ reason: 'disk-full' })
    settings.fault = null
    await world.run(2_000)
    // What was refused may have been done.
    await found().catch(error => expect(error).toMatchObject({ reason: 'founded-before' }))
    expect(await put()).toBe(2n)
  })
})
