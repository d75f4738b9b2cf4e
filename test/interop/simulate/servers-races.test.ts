/** Statements of several clients overlap in PostgreSQL, and its commits and starts can take virtual time. */
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { type PostgresOptions, postgres, type Sim, simulate } from '../../../src/entry/simulate.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { sized } from '../../support/run-size.ts'

const directory = fileURLToPath(new URL('servers', import.meta.url))
const OPTIONS = { directory, record: false, realLimit: '2min' }
const SPREAD = { ...OPTIONS, workTime: '5ms', link: { delay: '5ms', jitter: '2ms' } }
const isInstalled = postgres().programs.some(path => existsSync(path) || findProgram([path]))
const reason = missing('shim') || (isInstalled ? '' : 'there is no PostgreSQL')

const JOBS = 12
const ROUNDS = 12
const sql = `create table jobs as select id, 'new' state from generate_series(1, ${JOBS}) id;
  create table users (name int);
  create table stock (id int primary key, count int);
  create table orders as select id, repeat('x', 1000) note from generate_series(1, 10000) id`

const claim = (lock: string): string =>
  `update jobs set state = 'taken' where id = (select id from jobs where state = 'new' order by id limit 1 ${lock})`
const upsert = (order: string): string =>
  `insert into stock select id, 1 from generate_series(1, 100) id order by id ${order}
    on conflict (id) do update set count = stock.count + 1`
const signUp = (name: number): string =>
  `insert into users select ${name} where not exists (select from users where name = ${name})`
const createTable = (round: number): string => `create table if not exists migration_${round} (id int)`
const locked = (text: string): string => `select pg_advisory_xact_lock(1); ${text}`

async function startClients(sim: Sim, options: PostgresOptions = {}) {
  const db = await sim.server('db', postgres({ sql, ...options }))
  const env = { DATABASE_URL: db.url }
  const hosts = [await sim.host('a', './racer.mjs', { env }), await sim.host('b', './racer.mjs', { env })]
  /** Sends one statement from each client at the same instant. */
  const send = (...texts: string[]): Promise<(number | string)[]> =>
    Promise.all(texts.map((text, index) => hosts[index]!.run(racer => racer.send(text))))
  return { db, env, hosts, send }
}

/** @returns the different outcomes of four races, each run several times */
async function race(sim: Sim, isCorrect: boolean) {
  const { hosts, send } = await startClients(sim)
  const guarded = (text: string): string => (isCorrect ? locked(text) : text)
  async function outcomes(texts: (round: number) => string[]): Promise<string[]> {
    const seen = new Set<string>()
    for (let round = 0; round < ROUNDS; round++) seen.add((await send(...texts(round))).sort().join(' '))
    return [...seen].sort()
  }
  const queue = claim(isCorrect ? 'for update skip locked' : '')
  const [first, second] = await Promise.all(hosts.map(host => host.run(racer => racer.drain(queue))))
  return {
    hasDoubleClaims: first + second !== JOBS,
    tables: await outcomes(round => Array(2).fill(guarded(createTable(round)))),
    users: await outcomes(round => Array(2).fill(guarded(signUp(round)))),
    upserts: await outcomes(() => [upsert('asc'), upsert(isCorrect ? 'asc' : 'desc')]),
  }
}

describe.skipIf(reason)(titleWithSkipReason('races in PostgreSQL', reason), { timeout: 1_800_000 }, () => {
  describe.each([
    ['at one instant', OPTIONS],
    ['close together, under workTime', SPREAD],
  ])('statements that arrive %s', (_name, options) => {
    it('show the faults of a queue, a migration, a check and an order of locks, alike in each run', async () => {
      const seeds = Array(sized(1, 10)).fill(1)
      const results = await simulate({ ...options, seeds, twice: true }, sim => race(sim, false))
      for (const { hash, value } of results) {
        expect(hash).toBe(results[0]!.hash)
        expect(value).toEqual({
          hasDoubleClaims: true,
          tables: expect.arrayContaining(['0 23505']),
          users: ['0 1', '1 1'],
          upserts: ['100 100', '100 40P01'],
        })
      }
    })

    it('do not break the correct versions', async () => {
      await simulate({ ...options, seeds: sized(1, 200) }, async sim => {
        expect(await race(sim, true)).toEqual({
          hasDoubleClaims: false,
          tables: ['0 0'],
          users: ['0 1'],
          upserts: ['100 100'],
        })
      })
    })
  })

  it('builds indexes with parallel workers, also beside other work, in no virtual time', async () => {
    await simulate({ ...OPTIONS, seeds: sized(1, 20) }, async sim => {
      const { db, send } = await startClients(sim, { settings: { log_min_messages: 'debug1' } })
      const startMs = sim.now
      expect(await send('alter table orders add primary key (id)', upsert('asc'))).toEqual([0, 100])
      expect(await send(...Array(2).fill('create index on orders (id)'))).toContain(0)
      expect(sim.now - startMs).toBe(4)
      expect(db.log.join('\n')).toContain('with request for 1 parallel workers')
    })
  })

  it('can crash in a commit under workTime, and answers 57P03 while it restarts', async () => {
    await simulate({ ...OPTIONS, workTime: '1min', link: { delay: '1us' } }, async sim => {
      const { db, env, send } = await startClients(sim, { settings: { log_statement: 'all' } })
      const app = await sim.host('app', './bank.mjs', { env })
      const query = (text: string) => app.run(bank => bank.query(text)).catch(error => error.code)
      const inserted = send(signUp(7))
      while (!db.log.some(line => line.includes(signUp(7)))) await sim.sleep('50us')
      const restarted = db.restart()
      expect(await inserted).toEqual([undefined])
      await sim.sleep('10ms')
      expect(await query('select 1')).toBe('57P03')
      await restarted
      expect(await query('select * from users')).toEqual([{ name: 7 }])
    })
  })

  it('answers 57P03 while it starts after a stop', async () => {
    await simulate(OPTIONS, async sim => {
      const db = await sim.server('db', postgres({ sql }))
      const app = await sim.host('app', './bank.mjs', { env: { DATABASE_URL: db.url } })
      await db.stop()
      const restarted = db.restart()
      await expect(app.run(bank => bank.query('select'))).rejects.toMatchObject({ code: '57P03' })
      await restarted
    })
  })

  it('takes its startTime for each start', async () => {
    await simulate(OPTIONS, async sim => {
      const app = await sim.host('app', './bank.mjs', { env: { DATABASE_URL: 'postgres://postgres@db' } })
      const query = () => app.run(bank => bank.query('select')).catch(error => error.code)
      const started = sim.server('db', postgres({ sql, startTime: '2s' }))
      await sim.sleep('1s')
      expect(await query()).toBe('57P03')
      const db = await started
      expect(sim.now).toBe(2_000)
      await db.restart()
      expect(sim.now).toBe(4_000)
      expect(await query()).toEqual([{}])
      const [restarted, stopped] = [db.restart(), sim.sleep('100ms').then(() => db.stop({ grace: '1s' }))]
      expect(await stopped).toEqual({ code: 0, signal: null, timedOut: false })
      await restarted
    })
    expect(() => postgres({ startTime: '5min' })).toThrow('must be at most 4min')
    expect(() => postgres({ startTime: '1s', settings: { fsync: false } })).toThrow(
      'leave out the setting fsync',
    )
  })
})
