/** A damaged journal is put aside: whenever the power fails meanwhile, the damage is found again, or the new beginning. */
import { expect, it } from 'vitest'
import { Journal } from '../../../src/distributed/store/journal/journal.ts'
import { beginReset, salvage } from '../../../src/distributed/store/journal/reset.ts'
import { World } from '../../../src/entry/sim.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import type { Disk } from '../../../src/stack/machine/disk.ts'

const FIRST = '/j/log-0000000000000001'
const SNAPSHOT = { index: 9, term: 3 }
const VOTE = { term: 4, candidate: 99n }
/** More than the snapshot has. */
const HAD = { index: 30, term: 3 }
const STEPS_MAX = 100

const open = (disk: Disk): Promise<Journal> =>
  Journal.open({ disk, folder: '/j', owner: 'n1', found: true, random: new Prng(7), segmentBytes: 2_048 })

/** A snapshot that is whole, and a log that is not. @returns the number of the journal */
async function damaged(disk: Disk): Promise<number> {
  const journal = await open(disk)
  journal.keepVote({ term: 3, candidate: 5n })
  for (let i = 1; i <= 30; i++) {
    journal.append(3, new Uint8Array(100).fill(i))
    await journal.flush()
  }
  await journal.saveSnapshot(SNAPSHOT, [new Uint8Array(10)])
  const file = await disk.open(FIRST, 'write')
  await file.writeDurably(Uint8Array.of(99), 600)
  await journal.abandon()
  return journal.number
}

async function putAside(disk: Disk): Promise<void> {
  const { salt, term } = await salvage(disk, '/j', 'n1', () => {})
  expect(term).toBe(3)
  await beginReset(disk, '/j', {
    owner: 'n1',
    salt: salt!,
    vote: VOTE,
    snapshot: SNAPSHOT,
    damagedEnd: HAD,
    isRepeatDamage: false,
  })
}

it('goes on from the snapshot with its number and the given vote, at whatever step the power failed', async () => {
  let losses = 0
  for (let step = 0; step < STEPS_MAX; step++) {
    const world = new World({ seed: step })
    const { disk } = world.machine('n1')
    const number = await world.until(damaged(disk.mount()))
    let left = step
    let isOff = false
    const onPowerOff = (): void => {
      isOff = true
    }
    disk.settings.fault = () => (left-- === 0 ? { kind: 'power', onPowerOff } : null)
    const done = putAside(disk.mount())
    done.catch(() => {})
    await world.run(1_000)
    disk.settings.fault = null
    const disks = disk.mount()
    const journal = await world.until(open(disks)).catch(async (error: Error) => {
      expect(error.message).toMatch(/^J5: /)
      await world.until(putAside(disks))
      return world.until(open(disks))
    })
    expect([journal.number, journal.vote, journal.lastIndex]).toEqual([number, VOTE, SNAPSHOT.index])
    expect(await world.until(disks.list('/j'))).toContain(`${FIRST.slice(3)}.damaged`)
    // It knows what it had, until something later takes the place of that.
    expect(journal.lost).toMatchObject(HAD)
    journal.append(3, new Uint8Array(10))
    await world.until(journal.close())
    const again = await world.until(open(disk.mount()))
    expect([again.lastIndex, again.lost]).toMatchObject([SNAPSHOT.index + 1, HAD])
    again.append(5, new Uint8Array(10))
    expect(again.lost).toBeNull()
    await world.until(again.close())
    expect((await world.until(open(disk.mount()))).lost).toBeNull()
    if (!isOff) break
    losses++
  }
  expect(losses).toBeGreaterThan(10)
  expect(losses).toBeLessThan(STEPS_MAX)
})
