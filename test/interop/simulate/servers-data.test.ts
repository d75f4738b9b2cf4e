/** The initial data of real servers: dumps, encodings, included files, prepared caches, and settings. */
import { existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import {
  type PostgresOptions,
  postgres,
  prepareServer,
  type RedisOptions,
  redis,
  type ServerDescription,
  type Sim,
  simulate,
} from '../../../src/entry/simulate.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { useMemoryFolder } from '../../support/memory-folder.ts'
import { sized } from '../../support/run-size.ts'

useMemoryFolder()

const clients = fileURLToPath(new URL('servers', import.meta.url))
/** Only its owner can enter it, and root's PostgreSQL runs as another user. */
const directory = realpathSync(mkdtempSync(join(tmpdir(), 'putnext-data-')))
const OPTIONS = { directory, record: false, realLimit: '2min' }
const hasPostgres = postgres().programs.some(path => existsSync(path) || findProgram([path]))
const noPostgres = missing('shim') || (hasPostgres ? '' : 'there is no PostgreSQL')
const noRedis = missing('shim') || (findProgram([...redis().programs]) ? '' : 'there is no Redis')

afterAll(() => rmSync(directory, { recursive: true, force: true }))

/** @returns the names of the files */
function write(files: Record<string, string | Buffer>): string[] {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true })
    writeFileSync(join(directory, name), content)
  }
  return Object.keys(files)
}

/** Loads the data, and returns the rows of a query. */
async function rowsOf(options: PostgresOptions, text: string, realLimit = '2min'): Promise<unknown[]> {
  const [result] = await simulate({ ...OPTIONS, realLimit }, async sim => {
    const db = await sim.server('db', postgres(options))
    const app = await sim.host('app', `${clients}/bank.mjs`, { env: { DATABASE_URL: db.url } })
    return app.run(bank => bank.query(text))
  })
  return result!.value
}

const failureOf = (options: PostgresOptions, realLimit?: string): Promise<string> =>
  rowsOf(options, 'select', realLimit).then(String, error => error.message)

/** A command of psql that runs the installed pg_dump on the database that is being loaded. */
function dumping(args: string): string {
  const program = postgres()
    .programs.map(path => findProgram([path]) ?? path)
    .find(existsSync)!
  return `\\set output \`${dirname(realpathSync(program))}/pg_dump -h :HOST -U postgres ${args} shop\``
}

describe.skipIf(noPostgres)(
  titleWithSkipReason('initial data of PostgreSQL', noPostgres),
  { timeout: 600_000 },
  () => {
    it('loads what pg_dump writes, in each format', async () => {
      // With either count, the table has enough pages for a parallel index build.
      const [count, fillPercent] = [sized(25_000, 100_000), sized(25, 100)]
      const sql = `create table users (id int primary key, name text);
      create table orders (id serial primary key, who int references users, note text)
        with (fillfactor = ${fillPercent});
      create index on orders (note);
      insert into users values (1, 'Müller');
      insert into orders (who, note) select 1, repeat(md5(n::text), 3) from generate_series(1, ${count}) n;
      ${dumping('--inserts --create -f inserts.sql')}
      delete from orders where id > 10;
      ${dumping('-Z 1 -f copy.sql.gz')}
      ${dumping('-E LATIN1 -f latin1.sql')}
      ${dumping('-F c -f custom.dump')}
      ${dumping('-F d -f folder')}
      ${dumping('-F t -f archive.tar')}`
      await rowsOf({ database: 'shop', sql }, 'select')
      const summary = `select name, count(*)::int, (select count(*)::int from pg_indexes where schemaname = 'public') indexes
      from public.users join public.orders on who = users.id group by name`
      expect(await rowsOf({ database: 'shop', files: ['inserts.sql'] }, summary)).toEqual([
        { name: 'Müller', count, indexes: 3 },
      ])

      const formats = ['copy.sql.gz', 'latin1.sql', 'custom.dump', 'folder', 'archive.tar']
      write({
        'begin.sql': 'create schema kept; create table kept.seen (name text, count int, indexes int)',
        'next.sql': `insert into kept.seen ${summary}; drop table orders, users`,
      })
      const files = ['begin.sql', ...formats.flatMap(file => [file, 'next.sql'])]
      expect(await rowsOf({ files }, 'table kept.seen')).toEqual(
        formats.map(() => ({ name: 'Müller', count: 10, indexes: 3 })),
      )
    })

    it('reads the encodings of editors, follows included files, and notices their changes', async () => {
      const insert = (from: string): string =>
        `-- Größe\r\ninsert into names\r\nvalues ('Müller', '${from}');\r\n`
      const files = write({
        'table.sql': '\ufeffcreate table names (name text, origin text);\r\n\\ir parts/first.sql\r\n',
        'declared.sql': Buffer.from(`SET client_encoding = 'LATIN1';\n${insert('latin1')}`, 'latin1'),
        'little.sql': Buffer.from(`\ufeff${insert('little')}`, 'utf16le'),
        'big.sql': Buffer.from(`\ufeff${insert('big')}`, 'utf16le').swap16(),
      })
      write({
        'parts/first.sql': "\\ir 'deep er/second.sql'",
        'parts/deep er/second.sql': '\\i parts/third.sql',
        'parts/third.sql': "\\copy names from 'parts/rows.csv' csv",
      })
      for (const origin of ['old', 'new']) {
        write({ 'parts/rows.csv': `Müller,${origin}\n` })
        expect(await rowsOf({ files }, 'table names')).toEqual(
          [origin, 'latin1', 'little', 'big'].map(origin => ({ name: 'Müller', origin })),
        )
      }
    })

    it('moves the clock for sleeps alone, and makes the same data in each load', async () => {
      const sql = `create table events (at timestamptz default clock_timestamp(), id uuid default gen_random_uuid(),
        chance float default random());
      ${'insert into events default values;\n'.repeat(500)}
      insert into events select from generate_series(1, 110000);
      select pg_sleep(0.001);
      insert into events default values;
      \\! sleep 0.1
      select pg_sleep(90);
      insert into events default values;`
      const query = `select array_agg(distinct to_char(at, 'MI:SS.US')) times, md5(string_agg(events::text, '')) from events`
      const first = await rowsOf({ sql }, query)
      // PostgreSQL rounds a sleep up.
      expect(first).toMatchObject([{ times: ['00:00.000000', '00:00.002000', '01:30.002000'] }])
      for (let load = 0; load < sized(1, 10); load++)
        expect(await rowsOf({ sql: `${sql} -- ${load}` }, query)).toEqual(first)
    })

    it('names the file and line of an error, and says what to do', async () => {
      write({
        'owner.sql': 'create table t ();\nalter table t owner to shopkeeper;',
        'outer.sql': '\\ir parts/bytes.sql',
        'parts/bytes.sql': Buffer.from("\n\nselect 'Müller';", 'latin1'),
      })
      expect(await failureOf({ files: ['owner.sql'] })).toMatch(/owner.sql:2: .*"shopkeeper".*\n.*--no-owner/)
      expect(await failureOf({ files: ['outer.sql'] })).toMatch(/bytes.sql:3: .*\nSave the file as UTF-8/)
      expect(await failureOf({ sql: 'begin; create table t ()' })).toMatch(/ends within a transaction/)
    })

    it('names the statement that waits for a lock for ever', async () => {
      const sql = "create table t ();\nbegin; lock t; prepare transaction 'held';\ntable t;"
      expect(await failureOf({ sql, settings: { max_prepared_transactions: 1 } })).toMatch(
        /loading sql stopped at sql:3: a statement waits.*still waiting for AccessShareLock/s,
      )
    })

    it('warns of keep-alive settings that a client or the data sets', async () => {
      const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
      onTestFinished(() => emitWarning.mockRestore())
      await rowsOf(
        { sql: 'ALTER SYSTEM SET tcp_keepalives_idle = 5; show tcp_user_timeout' },
        'set tcp_keepalives_count to 2',
      )
      const warnings = emitWarning.mock.calls.flatMap(
        ([text]) => /tcp_\w+ has no effect/.exec(String(text)) ?? [],
      )
      expect(warnings).toEqual(['tcp_keepalives_idle has no effect', 'tcp_keepalives_count has no effect'])
    })
  },
)

describe('the options of PostgreSQL', () => {
  const place = { data: '/data', socket: '/socket', directory }
  const versionOf = (sql: string): unknown => Object(postgres({ sql }).fill!(place)[0]).sources.version

  it.each([
    ['none.sql', undefined, 'there is no file'],
    ['dump.zip', Buffer.from('PK\x03\x04\x14\0\0'), 'is not plain SQL'],
    ['cut.sql.gz', gzipSync('select 1').subarray(0, 15), 'is damaged'],
    ['wide.sql', undefined, 'save it as UTF-8'],
    ['odd.sql', Buffer.from([0xff, 0xfe, 0x61]), 'odd.sql cannot be read as text'],
    ['includes.sql', '\\i wide.sql', 'wide.sql is not plain SQL'],
    ['parts/packed.gz', gzipSync('\\ir first.sql'), 'cannot follow \\ir'],
  ])('refuse the file %s', (name, content, message) => {
    write({ 'wide.sql': Buffer.from('select 1', 'utf16le'), ...(content && { [name]: content }) })
    expect(() => postgres({ files: [name] }).fill!(place)).toThrow(message)
  })

  it.each([
    '\\set rows `cat rows.json`',
    "\\copy t from program 'cat rows.json'",
    'select 1 \\g \\include rows.json',
    '\\i none.sql \\i rows.json',
  ])('depend on the file in %s', sql => {
    const versions = ['1', '1', '2'].map(text => write({ 'rows.json': text }) && versionOf(sql))
    expect(versions.map(version => version === versions[0])).toEqual([true, true, false])
  })

  it('have no version if a path is computed', () => {
    expect([versionOf('\\i :name'), versionOf('\\cd parts')]).toEqual([undefined, undefined])
  })

  it.each([
    ['log_min_messages', 'FATAL', 'error'],
    ['logging_collector', true, 'off'],
    ['log_destination', 'syslog', 'stderr,syslog'],
    ['lc_messages', 'de_DE.UTF-8', 'C.UTF-8'],
  ])('refuse %s = %s, which hides the ready line', (key, hiding, harmless) => {
    expect(() => postgres({ settings: { [key]: hiding } })).toThrow(`with ${key} =`)
    expect(postgres({ settings: { [key]: harmless } }).args(place)).toContain(`${key}=${harmless}`)
  })
})

async function startCache(sim: Sim, description: ServerDescription, login = '') {
  const server = await sim.server('cache', description)
  const env = { REDIS_URL: server.url.replace('//', `//${login}`) }
  const cli = await sim.host('cli', `${clients}/commands.mjs`, { env })
  return { server, call: (...words: (string | number)[]) => cli.run(program => program.command(...words)) }
}

const prepareCache = (settings: RedisOptions['settings'], login?: string): Promise<ServerDescription> =>
  prepareServer(OPTIONS, async sim => {
    const { server, call } = await startCache(sim, redis({ settings }), login)
    await call('set', 'price', 1, 'ex', 60)
    return server
  })

describe.skipIf(noRedis)(
  titleWithSkipReason('data and settings of Redis', noRedis),
  { timeout: 300_000 },
  () => {
    const CACHE = { appendonly: false, save: '' }

    it.each([
      [{ ...CACHE, requirepass: 'p w', dbfilename: 'own.rdb' }, '', null],
      [
        { ...CACHE, user: ['default off', 'app on >pw ~* +@all'], 'rename-command': 'SHUTDOWN ""' },
        'app:pw@',
        null,
      ],
      [{ appendonly: 'no', save: ['900 1', '300 10'] }, '', '1'],
      [{ save: '', user: 'default on >secret ~* +@all' }, '', '1'],
    ])('keeps prepared keys under %j', async (settings, login, afterRestart) => {
      const warm = await prepareCache(settings, login)
      await simulate(OPTIONS, async sim => {
        const { server, call } = await startCache(sim, warm, login)
        expect([await call('get', 'price'), await call('ttl', 'price')]).toEqual(['1', 60])
        await server.restart()
        expect(await call('get', 'price')).toBe(afterRestart)
        await call('set', 'saved', 2)
        await call('save')
        await server.restart()
        expect(await call('get', 'saved')).toBe('2')
      })
    })

    it('refuses to prepare a cache that no user may save', async () => {
      await expect(prepareCache({ ...CACHE, user: 'default on nopass ~* +@all -@admin' })).rejects.toThrow(
        'did not write dump.rdb',
      )
    })

    it.each([
      ['warning', ['#']],
      ['nothing', []],
    ])('starts with the loglevel %s, and logs no more than that', async (loglevel, marks) => {
      await simulate(OPTIONS, async sim => {
        const { server, call } = await startCache(sim, redis({ settings: { loglevel } }))
        await call('eval', 'redis.log(redis.LOG_WARNING, "loud") redis.log(redis.LOG_NOTICE, "soft")', 0)
        expect([...new Set(server.log.map(line => line.split(' ')[5]))]).toEqual(marks)
      })
    })
  },
)
