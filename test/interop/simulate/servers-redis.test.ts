/** Real Redis in virtual time, with BullMQ and ioredis as its clients. */
import net from 'node:net'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { type RedisOptions, redis, type Sim, simulate } from '../../../src/entry/simulate.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { sized } from '../../support/run-size.ts'

const directory = fileURLToPath(new URL('servers', import.meta.url))
const OPTIONS = { directory, record: false, realLimit: '2min' }
const reason = missing('shim') || (findProgram([...redis().programs]) ? '' : 'there is no Redis')

/** Runs of seed 1, each of which `twice` doubles. */
const REPEATED = {
  ...OPTIONS,
  link: { delay: '10ms', jitter: '3ms', loss: '1%' },
  twice: true,
  seeds: Array(sized(1, 10)).fill(1),
}

async function start(sim: Sim, options?: RedisOptions) {
  const server = await sim.server('redis', redis(options))
  const client = (name: string, file: string) => sim.host(name, file, { env: { REDIS_URL: server.url } })
  const cli = await client('cli', './commands.mjs')
  const call = (...words: (string | number)[]) => cli.run(program => program.command(...words))
  return { server, client, call }
}

describe.skipIf(reason)(titleWithSkipReason('Redis as a host', reason), { timeout: 300_000 }, () => {
  it('lets BullMQ run the job of a paused worker twice, alike in each run', async () => {
    const results = await simulate(REPEATED, async sim => {
      const { client, call } = await start(sim)
      const app = await client('app', './queue.mjs')
      const slow = await client('slow', './queue.mjs')
      await slow.run(queue => queue.work())
      const id = await app.run(queue => queue.add({ delay: 2_000 }))
      await sim.sleep('4s')
      expect(await app.run(queue => queue.stateOf(id))).toBe('active')
      await slow.pause()
      await app.run(queue => queue.work())
      await sim.sleep('20s')
      await slow.continue()
      expect(await app.run(queue => queue.stateOf(id))).toBe('completed')
      const starts = [await slow.run(queue => queue.starts), await app.run(queue => queue.starts)]
      expect(starts).toEqual([[expect.any(Number)], [expect.any(Number)]])
      expect(starts[1][0] - starts[0][0]).toBeGreaterThan(4_000)
      return [starts, await call('info', 'everything'), await call('client', 'list')]
    })
    for (const result of results) expect(result).toEqual(results[0])
  })

  it('saves its snapshot at a stop or SHUTDOWN, and answers LOADING while it starts', async () => {
    const slow = { 'key-load-delay': 50_000, 'loading-process-events-interval-bytes': 1024 }
    const settings = { appendonly: false, rdbcompression: false, ...slow }
    await simulate({ ...OPTIONS, twice: true }, async sim => {
      const { server, client } = await start(sim, { settings })
      const app = await client('app', './notes-client.mjs')
      const ask = (line: string): Promise<string> =>
        app.run(() => text(net.connect(6379, 'redis').end(`${line}\r\n`)).catch(error => error.code))
      for (let key = 0; key < 10; key++) await ask(`set ${key} ${'x'.repeat(2_000)}`)
      expect(await server.stop()).toEqual({ code: 0, signal: null, timedOut: false })
      expect(await ask('dbsize')).toBe('ECONNREFUSED')
      const started = server.restart()
      await sim.sleep(100)
      expect(await ask('dbsize')).toMatch(/^-LOADING/)
      await started
      await ask('set last 1')
      await ask('shutdown')
      expect(server.isRunning).toBe(false)
      await server.restart()
      expect(await ask('dbsize')).toBe(':11\r\n')
    })
  })

  it('expires keys and ends BLPOP in virtual time, and follows a wrong clock', async () => {
    await simulate({ ...OPTIONS, link: { delay: '1ms' } }, async sim => {
      const { server, call } = await start(sim, { settings: { hz: 1, requirepass: 'p@ss word' } })
      await call('set', 'lease', 'mine', 'px', 60_000)
      await sim.sleep(59_990)
      expect(await call('pttl', 'lease')).toBe(8)
      await sim.sleep(10)
      expect(await call('get', 'lease')).toBeNull()

      const before = sim.now
      expect(await call('blpop', 'empty', 30)).toBeNull()
      expect(Math.floor((sim.now - before) / 1_000)).toBe(30)

      await call('set', 'lease', 'mine', 'ex', 3_600)
      await server.clock({ wall: '2h' })
      expect(await call('get', 'lease')).toBeNull()
    })
  })

  it('fails a power-off if it syncs only once a second', async () => {
    const work = simulate(OPTIONS, async sim => {
      const server = await sim.server('cache', redis({ settings: { appendfsync: 'everysec' } }))
      await server.restart()
      await server.powerOff()
    })
    await expect(work).rejects.toThrow('host cache: a power-off cannot be simulated')
  })

  it('fails a power-off after a client has turned syncing off', async () => {
    const powerOffWith = (appendfsync: string) =>
      simulate(OPTIONS, async sim => {
        const { server, call } = await start(sim)
        await call('config', 'set', 'appendfsync', appendfsync)
        await server.powerOff()
      })
    await powerOffWith('always')
    await expect(powerOffWith('no')).rejects.toThrow('a client has told the server to acknowledge writes')
  })

  it('keeps acknowledged data through a rewrite, a crash and a power-off, with chance from the seed', async () => {
    const [first, again, other] = await simulate({ ...OPTIONS, seeds: [1, 1, 2] }, async sim => {
      const { server, call } = await start(sim)
      await call('sadd', 'names', ...Array.from({ length: 200 }, (_, index) => `name-${index}`))
      await call('bgrewriteaof')
      await sim.sleep(300)
      expect(server.log.join('\n')).toContain('AOF rewrite finished successfully')
      const drawn: unknown[] = []
      for (const end of [server.crash, server.powerOff]) {
        drawn.push(await call('spop', 'names', 5), /run_id:\w+/.exec(await call('info', 'server'))![0])
        await end()
        await server.restart()
      }
      expect(await call('scard', 'names')).toBe(190)
      expect(drawn[1]).not.toBe(drawn[3])
      return drawn
    })
    expect(again).toEqual(first)
    expect(other!.value[0]).not.toEqual(first!.value[0])
  })

  it('loses its data in a crash if the settings say so', async () => {
    await simulate(OPTIONS, async sim => {
      const { server, call } = await start(sim, { settings: { appendonly: false, save: '' } })
      await call('set', 'key', 1)
      await server.restart()
      expect(await call('get', 'key')).toBeNull()
    })
  })

  it('refuses what it cannot honour, and shows the complaint of Redis about a setting', async () => {
    for (const key of ['port', 'dir', 'replicaof', 'io-threads'])
      expect(() => redis({ settings: { [key]: 1 } })).toThrow(`the simulation chooses ${key}`)
    expect(() => redis({ settings: { Port: 1 } })).toThrow('lower case')
    expect(() => redis().checkLine!('* monotonic clock: ARM CNTVCT @ 25 ticks/us')).toThrow('real time')
    const wrong = redis({ settings: { 'no-such': 1 } })
    await expect(simulate(OPTIONS, sim => sim.server('redis', wrong))).rejects.toThrow(/no-such/)
  })
})
