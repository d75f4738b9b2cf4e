/** Planned ends of hosts. Real processes of Node are the reference. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { type Sim, type SimulateOptions, simulate } from '../../src/entry/simulate.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-stop-'))
afterAll(() => rmSync(directory, { recursive: true }))

let files = 0
/** Writes a program that waits for the interval `alive`. */
function program(text: string): string {
  const file = join(directory, `${files++}.cjs`)
  writeFileSync(file, `const alive = setInterval(() => {}, 1e6)\n${text}\nconsole.log('up')`)
  return file
}

const onTerm = (body: string): string => program(`process.once('SIGTERM', () => { ${body} })`)
const run = (body: (sim: Sim) => Promise<unknown>, options?: SimulateOptions) =>
  simulate({ record: false, ...options }, body)

const CLEAN = { code: 0, signal: null, timedOut: false }
const TERMINATED = { code: null, signal: 'SIGTERM', timedOut: false }
const KILLED = { code: null, signal: 'SIGKILL', timedOut: false }
const PLAIN = program('')
const SLOW = onTerm('setTimeout(process.exit, 3000)')

describe('stop()', () => {
  it.each([
    ['no handler', program("process.on('exit', () => console.log('never'))")],
    ['an exit', onTerm("setTimeout(() => process.exit(143), 5); process.on('exit', console.log)")],
    ['the signal raised again', onTerm("setTimeout(() => process.kill(process.pid, 'SIGTERM'), 5)")],
    [
      'nothing left to wait for',
      program(`const server = require('net').createServer(one => one.end('bye')).listen(0, '127.0.0.1')
        setInterval(() => {}, 1e6).unref()
        process.once('beforeExit', () => setTimeout(console.log, 5, 'more'))
        for (const event of ['beforeExit', 'exit']) process.on(event, code => console.log(event, code))
        process.on('SIGTERM', async (...args) => {
          clearInterval(alive)
          console.log(...args, String(await require('net').connect(server.address().port, '127.0.0.1').toArray()))
          await new Promise(done => server.close(done))
          await require('fs/promises').readFile(__filename)
          await require('util').promisify(require('zlib').gzip)('text')
          console.log('saved')
        })`),
    ],
    [
      'work that beforeExit starts',
      program(`const jobs = [done => require('fs').stat('.', done), setImmediate, setImmediate]
        process.on('SIGTERM', () => clearInterval(alive))
        process.on('beforeExit', () => jobs.shift()?.(() => console.log(jobs.length, 'left')))`),
    ],
  ])('ends a program as Node does: %s', async (_, file) => {
    const child = spawn(process.execPath, [file], { env: {} })
    let printed = ''
    child.stdout.on('data', text => (printed += text)).once('data', () => child.kill())
    const [code, signal] = await once(child, 'close')
    for (const workTime of [undefined, '5ms'])
      await run(
        async sim => {
          const app = await sim.host('app', file)
          expect(await app.stop()).toEqual({ code, signal, timedOut: false })
          expect(app.log).toEqual(printed.trimEnd().split('\n'))
          expect(app.isRunning).toBe(false)
        },
        { workTime, twice: true },
      )
  })

  it('lets a request finish, refuses new ones, and allows a restart', () =>
    run(async sim => {
      const file =
        program(`const server = require('http').createServer((_, s) => setTimeout(() => s.end('ok'), 2000))
        server.listen(80)
        process.on('SIGINT', () => server.close(() => clearInterval(alive)))`)
      const [app, user] = [await sim.host('app', file), await sim.host('user', PLAIN)]
      const get = () =>
        user.run(() =>
          fetch('http://app').then(
            reply => reply.text(),
            error => error.cause.code,
          ),
        )
      const [early, pending] = [get(), app.run(() => new Promise(() => {}))]
      await sim.sleep('1s')
      const stopped = app.stop({ signal: 'SIGINT' })
      expect([await get(), app.isRunning, await early]).toEqual(['ECONNREFUSED', true, 'ok'])
      expect(await stopped).toEqual(CLEAN)
      await expect(pending).rejects.toMatchObject({ code: 'ERR_HANGUP' })
      await app.restart()
      await sim.sleep('1min')
      expect(await get()).toBe('ok')
    }))

  it('ends an idle program while another host spins, but not one that spins itself', () =>
    run(async sim => {
      const app = await sim.host('app', onTerm('clearInterval(alive)'))
      const spin = 'const spin = () => setImmediate(spin); spin()'
      const poller = await sim.host(
        'poller',
        program(`${spin}; process.on('SIGTERM', () => clearInterval(alive))`),
      )
      expect(await app.stop({ grace: '20ms' })).toEqual(CLEAN)
      expect((await poller.stop({ grace: '20ms' })).timedOut).toBe(true)
    }))

  it('rejects with the code 13 of Node if a top-level await can never end', () =>
    run(async sim => {
      const file = join(directory, 'awaits.mjs')
      writeFileSync(
        file,
        "await new Promise(done => process.once('SIGTERM', done)); await new Promise(() => {})",
      )
      const started = sim.host('app', file)
      await sim.sleep(1)
      await expect(sim.node('app').stop()).rejects.toThrow('exited with code 13')
      await started
    }))

  it('warns of an argument of restart(), and refuses a bare signal', async () => {
    const warning = once(process, 'warning')
    await run(async sim => {
      const app = await sim.host('app', PLAIN)
      await expect(app.stop('SIGINT' as never)).rejects.toThrow("write its options as { signal: 'SIGINT'")
      await Reflect.apply(app.restart, app, [{ env: { VERSION: '2' } }])
    })
    expect(String(await warning)).toContain('restart() ignores its arguments')
  })

  it('kills a program when its grace has run out, and logs that', () =>
    run(async sim => {
      const app = await sim.host('app', onTerm(''))
      expect([await app.stop(), sim.now]).toEqual([{ ...KILLED, timedOut: true }, 10_000])
      expect(app.log.at(-1)).toBe(
        'putnext: killed, since the grace period of 10 s after SIGTERM ran out. It was waiting for a timer of 1000000 ms',
      )
      await app.restart()
      expect([(await app.stop({ grace: '1min' })).timedOut, sim.now]).toEqual([true, 70_000])
    }))

  it('handles a host that is paused, down, starting or stopping, or that crashes', () =>
    run(async sim => {
      const app = await sim.host('app', SLOW)
      await app.pause()
      expect([await app.stop(), await app.stop(), sim.now]).toEqual([CLEAN, CLEAN, 3_000])
      await app.restart()
      expect(await Promise.all([app.stop(), app.stop()])).toEqual([TERMINATED, TERMINATED])
      for (const fault of [app.crash, app.powerOff, app.restart]) {
        await app.restart()
        const stopped = app.stop()
        await sim.sleep('1s')
        await fault()
        expect(await stopped).toEqual(KILLED)
      }
      await sim.sleep('1min')
      expect(app.isRunning).toBe(true)
      writeFileSync(join(directory, 'late.mjs'), 'await new Promise(done => setTimeout(done, 1e6))')
      const starting = sim.host('late', join(directory, 'late.mjs'))
      await sim.sleep('1s')
      expect(await sim.node('late').stop()).toEqual(TERMINATED)
      await starting
    }))

  it('keeps a supervised host down', () =>
    run(async sim => {
      const app = await sim.host('app', PLAIN, { restart: true })
      expect(await app.stop()).toEqual(TERMINATED)
      await sim.sleep('1min')
      await app.restart()
      await app.run(() => void setTimeout(process.exit, 1, 5))
      await sim.sleep(10)
      expect((await app.stop()).code).toBe(5)
      await sim.sleep('1min')
      expect([app.isRunning, app.restarts]).toEqual([false, 0])
    }))

  it('is an event, stops nodes with services, and works among random faults', () =>
    run(
      async sim => {
        const [app, node] = [
          await sim.host('app', SLOW),
          await sim.host('node', { services: { echo: true } }),
        ]
        await sim.happen('stop app for=2s')
        expect([app.isRunning, sim.now]).toEqual([false, 3_000])
        await sim.sleep('3s')
        expect(app.isRunning).toBe(true)
        await expect(node.stop({ grace: '1s' })).rejects.toThrow('are for programs and servers')
        expect([await node.stop(), await node.stop(), node.isRunning]).toEqual([CLEAN, CLEAN, false])
        await node.restart()
        const faults = sim.faults({ for: '30s', every: '1s' })
        for (let round = 0; round < 5; round++) {
          await app.stop()
          await app.restart()
          await sim.sleep('2s')
        }
        await faults
        expect(app.isRunning).toBe(true)
      },
      { seeds: 3, twice: true },
    ))

  it.each([
    ["throw new Error('broken')", 'host app: broken'],
    ["Promise.reject(new Error('broken'))", 'host app: broken'],
    ['process.exit(1)', 'host app, after SIGTERM: the program exited with code 1'],
    ['process.exitCode = 2; clearInterval(alive)', 'exited with code 2'],
    ["process.kill(process.pid, 'SIGKILL')", 'it sent itself SIGKILL'],
  ])('hides no fault, with or without a supervisor: %s', async (handler, message) => {
    for (const restart of [false, true])
      await expect(
        run(async sim => (await sim.host('app', onTerm(handler), { restart })).stop()),
      ).rejects.toThrow(message)
  })

  it('lets a test expect another exit code, and refuses bad options and a missing await', async () => {
    await run(async sim => {
      const app = await sim.host('app', onTerm('process.exit(1)'))
      for (const bad of [{ grace: -1 }, { grace: 'soon' }, { signal: 'TERM' }, { timeout: 1 }])
        await expect(app.stop(bad as object)).rejects.toThrow(Object.keys(bad)[0])
      await expect(app.stop('SIGINT' as never)).rejects.toThrow('app.stop')
      await expect(app.stop()).rejects.toThrow('code 1')
      expect((await app.stop()).code).toBe(1)
    })
    const forgetful = run(async sim => void (await sim.host('app', SLOW)).stop())
    await expect(forgetful).rejects.toThrow('did not await app.stop()')
  })
})

describe('a signal from run()', () => {
  it.each([
    ['SIGTERM', PLAIN],
    ['SIGKILL', program("process.on('SIGKILL', () => {})")],
    ['SIGTERM', onTerm("setTimeout(() => process.kill(process.pid, 'SIGTERM'), 100)")],
    ['SIGINT', program("process.on('SIGINT', () => setTimeout(() => process.exit(130), 100))")],
  ])('may end the program: %s, case %#', async (signal, file) => {
    await run(async sim => {
      const app = await sim.host('app', file)
      await app.run(() => process.kill(process.pid, signal))
      await sim.sleep('1s')
      expect(app.isRunning).toBe(false)
    })
  })

  it('may come later, be ignored, or be an exit code, and a supervisor still restarts', () =>
    run(async sim => {
      const [app, kept] = [await sim.host('app', PLAIN), await sim.host('kept', PLAIN, { restart: true })]
      await app.run(() => process.kill(process.pid, 'SIGWINCH'))
      await app.run(() => void setTimeout(() => process.kill(process.pid), 100))
      await kept.run(() => process.kill(process.pid))
      await sim.sleep('2s')
      expect([app.isRunning, kept.restarts]).toEqual([false, 1])
      await app.restart()
      await app.run(() => process.exit(143))
      expect((await app.stop()).code).toBe(143)
    }))

  it.each([
    ['exports.work = () => process.kill(process.pid)', 'it sent itself SIGTERM'],
    ['exports.work = () => void setTimeout(process.kill, 5, process.pid)', 'it sent itself SIGTERM'],
    ['exports.work = () => process.exit(143)', 'exited with code 143'],
  ])('excuses no other end: %s', async (text, message) => {
    const failing = run(async sim => {
      const app = await sim.host('app', program(`process.on('SIGHUP', () => {}); ${text}`))
      await app.run(() => process.kill(process.pid, 'SIGHUP'))
      await app.run(({ work }) => work()).catch(() => {})
      await sim.sleep('1s')
    })
    await expect(failing).rejects.toThrow(message)
  })
})
