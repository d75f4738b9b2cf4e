import { expect, it } from 'vitest'
import { Journal } from '../../src/distributed/store/journal/journal.ts'
import { RecentLog } from '../../src/distributed/store/raft/recent-log.ts'
import { World } from '../../src/entry/sim.ts'

it('keeps an applied entry in memory until it can be read from the disk', async () => {
  const world = new World()
  const { disk, identity: random } = world.machine('n1').beginLife()
  const journal = await world.until(Journal.open({ disk, folder: '/log', owner: 'n1', random, found: true }))
  const log = await world.until(RecentLog.open(journal, 1))
  const entries = [1, 2, 3].map(byte => ({ term: 1, data: Uint8Array.of(byte, byte) }))
  for (const { term, data } of entries) log.append(term, data)
  log.trim(3)
  expect(log.entries(1, 100)).toEqual(entries)
  await world.until(journal.flush())
  log.trim(3)
  expect(log.entries(1, 100)).toBeNull()
  expect(await world.until(log.read(1, 100))).toEqual(entries)
  await world.until(journal.close())
})
