/** A node whose service has ended by itself is not called healthy, and a removed service leaves no client behind. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { Member } from '../../src/distributed/cluster/member.ts'
import { clusterKeys } from '../../src/distributed/cluster/names.ts'
import { doIf, remove } from '../../src/distributed/cluster/steps.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { FEATURES } from '../../src/entry/features.ts'
import type { CentreOverview } from '../../src/features/centre/service/protocol/overview.ts'
import { formatServices } from '../../src/node/config/services-text.ts'
import { CentreSite } from '../support/centre.ts'

const STORE = '10.0.0.2'
let site: CentreSite

beforeEach(async () => {
  const own = () => ({ cluster: { name: 'shop', store: STORE }, services: { member: true } })
  site = await CentreSite.open({ own })
  await site.until(() => site.world.node('n1').member!.incarnation !== null)
})
afterEach(() => site.end())

const problems = (): string => site.status('n1')!.problems.join()

it('a member that has left is unhealthy, at its node and at the centre', async () => {
  const node = site.world.node('n1')
  expect(node.status().unhealthyServices).toBeUndefined()
  await site.world.until(node.member!.leave())
  const { services, unhealthyServices = {} } = node.status()
  expect(formatServices(FEATURES, services, 'tcp', Object.keys(unhealthyServices))).toBe('member (unhealthy)')
  await site.world.run(60_000)
  expect(JSON.stringify(await site.command<CentreOverview>('centre.status'))).toContain(
    'it has left the cluster shop',
  )
})

it('a member that was sent to a wrong store is unhealthy, and the undo ends its attempts', async () => {
  const sent = (): number => site.world.node('n1').counters()['tcp']!['active-opens']!
  await site.set('n1', { 'services.member.port': 7_000 })
  expect(problems()).toBe('')
  await site.until(() => problems().includes('it cannot join the cluster shop'), 10_000)
  await site.command('config.undo', { target: 'n1' })
  await site.until(() => problems() === '' && site.world.node('n1').member!.incarnation !== null)
  await site.world.run(1_000)
  const before = sent()
  await site.world.run(5_000)
  expect([before > 1, sent()]).toEqual([true, before])
})

it('a member that drops out again and again is unhealthy while its cluster keeps it out', async () => {
  const { world } = site
  const store = await world.until(connectStore(world.node('core'), { address: STORE }))
  const others = ['a', 'b'].map(
    name => new Member(store, world.node('core').runtime, { cluster: 'shop', name }),
  )
  const unhealthy = () => world.node('n1').status().unhealthyServices
  for (let drops = 0; drops < 10; drops++) {
    await world.run(5_000)
    await world.until(doIf(store, [], [remove(clusterKeys('shop').here('n1'))]))
  }
  await world.run(1_000)
  expect(unhealthy()).toEqual({ member: expect.stringContaining('the cluster shop keeps it out') })
  await site.until(() => unhealthy() === undefined, 65_000)
  for (const other of others) await world.until(other.leave())
  await world.until(store.close())
})

it('a store that is closed after a disk error is unhealthy until it is open again', async () => {
  const { settings } = site.world.machine('store').disk
  const unhealthy = () => site.world.node('store').status().unhealthyServices
  settings.fault = () => ({ kind: 'error' })
  site.world
    .node('n1')
    .member!.add('work', ['piece'])
    .catch(() => {})
  await site.until(() => unhealthy() !== undefined)
  expect(unhealthy()).toEqual({ store: expect.stringContaining('it is closed: ') })
  settings.fault = null
  await site.until(() => unhealthy() === undefined)
})
