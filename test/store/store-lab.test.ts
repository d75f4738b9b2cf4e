// @module-tag short
/** A store on a node with a stack of its own, in virtual time. */
import { expect, it, vi } from 'vitest'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { Leases } from '../../src/distributed/store/lease/index.ts'
import { StoreService } from '../../src/distributed/store/server/service.ts'
import { World } from '../../src/entry/sim.ts'
import { routerConfig, storeConfig, text } from './site.ts'

it('a store keeps what it acknowledged over a loss of power; a lease is held over it', async () => {
  const world = new World()
  await world.start(storeConfig(1))
  const caller = await world.start(routerConfig(1))
  const client = await world.until(connectStore(caller, { address: '10.0.1.2' }))
  const lease = await world.until(new Leases(client, caller.runtime).acquire('job', { ttlMs: 30_000 }))
  await world.until(client.put('a', '1', { holder: lease.holder }))
  await world.losePower('n1')
  const late = client.put('b', '2', { holder: lease.holder })
  await world.run(2_000)
  await world.start(storeConfig(1))
  await world.until(late)
  const { values } = await world.until(client.list(''))
  expect(values.map(({ key, value }) => [key, text(value)])).toEqual([
    ['a', '1'],
    ['b', '2'],
    [expect.stringMatching('^lease/job/'), ''],
  ])
  expect(lease.signal.aborted).toBe(false)
  await world.until(lease.release())
  await world.until(client.close())
  await world.end()
})

it('a change whose answer is lost with the power takes effect once', async () => {
  const world = new World()
  await world.start(storeConfig(1))
  const caller = await world.start(routerConfig(1))
  const client = await world.until(connectStore(caller, { address: '10.0.1.2' }))
  const before = await world.until(client.put('k', 'old'))
  const { txn } = StoreService.prototype
  const spy = vi.spyOn(StoreService.prototype, 'txn')
  const written = new Promise(resolve => {
    spy.mockImplementationOnce(function (this: StoreService, ...given) {
      resolve(txn.apply(this, given))
      return new Promise(() => {})
    })
  })
  const put = client.put('k', 'new')
  await world.until(written).finally(() => spy.mockRestore())
  await world.losePower('n1')
  await world.start(storeConfig(1))
  expect(await world.until(put)).toBe(before + 1n)
  expect(await world.until(client.get('k'))).toMatchObject({ modRevision: before + 1n })
  await world.until(client.close())
  await world.end()
})
