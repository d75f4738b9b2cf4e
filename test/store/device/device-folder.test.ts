/** The file form of a quorum device, on storage that several members reach. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { DeviceFolder } from '../../../src/distributed/store/device/folder.ts'
import { type Question, Verdict } from '../../../src/distributed/store/device/witness-types.ts'
import { World } from '../../../src/entry/sim.ts'
import type { DiskFault } from '../../../src/lab/sim/disk.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import type { Disk } from '../../../src/stack/machine/disk.ts'
import { HostMachine } from '../../../src/stack/machine/host.ts'
import { ask, CLUSTER, hold, LOOK, verdictOf, vote } from './device-rule.ts'

const FOLDER = '/device'
const A = 1n
const B = 2n

function shared(seed = 1) {
  const world = new World({ seed })
  const { disk } = world.machine('storage')
  let members = 0
  const member = (): DeviceFolder => new DeviceFolder(disk.share(), FOLDER, new Prng(seed * 100 + ++members))
  const begin = async (): Promise<DeviceFolder> => {
    await disk.share().makeFolder(FOLDER)
    const first = member()
    expect(await verdictOf(first, hold(A, '1.1', [A, B], true))).toBe('YES')
    return first
  }
  return { world, disk, member, begin }
}

describe('store/device: a folder', () => {
  it.each(['host', 'simulation'])('two members see one state, on a %s', async kind => {
    const run = async (one: Disk, other: Disk, folder: string): Promise<void> => {
      await one.makeFolder(folder)
      const a = new DeviceFolder(one, folder, new Prng(1))
      const b = new DeviceFolder(other, folder, new Prng(2))
      expect(await verdictOf(a, LOOK)).toBe('EMPTY')
      expect(await verdictOf(b, vote(2, B, '1.1'))).toBe('EMPTY')
      expect(await verdictOf(a, hold(A, '1.1', [A, B], true))).toBe('YES')
      expect(await verdictOf(b, vote(2, B, '1.1'))).toBe('YES')
      expect(await verdictOf(a, vote(2, A, '1.1'))).toBe('HAS_VOTED')
      for (let term = 3; term < 30; term++) expect(await verdictOf(a, vote(term, A, '1.1'))).toBe('YES')
      // What nobody needs any more goes.
      expect((await one.list(folder)).length).toBeLessThan(10)
      const stranger = b.request({ cluster: CLUSTER + 1n, number: 1, seen: 0, question: LOOK })
      await expect(stranger).rejects.toMatchObject({ code: 'ERR_BAD_CONFIG' })
    }
    if (kind === 'simulation') {
      const { world, disk } = shared()
      return world.until(run(disk.share(), disk.share(), FOLDER))
    }
    const place = mkdtempSync(join(tmpdir(), 'putnext-device-'))
    try {
      const { disk } = new HostMachine().beginLife()
      await run(disk, disk, join(place, 'd'))
    } finally {
      rmSync(place, { recursive: true })
    }
  })

  it('a member that stood still before its change gets none: others have changed it since', () => {
    const { world, disk, member, begin } = shared()
    return world.until(
      (async () => {
        await begin()
        const [a, b] = [member(), member()]
        // A stands still when its new state is written, but has no number yet.
        disk.settings.fault = operation => {
          if (operation !== 'link') return null
          disk.settings.fault = null
          return { kind: 'stall', ms: 10_000 }
        }
        const late = verdictOf(a, vote(2, A, '1.1'))
        await world.delay(1_000)
        // So many that the number which A wants is free again.
        for (let term = 2; term < 20; term++) expect(await verdictOf(b, vote(term, B, '1.1'))).toBe('YES')
        expect(await late).toBe('OLD_TERM')
        expect((await ask(b, LOOK)).term).toBe(19)
      })(),
    )
  })

  it('a state that nobody can read is none, and not the one before it', () => {
    const { world, disk, member, begin } = shared()
    return world.until(
      (async () => {
        const a = await begin()
        expect(await verdictOf(a, vote(2, A, '1.1'))).toBe('YES')
        const newest = disk.platter.files.find(({ path }) => path.endsWith('state-0000000000000002'))!
        newest.inode.rot(new Prng(1))
        expect(await verdictOf(member(), vote(2, B, '1.1'))).toBe('EMPTY')
        expect(await verdictOf(a, hold(A, '2.1', [A, B], true))).toBe('YES')
        expect(await verdictOf(member(), vote(3, B, '2.1'))).toBe('YES')
      })(),
    )
  })

  it('an older state that comes back is noticed by members that saw a later one', () => {
    const { world, disk, begin } = shared()
    return world.until(
      (async () => {
        const a = await begin()
        const { revision } = await ask(a, vote(2, A, '1.1'))
        await disk.share().remove(`${FOLDER}/state-0000000000000002`)
        expect(await verdictOf(a, LOOK)).toBe('YES')
        expect(await verdictOf(a, LOOK, revision)).toBe('EMPTY')
        expect(await verdictOf(a, vote(2, B, '1.1'), revision)).toBe('EMPTY')
        // What a leader tells it then is later than all that anybody saw.
        expect(await ask(a, hold(A, '2.1', [A, B], true), revision)).toMatchObject({ revision: revision + 1 })
      })(),
    )
  })

  it.each(Array.from({ length: 60 }, (_, seed) => seed + 1))(
    'one vote in each term, whatever happens to the storage: seed %i',
    seed => {
      const { world, disk, member, begin } = shared(seed)
      const random = new Prng(seed)
      const given = new Map<number, bigint>()
      const troubles = (): DiskFault | null => {
        const chance = random.below(1_000)
        if (chance < 20) return { kind: 'error' }
        if (chance < 100) return { kind: 'stall', ms: random.below(50) }
        return chance < 102 ? { kind: 'power' } : null
      }
      /** Asks for votes until the machine with the storage loses its power: then it waits for ever. */
      const campaign = async (candidate: bigint, isOver: () => boolean): Promise<void> => {
        const device = member()
        for (let term = 2; !isOver(); term += random.below(2)) {
          const question: Question = vote(term, candidate, '1.1')
          const answer = await ask(device, question).catch(() => null)
          if (answer?.verdict === Verdict.YES) {
            expect(given.get(term) ?? candidate).toBe(candidate)
            given.set(term, candidate)
          }
          if (answer?.verdict === Verdict.OLD_TERM) term = answer.term
          expect(answer?.verdict).not.toBe(Verdict.EMPTY)
        }
      }
      return world.until(
        (async () => {
          await begin()
          for (let life = 0; life < 5; life++) {
            let isOver = false
            disk.settings.fault = troubles
            const all = [A, B, 3n].map(candidate => campaign(candidate, () => isOver))
            await Promise.race([Promise.all(all), world.delay(300)])
            isOver = true
            disk.settings.fault = null
            await world.delay(200)
            disk.losePower()
          }
          expect(given.size).toBeGreaterThan(5)
        })(),
      )
    },
  )
})
