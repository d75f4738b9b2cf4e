/** PostgreSQL and Redis start, stop, fill up and race in a simulation as they do on Linux. */
import { existsSync } from 'node:fs'
import { afterAll, describe, expect, it } from 'vitest'
import {
  type PostgresOptions,
  postgres,
  type RedisOptions,
  redis,
  type ServerDescription,
  type SimulateOptions,
} from '../../../src/entry/simulate.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { endSpares, runReal } from './compare/real.ts'
import { removeTemplates } from './compare/real-server.ts'
import { runSimulated } from './compare/simulated.ts'
import type { Stage, StageScenario } from './compare/stage.ts'

const lacks = ({ programs }: ServerDescription): string =>
  missing('shim') ||
  (programs.some(path => existsSync(path) || findProgram([path])) ? '' : `there is no ${programs[0]}`)

/**
 * The simulation must give exactly the outcomes that are possible on Linux.
 * @param possible - those outcomes. A real run may lack only the ones in `byChance`
 */
async function compare(
  scenario: StageScenario,
  possible: readonly string[],
  { byChance = [], ...options }: SimulateOptions & { byChance?: readonly string[] } = {},
): Promise<void> {
  const sorted = (outcomes: readonly string[]): string[] => [...new Set(outcomes)].sort()
  const all = sorted([...possible, ...byChance])
  expect.soft(sorted([...(await runReal(scenario)), ...byChance]), 'on Linux').toEqual(all)
  expect(await runSimulated(scenario, options), 'simulated').toEqual(all)
}

afterAll(async () => {
  await endSpares()
  removeTemplates()
})

describe.skipIf(lacks(redis()))(titleWithSkipReason('Redis', lacks(redis())), () => {
  async function start(stage: Stage, settings: RedisOptions['settings'] = {}) {
    const server = await stage.server(redis({ settings: { appendonly: false, save: '', ...settings } }))
    const app = await stage.program('redis-client.mjs')
    const open = (name: string, command?: string) => app.call('open', name, server.at, command)
    const ask = (name: string, command: string) => app.call('ask', name, command)
    await open('idle')
    await ask('idle', 'PING')
    return { server, app, open, ask }
  }

  it('refuses connections while it is down, and answers LOADING while it starts', () =>
    compare(
      async stage => {
        // The load takes 200 s, and Redis serves its clients after each key.
        const slow = { 'key-load-delay': 1e5, 'loading-process-events-interval-bytes': 1_024 }
        const { server, open, ask } = await start(stage, { ...slow, rdbcompression: false })
        await ask('idle', `EVAL "for i = 1, 2000 do redis.call('set', i, string.rep('x', 1100)) end" 0`)
        await ask('idle', 'SAVE')
        await server.kill()
        const down = await open('new')
        const started = server.start().catch(() => {})
        await stage.until(async () => (await open('new')) === 'connected')
        const loading = await ask('new', 'GET 1')
        await server.kill()
        await started
        return [`down: ${down}`, `starting: ${loading.split(' ')[0]}`]
      },
      ['down: ECONNREFUSED', 'starting: -LOADING'],
    ))

  it.each(['SIGTERM', 'SIGINT', 'SHUTDOWN', 'kill'] as const)('ends its connections at %s', how =>
    compare(
      async stage => {
        const { server, app, open, ask } = await start(stage)
        await open('blocked', 'BLPOP empty 0')
        const blocked = `EVAL "return redis.call('info', 'clients'):match('blocked_clients:(%d)') + 0" 0`
        await stage.until(async () => (await ask('idle', blocked)) === ':1')
        if (how === 'SHUTDOWN') await open('admin', how)
        else await (how === 'kill' ? server.kill() : server.stop(how))
        const seen = [
          `idle: ${await app.call('rest', 'idle')}`,
          `blocked: ${await app.call('rest', 'blocked')}`,
        ]
        await stage.until(async () => (await open('new')) === 'ECONNREFUSED')
        return seen
      },
      ['idle: nothing, then end', 'blocked: nothing, then end'],
    ),
  )

  it('forgets a blocked client that resets its connection', () =>
    compare(
      async stage => {
        const { app, open, ask } = await start(stage)
        const blocked = `EVAL "return redis.call('info', 'clients'):match('blocked_clients:(%d)') + 0" 0`
        await open('blocked', 'BLPOP jobs 0')
        await stage.until(async () => (await ask('idle', blocked)) === ':1')
        await app.call('reset', 'blocked')
        await stage.until(async () => (await ask('idle', blocked)) === ':0')
        await ask('idle', 'RPUSH jobs one')
        return [await ask('idle', 'LLEN jobs')]
      },
      [':1'],
    ))

  const FULL = '-ERR max number of clients reached'

  it('tells a client beyond maxclients why it is closed', () =>
    compare(
      async stage => {
        const { app, open } = await start(stage, { maxclients: 1 })
        await open('silent')
        const seen = [`silent: ${await app.call('rest', 'silent')}`]
        for (let round = 0; round < 20; round++) {
          await open('eager', 'PING')
          seen.push(`eager: ${await app.call('rest', 'eager')}`)
        }
        return seen
      },
      [`silent: ${FULL}, then end`],
      {
        // The command arrives before or after Redis closes the connection.
        byChance: [`eager: ${FULL}, then ECONNRESET`, `eager: ${FULL}, then end`],
        link: { delay: '5ms', jitter: '2ms' },
      },
    ))

  it('refuses writes at maxmemory, and closes clients that exceed their limits', () =>
    compare(
      async stage => {
        const { app, open, ask } = await start(stage)
        await open('listener')
        await ask('listener', 'SUBSCRIBE news')
        await ask('idle', 'CONFIG SET client-output-buffer-limit "pubsub 32k 0 0"')
        await ask('idle', `EVAL "redis.call('publish', 'news', string.rep('x', 1e5))" 0`)
        await open('garbled', '*x')
        await ask('idle', 'CONFIG SET maxmemory 1')
        return [
          `listener: ${await app.call('rest', 'listener')}`,
          `garbled: ${await app.call('rest', 'garbled')}`,
          `write: ${(await ask('idle', 'SET key 1')).split(' ')[0]}`,
          `read: ${await ask('idle', 'EXISTS key')}`,
        ]
      },
      [
        'listener: nothing, then end',
        'garbled: -ERR Protocol error: invalid multibulk length, then end',
        'write: -OOM',
        'read: :0',
      ],
    ))
})

describe.skipIf(lacks(postgres()))(titleWithSkipReason('PostgreSQL', lacks(postgres())), () => {
  /** Under this option, starts and commits take virtual time. */
  const WORKING = { workTime: '2ms' }

  async function start(stage: Stage, settings: PostgresOptions['settings'] = {}) {
    const server = await stage.server(postgres({ settings: { shared_buffers: '4MB', ...settings } }))
    const app = await stage.program('postgres-client.mjs')
    const open = (name: string) => app.call('open', name, server.at)
    const query = (name: string, text: string) => app.call('query', name, text)
    await open('idle')
    return { server, app, open, query }
  }

  it('refuses connections while it is down, and answers 57P03 while it starts', () =>
    compare(
      async stage => {
        const { server, open } = await start(stage)
        await server.stop('SIGINT')
        const seen = [await open('new')]
        const started = server.start()
        await stage.until(async () => seen.push(await open('new')) > 0 && seen.at(-1) === 'connected')
        await started
        return seen
      },
      ['ECONNREFUSED', 'connected'],
      { ...WORKING, byChance: ['57P03'] },
    ))

  it('keeps its clients after SIGTERM, and answers new ones with 57P03', () =>
    compare(
      async stage => {
        const { server, app, open, query } = await start(stage)
        const stopped = server.stop('SIGTERM')
        await stage.until(async () => (await open('new')) !== 'connected')
        const seen = [`new: ${await app.call('rest', 'new')}`, `old: ${await query('idle', 'select 1')}`]
        await app.call('leave', 'idle')
        await stopped
        return [...seen, `afterwards: ${await open('new')}`]
      },
      ['new: 57P03, then end', 'old: 1', 'afterwards: ECONNREFUSED'],
    ))

  it.each([
    ['SIGINT', '57P01'],
    ['SIGQUIT', '57P01'],
    ['kill', 'nothing'],
  ] as const)('ends its connections at %s, with %s', (how, words) =>
    compare(
      async stage => {
        const { server, app, open, query } = await start(stage)
        const names = ['busy', 'pipelining']
        for (const name of names) await open(name).then(() => app.call('send', name, 'select pg_sleep(600)'))
        const sleepers = "select count(*) from pg_stat_activity where wait_event = 'PgSleep'"
        await stage.until(async () => (await query('idle', sleepers)) === '2')
        await app.call('sendMore', 'pipelining')
        await stage.settle(server.at.port)
        await (how === 'kill' ? server.kill() : server.stop(how))
        return Promise.all(['idle', ...names].map(async name => `${name}: ${await app.call('rest', name)}`))
      },
      [`idle: ${words}, then end`, `busy: ${words}, then end`, `pipelining: ${words}, then ECONNRESET`],
    ),
  )

  it('rolls back the transaction of a client that resets its connection, and finishes its statement', () =>
    compare(
      async stage => {
        const { app, open, query } = await start(stage)
        const sessions = (where: string) =>
          query('idle', `select count(*) from pg_stat_activity where ${where}`)
        await query('idle', 'create table notes (author text); select pg_advisory_lock(1)')
        await open('open')
        await query('open', "begin; insert into notes values ('open')")
        await open('busy')
        await app.call('send', 'busy', "insert into notes select 'busy' from pg_advisory_xact_lock(1)")
        await stage.until(async () => (await sessions("wait_event = 'advisory'")) === '1')
        for (const name of ['busy', 'open']) await app.call('reset', name)
        await stage.until(async () => (await sessions("backend_type = 'client backend'")) === '2')
        await query('idle', 'select pg_advisory_unlock(1)')
        await stage.until(async () => (await sessions("backend_type = 'client backend'")) === '1')
        return [await query('idle', "select string_agg(author, ',') from notes")]
      },
      ['busy'],
    ))

  it('tells a client beyond max_connections why it is closed', () =>
    compare(
      async stage => {
        const { app, open } = await start(stage, { max_connections: 1, superuser_reserved_connections: 0 })
        await open('new')
        return [await app.call('rest', 'new')]
      },
      ['53300, then end'],
    ))

  const claim = (lock: string): string => `
    update jobs set is_claimed = true
    where id = (select id from jobs where not is_claimed order by id limit 1 ${lock}) returning id`

  it('lets statements race that take no lock, and no others', () =>
    compare(
      async stage => {
        const { app, open, query } = await start(stage)
        await open('rival')
        await query('idle', 'create table jobs as select generate_series(1, 200) as id, false as is_claimed')
        const race = (text: string) => app.call<string[]>('race', ['idle', 'rival'], text)
        const claims = async (lock: string) => {
          const ids = await race(claim(lock))
          return ids.every(Number) ? `${new Set(ids).size} of 2 jobs` : ids.join()
        }
        const seen: string[] = []
        for (let round = 0; round < 20; round++) {
          // The second creator may notice the first in any of the catalogues.
          const created = (await race(`create table if not exists t${round} (id int)`)).sort().join()
          seen.push(`create: ${created.replace(/23505|42P07|42710/, 'duplicate')}`)
          seen.push(`plain: ${await claims('')}`, `locked: ${await claims('for update skip locked')}`)
        }
        return seen
      },
      ['locked: 2 of 2 jobs'],
      {
        ...WORKING,
        link: { delay: '5ms', jitter: '2ms' },
        byChance: ['create: ok,ok', 'create: duplicate,ok', 'plain: 1 of 2 jobs', 'plain: 2 of 2 jobs'],
      },
    ))
})
