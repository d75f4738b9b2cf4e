/** How soon another member leads, in virtual time. */
import { expect, it } from 'vitest'
import { ELECTION_MS } from '../../src/store/server/replica.ts'
import { memberConfig } from './site.ts'
import { eachHasThreeStores, leader, store, withGroup, world } from './three-stores.ts'

eachHasThreeStores()

it('a member that came back is reached at once by who asks for its vote', async () => {
  for (const first of ['n2', 'n3', 'n1']) await withGroup(group => group.lead(first))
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
