/** Members elect a leader even if writing a vote takes longer than the election timeout. */
import { expect, it } from 'vitest'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, place, routerConfig } from './site.ts'

it.each<[number, number, 'stop' | 'kill', number]>([
  [700, 700, 'stop', 15_000],
  [0, 1_500, 'kill', 20_000],
  [3_000, 3_000, 'kill', 40_000],
])('syncs of %d and %d ms, after a %s of the leader', async (second, third, end, withinMs) => {
  let onLeads = (): void => {}
  const world = new World({
    seed: 7,
    onEvent: (_, { name }) => name === 'store.leads' && onLeads(),
  })
  for (const member of [1, 2, 3]) await world.start(memberConfig(member))
  const router = await world.start(routerConfig(3))
  await world.until(foundGroup(router, [place(1), place(2), place(3)]))
  world.machine('n2').disk.settings.syncUs = second * 1_000
  world.machine('n3').disk.settings.syncUs = third * 1_000
  const fromMs = world.nowMs
  const led = new Promise<void>(resolve => {
    onLeads = resolve
  })
  await world[end]('n1')
  await world.until(led, 60_000)
  expect(world.nowMs - fromMs).toBeLessThan(withinMs)
})
