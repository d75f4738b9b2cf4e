// @module-tag short
/** What an answer to a transaction over two stores waits for, in virtual time. */
import { expect, it } from 'vitest'
import { connectStore } from '../../../src/distributed/store/client/remote.ts'
import { commitTogether } from '../../../src/distributed/store/commit/together.ts'
import { World } from '../../../src/entry/sim.ts'
import { routerConfig, storeConfig } from '../site.ts'

const SYNC_MS = 10

it('two synced writes, one after the other: the yes and the decision. Nothing that comes behind them delays the next transaction', async () => {
  const world = new World()
  for (const number of [1, 2]) {
    await world.start(storeConfig(number))
    world.machine(`n${number}`).disk.settings.syncUs = SYNC_MS * 1_000
  }
  const caller = await world.start(routerConfig(2))
  const connect = (number: number) => world.until(connectStore(caller, { address: `10.0.${number}.2` }))
  const [left, right] = [await connect(1), await connect(2)]
  const tookSyncs: number[] = []
  for (let i = 0; i < 6; i++) {
    const [own, other] = [await left.begin(), await right.begin()]
    for (const txn of [own, other]) txn.put('k', `${i}`)
    const start = world.nowMs
    await world.until(commitTogether([left, own], [right, other]))
    tookSyncs.push(Math.floor((world.nowMs - start) / SYNC_MS))
  }
  expect(tookSyncs).toEqual([2, 2, 2, 2, 2, 2])
  for (const store of [left, right]) await world.until(store.close())
  await world.end()
})
