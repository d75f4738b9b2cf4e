/** A program ends by force, the next one goes on with what it finds, and then the power fails: what was acknowledged is there. */
import { expect, it } from 'vitest'
import { ElectionFile } from '../../../src/distributed/lecture/election/election-file.ts'
import { Journal } from '../../../src/distributed/store/journal/journal.ts'
import { World } from '../../../src/entry/sim.ts'
import type { VirtualDisk } from '../../../src/lab/sim/disk.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import type { Disk } from '../../../src/stack/machine/disk.ts'

const STEPS = 400
/** So many losses of power after each end: each takes another part of what was not synced. */
const LOSSES = 8

const open = (disk: Disk): Promise<Journal> =>
  Journal.open({ disk, folder: '/j', owner: 'n1', found: true, random: new Prng(7), segmentBytes: 2_048 })

/** Ends whoever has the disk before its operation with this number. @returns whether it came so far */
function endAt(disk: VirtualDisk, operation: number): () => boolean {
  let left = operation
  disk.settings.fault = () => {
    if (left-- === 0) disk.unmount()
    return null
  }
  return () => left < 0
}

it('a journal keeps its segments and snapshots', async () => {
  let ends = 0
  for (let step = 0; step < STEPS; step++) {
    const world = new World({ seed: step })
    const { disk } = world.machine('n1')
    const hasEnded = endAt(disk, Math.floor(step / LOSSES))
    let acknowledged = 0
    const write = async (journal: Journal, count: number): Promise<void> => {
      for (let i = 0; i < count; i++) {
        journal.append(1, new Uint8Array(300))
        await journal.flush()
        acknowledged = journal.lastIndex
      }
    }
    const first = open(disk.mount()).then(async journal => {
      await write(journal, 9)
      await journal.saveSnapshot({ index: 8, term: 1 }, [new Uint8Array(10)])
      await journal.compact()
      await write(journal, 6)
    })
    first.catch(() => {})
    await world.run(100)
    if (!hasEnded()) break
    ends++
    disk.settings.fault = null
    await world.until(open(disk.mount()).then(journal => write(journal, 1)))
    disk.losePower()
    const journal = await world.until(open(disk.mount()))
    expect(journal.lastIndex, `ended before operation ${step}`).toBeGreaterThanOrEqual(acknowledged)
    await world.until(journal.close())
    await world.end()
  }
  expect(ends).toBeGreaterThan(100)
})

it('a member of elections keeps its promise', async () => {
  const kept = (election: number) => ({ election, group: 1 }) as Parameters<ElectionFile['write']>[0]
  let ends = 0
  for (let step = 0; step < STEPS; step++) {
    const world = new World({ seed: step })
    const { disk } = world.machine('n1')
    const file = await world.until(ElectionFile.open(disk.mount(), '/e', kept(0)))
    const hasEnded = endAt(disk, Math.floor(step / LOSSES))
    file.write(kept(1)).catch(() => {})
    await world.run(100)
    if (!hasEnded()) break
    ends++
    disk.settings.fault = null
    const read = async (): Promise<number> => {
      const found = await ElectionFile.open(disk.mount(), '/e', kept(0))
      return (await found.read()).election
    }
    // It acts on what it reads.
    const promised = await world.until(read())
    disk.losePower()
    expect(await world.until(read()), `ended before operation ${step}`).toBe(promised)
    await world.end()
  }
  expect(ends).toBeGreaterThan(30)
})
