// @module-tag heavy
import { describe, expect, it } from 'vitest'
import type { Entry } from '../../../src/distributed/store/journal/entries.ts'
import { Journal, type JournalOptions } from '../../../src/distributed/store/journal/journal.ts'
import { World } from '../../../src/entry/sim.ts'
import { StackError } from '../../../src/stack/base/errors.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import type { Disk } from '../../../src/stack/machine/disk.ts'

const SEGMENT_BYTES = 4_096
const open = (disk: Disk, options: Partial<JournalOptions> = {}): Promise<Journal> =>
  Journal.open({
    disk,
    folder: '/j',
    owner: 'n1',
    random: new Prng(7),
    found: true,
    segmentBytes: SEGMENT_BYTES,
    ...options,
  })

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const text = (data: Uint8Array): string => new TextDecoder().decode(data)

async function all(journal: Journal): Promise<string[]> {
  const found: string[] = []
  for await (const { index, term, data } of journal.read()) found.push(`${index}/${term} ${text(data)}`)
  return found
}

function machine(seed = 1) {
  const world = new World({ seed })
  const { disk } = world.machine('n1')
  return { world, disk, run: <T>(program: (disk: Disk) => Promise<T>) => world.until(program(disk.mount())) }
}

describe('store/journal', () => {
  it('keeps entries over segments, votes, and what was truncated', async () => {
    const { run } = machine()
    await run(async disk => {
      const journal = await open(disk)
      for (let i = 1; i <= 100; i++) {
        journal.append(1, bytes('x'.repeat(i)))
        if (i % 7 === 0) await journal.flush()
      }
      journal.keepVote({ term: 2, candidate: 2n ** 63n + 5n })
      journal.truncate(99)
      expect(journal.append(2, bytes('new'))).toBe(99)
      await journal.flush()
      expect(journal.durableIndex).toBe(99)
      await journal.close()
      expect((await disk.list('/j')).filter(name => name.startsWith('log')).length).toBeGreaterThan(2)
    })
    await run(async disk => {
      const journal = await open(disk)
      expect(journal.findings.map(({ id }) => id)).toEqual(['J2'])
      expect(journal.vote).toEqual({ term: 2, candidate: 2n ** 63n + 5n })
      const entries = await all(journal)
      expect(entries).toHaveLength(99)
      expect(entries[97]).toBe(`98/1 ${'x'.repeat(98)}`)
      expect(entries[98]).toBe('99/2 new')
      expect([journal.termAt(98), journal.termAt(99), journal.termAt(100)]).toEqual([1, 2, null])
    })
  })

  it('a closed journal takes nothing, and is whole when the same program opens it again', async () => {
    const { run } = machine()
    await run(async disk => {
      const journal = await open(disk)
      journal.append(1, bytes('first'))
      const closing = journal.close()
      expect(() => journal.append(1, bytes('late'))).toThrow('is closed')
      await closing
      const again = await open(disk)
      expect(() => journal.append(1, bytes('later'))).toThrow('is closed')
      await expect(journal.flush()).rejects.toThrow('is closed')
      again.append(1, bytes('second'))
      await again.close()
      await journal.close()
      expect(await all(await open(disk))).toEqual(['1/1 first', '2/1 second'])
    })
  })

  it('any name opens its journal again, or begins none', async () => {
    const { run } = machine()
    await run(async disk => {
      for (const owner of ['\uFEFFa', 'ä\0b', '']) {
        const folder = `/j${owner.length}`
        await (await open(disk, { folder, owner })).close()
        await (await open(disk, { folder, owner })).close()
      }
      await expect(open(disk, { owner: 'a\uD800' })).rejects.toMatchObject({ code: 'ERR_BAD_ARGUMENT' })
      await (await open(disk, { owner: 'a' })).close()
    })
  })

  it('what waits for the flush of somebody else hears of a disk that fails', async () => {
    const { run, disk: machineDisk } = machine()
    await run(async disk => {
      const journal = await open(disk)
      machineDisk.settings.fault = operation => (operation === 'sync' ? { kind: 'error' } : null)
      journal.append(1, bytes('first'))
      const first = journal.flush()
      await Promise.resolve()
      journal.append(1, bytes('second'))
      const second = journal.flushed()
      await expect(first).rejects.toThrow('the journal in /j ended')
      await expect(second).rejects.toThrow('the journal in /j ended')
    })
  })

  it('damage in the last entries before an orderly end is no torn write', async () => {
    const { run } = machine()
    await run(async disk => {
      const journal = await open(disk)
      journal.append(1, bytes('x'.repeat(200)))
      await journal.close()
      const file = await disk.open('/j/log-0000000000000001', 'write')
      const log = new Uint8Array(SEGMENT_BYTES)
      await file.read(log, 0)
      await file.writeDurably(bytes('y'), log.indexOf(0x78, 100) + 50)
      await expect(open(disk)).rejects.toThrow(/^J5: /)
    })
  })

  it('a snapshot that is older than the last one comes late, and changes nothing', async () => {
    const { run } = machine()
    await run(async disk => {
      const journal = await open(disk)
      for (let i = 1; i <= 10; i++) journal.append(1, bytes(`${i}`))
      await journal.saveSnapshot({ index: 8, term: 1 }, [bytes('8')])
      await journal.compact()
      await journal.saveSnapshot({ index: 5, term: 1 }, [bytes('5')])
      expect([journal.snapshot?.index, journal.lastIndex, journal.durableIndex]).toEqual([8, 10, 10])
    })
  })

  it("a member's own snapshot that the leader's newer one overtakes changes nothing", async () => {
    const { run } = machine()
    await run(async disk => {
      const journal = await open(disk)
      for (let i = 1; i <= 10; i++) journal.append(1, bytes(`${i}`))
      async function* overtaken(): AsyncGenerator<Uint8Array> {
        await journal.saveSnapshot({ index: 20, term: 2 }, [bytes('20')])
        yield bytes('8')
      }
      await journal.saveSnapshot({ index: 8, term: 1 }, overtaken())
      await journal.compact()
      await journal.close()
      const again = await open(disk)
      expect([again.snapshot, again.lastIndex]).toEqual([{ index: 20, term: 2 }, 20])
    })
  })

  it('compacting spares a newer snapshot that is just being stored', async () => {
    const { run } = machine()
    await run(async disk => {
      const journal = await open(disk)
      journal.append(1, bytes('1'))
      await journal.saveSnapshot({ index: 1, term: 1 }, [bytes('1')])
      let isStored = false
      const storing = journal.saveSnapshot({ index: 20, term: 2 }, [bytes('20')]).finally(() => {
        isStored = true
      })
      for (let left = 1_000; !isStored && left > 0; left--) await journal.compact()
      await storing
      await journal.close()
      expect((await open(disk)).snapshot).toEqual({ index: 20, term: 2 })
    })
  })

  it('a large torn entry that looks like many records is judged at once', async () => {
    const { run } = machine()
    await run(async disk => {
      const journal = await open(disk, { segmentBytes: 4 * 1024 * 1024 })
      journal.append(1, bytes('kept'))
      await journal.flush()
      // Every eighth byte begins what could be a record of 1 MiB. Reading each of them would take hours.
      const numbers = new Uint32Array(512 * 1024).map((_, i) => (i % 2 === 0 ? 1_048_576 : 2))
      journal.append(1, new Uint8Array(numbers.buffer))
      await journal.flush()
      const file = await disk.open('/j/log-0000000000000001', 'write')
      const log = new Uint8Array(4_096)
      await file.read(log, 0)
      // The length in the header of the large entry.
      const entry = log.findIndex((_, i) => i % 8 === 0 && log[i + 10] === 0x20 && log[i + 12] === 2)
      await file.writeDurably(bytes('broken'), entry)
      await journal.abandon()
      const again = await open(disk, { segmentBytes: 4 * 1024 * 1024 })
      expect(again.findings.map(({ id }) => id)).toContain('J4')
      expect(await all(again)).toEqual(['1/1 kept'])
    })
  })

  it('a snapshot takes the place of old segments', async () => {
    const { run } = machine()
    await run(async disk => {
      const journal = await open(disk)
      for (let i = 1; i <= 60; i++) journal.append(1, bytes(`${i}`.repeat(100)))
      await journal.flush()
      await journal.saveSnapshot({ index: 50, term: 1 }, [bytes('state '), bytes('of 50')])
      await journal.compact()
      expect(journal.baseIndex).toBe(50)
    })
    await run(async disk => {
      const journal = await open(disk)
      expect(journal.snapshot).toEqual({ index: 50, term: 1 })
      const parts: string[] = []
      for await (const part of journal.readSnapshot()) parts.push(text(part))
      expect(parts).toEqual(['state ', 'of 50'])
      const entries = await all(journal)
      expect(entries.at(-1)).toBe(`60/1 ${'60'.repeat(100)}`)
    })
  })

  it('many callers of one turn share a flush', async () => {
    const { disk, run } = machine()
    let syncs = 0
    await run(async mounted => {
      const journal = await open(mounted)
      disk.settings.fault = operation => {
        if (operation === 'sync') syncs++
        return null
      }
      const client = async (): Promise<void> => {
        for (let i = 0; i < 10; i++) {
          journal.append(1, bytes('x'))
          await journal.flush()
        }
      }
      await Promise.all(Array.from({ length: 64 }, client))
      expect(journal.durableIndex).toBe(640)
    })
    expect(syncs).toBeLessThan(30)
  })
})

/** What a program did with a journal, and what it was told. */
class Model {
  entries: string[] = []
  base = 0
  /** Entries up to it were said to be durable. */
  told = 0
  vote = 0
  toldVote = 0
  number = 0

  check(journal: Journal, entries: readonly Entry[]): void {
    const { lastIndex } = journal
    expect(lastIndex).toBeGreaterThanOrEqual(this.told)
    expect(journal.vote.term).toBeGreaterThanOrEqual(this.toldVote)
    for (const { index, data } of entries) expect(text(data)).toBe(this.entries[index - 1])
    this.entries.length = lastIndex
    this.vote = journal.vote.term
  }
}

/** A life of a program: opens, checks, and writes until it ends, or is ended. */
async function live(disk: Disk, model: Model, random: Prng): Promise<void> {
  const journal = await open(disk)
  const entries: Entry[] = []
  for await (const entry of journal.read()) entries.push({ ...entry, data: entry.data.slice() })
  model.check(journal, entries)
  for (let step = 0; step < 12; step++) {
    const count = 1 + random.below(4)
    for (let i = 0; i < count; i++) {
      const data = `${++model.number} `.repeat(1 + random.below(120))
      model.entries.push(data)
      journal.append(1, bytes(data))
    }
    if (random.below(3) === 0) journal.keepVote({ term: ++model.vote, candidate: 1n })
    const [last, vote] = [journal.lastIndex, model.vote]
    await journal.flush()
    model.told = last
    model.toldVote = vote
    if (step % 5 === 4) {
      await journal.saveSnapshot({ index: last, term: 1 }, [bytes(`state ${last}`)])
      await journal.compact()
    }
  }
  await journal.close()
}

describe('store/journal: ended at any operation of the disk, nothing that was told is lost', () => {
  /**
   * Lives of a program, one after the other, that end at the given operations; the last one ends in order.
   * @returns whether the first one ended before its operation came
   */
  async function survive(
    seed: number,
    ends: readonly number[],
    kind: 'power' | 'once' | 'forever',
  ): Promise<boolean> {
    const { world, disk } = machine(seed)
    const model = new Model()
    let wasShorter = false
    for (const [life, end] of [...ends, Number.POSITIVE_INFINITY].entries()) {
      let operations = 0
      const power = new Promise<void>(resolve => {
        disk.settings.fault = () => {
          const number = operations++
          if (number < end || (number > end && kind === 'once')) return null
          return kind === 'power' ? { kind: 'power', onPowerOff: resolve } : { kind: 'error' }
        }
      })
      const program = live(disk.mount(), model, new Prng(seed * 100 + life)).catch(error => {
        if (operations <= end || !(error instanceof StackError)) throw error
      })
      await world.until(Promise.race([program, power]))
      if (life === 0) wasShorter = operations <= end
      // Where the disk refused, the machine may go down too.
      if (seed % 2 === 0) disk.losePower()
    }
    // What the last life wrote stands on what the others did.
    disk.settings.fault = null
    disk.losePower()
    await world.until(live(disk.mount(), model, new Prng(seed)))
    return wasShorter
  }

  it.each(['power', 'once', 'forever'] as const)('%s', async kind => {
    let operation = 0
    // The second life ends while it recovers, or soon after.
    for (let seed = 1; !(await survive(seed, [operation, seed % 17], kind)); seed++)
      if (seed % 6 === 0) operation++
    expect(operation).toBeGreaterThan(50)
  })
})
