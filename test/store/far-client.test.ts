/** Clients and members that are far away or slow, in virtual time. */
import { expect, it, vi } from 'vitest'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { LeaderLink } from '../../src/distributed/store/client/leader-link.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { StoreService } from '../../src/distributed/store/server/service.ts'
import { startLab } from '../../src/entry/sim.ts'
import { connectEtcd } from '../../src/features/store/service/etcd-client/connect.ts'

const at = (number: number) => ({ address: `10.77.${number}.2`, port: 7379 })

async function site(membersDelayMs = 0, electionMs = Math.max(500, 10 * membersDelayMs)) {
  const member = { services: { store: { directory: '/data', replicated: true, electionMs } } }
  const { world, lab } = await startLab({
    trust: true,
    nodes: { n1: member, n2: member, n3: member, c: {} },
    links: ['n1 -- n2', 'n2 -- n3', 'n1 -- n3', 'c -- n1', 'c -- n2', 'c -- n3'],
  })
  if (membersDelayMs > 0)
    for (const link of ['n1--n2', 'n2--n3', 'n1--n3']) lab.impair(link, { delay: `${membersDelayMs}ms` })
  await world.until(foundGroup(lab.node('c'), [at(1), at(2), at(3)]))
  const moveAway = (): void => {
    for (const number of [1, 2, 3]) lab.impair(`c--n${number}`, { delay: '300ms' })
  }
  return { world, lab, client: lab.node('c'), moveAway }
}

it('600 ms away with TLS: connects through a follower, asks little, and finds the next leader', async () => {
  const { world, client, moveAway } = await site()
  moveAway()
  const store = await world.until(connectStore(client, at(2)))
  await world.until(store.put('color', 'green'))
  await world.run(5_000)
  const members = vi.spyOn(StoreService.prototype, 'members')
  for (let i = 0; i < 10; i++) await world.until(store.put('color', 'red'))
  // Only the refresh of every two seconds.
  expect(members.mock.calls.length).toBeLessThan(5)
  members.mockRestore()
  await world.kill('n1')
  const before = world.nowMs
  await world.until(store.put('color', 'blue'))
  expect(world.nowMs - before).toBeLessThan(6_000)
  await world.end()
})

it('a client that was near when it connected finds the next leader from afar', async () => {
  const { world, client, moveAway } = await site()
  const store = await world.until(connectStore(client, at(1)))
  moveAway()
  await world.kill('n1')
  expect(await world.until(store.put('color', 'blue'))).toBeGreaterThan(1n)
  await world.end()
})

it('members that are 600 ms apart with TLS form a store, and elect the next leader', async () => {
  const { world, client } = await site(300)
  const store = await world.until(connectStore(client, at(1)))
  await world.until(store.put('color', 'green'))
  await world.run(3_000)
  await world.kill('n1')
  expect(await world.until(store.put('color', 'blue'))).toBe(3n)
  await world.end()
})

it.each([
  [600, true],
  [1_400, false],
])('a client reaches etcd %i ms away; TLS: %s', async (roundTripMs, trust) => {
  const { world, lab } = await startLab({
    trust,
    nodes: { e: { services: { store: { directory: '/data' }, etcd: true } }, c: {} },
    links: ['c -- e'],
  })
  lab.impair('c--e', { delay: `${roundTripMs / 2}ms` })
  const store = await world.until(connectEtcd(lab.node('c'), `etcd://${at(1).address}`))
  expect(await world.until(store.put('color', 'green'))).toBeGreaterThan(1n)
  await world.end()
})

it('members that are starved of CPU time do not get a handshake for each late answer', async () => {
  const { world, lab, client } = await site(0, 5_000)
  const store = await world.until(connectStore(client, at(1)))
  const putWhilePaused = async (names: readonly string[], ms: number): Promise<void> => {
    for (const name of names) await lab.happen(`pause ${name}`)
    const put = store.put('color', 'red')
    await world.run(ms)
    for (const name of names) await lab.happen(`continue ${name}`)
    await world.until(put)
    await world.run(100)
  }
  const round = async (): Promise<void> => {
    // The followers answer at once in between, so the estimate of the round trip stays low.
    await putWhilePaused(['n1'], 100)
    await putWhilePaused(['n1', 'n2', 'n3'], 1_000)
  }
  const opened = (): number => client.counters().tcp!['active-opens']!
  await round()
  const before = opened()
  for (let i = 0; i < 5; i++) await round()
  expect(opened() - before).toBe(0)
  await world.end()
})

it('a client stays at one address of the leader, until only the other answers', async () => {
  const { world, client } = await site()
  const link = await world.until(LeaderLink.connect(client, [at(1), { ...at(1), address: 'fd77:1::2' }]))
  const search = async (times: number): Promise<void> => {
    for (let i = 0; i < times; i++) await Promise.all([link.find(), world.run(100)])
  }
  await search(1)
  const { moves, current } = link
  await search(20)
  expect(link.moves).toBe(moves)
  vi.spyOn(current, 'poll').mockResolvedValue()
  await search(20)
  expect(link.moves).toBe(moves + 1)
  link.close()
  await world.end()
})
