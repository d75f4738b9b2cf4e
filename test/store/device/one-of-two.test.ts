/** Two nodes with a quorum device: one that comes back alone goes on. */
import { expect, it } from 'vitest'
import { foundGroup, Group } from '../../../src/distributed/store/client/group.ts'
import { connectStore } from '../../../src/distributed/store/client/remote.ts'
import { World } from '../../../src/entry/sim.ts'
import { memberConfig, place, routerConfig } from '../site.ts'

it.each([
  ['before the first snapshot', 5, false],
  ['with a snapshot', 300, false],
  ['the other one is damaged, and had an entry that was never committed', 300, true],
])('%s', async (_, writes, isDamagedThere) => {
  const events: string[] = []
  const world = new World({
    seed: 7,
    onEvent: (node, { name }) => void events.push(`${node} ${name}`),
  })
  for (const member of [1, 2]) await world.start(memberConfig(member))
  const third = memberConfig(3)
  const witness = { directory: '/votes', port: 7_382 }
  await world.start({ ...third, services: { ...third.services, store: null, witness } })
  const router = await world.start(routerConfig(4))
  await world.until(foundGroup(router, [place(1), place(2)]))
  const group = await world.until(Group.connect(router, place(1)))
  const store = await world.until(connectStore(router, place(1)))
  await world.until(group.setWitness('10.0.3.2'))
  for (let i = 0; i < writes; i++) await world.until(store.put(`k${i % 7}`, `${i}`))
  await world.run(3_000)
  const leader = (await world.until(group.members())).members.find(({ leads }) => leads)!.name
  const other = leader === 'n1' ? 'n2' : 'n1'
  await world.kill(other)
  if (isDamagedThere) {
    store.put('k', 'never acknowledged').catch(() => {})
    await world.run(120)
  }
  await world.kill(leader)
  if (isDamagedThere) {
    const disk = world.machine(leader).disk.mount()
    const name = (await world.until(disk.list('/store'))).find(one => one.startsWith('log-'))!
    const file = await world.until(disk.open(`/store/${name}`, 'write'))
    const byte = new Uint8Array(1)
    await world.until(file.read(byte, 500))
    await world.until(file.writeDurably(Uint8Array.of(byte[0]! ^ 1), 500))
    await world.start(memberConfig(Number(leader.slice(1))))
  }
  const before = events.length
  await world.start(memberConfig(Number(other.slice(1))))
  await world.run(20_000)
  expect(events.slice(before)).toContain(`${other} store.leads`)
})
