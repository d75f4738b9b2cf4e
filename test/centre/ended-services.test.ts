/** A node whose service has ended by itself is not called healthy, and a removed service leaves no client behind. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import type { CentreOverview } from '../../src/distributed/service/centre/protocol/overview.ts'
import { servicesText } from '../../src/node/config/services.ts'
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
  expect(servicesText(services, 'tcp', Object.keys(unhealthyServices))).toBe('member (unhealthy)')
  await site.world.run(60_000)
  expect(JSON.stringify(await site.command<CentreOverview>('centre.status'))).toContain(
    'it has left the cluster shop',
  )
})

it('a member that was sent to a wrong store is unhealthy, and the undo ends its attempts', async () => {
  const sent = (): number => site.world.node('n1').counters()['tcp']!['active-opens']!
  await site.set('n1', { 'services.member.port': 7_000 })
  expect(problems()).toBe('')
  await site.until(() => problems().includes('it cannot join the cluster shop'))
  await site.command('config.undo', { target: 'n1' })
  await site.until(() => problems() === '' && site.world.node('n1').member!.incarnation !== null)
  await site.world.run(1_000)
  const before = sent()
  await site.world.run(5_000)
  expect([before > 1, sent()]).toEqual([true, before])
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
