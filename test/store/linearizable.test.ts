/** A store as its clients see it, while its node loses its power: like one register for each key. */
import { expect, it } from 'vitest'
import { formatHistory, operationsOf } from '../../src/distributed/campaign/history.ts'
import { findNoOrder, REGISTER } from '../../src/distributed/campaign/linearizable.ts'
import { Recorder } from '../../src/distributed/campaign/recorder.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { World } from '../../src/entry/sim.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { seedsOf } from '../support/run-size.ts'
import { routerConfig, storeConfig, text } from './site.ts'

const CLIENTS = 4

it.each(seedsOf(4))('seed %i: linearizable', async seed => {
  const world = new World({ seed })
  const random = new Prng(seed)
  await world.start(storeConfig(1))
  const caller = await world.start(routerConfig(1))
  const recorder = new Recorder(() => world.nowMs * 1_000)
  let [isOver, written] = [false, 0]
  const run = async (): Promise<void> => {
    const store = await connectStore(caller, { address: '10.0.1.2', timeoutMs: 300 })
    const client = recorder.client()
    for (; !isOver; await world.delay(random.below(30))) {
      const value = random.below(2) === 0 ? null : `${++written}`
      const act = async () =>
        value === null ? text((await store.get('key'))?.value) : store.put('key', value).then(() => null)
      await client.do({ f: value === null ? 'read' : 'write', value }, act, () => false).catch(() => {})
    }
    await store.close()
  }
  const clients = Array.from({ length: CLIENTS }, run)
  for (let crash = 0; crash < 4; crash++) {
    await world.run(200 + random.below(400))
    await world.losePower('n1')
    await world.run(random.below(600))
    await world.start(storeConfig(1))
  }
  isOver = true
  await world.until(Promise.all(clients))
  const operations = operationsOf(recorder.events)
  expect(operations.filter(({ result }) => result !== undefined).length).toBeGreaterThan(50)
  expect(findNoOrder(operations, REGISTER), formatHistory(recorder.events)).toBeNull()
  await world.end()
})
