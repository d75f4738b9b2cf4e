/** A transaction that may have been committed when a disk failed is not run a second time. All times are virtual. */
import { expect, it } from 'vitest'
import { connectStore } from '../../../src/distributed/store/client/remote.ts'
import { transactTogether } from '../../../src/distributed/store/commit/together.ts'
import { World } from '../../../src/entry/sim.ts'
import { place, routerConfig, storeConfig, text } from '../site.ts'

/** Lets the next sync of a log fail. */
function failOnce(world: World, name: string): void {
  const { settings } = world.machine(name).disk
  settings.fault = (operation, path) => {
    if (operation !== 'sync' || !path.includes('log')) return null
    settings.fault = null
    return { kind: 'error' }
  }
}

/** Adds 1 to a number on each of two stores, while the disk of one fails. @returns the outcome, and both numbers */
async function addOnBoth(failing: string): Promise<unknown[]> {
  const world = new World()
  for (const number of [1, 2]) await world.start(storeConfig(number))
  const router = await world.start(routerConfig(2))
  const open = (number: number) => world.until(connectStore(router, place(number)))
  const stores = [await open(1), await open(2)] as const
  for (const store of stores) await world.until(store.put('k', '0'))

  failOnce(world, failing)
  const adding = transactTogether(stores, async (...txns) => {
    for (const txn of txns) txn.put('k', `${Number(text(await txn.get('k'))) + 1}`)
    return 'done'
  })
  const outcome = await world.until(adding.catch(error => error.reason))
  await world.run(10_000)
  const values = await world.until(Promise.all(stores.map(store => store.get('k'))))
  await world.end()
  return [outcome, ...values.map(one => text(one?.value))]
}

it('transactTogether asks a coordinator that may have committed, and adds once', async () => {
  expect(await addOnBoth('n1')).toEqual(['done', '1', '1'])
})

it('transactTogether starts over if only a participant failed', async () => {
  expect(await addOnBoth('n2')).toEqual(['done', '1', '1'])
})
