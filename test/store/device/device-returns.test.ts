/** A quorum device that was dead for long, in virtual time: a node that waits for its vote goes on soon after it is back. */
import { expect, it } from 'vitest'
import { foundGroup, Group } from '../../../src/distributed/store/client/group.ts'
import { World } from '../../../src/entry/sim.ts'
import { memberConfig, place, routerConfig } from '../site.ts'

it('one of two nodes waits for minutes, and leads within seconds', async () => {
  const leaders: string[] = []
  const world = new World({
    seed: 7,
    onEvent: (node, { name }) => void (name === 'store.leads' && leaders.push(node)),
  })
  const third = memberConfig(3)
  const witness = { directory: '/votes', port: 7_382 }
  const device = { ...third, services: { ...third.services, store: null, witness } }
  for (const config of [memberConfig(1), memberConfig(2), device]) await world.start(config)
  const router = await world.start(routerConfig(4))
  await world.until(foundGroup(router, [place(1), place(2)]))
  const group = await world.until(Group.connect(router, place(1)))
  await world.until(group.transferLeadership('n1'))
  await world.until(group.setWitness('10.0.3.2'))
  await world.run(2_000)
  group.close()
  await world.kill('n1')
  // n2 goes on with the device's vote.
  await world.run(3_000)
  await world.kill('n3')
  await world.run(3_000)
  await world.start(memberConfig(1))
  await world.run(2_000)
  await world.kill('n1')
  await world.run(140_000)
  leaders.length = 0
  await world.start(device)
  await world.run(8_000)
  expect(leaders).toEqual(['n2'])
  await world.end()
})
