/** A store that two nodes have with a witness on a third, in virtual time: either goes on without the other one. */
import { expect, it } from 'vitest'
import { foundGroup, Group } from '../../../src/distributed/store/client/group.ts'
import { connectStore } from '../../../src/distributed/store/client/remote.ts'
import { World } from '../../../src/entry/sim.ts'
import { memberConfig, place, routerConfig, text } from '../site.ts'

it('who is left has all that was acknowledged, and writes; who missed that waits', async () => {
  const world = new World({ seed: 7 })
  for (const member of [1, 2]) await world.start(memberConfig(member))
  const third = memberConfig(3)
  const witness = { directory: '/votes', port: 7_382 }
  await world.start({ ...third, services: { ...third.services, store: null, witness } })
  const router = await world.start(routerConfig(4))
  await world.until(foundGroup(router, [place(1), place(2)]))
  const group = await world.until(Group.connect(router, place(1)))
  const store = await world.until(connectStore(router, place(1)))
  await world.until(store.put('k', 'a'))
  const leader = (await world.until(group.members())).members.find(({ leads }) => leads)!.name
  const other = leader === 'n1' ? 'n2' : 'n1'

  // The device can vote as soon as this has ended.
  await world.until(group.setWitness('10.0.3.2'))
  await world.kill(leader)
  await world.until(store.put('k', 'b'))
  expect(text((await world.until(store.get('k')))!.value)).toBe('b')

  await world.kill(other)
  await world.start(memberConfig(Number(leader.slice(1))))
  let isWritten = false
  const late = store.put('k', 'c').then(() => {
    isWritten = true
  })
  await world.run(10_000)
  expect(isWritten).toBe(false)
  await world.start(memberConfig(Number(other.slice(1))))
  await world.until(late)
  expect(text((await world.until(store.get('k')))!.value)).toBe('c')
  group.close()
  await world.until(store.close())
  await world.end()
})
