/** Real PostgreSQL in virtual time, with pg and Drizzle as its clients. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it, onTestFinished } from 'vitest'
import {
  type PostgresOptions,
  postgres,
  prepareServer,
  type Sim,
  simulate,
} from '../../../src/entry/simulate.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { useMemoryFolder } from '../../support/memory-folder.ts'
import { sized } from '../../support/run-size.ts'
import { until } from '../../support/until.ts'

useMemoryFolder()

const directory = fileURLToPath(new URL('servers', import.meta.url))
const OPTIONS = { directory, record: false, realLimit: '2min' }
const LOSSY = { ...OPTIONS, link: { delay: '10ms', jitter: '3ms', loss: '1%' } }
const isInstalled = postgres().programs.some(path => existsSync(path) || findProgram([path]))
const reason = missing('shim') || (isInstalled ? '' : 'there is no PostgreSQL')

const SETTINGS: PostgresOptions['settings'] = { idle_in_transaction_session_timeout: '2min' }

/** Runs of seed 1, each of which `twice` doubles. */
const REPEATED = { ...LOSSY, twice: true, seeds: Array(sized(1, 10)).fill(1) }

function expectEqual(results: readonly unknown[]): void {
  for (const result of results) expect(result).toEqual(results[0])
}

async function startBank(sim: Sim) {
  const db = await sim.server('db', postgres({ files: ['./schema.sql'], settings: SETTINGS }))
  const client = (name: string) => sim.host(name, './bank.mjs', { env: { DATABASE_URL: db.url } })
  const app = await client('app')
  const query = (text: string) => app.run(bank => bank.query(text))
  return { db, app, client, query }
}

const childrenOf = (pid: string): string[] =>
  readdirSync(`/proc/${pid}/task`)
    .flatMap(thread => readFileSync(`/proc/${pid}/task/${thread}/children`, 'latin1').match(/\d+/g) ?? [])
    .flatMap(child => [child, ...childrenOf(child)])

function stateOf(pid: string): string {
  try {
    return /State:\s+(.)/.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))![1]!
  } catch {
    return 'X'
  }
}

describe.skipIf(reason)(titleWithSkipReason('PostgreSQL as a host', reason), { timeout: 300_000 }, () => {
  it('fails a power-off after a client has turned synchronous_commit off', async () => {
    const work = simulate(OPTIONS, async sim => {
      const { db, query } = await startBank(sim)
      await query('begin; set local synchronous_commit to off; update accounts set balance = 0; commit')
      await db.powerOff()
    })
    await expect(work).rejects.toThrow('a client has told the server to acknowledge writes')
  })

  it.each([
    ['alter system set synchronous_commit = off', {}, true],
    ['alter database postgres set synchronous_commit to off', { synchronous_commit: 'on' }, true],
    ['alter role postgres set synchronous_commit = false', {}, true],
    ['alter system set fsync = off', { fsync: 'on' }, false],
    ['set synchronous_commit = off; alter database postgres set synchronous_commit = local', {}, false],
  ])('knows whether the initial data stops its syncs: %s, with %j', async (sql, settings, stops) => {
    const work = simulate(OPTIONS, async sim => {
      const db = await sim.server('db', postgres({ sql, settings }))
      await db.powerOff()
    })
    if (stops) await expect(work).rejects.toThrow('a setting in its initial data')
    else await work
  })

  it.each([
    ["select set_config('synchronous_commit', 'off', false)", true],
    ['user\0app\0options\0-c synchronous_commit=off\0', true],
    ['ALTER SYSTEM SET fsync = false', true],
    ["set synchronous_commit = 'on'", false],
    ['set synchronous_commit to local', false],
    ['show synchronous_commit', false],
  ])('knows whether %j stops its syncs', (request, stops) => {
    expect(postgres().stopsSyncing!.test(request)).toBe(stops)
  })

  it('shuts down as its signal says, and needs no recovery unless its grace has run out', async () => {
    await simulate({ ...OPTIONS, twice: true, workTime: '5ms' }, async sim => {
      const { db, app, query } = await startBank(sim)
      const codeOf = (work: Promise<unknown>) => work.catch(error => error.code)
      const [before] = await query('select balance from accounts where id = 1')
      const deposit = app.run(bank => bank.deposit(5))
      await sim.sleep(100)
      const smart = db.stop()
      expect(await codeOf(query('select 1'))).toBe('57P03')
      await deposit
      expect(await smart).toEqual({ code: 0, signal: null, timedOut: false })
      expect(await codeOf(query('select 1'))).toBe('ECONNREFUSED')

      const started = db.restart()
      expect(await codeOf(query('select 1'))).toBe('57P03')
      await started
      expect(await query('select balance from accounts where id = 1')).toEqual([
        { balance: before.balance + 5 },
      ])
      const cutShort = codeOf(query('select pg_sleep(60)'))
      await sim.sleep(100)
      expect([(await db.stop({ signal: 'SIGINT' })).code, await cutShort]).toEqual([0, '57P01'])

      await db.restart()
      expect(db.log.join()).not.toContain('recovery')
      await app.run(bank => bank.connect())
      expect((await db.stop({ grace: '2s' })).timedOut).toBe(true)
      await db.restart()
      expect(db.log.join()).toMatch(/grace period of 2 s.*recovery/)
    })
  })

  it('holds the row lock of a partitioned client until its time-out, alike in each run', async () => {
    const results = await simulate(REPEATED, async sim => {
      const { db, app, client, query } = await startBank(sim)
      const cutOff = await client('cut-off')
      const first = cutOff.run(bank => bank.deposit(1))
      await sim.sleep(400)
      await sim.partition(cutOff)
      await app.run(bank => bank.deposit(10))
      expect(Math.floor(sim.now / 2_000)).toBe(60)
      expect(db.log.join('\n')).toContain('terminating connection due to idle-in-transaction timeout')
      await sim.heal()
      await expect(first).rejects.toThrow(/idle-in-transaction|ECONNRESET|terminated/)
      expect(await query('select balance from accounts where id = 1')).toEqual([{ balance: 110 }])
      return query('select now(), random(), gen_random_uuid(), pg_backend_pid(), txid_current()')
    })
    expectEqual(results)
  })

  it('keeps each acknowledged commit and no half of another, when it is killed in a commit', async () => {
    const results = await simulate(REPEATED, async sim => {
      const { db, app, query } = await startBank(sim)
      const transfer = (number: number) => app.run(bank => bank.transfer(number))
      const isCommitting = async (): Promise<boolean> =>
        (await query("select from pg_stat_activity where query = 'commit' and state = 'active'")).length > 0

      await transfer(1)
      const killed = transfer(2)
      while (!(await isCommitting())) await sim.sleep(50)
      await db.restart()
      await expect(killed).rejects.toThrow(/terminated|ECONNRESET/)

      transfer(3).catch(() => {})
      while (!(await isCommitting())) await sim.sleep(50)
      await sim.partition(db)
      await sim.sleep('2s')
      await db.powerOff()
      await sim.heal()
      await db.restart()

      expect(db.log.filter(line => line.includes('automatic recovery in progress'))).toHaveLength(2)
      expect(await app.run(bank => bank.acknowledged)).toEqual([1])
      expect(await query('select number from transfers order by 1')).toEqual([{ number: 1 }, { number: 3 }])
      expect(await query('select balance from accounts order by id')).toEqual([
        { balance: 98 },
        { balance: 2 },
      ])
    })
    expectEqual(results)
  })

  it('has virtual time, notifications, cancel requests and large results', async () => {
    await simulate(OPTIONS, async sim => {
      const { db, app, query } = await startBank(sim)
      const [{ now }] = await query('select clock_timestamp() as now from pg_sleep(600)')
      expect(now.toISOString()).toMatch(/^2026-01-01T00:10:00\.0/)
      await expect(query("set statement_timeout = '90s'; select pg_sleep(600)")).rejects.toThrow(
        'statement timeout',
      )
      expect(Math.floor(sim.now / 1_000)).toBe(690)

      const listener = await app.run(bank => bank.connect())
      await app.run(() => listener.query('listen news'))
      const heard = app.run(() => once(listener, 'notification'))
      await query("notify news, 'tea'")
      expect(await heard).toMatchObject([{ payload: 'tea' }])

      const sleeping = app.run(() => listener.query('select pg_sleep(600)'))
      await sim.sleep('1s')
      await app.run(bank => bank.cancel(listener))
      await expect(sleeping).rejects.toThrow('canceling statement due to user request')

      const [{ long }] = await query("select repeat('tea ', 500000) as long")
      expect(long === 'tea '.repeat(500_000)).toBe(true)
      await db.clock({ wall: '+24h' })
      expect(await query('select current_date::text as day')).toEqual([{ day: '2026-01-02' }])
    })
  })

  it('begins each seed with the data that Drizzle has prepared', async () => {
    const startShop = (sim: Sim, url: string) =>
      sim.host('shop', './shop.mjs', { env: { DATABASE_URL: url } })
    const migrated = await prepareServer(OPTIONS, async sim => {
      const db = await sim.server('db', postgres())
      const shop = await startShop(sim, db.url)
      await shop.run(program => program.migrate())
      await shop.run(program => program.order('tea'))
      return db
    })
    const results = await simulate(REPEATED, async sim => {
      const shop = await startShop(sim, (await sim.server('db', migrated)).url)
      const ordered = shop.run(program => program.order('milk', 'sugar'))
      await sim.sleep(70)
      await sim.partition(shop)
      await sim.sleep('20s')
      await sim.heal()
      await ordered
      const orders: { id: string; item: string }[] = await shop.run(program => program.list())
      expect(orders.map(({ item }) => item)).toEqual(['tea', 'milk', 'sugar'])
      expect(new Set(orders.map(({ id }) => id)).size).toBe(3)
      return orders
    })
    expectEqual(results)
  })

  it('leaves no process, folder or shared memory after SIGKILL of the process group', async () => {
    const runner = spawn(process.execPath, [`${directory}/busy.mjs`], {
      detached: true,
      stdio: ['ignore', 'pipe', 'inherit'],
      env: { ...process.env, PGDATA: '/nowhere', PGPORT: '1' },
    })
    onTestFinished(() => void runner.kill('SIGKILL'))
    const [line] = await Promise.race([once(runner.stdout, 'data'), once(runner, 'exit')])
    expect(runner.exitCode).toBe(null)
    const { data, hosts } = JSON.parse(String(line))
    const pids = childrenOf(String(runner.pid))
    const commandOf = (pid: string): string => readFileSync(`/proc/${pid}/cmdline`, 'latin1')
    await until(() => pids.some(pid => commandOf(pid).includes('[local] DO')))
    const segmentsOf = (): string[] =>
      readFileSync('/proc/sysvipc/shm', 'latin1')
        .split('\n')
        .filter(line => pids.includes(line.trim().split(/\s+/)[4]!))
    expect(segmentsOf()).toHaveLength(1)

    process.kill(-runner.pid!, 'SIGKILL')
    await until(() => pids.every(pid => /[ZX]/.test(stateOf(pid))))
    await until(() => segmentsOf().length === 0)
    expect([dirname(dirname(data)), hosts].filter(existsSync)).toEqual([])
  })
})
