/** Groups of two and four voters with a quorum device. */
import { describe, expect, it } from 'vitest'
import { NOTHING } from '../../../src/distributed/store/device/rule.ts'
import { seedsOf } from '../../support/run-size.ts'
import { withMistake } from '../../support/sim/mistaken.ts'
import { runCampaign } from './campaign.ts'
import { DEVICE } from './device.ts'
import { DeviceGroup } from './device-group.ts'

const SEEDS = seedsOf(1_200)

describe('raft with a quorum device', () => {
  it(`keeps its promises in ${SEEDS.length} campaigns`, () => {
    const outcomes = SEEDS.map(seed => runCampaign(seed, { hasDevice: true }))
    expect(outcomes.flatMap(({ problem }) => problem ?? [])).toEqual([])
    const sum = (of: 'reads' | 'writes' | 'helped'): number =>
      outcomes.reduce((count, outcome) => count + outcome[of], 0)
    expect(Math.min(sum('reads'), sum('writes')) / SEEDS.length).toBeGreaterThan(20)
    expect(sum('helped') / SEEDS.length).toBeGreaterThan(1.5)
  })

  it('does not need it as long as all are there: one word when it begins, and none if it fails', () => {
    const group = new DeviceGroup(2)
    expect(group.works()).toBe(true)
    expect(group.world.device.helped).toBe(1)
    group.connect([1n, 2n])
    for (let i = 0; i < 10; i++) expect(group.works()).toBe(true)
    expect(group.world.device.helped).toBe(1)
  })

  it.each(['leader', 'follower'])('one of two goes on when the other dies: the %s', who => {
    const group = new DeviceGroup(2)
    const { leader } = group
    const other = group.running.find(member => member !== leader)!
    group.kill(who === 'leader' ? leader! : other)
    group.run()
    for (let i = 0; i < 5; i++) expect(group.works()).toBe(true)
    // Told once for all of that, and asked for a vote if the leader died.
    expect(group.world.device.helped).toBe(who === 'leader' ? 3 : 2)
  })

  it('half of four go on, and then one of these with one who came back', () => {
    const group = new DeviceGroup(4)
    const [a, b, c, d] = group.running
    group.kill(c!)
    group.kill(d!)
    group.run()
    expect(group.works()).toBe(true)
    c!.start()
    group.run()
    group.kill(a!)
    group.run()
    expect(group.works()).toBe(true)
    expect([b, c]).toContain(group.leader)
  })

  it('who missed the last writes waits for the other one, although the device is there', () => {
    const group = new DeviceGroup(2)
    const { leader } = group
    const late = group.running.find(member => member !== leader)!
    group.kill(late)
    group.run()
    expect(group.works()).toBe(true)
    group.kill(leader!)
    late.start()
    group.run()
    expect(group.leader?.id).toBe(undefined)
    leader!.start()
    group.run()
    expect(group.works()).toBe(true)
    // Now it has them.
    group.kill(leader!)
    group.run()
    expect(group.leader?.id).toBe(late.id)
    expect(group.works()).toBe(true)
  })

  it('two who do not reach each other: one goes on, the one that reaches the device if only one does', () => {
    for (const id of [1n, 2n]) {
      const group = new DeviceGroup(2)
      group.connect([id, DEVICE])
      group.run()
      expect(group.leader?.id).toBe(id)
      expect(group.works()).toBe(true)
      group.connect([1n, DEVICE], [2n, DEVICE])
      group.run()
      expect(group.running.filter(({ raft }) => raft!.role === 'leader').map(member => member.id)).toEqual([
        id,
      ])
      expect(group.works()).toBe(true)
    }
  })

  it('who went on alone does so when the device fails; nobody begins to without it', () => {
    const group = new DeviceGroup(2)
    const { leader } = group
    const other = group.running.find(member => member !== leader)!
    group.kill(other)
    group.run()
    group.connect([1n, 2n])
    expect(group.works()).toBe(true)
    other.start()
    group.run()
    group.kill(leader!)
    group.run()
    expect(group.leader?.id).toBe(undefined)
  })

  it('an empty device has no vote until both are there', () => {
    const group = new DeviceGroup(2)
    const { device } = group.world
    const { leader } = group
    device.found = NOTHING
    group.kill(leader!)
    group.run()
    expect(group.leader?.id).toBe(undefined)
    leader!.start()
    // Until the next look at the device.
    group.run(2_000_000)
    expect(device.found.state).not.toBe(null)
    group.kill(group.leader!)
    group.run()
    expect(group.works()).toBe(true)
  })

  it.each([
    {
      name: 'half of the voters commit before the device knows the holders',
      file: 'src/distributed/store/raft/witness.ts',
      right: 'isHeld && replication.holders !== holders ? { ...reported, holders, isWhole: false } : null',
      wrong: '((replication.holders = holders), null)',
    },
    {
      name: 'what the device knows of earlier holders counts',
      file: 'src/distributed/store/raft/replication.ts',
      right: 'this.holders = []\n',
      wrong: '\n',
    },
    {
      name: 'one voter changes in one step',
      file: 'src/distributed/store/raft/change-members.ts',
      right: '(moved > 0 && (before.witness ?? witness) !== null)',
      wrong: 'false',
    },
  ])('a mistake is found: $name', async mistake => {
    const mistaken = await withMistake<{ runCampaign: typeof runCampaign }>(
      mistake,
      'test/store/raft/campaign.ts',
    )
    let problem: string | null = null
    for (let seed = 0; seed < 5_000 && problem === null; seed++)
      problem = mistaken.runCampaign(seed, { hasDevice: true }).problem
    expect(problem).not.toBe(null)
  })
})
