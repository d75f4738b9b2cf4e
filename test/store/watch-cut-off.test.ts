/** Watches of a store of three nodes, one of which is cut off from the others. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { STORE_PORT } from '../../src/distributed/store/protocol/port.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { type Simulation, startSimulation } from '../support/sim/simulation.ts'

const LAB = `version: 1
name: apart
defaults: { node: { services: { store: { directory: /store, replicated: true } } } }
nodes: { n1, n2, n3, p: { services: {} } }
links: [n1 -- n2, n2 -- n3, n3 -- n1, p -- n1, p -- n2, p -- n3]
`
const [FIRST, SECOND, THIRD] = [1, 2, 3].map(n => ({ address: `10.77.${n}.2`, port: STORE_PORT })) as [
  Place,
  Place,
  Place,
]
type Place = { readonly address: string; readonly port: number }

let lab: Simulation
/** Of a program that reaches all members. */
let store: StoreClient
const until = <T>(promise: Promise<T>): Promise<T> => lab.world.until(promise)

beforeEach(async () => {
  lab = await startSimulation(parseLab('f', LAB, { mode: 'sim' }), {
    log: () => {},
    isSilent: true,
  })
  const program = lab.lab.node('p')
  await until(foundGroup(program, [FIRST, SECOND, THIRD]))
  const group = await until(Group.connect(program, FIRST))
  await until(group.transferLeadership('n1'))
  group.close()
  store = await until(connectStore(program, SECOND))
})
afterEach(async () => {
  await until(store.close())
  await lab.end()
})

it('the leader is cut off: a program that reaches it goes to the next one, and sees each change once', async () => {
  const own = await until(connectStore(lab.lab.node('p'), FIRST))
  const seen: string[] = []
  const watching = (async () => {
    for await (const { changes } of own.watch('k')) {
      seen.push(...changes.map(({ now }) => now.key))
      if (seen.includes('k9')) return
    }
  })()
  await lab.world.run(100)
  for (let i = 0; i < 10; i++) {
    if (i === 3) for (const link of ['n1--n2', 'n3--n1']) lab.lab.setLink(link, 'down')
    if (i === 7) for (const link of ['n1--n2', 'n3--n1']) lab.lab.setLink(link, 'up')
    await until(store.put(`k${i}`, ''))
  }
  await until(watching)
  expect(seen).toEqual(Array.from({ length: 10 }, (_, i) => `k${i}`))
  await until(own.close())
})

it('a program on a node that is cut off is told so', async () => {
  const own = await until(connectStore(lab.lab.node('n1'), { ...FIRST, timeoutMs: 2_000 }))
  const watch = own.watch('k')[Symbol.asyncIterator]().next()
  watch.catch(() => {})
  await lab.world.run(100)
  lab.lab.setPartition([['n1'], ['n2', 'n3', 'p']])
  await expect(until(watch)).rejects.toThrow('no member leads this store')
  expect(lab.world.nowMs).toBeLessThan(60_000)
  await until(own.close())
})
