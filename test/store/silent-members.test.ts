/** Members and quorum devices that do not answer, in virtual time: whoever asks the others hears so. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, place, routerConfig } from './site.ts'

const witness = { directory: '/votes', port: 7_382 }

let world: World
let group: Group

beforeEach(async () => {
  world = new World({ seed: 7 })
  for (const member of [1, 2, 3]) await world.start(memberConfig(member))
  const fourth = memberConfig(4)
  await world.start({ ...fourth, services: { ...fourth.services, store: null, witness } })
  const router = await world.start(routerConfig(4))
  await world.until(foundGroup(router, [place(1), place(2), place(3)]))
  group = await world.until(Group.connect(router, place(1)))
  await world.until(group.transferLeadership('n1'))
})

afterEach(async () => {
  group.close()
  await world.end()
})

it('members tell who is silent, until it is back', async () => {
  const silent = async () => {
    const { members, witnessSilent } = await world.until(group.members())
    return [
      ...members.filter(one => one.silent).map(({ name }) => name),
      ...(witnessSilent ? ['device'] : []),
    ]
  }
  await world.until(group.setWitness('10.0.4.2'))
  await world.run(10_000)
  expect(await silent()).toEqual([])
  await world.kill('n3')
  await world.kill('n4')
  await world.run(10_000)
  expect(await silent()).toEqual(['n3', 'device'])
  await world.start(memberConfig(3))
  await world.run(2_000)
  expect(await silent()).toEqual(['device'])
})

it('a silent member is not asked to lead', async () => {
  await world.kill('n3')
  await world.run(2_000)
  const before = world.nowMs
  await expect(world.until(group.transferLeadership('n3'))).rejects.toThrow(
    'does not answer, so it cannot lead',
  )
  expect(world.nowMs - before).toBeLessThan(1_000)
})
