/** How soon another member leads, in virtual time. */
import { expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import { MemberStage, StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { ELECTION_MS } from '../../src/distributed/store/replication/replica.ts'
import { memberConfig, place } from './site.ts'
import { eachHasThreeStores, leader, router, store, withGroup, world } from './three-stores.ts'

eachHasThreeStores()

it('a member that came back is reached at once by who asks for its vote', async () => {
  for (const first of ['n2', 'n3', 'n1']) await withGroup(group => group.transferLeadership(first))
  await world.run(2_000)
  await world.kill('n3')
  await world.run(2_000)
  await world.start(memberConfig(3, { electionMs: 2_000 }))
  await world.run(2_000)
  expect(await leader()).toBe('n1')
  const before = world.nowMs
  await world.kill('n1')
  await world.until(store.put('a', 'b'))
  // Whoever misses the leader asks after that time at the latest, and not a second time.
  expect(world.nowMs - before).toBeLessThan(2 * ELECTION_MS)
})

it('a client that keeps asking the members during an election needs few questions to find the winner', async () => {
  await withGroup(group => group.transferLeadership('n1'))
  await world.run(200)
  const connect = (member: number) => RpcClient.connect(router, { ...place(member), transport: 'tcp' })
  const clients = await world.until(Promise.all([2, 3].map(connect)))
  await world.kill('n1')
  // Both have begun to probe by then.
  await world.run(30)
  const before = world.nowMs
  let [questions, isFound] = [0, false]
  const ask = async (client: RpcClient): Promise<void> => {
    for (; !isFound && questions < 100; questions++)
      if ((await new StoreV1Client(client).members()).stage === MemberStage.LEADING) isFound = true
  }
  await world.until(Promise.all(clients.map(ask)))
  expect(isFound).toBe(true)
  expect(questions).toBeLessThan(6 + (world.nowMs - before) / 25)
  for (const client of clients) client.close()
})
