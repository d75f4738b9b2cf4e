// @module-tag short
/** Every case of src/distributed/store/journal/cases.ts, made on a disk. */
import { describe, expect, it } from 'vitest'
import { RECOVERY_CASES, type RecoveryId } from '../../../src/distributed/store/journal/cases.ts'
import { Journal } from '../../../src/distributed/store/journal/journal.ts'
import { World } from '../../../src/entry/sim.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import type { Disk } from '../../../src/stack/machine/disk.ts'

const LOG = '/j/log-000000000000000'
const SNAPSHOT = '/j/snapshot-00000000000000'

interface Options {
  readonly owner?: string
  readonly found?: boolean
}

const open = (disk: Disk, { owner = 'n1', found = true }: Options = {}): Promise<Journal> =>
  Journal.open({ disk, folder: '/j', owner, found, random: new Prng(7), segmentBytes: 2_048 })

/** Thirty entries in flushes of three, over several segments. */
async function fill(journal: Journal): Promise<void> {
  for (let i = 1; i <= 30; i++) {
    journal.append(1, new Uint8Array(100).fill(i))
    if (i % 3 === 0) await journal.flush()
  }
}

async function change(disk: Disk, path: string, at: number, bytes: Uint8Array): Promise<void> {
  const file = await disk.open(path, 'write')
  await file.writeDurably(bytes, at)
  await file.close()
}

async function copy(disk: Disk, from: string, to: string): Promise<void> {
  const file = await disk.open(from, 'read')
  const bytes = new Uint8Array(await file.size())
  await file.read(bytes, 0)
  const copied = await disk.open(to, 'make')
  await copied.write(bytes, 0)
}

/** Of the last segment. */
async function clearEnd(disk: Disk, count: number): Promise<void> {
  const last = (await disk.list('/j')).filter(name => /^log-\d+$/.test(name)).at(-1)!
  const file = await disk.open(`/j/${last}`, 'read')
  const bytes = new Uint8Array(await file.size())
  await file.read(bytes, 0)
  const end = bytes.findLastIndex(byte => byte !== 0) + 1
  await change(disk, `/j/${last}`, end - count, new Uint8Array(count))
}

interface Scene {
  /** What happens to a journal that a program left open. */
  readonly make: (disk: Disk, journal: Journal) => Promise<void>
  readonly open?: Options
  /** Entries afterwards, where it goes on. */
  readonly entries?: number
}

const SCENES: Readonly<Record<RecoveryId, Scene>> = {
  J1: {
    make: async disk => {
      for (const name of await disk.list('/j')) if (name !== 'lock') await disk.remove(`/j/${name}`)
    },
    open: { found: false },
  },
  J2: { make: (_, journal) => journal.close(), entries: 30 },
  J3: { make: async () => {}, entries: 30 },
  J4: {
    make: async (disk, journal) => {
      journal.append(1, new Uint8Array(100))
      await journal.flush()
      await clearEnd(disk, 1)
    },
    entries: 30,
  },
  J5: { make: disk => change(disk, `${LOG}1`, 500, Uint8Array.of(99)) },
  J6: { make: disk => change(disk, `${LOG}1`, 0, Uint8Array.of(1, 2, 3)) },
  J7: { make: disk => disk.remove(`${LOG}2`) },
  J8: { make: async () => {}, open: { owner: 'n2' } },
  J9: {
    make: async disk => {
      await disk.open(`${SNAPSHOT}10.tmp`, 'make')
    },
    entries: 30,
  },
  J10: {
    make: async (disk, journal) => {
      await journal.saveSnapshot({ index: 12, term: 1 }, [new Uint8Array(1_000)])
      await change(disk, `${SNAPSHOT}12`, 0, Uint8Array.of(1, 2, 3))
    },
  },
  J11: {
    make: async (disk, journal) => {
      await journal.saveSnapshot({ index: 20, term: 1 }, [new Uint8Array(10)])
      await journal.compact()
      await disk.remove(`${SNAPSHOT}20`)
    },
  },
  J12: {
    make: async (disk, journal) => {
      await journal.saveSnapshot({ index: 12, term: 1 }, [new Uint8Array(10)])
      await copy(disk, `${SNAPSHOT}12`, `${SNAPSHOT}11`)
    },
    entries: 30,
  },
  J13: {
    // As after a crash between the snapshot and what the log says of it.
    make: async (disk, journal) => {
      await copy(disk, `${LOG}1`, '/kept')
      await journal.saveSnapshot({ index: 99, term: 4 }, [new Uint8Array(10)])
      for (const name of await disk.list('/j')) if (name.startsWith('log')) await disk.remove(`/j/${name}`)
      await disk.rename('/kept', `${LOG}1`)
    },
    entries: 99,
  },
  // Its records may look different.
  J14: { make: disk => change(disk, `${LOG}1`, 8, Uint8Array.of(2, 0, 0, 0, 0, 0, 0, 0, 9, 9)) },
  // As if the last flushes had never reached the disk.
  J15: {
    make: async (disk, journal) => {
      await journal.close()
      await clearEnd(disk, 150)
    },
  },
}

describe('store/journal: what it finds when it is opened', () => {
  it.each(Object.entries(SCENES) as [RecoveryId, Scene][])('%s', async (id, scene) => {
    const world = new World()
    const { disk } = world.machine('n1')
    const before = disk.mount()
    await world.until(
      open(before).then(async journal => {
        await fill(journal)
        await scene.make(before, journal)
      }),
    )
    const mounted = disk.mount()
    const opened = open(mounted, scene.open)
    if (RECOVERY_CASES[id].outcome === 'stops' || id === 'J1') {
      await expect(world.until(opened)).rejects.toThrow(new RegExp(`^${id}: `))
      return
    }
    const journal = await world.until(opened)
    expect(journal.findings.map(finding => finding.id)).toContain(id)
    expect(journal.lastIndex).toBe(scene.entries)
    // It goes on, and finds nothing wrong the next time.
    journal.append(5, new Uint8Array(10))
    await world.until(journal.close())
    const again = await world.until(open(disk.mount()))
    expect(again.lastIndex).toBe(scene.entries! + 1)
    expect(again.findings.map(finding => finding.id)).toEqual(['J2'])
  })
})
