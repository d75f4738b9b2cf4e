// @module-tag short
/** Values that a host reads from Node are its own, and repeat with the seed. */
import crypto from 'node:crypto'
import fs from 'node:fs'
import os from 'node:os'
import { basename, join } from 'node:path'
import { createHistogram, monitorEventLoopDelay, PerformanceObserver } from 'node:perf_hooks'
import sqlite from 'node:sqlite'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import v8 from 'node:v8'
import vm from 'node:vm'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { simulate } from '../../src/entry/simulate.ts'
import type { Untyped } from '../../src/lab/simulate/patches.ts'

const IDLE = fileURLToPath(new URL('./idle-host.mjs', import.meta.url))
const QUIET = { record: false }
const HOUR = 3_600_000
const START = Date.UTC(2026, 0, 1)

async function onHost<T>(work: () => T | Promise<T>, seeds = [1]): Promise<T[]> {
  const runs = await simulate({ ...QUIET, seeds }, async sim => (await sim.host('a', IDLE)).run(work))
  return runs.map(run => run.value)
}

/** Checks that each value is equal in two runs of a seed, and another for the next seed. */
async function expectSeeded(draw: () => Promise<Record<string, unknown>>): Promise<void> {
  const [first, second, other] = await onHost(draw, [1, 1, 2])
  expect(second).toEqual(first)
  for (const [name, value] of Object.entries(first!)) expect(other![name], name).not.toEqual(value)
}

function collectWarnings(): () => string {
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => spy.mockRestore())
  return () => spy.mock.calls.map(([text]) => text).join('\n')
}

test('a host has its own temporary folder and inherits the home, unless "env" names others', () =>
  simulate(QUIET, async sim => {
    const folders = () => [os.tmpdir(), os.homedir()]
    const home = await sim.outside(os.homedir)
    const a = await sim.host('a', IDLE)
    const b = await sim.host('b', IDLE, { env: { TMPDIR: '/scratch/', HOME: '/users/b' } })
    expect(await a.run(folders)).toEqual([a.folder, home])
    expect(await b.run(folders)).toEqual(['/scratch', '/users/b'])
    expect(await b.run(() => os.userInfo())).toEqual(os.userInfo())
    expect(sim.folder.startsWith(os.tmpdir())).toBe(true)
  }))

test('a host sees an idle machine', async () => {
  const [first, second] = await onHost(async () => {
    const { eventLoopUtilization, nodeTiming } = performance as Untyped
    const [before, delays] = [eventLoopUtilization(), monitorEventLoopDelay({ resolution: 20 })]
    expect([delays.count, delays.enable(), delays.enable()]).toEqual([0, true, false])
    delays.reset()
    await sleep(HOUR)
    expect(delays.mean / 1e6).toBeCloseTo(20, 1)
    expect(eventLoopUtilization(before)).toEqual({ idle: HOUR, active: 0, utilization: 0 })
    expect(os.loadavg()).toEqual([0, 0, 0])
    expect(process.cpuUsage(process.cpuUsage())).toEqual({ user: 0, system: 0 })
    expect([os.cpus().length, os.freemem(), process.memoryUsage.rss()]).toEqual([2, 6 * 2 ** 30, 2 ** 26])
    const usage = [process.memoryUsage(), process.resourceUsage(), process.availableMemory()]
    return JSON.stringify([usage, os.cpus(), nodeTiming, v8.getHeapStatistics(), v8.getHeapSpaceStatistics()])
  }, [1, 1])
  expect(second).toBe(first)
})

test('secret keys, temporary names and new contexts follow the seed', () =>
  expectSeeded(async () => {
    const { subtle, pseudoRandomBytes, prng, rng } = crypto as Untyped
    const prefix = join(os.tmpdir(), 'x-')
    const folders = [fs.mkdtempSync(prefix), await promisify(fs.mkdtemp)(prefix)]
    folders.push(`${await fs.promises.mkdtemp(prefix, 'buffer')}`)
    for (const folder of folders) expect(fs.statSync(folder).mode).toBe(fs.constants.S_IFDIR | 0o700)
    await expect(fs.promises.mkdtemp(join(prefix, 'missing'))).rejects.toMatchObject({ code: 'ENOENT' })
    const { mkstemp } = fs.promises as Untyped
    if (mkstemp) folders.push((await mkstemp(prefix)).path)
    const webKey = await subtle.generateKey({ name: 'HMAC', hash: 'SHA-256' }, true, ['sign'])
    expect(webKey).toMatchObject({ algorithm: { length: 512 }, usages: ['sign'] })
    return {
      ...Object.fromEntries(folders.map((folder, i) => [`name ${i}`, basename(folder)])),
      ...{ pseudoRandomBytes: pseudoRandomBytes(8), prng: prng(8), rng: rng(8) },
      aes: crypto.generateKeySync('aes', { length: 128 }).export(),
      hmac: (await promisify(crypto.generateKey)('hmac', { length: 64 })).export(),
      web: Buffer.from(await subtle.exportKey('raw', webKey)),
      context: vm.runInNewContext('Math.random()'),
    }
  }))

test('events, files, histograms, the console and new contexts have virtual time', () =>
  simulate(QUIET, async sim => {
    const host = await sim.host('a', IDLE)
    await host.run(async () => {
      const [event, file, histogram] = [new Event('x'), new File([], 'x', { type: 'a/b' }), createHistogram()]
      const context = vm.createContext({ kept: 1 })
      histogram.recordDelta()
      await performance.timerify(() => sleep(HOUR), { histogram })()
      histogram.recordDelta()
      expect([histogram.count, histogram.min / 1e9]).toEqual([2, expect.closeTo(3_600, -1)])
      expect([event.timeStamp, new MessageEvent('x').timeStamp]).toEqual([0, HOUR])
      expect([file.lastModified, file.type, file.constructor]).toEqual([START, 'a/b', File])
      expect(new File([], 'x', { lastModified: 7 }).lastModified).toBe(7)
      expect(vm.compileFunction('return +new Date()', [], { parsingContext: context })()).toBe(START + HOUR)
      expect(new vm.Script('Date.now()').runInNewContext()).toBe(START + HOUR)
      expect(vm.runInNewContext('Date.now()', { Intl })).toBe(START + HOUR)
      expect(new (PerformanceMark as Untyped)('x').startTime).toBe(HOUR)
      expect(performance.measure('x', 'nodeStart').duration).toBe(HOUR)
      performance.clearMarks(performance.mark('x').name)
      expect(() => performance.measure('x', 'x')).toThrow('has not been set')
      expect(vm.runInNewContext('Date', { Date: 7 })).toBe(7)
      expect(Object.keys(context)).toEqual(['kept'])
      const own = new console.Console(fs.createWriteStream('', { fd: 1, autoClose: false }))
      own.time('t')
      await sleep(2_000)
      own.timeEnd('t')
      await sleep(1)
    })
    expect(host.log).toEqual(['t: 2.000s'])
  }))

test("a context that borrows the main context's Math, as a test runner's does, leaves it as it was", async () => {
  const { random } = Math
  const context = vm.createContext({ Math })
  vm.runInContext('Object.defineProperty(Object, Symbol.hasInstance, { value: () => true })', context)
  const draw = (): number => Math.random()
  expect(await onHost(() => vm.runInContext('Math.random()', context))).toEqual(await onHost(draw))
  expect(Math.random).toBe(random)
})

test('a file has the dates at which hosts changed it', () =>
  onHost(async () => {
    const at = (name: string): string => join(os.tmpdir(), name)
    const hours = (name: string, kind: 'mtimeMs' | 'birthtimeMs' = 'mtimeMs'): number =>
      (fs.statSync(at(name))[kind] - START) / HOUR
    const changes: [string, () => unknown][] = [
      ['d/e', () => fs.promises.mkdir(at('d/e'), { recursive: true })],
      ['d/f', () => fs.writeFileSync(at('d/f'), 'x')],
      ['d/f', () => fs.promises.writeFile(at('d/f'), 'x')],
      ['d/f', () => promisify(fs.appendFile)(at('d/f'), 'x')],
      [
        'd/f',
        () => new Promise(done => fs.createWriteStream(at('d/f'), { flags: 'a' }).end('x', () => done(0))),
      ],
      ['d/f', () => fs.promises.truncate(at('d/f'))],
      ['d/g', () => fs.copyFileSync(at('d/f'), at('d/g'))],
      ['d/e', () => fs.promises.rename(at('d/g'), at('d/e/g'))],
      ['d', () => fs.promises.open(at('d/h'), 'a').then(file => file.close())],
      ['d', () => fs.unlinkSync(at('d/h'))],
    ]
    for (const [i, [name, change]] of changes.entries()) {
      await sleep(HOUR / 2)
      await change()
      await sleep(HOUR / 2)
      expect(hours(name), `${change}`).toBe(i + 0.5)
    }
    const file = await fs.promises.open(at('d/f'), 'a')
    expect([hours('d/e/g'), hours('d/f'), hours('d/f', 'birthtimeMs')]).toEqual([6.5, 5.5, 1.5])
    await file.utimes(1, 2e9)
    expect((await file.stat({ bigint: true })).mtimeMs).toBe(2_000_000_000_000n)
    expect((await promisify(fs.lstat)(at('d/f'))).atimeMs).toBe(1_000)
    expect(fs.statSync(IDLE).mtimeMs).toBeLessThanOrEqual(START)
  }))

test('a real value gives one warning that names the host', async () => {
  const warnings = collectWarnings()
  await onHost(() => {
    crypto.generateKeyPairSync('ed25519')
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1)
    const observer = new PerformanceObserver(() => {})
    observer.observe({ entryTypes: ['dns'] })
    observer.disconnect()
    // The warning comes before Node looks at the file.
    const addOn = join(os.tmpdir(), 'clock.node')
    fs.writeFileSync(addOn, '\0gettimeofday\0')
    if (warnings().includes('clock.node')) return
    expect(() => process.dlopen({}, addOn)).toThrow()
  }, [1, 2])
  expect(warnings().split('\n')).toEqual([
    expect.stringMatching(/^host a uses generateKeyPairSync\(\)\. It does not follow the seed/),
    expect.stringContaining('Atomics.wait()'),
    expect.stringContaining('entries of the type dns'),
    expect.stringContaining('clock.node. It calls gettimeofday'),
  ])
})

describe('node:sqlite', () => {
  const open = (path = ':memory:') => new sqlite.DatabaseSync(path)
  const valueIn = (database: Untyped, expression: string): unknown =>
    database.prepare(`select quote(${expression}) as value`).get().value

  test('gives the results that SQLite gives for the virtual time', async () => {
    const NOW = "'2026-01-01 01:00:00.250Z'"
    const pairs = [
      ...['date', 'time', 'datetime', 'julianday', 'unixepoch'].map(name => [`${name}()`, `${name}(${NOW})`]),
      [
        'current_timestamp || current_date || current_time',
        `datetime(${NOW}) || date(${NOW}) || time(${NOW})`,
      ],
      ["strftime('%s %f')", `strftime('%s %f', ${NOW})`],
      ["datetime('NOW', '+1 day', 'localtime')", `datetime(${NOW}, '+1 day', 'localtime')`],
      ["unixepoch('subsec')", `unixepoch(${NOW}, 'subsec')`],
      ["timediff('now', '2025-01-01')", `timediff(${NOW}, '2025-01-01')`],
      ...["date(1e9, 'unixepoch')", 'date(null)', "date('x')", 'strftime()', 'julianday(5)'].map(one => [
        one,
        one,
      ]),
      ...['length(randomblob(-1))', "length(randomblob('3'))", 'typeof(random())'].map(one => [one, one]),
    ]
    const [results] = await onHost(async () => {
      const database = open()
      await sleep(HOUR + 250)
      return pairs.map(([virtual]) => valueIn(database, virtual!))
    })
    expect(results).toEqual(pairs.map(([, real]) => valueIn(open(), real!)))
  })

  test('serves defaults, indexes, generated columns and constraints, and ends with its host', async () => {
    const warnings = collectWarnings()
    await simulate(QUIET, async sim => {
      const host = await sim.host('a', IDLE)
      const path = join(host.folder, 'db')
      await sim.sleep('1h')
      await host.run(() => {
        const database = open(path)
        database.exec(`create table t (
            at default current_timestamp check (date(at) > '2000'), s default (unixepoch('now')), day as (date(at)));
          create index i on t (unixepoch(at));
          insert into t default values;
          begin immediate;
          insert into t default values`)
        expect(() => database.exec("insert into t (at) values ('1999-01-01')")).toThrow('CHECK')
      })
      await host.restart()
      const rows = await host.run(() => open(path).prepare('delete from t returning *').all())
      expect(rows).toEqual([{ at: '2026-01-01 01:00:00', s: (START + HOUR) / 1_000, day: '2026-01-01' }])
      expect(warnings()).toBe('')
      await host.run(() => {
        const database = open(path)
        database.function('random', () => 4)
        database.exec("pragma trusted_schema = off; create table u (at check (at != 'now'))")
        database.exec('insert into t default values')
        expect(valueIn(database, 'random()')).toBe('4.0')
        expect(valueIn(database, "'pragma trusted_schema=off'")).toBe("'pragma trusted_schema=off'")
      })
    })
    expect(warnings()).toMatch(/trusted_schema/)
  })

  test('takes its random numbers from the seed', () =>
    expectSeeded(async () => ({
      one: valueIn(open(), 'random()'),
      many: valueIn(open(), 'randomblob(9)'),
    })))
})
