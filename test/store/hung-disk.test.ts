/** A member whose disk hangs says so, holds up nobody, and returns with its disk. */
import { expect, it } from 'vitest'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { queryMember } from '../../src/distributed/store/client/query-member.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, place, routerConfig, text } from './site.ts'

const HANGS = /its disk hangs: requests for \/store do not return/

async function start(shape: 'two and a device' | 'three' | 'one') {
  const events: string[] = []
  const world = new World({
    seed: 7,
    onEvent: (node, { name }) => void events.push(`${node} ${name}`),
  })
  const numbers = { one: [1], 'two and a device': [1, 2], three: [1, 2, 3] }[shape]
  const nodes = new Map<string, Awaited<ReturnType<World['start']>>>()
  for (const number of numbers) nodes.set(`n${number}`, await world.start(memberConfig(number)))
  const router = await world.start(routerConfig(3))
  await world.until(foundGroup(router, [place(1), ...numbers.slice(1).map(place)]))
  const group = await world.until(Group.connect(router, place(1)))
  if (shape === 'two and a device') {
    const third = memberConfig(3)
    const witness = { directory: '/votes', port: 7_382 }
    await world.start({ ...third, services: { ...third.services, store: null, witness } })
    await world.until(group.setWitness('10.0.3.2'))
  }
  const store = await world.until(connectStore(router, { ...place(1), timeoutMs: 120_000 }))
  await world.until(store.put('k', 'first'))
  const { members } = await world.until(group.members())
  const nameOf = (leads: boolean): string => members.find(one => one.leads === leads)!.name
  const problemsOf = (name: string): string => JSON.stringify(nodes.get(name)!.services.health().problems)
  const end = async (): Promise<void> => {
    group.close()
    await world.until(store.close())
    await world.end()
  }
  return { world, router, events, group, store, nameOf, problemsOf, end }
}

it.each([
  ['two and a device', false],
  ['two and a device', true],
  ['three', true],
  ['three', false],
] as const)('%s go on without the member; it leads: %s', async (shape, leads) => {
  const { world, router, events, group, store, nameOf, problemsOf, end } = await start(shape)
  const sick = nameOf(leads)
  const { disk } = world.machine(sick)
  for (const round of [1, 2]) {
    events.length = 0
    disk.hang()
    await world.until(store.put('k', `hung ${round}`), 6_000)
    await world.run(10_000)
    await world.until(store.put('k', `still hung ${round}`), 100)
    expect(problemsOf(sick)).toMatch(HANGS)
    const { members } = await world.until(group.members())
    expect(members.find(({ name }) => name === sick)).toMatchObject({ leads: false, silent: true })
    // It still sends clients to the leader.
    const told = await world.until(queryMember(router, place(Number(sick.slice(1))), api => api.leader()))
    expect(told.address).toBe(members.find(one => one.leads)!.address)
    disk.resume()
    await world.run(5_000)
    expect(problemsOf(sick)).not.toMatch(/disk|leader/)
    expect(events.filter(one => one.includes('store.disk'))).toEqual([
      `${sick} store.disk-hangs`,
      `${sick} store.disk-works`,
    ])
  }
  // It counts again, and has everything.
  await world.kill(nameOf(!leads))
  expect(text((await world.until(store.get('k')))!.value)).toBe('still hung 2')
  await world.until(store.put('k', 'last'))
  await end()
})

it.each(['three', 'one'] as const)('of %s, a leader stops although its disk hangs', async shape => {
  const { world, events, store, nameOf, end } = await start(shape)
  const sick = nameOf(true)
  await world.run(1_000)
  world.machine(sick).disk.hang()
  const fromMs = world.nowMs
  await world.stop(sick)
  expect(world.nowMs - fromMs).toBeLessThan(5_000)
  expect(events).toContain(`${sick} store.not-closed`)
  world.machine(sick).disk.losePower()
  await world.start(memberConfig(Number(sick.slice(1))))
  expect(text((await world.until(store.get('k')))!.value)).toBe('first')
  await end()
})

it('the only member says that its disk hangs, and keeps leading', async () => {
  const { world, events, store, problemsOf, end } = await start('one')
  world.machine('n1').disk.hang()
  const written = store.put('k', 'late')
  await world.run(5_000)
  expect(problemsOf('n1')).toMatch(HANGS)
  events.length = 0
  world.machine('n1').disk.resume()
  await world.until(written)
  expect(events).toEqual(['n1 store.disk-works'])
  await end()
})

it.each([
  ['three', 4_000],
  ['two and a device', 4_000],
] as const)('%s keep their leader once they know that a sync takes %d ms', async (shape, syncMs) => {
  const { world, events, store, end } = await start(shape)
  for (const name of shape === 'three' ? ['n1', 'n2', 'n3'] : ['n1', 'n2'])
    world.machine(name).disk.settings.syncUs = syncMs * 1_000
  await world.until(store.put('k', 'slow'), 120_000)
  events.length = 0
  for (let i = 0; i < 5; i++) await world.until(store.put('k', `${i}`), 60_000)
  expect(events.filter(one => /leads|follows|disk/.test(one))).toEqual([])
  await end()
})

it('a pause of the process is not blamed on its disk', async () => {
  const { world, events, store, end } = await start('one')
  const machine = world.machine('n1')
  machine.disk.hang()
  const written = store.put('k', 'late')
  await world.run(500)
  machine.isPaused = true
  await world.run(20_000)
  machine.isPaused = false
  await world.run(500)
  machine.disk.resume()
  await world.until(written)
  expect(events.filter(one => one.includes('store.disk'))).toEqual([])
  await end()
})
