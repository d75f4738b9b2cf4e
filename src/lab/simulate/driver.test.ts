// @module-tag long
import { execFileSync, execSync, spawn } from 'node:child_process'
import crypto from 'node:crypto'
import { once } from 'node:events'
import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { promisify } from 'node:util'
import { MessageChannel, Worker } from 'node:worker_threads'
import zlib from 'node:zlib'
import { afterAll, describe, expect, test } from 'vitest'
import { World } from '../../entry/sim.ts'
import { simulate } from '../../entry/simulate.ts'
import { Prng } from '../../stack/base/prng.ts'
import { findProgram } from '../../stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../stack/host/testing/requirements.ts'
import { Driver } from './driver.ts'
import { ProgramIncarnation } from './incarnation.ts'
import { patchWork } from './node/work.ts'
import { Patches, type Untyped } from './patches.ts'

const folder = fs.mkdtempSync(join(tmpdir(), 'putnext-driver-'))
afterAll(() => fs.rmSync(folder, { recursive: true }))

function fileOf(name: string, content: string): string {
  fs.mkdirSync(dirname(join(folder, name)), { recursive: true })
  fs.writeFileSync(join(folder, name), content)
  return join(folder, name)
}

/** A program whose timer would let the clock run away. */
const TICKING = fileOf('ticking.cjs', 'setInterval(() => {}, 1000)')
const FILE = fileOf('data/file', 'x'.repeat(200_000))
const OPTIONS = { record: false, limit: '1min' } as const
const { promises } = fs
const never = (): Promise<void> => new Promise(() => {})
const turn = (): Promise<void> => new Promise(resolve => setImmediate(resolve))
const onHost = (work: () => unknown, options = {}): Promise<unknown> =>
  simulate({ ...OPTIONS, ...options }, async sim => (await sim.host('shop', TICKING)).run(work))

const WORK: Record<string, () => Promise<unknown>> = {
  readFile: () => promisify(fs.readFile)(FILE),
  realpath: () => promisify(fs.realpath)(FILE),
  'a missing file': () => promises.stat(`${FILE}?`).catch(error => expect(error.code).toBe('ENOENT')),
  'an invalid path': async () => expect(() => fs.stat(7 as never, () => {})).toThrow(),
  'cp and rm': async () => {
    await promises.cp(dirname(FILE), join(folder, 'copy'), { recursive: true })
    await promises.rm(join(folder, 'copy'), { recursive: true })
  },
  opendir: async () => {
    for await (const _ of await promises.opendir(folder));
    for await (const _ of await promisify(fs.opendir)(folder));
  },
  FileHandle: async () => {
    const handle = await promises.open(FILE, 'r+')
    await handle.truncate(200_000)
    expect(await text(handle.createReadStream())).toHaveLength(200_000)
    await handle.close()
  },
  streams: async () => {
    await pipeline(fs.createReadStream(FILE), zlib.createGzip(), fs.createWriteStream(`${FILE}.gz`))
    expect(zlib.gunzipSync(fs.readFileSync(`${FILE}.gz`))).toHaveLength(200_000)
  },
  brotli: () => promisify(zlib.brotliCompress)('text'),
  'bad gzip': () => promisify(zlib.gunzip)('text').catch(error => expect(error.code).toBe('Z_DATA_ERROR')),
  CompressionStream: () =>
    new Response(new Blob(['a']).stream().pipeThrough(new CompressionStream('gzip'))).blob(),
  scrypt: () => new Promise(resolve => crypto.scrypt('a', 'b', 8, { N: 2048 }, resolve)),
  keys: () => promisify(crypto.generateKeyPair)('ec', { namedCurve: 'P-256' }),
  subtle: async () => {
    const key = await crypto.subtle.generateKey({ name: 'HMAC', hash: 'SHA-256' }, false, ['sign'])
    await crypto.subtle.digest('SHA-256', await crypto.subtle.sign('HMAC', key, Buffer.alloc(1e6)))
  },
  WebAssembly: () => (globalThis as Untyped).WebAssembly.instantiate(Buffer.from('\0asm\x01\0\0\0')),
  Blob: async () => expect(await (await fs.openAsBlob(FILE)).text()).toHaveLength(200_000),
  MessageChannel: async () => {
    const { port1, port2 } = new MessageChannel()
    port2.on('message', message => port2.postMessage(message))
    for (let i = 0; i < 20; i++) await Promise.all([once(port1, 'message'), port1.postMessage(i)])
    port1.close()
  },
}

describe('work of other threads', () => {
  test.each(Object.entries(WORK))('takes no time: %s', async (_, work) => {
    await simulate(OPTIONS, async sim => {
      const shop = await sim.host('shop', TICKING)
      const before = sim.now
      await shop.run(work)
      await work()
      expect(sim.now).toBe(before)
    })
  })

  test('an import() of the test takes no time', () =>
    simulate(OPTIONS, async sim => {
      await sim.host('shop', TICKING)
      const before = sim.now
      fileOf('inner.ts', 'export const value: number = 7')
      expect((await import(fileOf('outer.ts', "export * from './inner.ts'"))).value).toBe(7)
      expect((await import(fileOf('node_modules/plain/index.mjs', 'export default 8'))).default).toBe(8)
      expect(sim.now).toBe(before)
    }))

  test('results and effects come in an order that only the seed chooses', async () => {
    const work = async (): Promise<string> => {
      const order: number[] = []
      const all = [
        WORK['scrypt']!(),
        promises.mkdir(`${FILE}.d`),
        crypto.subtle.digest('SHA-1', Buffer.alloc(1)),
      ]
      crypto.scryptSync('a', 'b', 8, { N: 1024 })
      expect(fs.existsSync(`${FILE}.d`)).toBe(false)
      await Promise.all(all.map((each, index) => each.then(() => order.push(index))))
      fs.rmdirSync(`${FILE}.d`)
      return order.join('')
    }
    const runs = (await onHost(work, { seeds: 8, twice: true })) as { value: string }[]
    expect(new Set(runs.map(({ value }) => value[0])), 'the first to end').toEqual(new Set('012'))
  })

  test('a paused host gets its result later, and a dead one never', () =>
    simulate(OPTIONS, async sim => {
      const shop = await sim.host('shop', TICKING)
      let count = 0
      const again = (): void => fs.stat(FILE, () => void (++count && again()))
      const countsOn = async (ms: number): Promise<boolean> => {
        const before = count
        await (ms > 0 ? sim.sleep(ms) : promises.readFile(FILE))
        return count > before
      }
      await shop.run(again)
      await shop.pause()
      expect(await countsOn(5_000)).toBe(false)
      await shop.continue()
      expect(await countsOn(0)).toBe(true)
      await shop.crash()
      expect(await countsOn(5_000)).toBe(false)
    }))
})

describe('guards', () => {
  test.each<[string, () => unknown]>([
    ['a child process', () => spawn('true')],
    ['a child process', () => execSync('true')],
    ['a worker thread', () => new Worker('', { eval: true })],
    ['a watcher of files', () => fs.watch(folder)],
    [
      'a watcher of files',
      () => fs.watchFile(fileOf(`watched-${fs.readdirSync(folder).length}`, ''), () => {}),
    ],
    ['standard input', () => process.stdin.resume()],
  ])('%s fails the test, even if the program catches errors', (what, work) =>
    expect(onHost(() => (async () => work())().then(never, never))).rejects.toThrow(`shop uses ${what}`),
  )

  const ADD_ON = `
    int napi_create_string_utf8(void *, const char *, long, void **), napi_queue_async_work(void *, void *);
    int napi_create_async_work(void *, void *, void *, void *, void *, void *, void **), socket(int, int, int);
    static void execute(void *env, void *data) { WORK; }
    void *napi_register_module_v1(void *env, void *exports) {
      void *name, *work;
      napi_create_string_utf8(env, "grind", 5, &name);
      napi_create_async_work(env, 0, name, execute, 0, 0, &work);
      napi_queue_async_work(env, work);
      return exports;
    }`
  test.skipIf(missing('linux', 'compiler') !== '').each([
    ['work', '', /shop uses unknown asynchronous work \(grind\).*synchronous form/],
    ['socket', 'socket(2, 2, 0)', /shop uses an add-on .*socket.node calls socket/],
  ])(
    titleWithSkipReason("an add-on's %s fails the test", missing('linux', 'compiler')),
    async (name, work, message) => {
      const source = fileOf('add-on.c', ADD_ON.replace('WORK', work))
      execFileSync(findProgram(['cc', 'gcc', 'clang'])!, [
        '-shared',
        '-fPIC',
        '-o',
        join(folder, `${name}.node`),
        source,
      ])
      const program = fileOf(`${name}.cjs`, `require('./${name}.node')`)
      await expect(simulate(OPTIONS, sim => sim.host('shop', program))).rejects.toThrow(message)
    },
  )

  test('an endless wait says what each host waits for, although timers tick', async () => {
    const server = fileOf('server.cjs', "require('http').createServer(() => {}).listen(80)")
    const run = simulate(OPTIONS, async sim => {
      await sim.host('shop', server)
      await (await sim.host('till', TICKING)).run(() => fetch('http://shop/'))
    })
    await expect(run).rejects.toThrow(/within 60 s.*shop waits for [^\n]*80.*till waits for [^\n]*80/s)
  })

  test('a world without a deadline ends the wait at once', () =>
    expect(new Driver(new World()).run(never)).rejects.toThrow('all hosts wait for ever'))

  test('a real wait is bounded', () => {
    const driver = new Driver(new World(), { realLimitMs: 20 })
    return expect(driver.run(() => driver.exclusive(never))).rejects.toThrow(
      'did not advance for 0.02 real seconds',
    )
  })

  test('work with a limit of its own is exempt, and the wait after it is bounded again', async () => {
    const driver = new Driver(new World(), { realLimitMs: 20 })
    let isDone = false
    const work = async (): Promise<void> => {
      await driver.selfLimited(new Promise(resolve => setTimeout(resolve, 60)))
      isDone = true
      await never()
    }
    await expect(driver.run(() => driver.exclusive(work))).rejects.toThrow('did not advance')
    expect(isDone).toBe(true)
  })

  test('a host that polls sees the clock move', () =>
    onHost(async () => {
      for (const end = Date.now() + 20; Date.now() < end;) await turn()
    }))

  test('a host that spins for good is named', async () => {
    const world = new World()
    const driver = new Driver(world, { limitTurns: 500 })
    const incarnation = new ProgramIncarnation({
      name: 'shop',
      machine: world.machine('shop'),
      node: null,
      random: new Prng(1),
      owner: driver,
    })
    const spin = (): unknown => incarnation.isDead || setImmediate(spin)
    const patches = Patches.apply([patchWork])
    const error = await driver.run(() => incarnation.run(() => spin() && never())).catch(String)
    incarnation.end('crash')
    patches.undo()
    expect(error).toContain('shop spins')
  })
})

test('a plain world waits for a chain of ticks', async () => {
  const world = new World()
  for (let ms = 1; ms < 100; ms++) world.at(ms, () => {})
  const chain = async (): Promise<number> => {
    await world.delay(5)
    for (let i = 0; i < 1_000; i++) await new Promise(resolve => process.nextTick(resolve))
    return world.nowMs
  }
  expect(await world.until(chain())).toBe(5)
})
