/** A simulated host is spared nothing that a real one meets, or else the test fails. */
import dns from 'node:dns/promises'
import fs from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { describe, expect, it } from 'vitest'
import { type SimHost, type SimulateOptions, simulate } from '../../src/entry/simulate.ts'

const IDLE = join(import.meta.dirname, 'idle-host.mjs')
const LOCKER = join(import.meta.dirname, 'programs/locker.mjs')

const onHost = async <T>(body: (host: SimHost) => Promise<T>, options: SimulateOptions = {}, file = IDLE) =>
  (await simulate({ record: false, ...options }, async sim => body(await sim.host('a', file)))).map(
    ({ value }) => value,
  )

describe('SQLite', () => {
  const commit =
    (pragmas: string, closes = false) =>
    async (host: SimHost) => {
      await host.run(() => {
        const database = new DatabaseSync(join(host.folder, 'db'))
        database.exec(`${pragmas}; create table t (n); insert into t values (1)`)
        if (closes) database.close()
      })
      await host.crash()
      await host.powerOff()
      using database = new DatabaseSync(join(host.folder, 'db'))
      return database.prepare('select n from t').get()!['n']
    }
  const LAZY_WAL = 'pragma journal_mode = wal; pragma synchronous = normal'

  it.each([
    ['', false],
    ['pragma journal_mode = wal', false],
    [LAZY_WAL, true],
  ])('keeps a synced commit through a power-off: %s', async (pragmas, closes) => {
    expect(await onHost(commit(pragmas, closes))).toEqual([1])
  })

  it.each([
    ['pragma synchronous = off', false],
    ['pragma synchronous = off', true],
    [LAZY_WAL, false],
  ])('fails a power-off after an unsynced commit: %s', async (pragmas, closes) => {
    await expect(onHost(commit(pragmas, closes))).rejects.toThrow('SQLite does not sync the commits')
    await onHost(commit(pragmas, closes), { expect: ['untracked'] })
  })

  it("refuses 'now' in a constraint", () =>
    expect(onHost(commit("create table u (at check (date(at) < date('now')))"))).rejects.toThrow(
      "'now' in a CHECK",
    ))

  it('closes with its host, also if the test file imports the class by name', () =>
    onHost(async host => {
      const database = await host.run(() => {
        const opened = new DatabaseSync(join(host.folder, 'db'))
        opened.exec('begin exclusive')
        return opened
      })
      await host.crash()
      expect(database.isOpen).toBe(false)
    }))
})

it('leaves the files that a finally block would remove after process.exit()', () =>
  onHost(
    async host => {
      expect(fs.readdirSync(host.folder)).toEqual(['lock'])
    },
    {},
    LOCKER,
  ))

it('lists the addresses of localhost in both orders, unless the program chooses', async () => {
  const lookups = () =>
    Promise.all([dns.lookup('localhost'), dns.lookup('localhost', { order: 'ipv4first' })])
  const found = await onHost(host => host.run(lookups), { seeds: 2 })
  expect(found.flat().map(({ family }) => family)).toEqual([4, 4, 6, 4])
})
