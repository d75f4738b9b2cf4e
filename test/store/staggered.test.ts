/** The members of a store do their periodic work at different times. */
import { expect, it } from 'vitest'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { Scrubber } from '../../src/distributed/store/replication/scrubber.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, place, routerConfig } from './site.ts'

const MEMBERS = [1, 2, 3]
const VALUE = 'x'.repeat(1_000)

it('members save at different entries, also after all have restarted with a large state', async () => {
  const snapshotBytes = 30_000
  const world = new World({ seed: 1 })
  const startAll = async (): Promise<void> => {
    for (const member of MEMBERS) await world.start(memberConfig(member, { snapshotBytes }))
  }
  await startAll()
  const router = await world.start(routerConfig(3))
  await world.until(foundGroup(router, [place(1), place(2), place(3)]))
  const snapshotsOf = (member: number): string =>
    world
      .machine(`n${member}`)
      .disk.platter.list('/store')
      .filter(name => /^snapshot[^.]*$/.test(name))
      .join()
  let puts = 0
  /** @returns for each member, the puts after which it had a new snapshot */
  const write = async (count: number): Promise<number[][]> => {
    const store = await world.until(connectStore(router, place(1)))
    const saved = MEMBERS.map((): number[] => [])
    for (const end = puts + count; puts < end; puts++) {
      const before = MEMBERS.map(snapshotsOf)
      await world.until(store.put(`k${puts}`, VALUE))
      await world.run(20)
      for (const [i, member] of MEMBERS.entries()) if (snapshotsOf(member) !== before[i]) saved[i]!.push(puts)
    }
    await world.until(store.close())
    return saved
  }
  const first = await write(110)
  const kept = MEMBERS.map(snapshotsOf)
  for (const member of MEMBERS) await world.kill(`n${member}`)
  await startAll()
  await world.run(5_000)
  expect(MEMBERS.map(snapshotsOf)).toEqual(kept)
  const saved = (await write(90)).map((later, i) => [...first[i]!, ...later])
  expect(new Set(saved.flat()).size, JSON.stringify(saved)).toBe(saved.flat().length)
  for (const own of saved) {
    expect(own.length).toBeGreaterThanOrEqual(3)
    expect(own[0]).toBeLessThanOrEqual(snapshotBytes / VALUE.length)
  }
  await world.end()
})

it('members reread their disks hours apart, and each within a day', async () => {
  const world = new World({ seed: 1 })
  const { runtime } = await world.start(routerConfig(1))
  const hours: number[] = []
  const start = runtime.clock.now()
  const note = async (): Promise<void> => void hours.push(Math.round((runtime.clock.now() - start) / 3_600e6))
  const scrubbers = MEMBERS.map((_, i) => new Scrubber(runtime, note, () => i / MEMBERS.length))
  await world.run(24.1 * 3_600_000)
  for (const scrubber of scrubbers) scrubber.end()
  expect(hours).toEqual([19, 21, 24])
  await world.end()
})
