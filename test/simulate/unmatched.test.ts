/** A test says which of its faults acted on nothing. */
import { createSocket } from 'node:dgram'
import fs from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { type Sim, type SimHost, type SimulateOptions, simulate } from '../../src/entry/simulate.ts'

const IDLE = join(import.meta.dirname, 'idle-host.mjs')

type Body = (sim: Sim, a: SimHost, b: SimHost) => Promise<unknown>

afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
})

const withPair = (options: SimulateOptions, body: Body) =>
  simulate({ record: false, ...options }, async sim => {
    await body(sim, await sim.host('a', IDLE), await sim.host('b', IDLE))
  })

async function warningsOf(options: SimulateOptions, body: Body): Promise<string[]> {
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  spy.mockClear()
  await withPair(options, body)
  for (const [, details] of spy.mock.calls) expect(details).toEqual({ code: 'PUTNEXT_UNMATCHED' })
  return spy.mock.calls.map(([text]) => `${text}`)
}

/** The warnings without their places, seeds and hints. */
const idleFaults = async (options: SimulateOptions, body: Body): Promise<string[]> =>
  (await warningsOf(options, body)).map(text => /^\S+ (.*) in (any of|the only)/.exec(text)![1]!)

async function send(sim: Sim, from: SimHost, to: SimHost, ms = 100): Promise<void> {
  await from.run(() => void createSocket('udp4').send('x', 9, to.name))
  await sim.sleep(ms)
}

describe('faults of links', () => {
  it('have separate counts, with only the packets of their own time, link and direction', async () => {
    const idle = await idleFaults({}, async (sim, a, b) => {
      const c = await sim.host('c', IDLE)
      await sim.partition(a)
      await send(sim, b, c)
      await sim.partition(b)
      await send(sim, a, b)
      await sim.heal()
      await sim.cut(a, b, { from: b, for: '1s' })
      await send(sim, a, c, 2_000)
      await sim.cut(a, b, { from: b })
      await send(sim, b, a)
      await sim.heal()
      await sim.impair(a, c, { delay: '5ms' })
      await sim.reset(a, c)
      await sim.impair(a, c, { delay: '7ms', loss: '0.001%', duplicate: '100%' })
      await sim.happen('impair b--c rate=1mbit')
      await sim.happen('impair a--b reorder=50% corrupt=50%')
      await send(sim, a, c)
      await send(sim, c, b)
      await sim.impair(a, c, { loss: '0%' })
    })
    expect(idle).toEqual([
      'partition a dropped no packet',
      'cut a--b from=b dropped no packet',
      'impair a--c met no packet',
      'loss a--c dropped no packet',
      'reorder a--b reordered no packet',
      'corrupt a--b corrupted no packet',
    ])
  })

  it('count packets in flight, those of a later host, and those before a restart', async () => {
    const [result] = await withPair({ strict: true, link: { delay: '50ms' } }, async (sim, a, b) => {
      await send(sim, a, b, 10)
      await sim.cut(a, b)
      await sim.heal()
      await sim.partition(a)
      const c = await sim.host('c', IDLE)
      await send(sim, c, a)
      await c.powerOff()
      await c.restart()
      await send(sim, c, a)
    })
    expect(
      result!.faults.map(({ by, kind, target, times, count }) => [by, kind, target, times, count]),
    ).toEqual([
      ['option', 'impair', '', 1, 3],
      ['call', 'cut', 'a--b', 1, 1],
      ['call', 'partition', 'a', 1, 2],
      ['call', 'power-off', 'c', 1, 1],
    ])
  })

  it('include the option link', async () => {
    expect(await idleFaults({ link: { rate: '1mbit' } }, async () => {})).toEqual([
      'the option link met no packet',
    ])
    expect(await idleFaults({ link: { loss: '0.001%', duplicate: '100%' } }, send)).toEqual([
      'loss of the option link dropped no packet',
    ])
  })

  it('of one line count separately for each target, unless the targets depend on the seed', async () => {
    const idle = await idleFaults({ seeds: 2 }, async (sim, a, b) => {
      const c = await sim.host('c', IDLE)
      for (const other of [b, c]) await sim.cut(a, other)
      await sim.partition(sim.seed === 1 ? b : c)
      await send(sim, a, b)
    })
    expect(idle).toEqual(['cut a--c dropped no packet'])
  })
})

it('faults of hosts need a host that is up, and a pause needs work to hold up', async () => {
  const idle = await idleFaults({}, async (sim, a, b) => {
    await sim.happen('pause a for=1min')
    await sim.sleep('2min')
    await sim.happen('pause b for=1s')
    await send(sim, a, b, 2_000)
    await b.run(() => void setTimeout(() => {}, 500))
    await b.pause()
    await sim.sleep('1s')
    await b.continue()
    await b.clock({ wall: '+5s' })
    await b.run(() => Date.now())
    await b.clock({ speed: 2 })
    await sim.sleep('1s')
    await b.clock()
    await b.crash()
    await b.crash()
    await b.powerOff()
    await b.powerOff()
    await b.clock({ wall: '+1s' })
    await sim.sleep('1s')
    await b.clock()
    await b.restart()
    await a.restart()
    await a.clock({ wall: '+5s' })
  })
  expect(idle).toEqual([
    'pause a delayed no active host',
    'crash b ended no running host',
    'power-off b ended no running host',
    'clock b met no running host',
    'clock a met no running host',
  ])
})

it("a fault of a service's disk needs an operation", async () => {
  const idle = await idleFaults({}, async sim => {
    await sim.host('idle', { services: {} })
    await sim.host('db', { services: { store: { directory: 'data' } } })
    for (const name of ['idle', 'db']) await sim.happen(`disk ${name} stall=1ms`)
    await sim.happen('restart db')
  })
  expect(idle).toEqual(['disk idle met no disk operation'])
})

describe('random faults', () => {
  const chatter = (a: SimHost) =>
    a.run(() => void setInterval(s => s.send('x', 9, 'b'), 200, createSocket('udp4')))

  it('warn of an idle network, although their crashes act', async () => {
    expect(await idleFaults({}, sim => sim.faults({ for: '20s' }))).toEqual([
      'random faults of the network met no packet',
    ])
  })

  it('need not have each default kind', async () => {
    const body: Body = (sim, a, b) =>
      chatter(a).then(() => sim.faults({ for: '9s', every: '3s', hosts: [b] }))
    expect(await idleFaults({}, body)).toEqual([])
  })

  it('need not have each kind that only some seeds list', async () => {
    const body: Body = sim => sim.faults({ for: '9s', kinds: [sim.seed === 1 ? 'pause' : 'crash'] })
    expect(await idleFaults({ seeds: 2 }, body)).toEqual([])
  })

  it('need each listed kind, and time to strike', async () => {
    const idle = await idleFaults({}, async (sim, a) => {
      await sim.faults({ for: '20s', kinds: ['cut', 'crash', 'clock'] })
      await chatter(a)
      await sim.faults({ for: '20s', kinds: ['partition', 'impair', 'pause'] })
      await sim.faults({ for: '20s', every: '20s', kinds: ['crash', 'power-off'] })
      sim.faults({ for: '1h' }).catch(() => {})
    })
    expect(idle).toEqual([
      'random cut dropped no packet',
      expect.stringMatching(/^random (crash|power-off) was not injected$/),
      'random fault was not injected',
    ])
  })
})

describe('the options for files', () => {
  function writeSynced(folder: string): void {
    fs.writeFileSync(join(folder, 'safe'), 'tea', { flush: true })
    const fd = fs.openSync(folder, 'r')
    fs.fsyncSync(fd)
    fs.closeSync(fd)
  }

  it('need work', async () => {
    const idle = await idleFaults({ workTime: '5ms' }, async (_, a) => {
      writeSynced(a.folder)
      await a.run(() => fs.readFileSync(join(a.folder, 'safe')))
      await a.crash()
    })
    expect(idle).toEqual(['workTime met no operation'])
  })

  it('count a synchronous change and an asynchronous read as work', async () => {
    const results = await withPair({ seeds: 2, workTime: '5ms' }, (sim, a) =>
      a.run<unknown>(() =>
        sim.seed === 1 ? fs.mkdirSync(join(a.folder, 'new')) : fs.promises.stat(a.folder),
      ),
    )
    expect(results.map(({ faults }) => faults[0]!.count)).toEqual([1, 1])
  })

  it('count only files that the host itself has changed before it lost its power', async () => {
    const [result] = await withPair({ strict: true }, async (_, a, b) => {
      writeSynced(a.folder)
      await a.run(() => fs.readFileSync(join(a.folder, 'safe')))
      await a.run(() => fs.mkdirSync(join(a.folder, 'empty')))
      await b.run(() => writeSynced(b.folder))
      await a.powerOff()
    })
    expect(result!.faults.map(({ kind }) => kind)).toEqual(['power-off'])
  })

  it('have tested a writer that syncs everything, and count the files at risk', async () => {
    const results = await withPair({ seeds: 2, workTime: 5, strict: true }, async (sim, a) => {
      await a.run(() => writeSynced(a.folder))
      if (sim.seed === 2) await a.run(() => fs.promises.writeFile(join(a.folder, 'unsafe'), 'tea'))
      await a.powerOff()
    })
    expect(results.map(({ faults }) => faults.at(-1))).toMatchObject([
      { kind: 'data-loss', times: 1, count: 1, atRisk: 0, damaged: 0 },
      { kind: 'data-loss', times: 1, count: 2, atRisk: 1 },
    ])
  })
})

describe('the verdict on all seeds', () => {
  const actsInSeed2: Body = async (sim, a, b) => {
    await sim.cut(a, b)
    if (sim.seed === 2) await send(sim, a, b)
  }
  const line =
    fs
      .readFileSync(import.meta.filename, 'utf8')
      .split('const actsInSeed2')[0]!
      .split('\n').length + 1

  it('names the line, fails under strict, and can be expected', async () => {
    const text = new RegExp(
      `^test/simulate/unmatched.test.ts:${line}:\\d+: cut a--b dropped no packet in any of 2 seeds`,
    )
    expect(await warningsOf({ seeds: [1, 3], twice: true }, actsInSeed2)).toEqual([
      expect.stringMatching(text),
    ])
    await expect(withPair({ seeds: [1, 3], strict: true }, actsInSeed2)).rejects.toMatchObject({
      code: 'ERR_DEVIATION',
      message: expect.stringMatching(text),
    })
    expect(await warningsOf({ strict: true, expect: ['unmatched'] }, actsInSeed2)).toEqual([])
  })

  it.for([
    ['PUTNEXT_SEED', '1', 2, 0],
    ['PUTNEXT_SHARD', '1/2', 2, 0],
    ['PUTNEXT_FAULTS', '0', 1, 0],
    ['PUTNEXT_SEED', '1,3', 1, 1],
    ['PUTNEXT_SHARD', '2/2', 1, 1],
  ] as const)('with %s=%s and %i seeds gives %i warnings', async ([name, value, seeds, count]) => {
    vi.stubEnv(name, value)
    expect(await warningsOf({ seeds }, actsInSeed2)).toHaveLength(count)
  })

  it('is printed on request', async () => {
    const print = vi.spyOn(console, 'error').mockImplementation(() => {})
    await withPair({ seeds: 3, summary: true }, actsInSeed2)
    vi.stubEnv('PUTNEXT_SUMMARY', '1')
    await withPair({}, async () => {})
    expect(print.mock.calls.map(([text]) => text.replace(/\S+:\d+: /g, ''))).toEqual([
      '3 seeds, 2 different outcomes, 1 different trace, 0 packets carried\n' +
        '  cut a--b acted in 1 of 3 seeds: dropped 1 packet, injected 3 times',
      '1 seed, 1 different outcome, 1 different trace, 0 packets carried\n  no faults',
    ])
  })
})
