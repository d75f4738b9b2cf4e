/** A leader that is cut off from the other members, but not from its client, takes a while to step down. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { Leases } from '../../src/distributed/store/lease/index.ts'
import type { InprocLab } from '../../src/entry/lab.ts'
import type { World } from '../../src/entry/sim.ts'
import { startLab } from '../../src/entry/sim.ts'
import { place, text } from './site.ts'

let world: World
let lab: InprocLab
/** The client that stays with the old leader, and the one that stays with the majority. */
let stranded: StoreClient
let other: StoreClient

const at = (member: number) => ({ ...place(member), address: `10.77.${member}.2` })

beforeEach(async () => {
  const member = { services: { store: { directory: '/data', replicated: true } } }
  const nodes = { n1: member, n2: member, n3: member, stranded: {}, other: {} }
  const links = ['n1 -- n2', 'n2 -- n3', 'n1 -- n3', 'stranded -- n1', 'other -- n2', 'other -- n3']
  ;({ world, lab } = await startLab({ nodes, links }))
  await world.until(foundGroup(lab.node('other'), [at(1), at(2), at(3)]))
  stranded = await world.until(connectStore(lab.node('stranded'), at(1)))
  other = await world.until(connectStore(lab.node('other'), at(1)))
  await world.until(other.put('k', 'old'))
})
afterEach(() => world.end())

const cutOff = (): void =>
  lab.setPartition([
    ['n1', 'stranded'],
    ['n2', 'n3', 'other'],
  ])

it('it answers no read with a value that the next leader has replaced', async () => {
  cutOff()
  await world.until(other.put('k', 'new'))
  const read = stranded.get('k')
  await world.run(20)
  lab.setPartition(null)
  expect(text((await world.until(read))?.value)).toBe('new')
})

it('it renews no lease that the next leader may give to another client', async () => {
  const acquire = (client: StoreClient, node: string, ttlMs: number) =>
    new Leases(client, lab.node(node).runtime).acquire('job', { ttlMs })
  const { signal } = await world.until(acquire(stranded, 'stranded', 100))
  const hasEndedBefore = acquire(other, 'other', 10_000).then(() => signal.aborted)
  await world.run(200)
  expect(signal.aborted).toBe(false)
  cutOff()
  // The leader's own lease lasts 50 ms. It steps down only after a second.
  await world.run(200)
  expect(signal.aborted).toBe(true)
  expect(await world.until(hasEndedBefore)).toBe(true)
})

it('a change that only the next leader commits is reported as unknown', async () => {
  const impatient = await world.until(connectStore(lab.node('stranded'), { ...at(1), timeoutMs: 1_200 }))
  await world.until(impatient.put('k', 'old'))
  // The followers get the entry, but their answers are lost.
  lab.setLink('n1--n2', 'down', 'n2')
  lab.setLink('n1--n3', 'down', 'n3')
  const put = impatient.put('k', 'new').catch((error: unknown) => error)
  await world.run(10)
  cutOff()
  expect(await world.until(put)).toMatchObject({ mayHaveRun: true })
  expect(text((await world.until(other.get('k')))?.value)).toBe('new')
})
