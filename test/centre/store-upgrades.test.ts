// @module-tag heavy
/** Upgrades of the members of the centre's own store, and the health by which they are judged. In virtual time. */
import { describe, expect, it } from 'vitest'
import { MemberAction } from '../../src/distributed/store/protocol/store-types.ts'
import type { CentreOverview } from '../../src/features/centre/service/protocol/overview.ts'
import { type Flaw, StoreSite, type StoreSiteOptions } from './store-site.ts'

interface Case extends Flaw, StoreSiteOptions {
  readonly leader?: string
  /** The members that may get the version. */
  readonly reaches: number
  /** True if the store cannot avoid standing still until a member has gone back. */
  readonly stalls?: boolean
}

const DROPS = ['both', 'inbound', 'outbound', 'clients', 'all but members'] as const
const CASES: Case[] = [
  { drops: 'both', reaches: 1 },
  { drops: 'clients', reaches: 1, leader: 's3' },
  { drops: 'both', afterMs: 20_000, reaches: 3, stalls: true },
  { drops: 'all but members', afterMs: 5_000, reaches: 1 },
  { drops: 'both', hasTrust: true, reaches: 1 },
  { drops: 'outbound', on: ['s2'], leader: 's2', reaches: 2 },
  { drops: 'clients', members: 1, reaches: 1, stalls: true },
  ...DROPS.flatMap(drops => [
    ...[1, 2, 3].flatMap(at =>
      [`s${at}`, `s${(at % 3) + 1}`].map(leader => ({ drops, on: [`s${at}`], leader, reaches: at })),
    ),
    { drops, others: 3, reaches: 1 },
    ...(drops === 'outbound' ? [] : [{ drops, afterMs: 5_000, reaches: 1 }]),
    { drops, members: 2, hasDevice: true, reaches: 1 },
  ]),
  // A follower needs no connection of its own, so this shows only once a member with the version leads. With
  // this seed, s2 wins the election after its restart. If s3 wins, the version reaches all three.
  { drops: 'outbound', afterMs: 5_000, seed: 7, reaches: 2, stalls: true },
  { drops: 'clients', afterMs: 20_000, reaches: 3, stalls: true },
  { drops: 'inbound', afterMs: 20_000, reaches: 3, stalls: true },
  { drops: 'both', members: 5, on: ['s4', 's5'], reaches: 4 },
  { drops: 'both', centres: ['s1'], reaches: 1 },
  { drops: 'both', centres: ['s2'], reaches: 1 },
  { drops: 'both', centres: ['s1', 's3'], on: ['s3'], reaches: 3 },
  { drops: 'both', members: 2, reaches: 1, stalls: true },
  { drops: 'both', members: 2, on: ['s2'], reaches: 2, stalls: true },
]

describe('a version that breaks the store', () => {
  it.each(CASES)('is undone, and no write fails: %j', async given => {
    const site = await StoreSite.open(given)
    await site.install(given.leader)
    await site.upgrade('2', given)
    const { state, reached } = await site.ended()
    expect(state).toBe('taken-back')
    expect(reached - (given.others ?? 0)).toBeLessThanOrEqual(given.reaches)
    await site.settleOn('1')
    if (given.stalls !== true) expect(site.writes.longestMs).toBeLessThan(5_000)
    await site.end()
  })

  it('is left by a member without any centre, also after a power failure', async () => {
    const site = await StoreSite.open()
    await site.install()
    await site.upgrade('2', { drops: 'both' })
    await site.until(() => site.status('s1')?.centre?.packages['wall'] === '2')
    await site.world.run(3_000)
    expect(site.status('s1')!.centre).toMatchObject({ unreachable: null, isOnTrial: true })
    for (const fault of ['kill c1', 'power-off s1', 'start s1']) await site.happen(fault)
    await site.until(() => site.status('s1')?.centre?.packages['wall'] === '1')
    await site.happen('start c1')
    expect((await site.ended()).reason).toMatch(/^s1 refused it: .*no leader.*left the upgrade by itself/)
    await site.settleOn('1')
    await site.end()
  })
})

describe('a good version', () => {
  it('waits for a quorum, says so, gives up in time, and goes on if the member returns', async () => {
    const site = await StoreSite.open()
    await site.install()
    await site.happen('power-off s3')
    await site.world.run(1_000)
    await site.upgrade('2', null, { timeoutMs: 20_000 })
    await site.world.run(12_000)
    const lack = 's3 does not answer its leader'
    expect((await site.last()).waiting).toBe(`waiting for a quorum of the store without s1: ${lack}`)
    expect((await site.ended()).reason).toBe(`there was no quorum of the store without s1 in 20 s: ${lack}`)
    await site.upgrade('2', null)
    await site.world.run(8_000)
    expect(site.restarts).toEqual([])
    await site.happen('start s3')
    expect(await site.ended()).toMatchObject({ state: 'done', reached: 3 })
    expect(site.writes.longestMs).toBeLessThan(5_000)
    await site.end()
  })

  const SITES: StoreSiteOptions[] = [
    { members: 2 },
    { members: 2, hasDevice: true },
    { members: 1 },
    { centres: ['s1', 's2'] },
    { roundTripMs: 600, electionMs: 10_000 },
    { hasTrust: true },
  ]
  it.each(SITES)('reaches all members: %j', async options => {
    const site = await StoreSite.open(options)
    await site.install()
    await site.upgrade('2', null)
    expect(await site.ended()).toMatchObject({ state: 'done', reached: site.members.length })
    await site.settleOn('2')
    await site.end()
  })

  const OUTAGES = [
    { centres: ['c1', 'c2'], leaseMs: 30_000, fault: 'kill' },
    { centres: ['c1', 'c2'], fault: 'power-off' },
    { centres: ['s1', 's2'], fault: 'power-off' },
    { centres: ['c1'], fault: 'kill' },
  ]
  it.each(OUTAGES)(
    'goes on after the active centre has failed, while an upgraded member leads: %j',
    async ({ fault, ...options }) => {
      const site = await StoreSite.open(options)
      await site.install()
      await site.upgrade('2', null)
      await site.until(() => site.restarts.length > 0)
      const [first] = site.restarts as [string]
      await site.settleOn('2', [first])
      await site.change(MemberAction.TRANSFER_LEADERSHIP, first)
      const active = site.activeCentre
      await site.happen(`${fault} ${active}`)
      await site.until(() => options.centres.length === 1 || site.activeCentre !== active)
      await site.world.run(10_000)
      await site.happen(`start ${active}`)
      expect(await site.ended()).toMatchObject({ state: 'done', reached: 3 })
      await site.end()
    },
  )

  it('is left by each leader in turn if the only centre stays away', async () => {
    const site = await StoreSite.open()
    await site.install()
    await site.upgrade('2', null)
    await site.settleOn('2')
    await site.happen('kill c1')
    await site.world.run(40_000)
    await site.happen('start c1')
    expect((await site.ended()).reason).toMatch(/reaches no active centre.*left the upgrade by itself/)
    await site.settleOn('1')
    expect(site.writes.longestMs).toBeLessThan(5_000)
    await site.end()
  })

  it('reaches a member that was removed, and is not failed by an election', async () => {
    const site = await StoreSite.open({ members: 4 })
    await site.install('s3')
    await site.change(MemberAction.REMOVE_MEMBER, 's4')
    await site.upgrade('2', null, { watchMs: 20_000 })
    await site.until(() => site.restarts.length > 0)
    await site.world.run(3_000)
    await site.happen('kill s3')
    await site.world.run(5_000)
    await site.happen('start s3')
    expect(await site.ended()).toMatchObject({ state: 'done', reached: 4 })
    await site.until(() => site.status('s4')?.centre?.isOnTrial === false)
    expect(site.status('s4')!.centre).toMatchObject({ refused: null, packages: { wall: '2' } })
    await site.end()
  })
})

it('takes back a change of values with which no member takes part in a write', async () => {
  const site = await StoreSite.open()
  await site.install()
  const rules = 'table inet t { chain c { type filter hook input priority 0; tcp dport 7379 drop; } }'
  await site.command('config.set', { target: 's1..2', values: [['filter.rules', rules]] })
  await site.until(() => /took part in no write/.test(site.status('s2')?.centre?.refused ?? ''))
  await site.until(async () => (await site.command<CentreOverview>('centre.status')).problems.length === 0)
  expect(site.status('s1')!.centre!.refused).toMatch(/took part in no write/)
  await site.close()
})

it('shows members and standbys that do not do their job, and no ordinary election', async () => {
  const site = await StoreSite.open({ centres: ['c1', 'c2'] })
  const { world, simulation } = site
  const unhealthy = (name: string): string => Object.values(site.status(name)?.unhealthyServices ?? {}).join()
  const all = [...site.members, 'c1', 'c2']
  await site.until(() => all.every(name => unhealthy(name) === ''))
  await site.happen('power-off s1')
  for (let left = 40; left > 0; left--, await world.run(250)) expect(all.map(unhealthy).join('')).toBe('')
  await site.happen('start s1')
  await site.happen('cut s3 from=s3')
  await site.until(() => unhealthy('s3') !== '')
  expect(site.status('s3')).toMatchObject({ storeHasNoLeader: true })
  await site.happen('kill s1')
  await site.until(() => ['s2', 'c1', 'c2'].every(name => unhealthy(name) !== ''))
  expect(unhealthy('s2')).toMatch(/^the store has no leader/)
  expect(unhealthy('c2')).toMatch(/^it cannot read its store/)
  await simulation.repair()
  await site.until(() => all.every(name => unhealthy(name) === ''))
  await site.end()
})
