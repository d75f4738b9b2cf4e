/** A simulated host is spared nothing that a real one meets, or else the test fails. */
import dns from 'node:dns/promises'
import { once } from 'node:events'
import fs from 'node:fs'
import net from 'node:net'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { describe, expect, it } from 'vitest'
import { type Sim, type SimHost, type SimulateOptions, simulate } from '../../src/entry/simulate.ts'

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

  it.each([
    ['create view v as select twice(n) from t; select * from v', true],
    ['create table u (n check (twice(n) > 0)); insert into u values (1)', true],
    ["create table twice (n default 'twice(1)', at default (date())); select twice(n) from t", false],
  ])('without trusted_schema, refuses what Node refuses: %s', async (sql, isRefused) => {
    const use = (): void => {
      using database = new DatabaseSync(':memory:')
      database.function('twice', { deterministic: true }, n => 2 * Number(n))
      database.exec('pragma trusted_schema = off; create table t (n)')
      database.exec(sql)
    }
    const simulated = () => onHost(host => host.run(use))
    if (!isRefused) return expect([use(), ...(await simulated())]).toEqual([undefined, undefined])
    expect(use).toThrow('unsafe use of twice()')
    await expect(simulated()).rejects.toThrow('SQLite refuses the function twice()')
  })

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

describe('the network', () => {
  type Three = [SimHost, SimHost, SimHost]

  /** Resolves with the outcome of each seed, and the seconds that it took. */
  async function outcomes(seeds: number[], body: (sim: Sim, hosts: Three) => Promise<unknown>) {
    const runs = await simulate({ seeds, record: false, twice: true, expect: ['unmatched'] }, async sim => {
      const hosts: Three = [await sim.host('a', IDLE), await sim.host('b', IDLE), await sim.host('c', IDLE)]
      const outcome = await body(sim, hosts).then(
        () => 'ok',
        error => error.code,
      )
      return `${outcome} ${Math.round(sim.now / 1_000)}`
    })
    return runs.map(({ value }) => value)
  }
  const connect = (host: string) => once(net.connect(80, host), 'connect')

  it('fails a connection across a partition in three ways', async () => {
    const seen = await outcomes([1, 2, 3], (sim, [a]) =>
      sim.partition(a).then(() => a.run(() => connect('b'))),
    )
    expect(seen).toEqual(['ETIMEDOUT 128', 'EAI_AGAIN 10', 'ETIMEDOUT 4'])
  })

  it('leaves the name server to the majority, and to each host its own names', async () => {
    const seen = await outcomes([2], async (sim, [a, b]) => {
      await sim.partition(a)
      await b.run(() => dns.lookup('a'))
      await a.run(() => Promise.all([dns.lookup('a'), dns.lookup('localhost')]))
    })
    expect(seen).toEqual(['ok 0'])
  })

  it('answers the second attempt of a lookup after the partition has healed', async () => {
    const seen = await outcomes([2], async (sim, [a]) => {
      await sim.partition(a)
      await Promise.all([a.run(() => dns.lookup('b')), sim.sleep('1s').then(() => sim.heal())])
    })
    expect(seen).toEqual(['ok 5'])
  })

  it('counts a lost query as an effect of the partition', async () => {
    const [run] = await simulate({ seeds: [2], record: false, strict: true }, async sim => {
      const a = await sim.host('a', IDLE)
      await sim.partition(a, await sim.host('b', IDLE))
      await a.run(() => dns.lookup('b').catch(() => {}))
    })
    expect(run!.faults).toMatchObject([{ kind: 'partition', count: 2 }])
  })

  it.each<[string, (sim: Sim, hosts: Three) => Promise<unknown>, string[]]>([
    ['power-off', (_, [, b]) => b.powerOff(), ['ETIMEDOUT 127', 'EHOSTUNREACH 3']],
    ['pause', (_, [, b]) => b.pause(), ['ETIMEDOUT 127', 'EHOSTUNREACH 3']],
    ['cut', (sim, [a, b]) => sim.cut(a, b, { from: b }), ['ETIMEDOUT 127', 'EHOSTUNREACH 3']],
    ['short cut', (sim, [a, b]) => sim.cut(a, b, { for: '2s' }), ['ECONNREFUSED 3', 'ECONNREFUSED 3']],
    ['crash', (_, [, b]) => b.crash(), ['ECONNREFUSED 0', 'ECONNREFUSED 0']],
  ])('shows a %s behind a router and on a switch', async (_, fault, expected) => {
    const seen = await outcomes([1, 3], async (sim, hosts) => {
      const { address } = hosts[1]
      await fault(sim, hosts)
      await hosts[0].run(() => connect(address))
    })
    expect(seen).toEqual(expected)
  })

  it.each<[string, (socket: net.Socket) => unknown, string]>([
    ['data', socket => socket.write('lost'), 'EHOSTUNREACH'],
    ['keep-alive probes', socket => socket.setKeepAlive(true, 1_000), 'ETIMEDOUT'],
  ])('ends a connection with unanswered %s behind a router and on a switch', async (_, send, onSwitch) => {
    const runs = await simulate({ seeds: [1, 3], record: false }, async sim => {
      const [a, b] = [await sim.host('a', IDLE), await sim.host('b', IDLE)]
      await b.run(() => void net.createServer().listen(81))
      const socket = await a.run(() => net.connect(81, b.address))
      await sim.sleep('1s')
      await b.powerOff()
      return a.run(async () => {
        send(socket)
        return (await once(socket, 'error'))[0].code
      })
    })
    expect(runs.map(({ value }) => value)).toEqual(['ETIMEDOUT', onSwitch])
  })
})

it('finishes concurrent file operations in any order, and alike in each run of a seed', async () => {
  const append = async (host: SimHost) => {
    const file = join(host.folder, 'log')
    await host.run(() => {
      const fd = fs.openSync(file, 'a')
      return Promise.all(['a', 'b', 'c'].map(text => new Promise(done => fs.write(fd, text, done))))
    })
    return fs.readFileSync(file, 'utf8')
  }
  const orders = new Set(await onHost(append, { seeds: 30, twice: true }))
  expect([...orders].sort()).toEqual(['abc', 'acb', 'bac', 'bca', 'cab', 'cba'])
})
