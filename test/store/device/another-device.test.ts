/** Two nodes that get another quorum device, in virtual time: it has a vote at once. */
import { expect, it } from 'vitest'
import { foundGroup, Group } from '../../../src/distributed/store/client/group.ts'
import { connectStore } from '../../../src/distributed/store/client/remote.ts'
import { World } from '../../../src/entry/sim.ts'
import { memberConfig, place, routerConfig } from '../site.ts'

it('one node goes on if the other one dies a second after the device was replaced', async () => {
  const world = new World({ seed: 7 })
  for (const member of [1, 2]) await world.start(memberConfig(member))
  for (const device of [3, 4]) {
    const config = memberConfig(device)
    const witness = { directory: '/votes', port: 7_382 }
    await world.start({ ...config, services: { ...config.services, store: null, witness } })
  }
  const router = await world.start(routerConfig(4))
  await world.until(foundGroup(router, [place(1), place(2)]))
  const group = await world.until(Group.connect(router, place(1)))
  await world.until(group.transferLeadership('n1'))
  await world.until(group.setWitness('10.0.3.2'))
  await world.run(1_000)
  await world.until(group.setWitness('10.0.4.2'))
  await world.run(1_000)
  await world.kill('n1')
  const store = await world.until(connectStore(router, place(2)))
  let isWritten = false
  const written = store.put('k', 'a').then(
    () => {
      isWritten = true
    },
    () => {},
  )
  await world.run(10_000)
  expect(isWritten).toBe(true)
  await written
  group.close()
  await world.until(store.close())
  await world.end()
})
