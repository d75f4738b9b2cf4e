// @module-tag heavy
/** `simulate()`, its hosts and faults, and the report of a failure. */
import dgram from 'node:dgram'
import dns from 'node:dns/promises'
import { existsSync, fsyncSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { type Sim, type SimHost, type SimulateOptions, simulate } from '../../src/entry/simulate.ts'
import { readEntry, readHeader } from '../../src/tools/timeline/recording.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-api-'))
afterAll(() => rmSync(directory, { recursive: true }))
afterEach(() => vi.unstubAllEnvs())

const record = false
const file = (name: string): string => join(import.meta.dirname, 'programs/api', `${name}.mjs`)
const pair = (sim: Sim, env = {}): Promise<[SimHost, SimHost]> =>
  Promise.all([sim.host('shop', file('shop'), { env }), sim.host('till', file('till'))])
const attempt = (till: SimHost): Promise<string> =>
  till
    .run(({ ask }) => ask('http://shop/'))
    .then(
      () => 'ok',
      error => error.cause?.code ?? error.name,
    )
const failure = (options: SimulateOptions, body: (sim: Sim) => unknown): Promise<Error> =>
  simulate({ directory, ...options }, body).then(
    () => expect.fail('it passed'),
    error => error,
  )

describe('hosts', () => {
  it('lose no order, and repeat their packets in concurrent tests', async () => {
    const test = () =>
      simulate({ record, seeds: 2, link: { delay: '20ms', loss: '1%' } }, async sim => {
        const [shop, till] = await pair(sim, { ONCE: 'yes' })
        const order = till.run(({ order }) => order('tea'))
        await sim.partition(shop, till)
        await sim.sleep('2min')
        await shop.crash()
        await sim.heal()
        await shop.restart()
        await order
        expect(await till.run(({ list }) => list())).toEqual(['tea'])
        const { address } = await till.run(() => dns.lookup('till', sim.seed === 1 ? 4 : 6))
        expect(shop.log.at(-1)).toContain(address)
      })
    const [one, two] = await Promise.all([test(), test()])
    expect(one).toEqual(two)
    expect(one[0]!.hash).not.toBe(one[1]!.hash)
  })

  it('show each fault to their peers, and keep their files for one run', async () => {
    const [run] = await simulate({ record }, async sim => {
      const [shop, till] = await pair(sim)
      await till.run(({ order }) => order('tea'))
      // The shop itself never syncs, so the power-off would lose the order.
      await shop.run(() => {
        for (const path of [`${shop.folder}/orders`, shop.folder]) fsyncSync(openSync(path, 'r'))
      })
      for (const [fault, repair, result] of [
        [shop.crash, shop.restart, 'ECONNREFUSED'],
        [shop.powerOff, shop.restart, 'TimeoutError'],
        [shop.pause, shop.continue, 'TimeoutError'],
        [() => sim.partition([shop]), sim.heal, 'TimeoutError'],
        [() => sim.impair(till, shop, { delay: '2s' }), () => sim.reset(shop, till), 'TimeoutError'],
        [() => sim.happen('kill shop for=30s'), () => sim.sleep('30s'), 'ECONNREFUSED'],
      ] as const) {
        await fault()
        await sim.sleep('10s')
        expect(await attempt(till)).toBe(result)
        await repair()
        expect(await attempt(till)).toBe('ok')
      }
      await sim.sleep(10)
      await sim.cut(shop, till, { from: shop })
      const order = till.run(({ order }) => order('milk'))
      await sim.sleep('10s')
      await sim.heal()
      expect(await order).toEqual(['tea', 'milk', 'milk'])
      await till.clock({ wall: '-5s', speed: 2 })
      await sim.sleep('1s')
      expect((await till.run(() => Date.now())) - Date.now()).toBe(-4_000)
      return shop.folder
    })
    expect(existsSync(run!.value)).toBe(false)
  })

  it('stay behind a partition that began before them', () =>
    simulate({ record }, async sim => {
      await sim.partition((await pair(sim))[0])
      const late = await sim.host('late', file('till'))
      expect(await attempt(late)).toBe('TimeoutError')
      await sim.heal()
      expect(await attempt(late)).toBe('ok')
    }))

  it('stay cut when the other direction is cut, and when an impairment ends', () =>
    simulate({ record }, async sim => {
      const [shop, till] = await pair(sim)
      let received = 0
      await shop.run(() => dgram.createSocket('udp4', () => received++).bind(9))
      await sim.cut(shop, till, { from: till })
      await sim.cut(shop, till, { from: shop })
      await sim.impair(shop, till, { delay: '5ms', for: '1s' })
      await till.run(() => setInterval(() => dgram.createSocket('udp4').send('x', 9, 'shop'), 700))
      await sim.sleep('2s')
      expect(received).toBe(0)
      await sim.heal()
      await sim.sleep(700)
      expect(received).toBe(1)
    }))

  it('reject run() when they die', () =>
    simulate({ record }, async sim => {
      const till = await sim.host('till', file('till'))
      const never = till.run(() => new Promise(() => {}))
      await till.powerOff()
      await sim.sleep('1s')
      await expect(never).rejects.toThrow('till ended during run(): power-off')
      await expect(till.run(() => 1)).rejects.toThrow('till is down')
    }))

  it("have users' modules on their links", () =>
    simulate({ record, link: { modules: [file('drop')] } }, async sim => {
      expect(await attempt((await pair(sim))[1])).toBe('TimeoutError')
    }))

  it('reach an NFS server, whose real files take no time', () =>
    simulate({ record }, async sim => {
      await sim.host('files', {
        services: {
          nfs: { exports: { data: { directory: `${sim.folder}/files`, squash: 'none', insecure: true } } },
        },
      })
      const client = await sim.host('client', file('mount'))
      expect(await client.run(({ mount }) => mount('files', '/data'))).toBe(0)
      for (let i = 0; i < 100; i++) expect(await client.run(({ stat }) => stat('files'))).toBe(0)
      expect(sim.now).toBe(202)
    }))

  it("reach a replicated store through etcd's interface, after its leader's end", () =>
    simulate({ record }, async sim => {
      const services = { store: { directory: 'data', replicated: true }, etcd: true }
      for (const name of ['n1', 'n2', 'n3']) await sim.host(name, { services })
      await sim.happen('found n1 n2 n3')
      await sim.sleep('5s')
      const till = await sim.host('till', file('till'))
      const post = (url: string, body: object) =>
        till.run(({ ask }) => ask(url, { method: 'POST', body: JSON.stringify(body) }))
      await post('http://n1:2379/v3/kv/put', { key: 'YQ==', value: 'Yg==' })
      await sim.node('n1').powerOff()
      await sim.sleep('5s')
      expect((await post('http://n2:2379/v3/kv/range', { key: 'YQ==' })).kvs[0].value).toBe('Yg==')
    }))
})

describe('a failure', () => {
  const body = async (sim: Sim): Promise<void> => {
    const [shop, till] = await pair(sim)
    await sim.faults({ for: '1min', hosts: [shop] })
    await till.run(({ list }) => list())
    expect(shop.log.filter(line => line === 'open').length).toBe(1)
  }

  it('has its diff, command, fewest faults and recording', async () => {
    const error = await failure({ seeds: [17] }, body)
    expect(error).toMatchObject({ seed: 17, expected: 1 })
    expect(error.message).toMatch(
      /seed 17 failed at 60.\d+ s. Again: PUTNEXT_SEED=17 npx vitest run \S+ -t 'has/,
    )
    expect(error.message).toMatch(/with 1 of \d+ random faults.*\n {2}at \d+ms: (kill|power-off) shop/)
    expect(error.message).not.toContain('differed')
    const path = /putnext view (\S+)/.exec(error.message)![1]!
    const [header, ...lines] = `${gunzipSync(readFileSync(path))}`.trim().split('\n')
    expect(readHeader(header!).links[0]!.name).toBe('shop--till')
    const entries = lines.map(line => readEntry(line)!)
    expect(entries.map(({ type }) => type)).toEqual(expect.arrayContaining(['packet', 'fault', 'finding']))
    expect(entries).toContainEqual(expect.objectContaining({ node: 'shop', kind: 'log', text: 'open' }))

    vi.stubEnv('PUTNEXT_SEED', '17')
    vi.stubEnv('PUTNEXT_FAULTS', /PUTNEXT_FAULTS=(\d+)/.exec(error.message)![1])
    expect(await failure({}, body)).toMatchObject({ seed: 17, actual: 2 })
    expect(readdirSync(join(directory, '.putnext')).sort()).toEqual([
      'seed-17-2.jsonl.gz',
      'seed-17.jsonl.gz',
    ])
    vi.stubEnv('PUTNEXT_FAULTS', '0')
    expect(await simulate({ record, seeds: 9 }, body)).toHaveLength(1)
  })

  it('says if the second run differs', async () => {
    let runs = 0
    const { message } = await failure({ record }, () => expect(runs++).toBe(1))
    expect(message).toContain('differed (it passed)')
  })

  it('names the host of an uncaught error', async () => {
    const { message } = await failure({ record }, async sim => {
      const till = await sim.host('till', file('till'))
      await till.run(() => setTimeout(() => JSON.parse('{'), 2_000))
      await sim.sleep('1min')
    })
    expect(message).toMatch(/^host till: .*seed 1 failed at 2 s/s)
  })

  it('ends an abandoned test, and restores Node', async () => {
    const { random } = Math
    const runner = new AbortController()
    const printed = vi.spyOn(console, 'error').mockImplementation(() => {})
    onTestFinished(() => printed.mockRestore())
    let afterAbort: unknown
    let hasFolder: unknown
    const error = await failure({ seeds: 1_000, signal: runner.signal }, async sim => {
      const [shop, till] = await pair(sim)
      await sim.partition(shop, till)
      await sim.sleep('2s')
      await sim.outside(() => {
        runner.abort(new Error('too slow'))
        afterAbort = Math.random
        hasFolder = existsSync(sim.folder)
      })
      for (;;) await sim.sleep(1)
    })
    expect(error.message).toBe('too slow')
    expect([afterAbort, Math.random, hasFolder]).toEqual([random, random, false])
    const report = printed.mock.calls.join()
    expect(report).toMatch(
      /^seed 1 was given up at 2 s.*shop waits for a connection.*Again: PUTNEXT_SEED=1 /s,
    )
    const recording = `${gunzipSync(readFileSync(/putnext view (\S+)/.exec(report)![1]!))}`
    expect(recording).toMatch(/"partition".*was given up/s)
  })

  it.for<[string, object, ((sim: Sim) => unknown)?]>([
    ['did you mean "seeds"', { seed: 3 }],
    ['simulate: seeds', { seeds: 0 }],
    ['must be an AbortSignal', { signal: new AbortController() }],
    ['start a host first', {}, sim => sim.faults({ for: '1s', kinds: ['crash'] })],
    ['start two hosts', {}, sim => sim.host('a', {}).then(() => sim.faults({ for: '1s' }))],
    ['simulate: link', { link: { loss: 'much' } }],
    ['simulate: link.trace: ', { link: { trace: 'none.trace' } }, pair],
    ['limit: must be a time', { limit: 'long' }],
    ['"soon" must be a time', {}, sim => sim.sleep('soon')],
    ['there is no file', {}, sim => sim.host('a', 'none.js')],
    ['lower-case', {}, sim => sim.host('Shop', {})],
    ['there is a host a already', { lab: { nodes: { a: {} } } }, sim => sim.host('a', {})],
    ['"files" cannot be simulated', {}, sim => sim.host('a', { services: { files: { directory: '.' } } })],
    ['did not await sim.host()', {}, sim => void sim.host('a', {})],
    ['did not await sim.sleep()', {}, sim => void sim.sleep('1s')],
    ['did not await sim.faults()', {}, sim => pair(sim).then(() => void sim.faults({ for: '1s' }))],
    [
      'did not await till.run()',
      {},
      sim => pair(sim).then(([, till]) => void till.run(({ list }) => list())),
    ],
    ['Call this in host.run()', {}, () => fetch('http://shop/')],
    [
      'host till: last',
      {},
      sim => pair(sim).then(([, till]) => till.run(() => void Promise.reject(new Error('last')))),
    ],
    [
      'the test waits for till.run()',
      { limit: '1s' },
      sim => pair(sim).then(([, till]) => till.run(() => new Promise(() => {}))),
    ],
    [
      'a broken module',
      { link: { modules: [file('broken')] } },
      sim => pair(sim).then(([, till]) => attempt(till)),
    ],
    ['inside a simulation', {}, () => simulate(() => {})],
  ])('refuses bad input: %s', async ([text, options, body = () => {}]) => {
    expect((await failure({ record, ...options }, body)).message).toContain(text)
  })
})

it('PUTNEXT_SEED takes ranges within a bound, and PUTNEXT_SHARD divides them', async () => {
  vi.stubEnv('PUTNEXT_SEED', '4-6,205')
  vi.stubEnv('PUTNEXT_SHARD', '2/2')
  expect(await simulate(sim => sim.seed)).toMatchObject([{ value: 5 }, { value: 205 }])
  vi.stubEnv('PUTNEXT_SEED', '1-1000001')
  await expect(simulate(() => {})).rejects.toThrow('write at most 1000000')
})

describe('the verdict', () => {
  const link = { modules: [file('throwing-module')] }
  const body = async (sim: Sim): Promise<string> => attempt((await pair(sim))[1])

  it('a failed module fails the test, unless the test expects it', async () => {
    expect((await failure({ record, link }, body)).message).toContain('a bug')
    const [result] = await simulate({ record, link, expect: ['code'], strict: true }, body)
    expect(new Set(result!.verdict.deviations.map(({ kind }) => kind))).toEqual(new Set(['code']))
  })
})
