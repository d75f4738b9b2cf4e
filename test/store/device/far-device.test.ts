/** A witness that is far away, or whose address another one takes over, in virtual time. */
import { expect, it } from 'vitest'
import { foundGroup, Group } from '../../../src/distributed/store/client/group.ts'
import { connectStore } from '../../../src/distributed/store/client/remote.ts'
import { startLab, World } from '../../../src/entry/sim.ts'
import { memberConfig, place, routerConfig, text } from '../site.ts'

it('a witness 600 ms away with TLS gives its vote', async () => {
  const member = { services: { store: { directory: '/data', replicated: true, electionMs: 3_000 } } }
  const { world, lab } = await startLab({
    trust: true,
    nodes: { n1: member, n2: member, w: { services: { witness: { directory: '/votes' } } }, c: {} },
    links: ['n1 -- n2', 'n1 -- w', 'n2 -- w', 'c -- n1', 'c -- n2'],
  })
  for (const link of ['n1--w', 'n2--w']) lab.impair(link, { delay: '300ms' })
  const [n1, n2] = [1, 2].map(number => ({ address: `10.77.${number}.2`, port: 7379 }))
  await world.until(foundGroup(lab.node('c'), [n1!, n2!]))
  const group = await world.until(Group.connect(lab.node('c'), n1!))
  await world.until(group.setWitness('10.77.3.2'), 60_000)
  group.close()
  const store = await world.until(connectStore(lab.node('c'), n1!))
  await world.until(store.put('color', 'green'))
  await world.kill('n1')
  expect(await world.until(store.put('color', 'blue'))).toBe(3n)
  await world.end()
})

it("another store's witness at the address of a store's own gives no vote to a member that missed a write", async () => {
  const world = new World({ seed: 7 })
  const startWitness = (directory: string) => {
    const config = memberConfig(5)
    const witness = { directory, port: 7_382 }
    return world.start({ ...config, services: { ...config.services, store: null, witness } })
  }
  const router = await world.start(routerConfig(5))
  const pair = async (first: number) => {
    for (const member of [first, first + 1]) await world.start(memberConfig(member))
    await world.until(foundGroup(router, [place(first), place(first + 1)]))
    const group = await world.until(Group.connect(router, place(first)))
    await world.until(group.setWitness(place(5).address))
    group.close()
    return world.until(connectStore(router, place(first)))
  }
  await startWitness('/ours')
  const ours = await pair(1)
  await world.kill('n2')
  await world.until(ours.put('k', 'only n1 has this'))
  await world.kill('n1')
  await world.kill('n5')
  await startWitness('/theirs')
  const theirs = await pair(3)

  await world.start(memberConfig(2))
  let isAnswered = false
  const read = ours.get('k').finally(() => (isAnswered = true))
  await world.run(10_000)
  expect(isAnswered).toBe(false)
  // The other store's vote is unharmed.
  await world.kill('n3')
  await world.until(theirs.put('k', 'theirs'))
  await world.start(memberConfig(1))
  expect(text((await world.until(read))?.value)).toBe('only n1 has this')
  // With both members back, the store may use the witness that is there now.
  await world.run(10_000)
  await world.kill('n1')
  await world.until(ours.put('k', 'ours'))
  expect(text((await world.until(theirs.get('k')))?.value)).toBe('theirs')
  await world.end()
})
