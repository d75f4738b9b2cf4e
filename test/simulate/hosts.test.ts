// A host's modules, process and globals. Node itself is the reference for the loader.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import http from 'node:http'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { afterAll, expect, it } from 'vitest'
import { simulate } from '../../src/entry/simulate.ts'
import { CERTIFICATE, KEY } from '../net/certificate.ts'
import { eventually } from '../support/eventually.ts'

const directory = realpathSync(mkdtempSync(join(tmpdir(), 'putnext-hosts-')))
const options = { directory, record: false }
symlinkSync(resolve('node_modules'), join(directory, 'node_modules'))
afterAll(() => rmSync(directory, { recursive: true }))

function write(files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text)
}

/** Runs the first file for a minute. */
async function logOf(files: Record<string, string>): Promise<readonly string[]> {
  write(files)
  const [result] = await simulate(options, async sim => {
    const host = await sim.host('shop', Object.keys(files)[0]!, { env: { COLOUR: 'red' }, args: ['-v'] })
    await sim.sleep('1min')
    return host.log
  })
  return result!.value
}

const AS_NODE: Record<string, string>[] = [
  {
    'forms.mjs': `\uFEFF#!/usr/bin/env node\r
      import anonymous, { count, raise, 'a b' as spaced, self } from './counter.mjs'
      import * as all from '#all'
      import data from './data.json' with { type: 'json' }
      import common, { named, hidden } from './common.cjs'
      import { argv } from 'node:process'
      import { createRequire } from 'node:module'
      raise()
      console.log(anonymous(), count, spaced, data, named, hidden, this, self(), argv[1] === import.meta.filename)
      console.log(Object.keys(all).sort().join(), all.count, all.inner.count, all.x, all.default)
      console.log(createRequire(import.meta.url)('./common.cjs') === common, import.meta.resolve('#all'))
      console.log(new Error().stack.match(/forms.mjs:(\\d+:\\d+)/)[1], await import('#all') === all)
      console.log(await import('./absent.mjs').catch(error => error.code))
      console.log(await import('./wrong.mjs').catch(error => error.name))
      try { undeclared = 1 } catch (error) { console.log(error.name) }`,
    'counter.mjs': `export let count = 0, { x, y: [z = () => { let no }] } = { x: 1, y: [] }
      export function raise() { count++ }
      export function self() { return typeof this }
      export { count as 'a b' }
      export default function () { return 'anonymous' }`,
    'all.mjs': `export * from './counter.mjs'; export * as inner from './counter.mjs'
      export { named as x } from './common.cjs'; export default (1, 2)`,
    'wrong.mjs': `import { absent } from './counter.mjs'`,
    'common.cjs': `const global = 7; exports.named = global; Object.defineProperty(exports, 'hidden', { value: 8 })`,
    'data.json': '{ "a": 1 }',
    'package.json': '{ "imports": { "#all": "./all.mjs" } }',
  },
  {
    'order.mjs': `import './slow.mjs'; import './cycle.mjs'; export function hoisted() { return 1 }; console.log('main')`,
    'slow.mjs': `console.log('begins'); await new Promise(done => setTimeout(done, 1)); console.log('ends')`,
    'cycle.mjs': `import { hoisted } from './order.mjs'; console.log(hoisted())`,
  },
  {
    'main.cjs': `console.log(require.main === module, require('./part.cjs'), require('./detected.js').default)
      try { require('./waits.mjs') } catch (error) { console.log(error.code) }
      import('./waits.mjs').then(({ value }) => console.log(value))
      return`,
    'part.cjs': 'module.exports = [require.main === module, module.parent === require.main]',
    'detected.js': 'export default 3',
    'waits.mjs': 'export const value = await 4',
  },
  {
    'bindings.mjs': `import os, { arch } from 'node:os'
      import * as all from './unsorted.mjs'
      import three, { tag } from './unsorted.mjs'
      import { count, raise } from './raised.cjs'
      os.arch = () => arch() + '!'
      raise()
      console.log(os.arch(), count, Object.keys(all), three, tag\`\`, import.meta.resolve('./public/'))`,
    'unsorted.mjs': 'export function tag() { return typeof this }; export const a = 1; export\ndefault 3',
    'raised.cjs': 'exports.count = 0; exports.raise = () => exports.count++',
  },
  {
    'process.cjs': `process.env.KEPT = 'own'
      process.loadEnvFile(__dirname + '/settings.env')
      require('./child.cjs')
      console.log(process.env.KEPT, process.env.ADDED, module.id, module.children.length, module.paths[0])
      const alive = setInterval(() => {}, 1000)
      process.on('SIGTERM', (...args) => console.log(args, clearInterval(alive)))
      require('stream').Readable.from(['piped\\n']).on('end', () => process.kill(process.pid, 15)).pipe(process.stdout)`,
    'child.cjs': '',
    'settings.env': 'KEPT=file\nADDED=file',
  },
  {
    'handlers.cjs': `process.on('uncaughtException', (error, origin) => console.log(error.message, origin))
      process.on('exit', code => console.log('exit', code))
      queueMicrotask(() => { throw new Error('microtask') })
      setTimeout(() => {
        setTimeout(() => {
          Promise.reject(new Error('promise'))
          setTimeout(() => { process.exit(); console.log('never') })
        })
        throw new Error('timer')
      })`,
  },
]

for (const files of AS_NODE) {
  const main = Object.keys(files)[0]!
  it(`${main} prints the same as under Node`, async () => {
    const log = await logOf(files)
    const printed = execFileSync(process.execPath, ['--no-warnings', main], { cwd: directory, env: {} })
    expect(log).toEqual(String(printed).trimEnd().split('\n'))
  })
}

it('reads TypeScript, and gives it its own process and log', async () => {
  const log = await logOf({
    'typed.ts': `import { hostname } from 'node:os'
      import pino from 'pino'
      import { type Colour, isMain } from './typed-part.js'
      const colour: Colour = process.env.COLOUR!
      console.error(colour, process.argv[2], hostname(), import.meta.main, isMain)
      for (const sync of [true, false]) pino({ base: null, timestamp: false }, pino.destination({ sync })).info('é')`,
    'typed-part.ts': 'export type Colour = string; export const isMain: boolean = import.meta.main',
  })
  expect(log).toEqual(['red -v shop true false', ...Array(2).fill('{"level":30,"msg":"é"}')])
  expect(process.env['COLOUR']).toBeUndefined()
})

it.each([
  ['process.nextTick(() => { throw new Error("broken") })', /shop.*broken/s],
  ['Promise.reject(new Error("broken"))', /shop.*broken/s],
  ['process.kill(process.pid)', /shop.*143/s],
  ['\nlet let', /bad\d+\.js.*2:4/],
])('fails the test: %j', async (text, message) => {
  await expect(logOf({ [`bad${text.length}.js`]: text })).rejects.toThrow(message)
})

it('refuses a name that a TypeScript file does not export', async () => {
  const files = {
    'typo.ts': "import { prot } from './port.ts'; console.log(prot)",
    'port.ts': 'export const port = 80',
  }
  await expect(logOf(files)).rejects.toThrow('has no export prot')
})

it("closes a host's message ports", async () => {
  const ports = () => process.getActiveResourcesInfo().filter(kind => kind === 'MessagePort').length
  const before = ports()
  await logOf({ 'port.cjs': "new MessageChannel().port1.on('message', () => {})" })
  await eventually(ports).toBe(before)
})

it("reads a file's web stream", async () => {
  const text = `import { open } from 'node:fs/promises'
    for await (const part of (await open(import.meta.filename)).readableWebStream()) console.log('read')`
  expect(await logOf({ 'web.mjs': text })).toEqual(['read'])
})

it('fails for an exit code that was only set', async () => {
  await expect(logOf({ 'code.cjs': 'process.exitCode = 3' })).rejects.toThrow(
    'host shop: the program set exit code 3',
  )
})

it('restores a getter that a host replaced', async () => {
  await logOf({
    'getter.cjs': "Object.defineProperty(Symbol.prototype, 'description', { get: () => 'changed' })",
  })
  expect(Symbol('own').description).toBe('own')
})

it('names a file whose types cannot be stripped', async () => {
  await expect(logOf({ 'wrong.ts': 'let a: = 1' })).rejects.toThrow('wrong.ts: ')
})

it('shares no global, agent or dispatcher', async () => {
  write({
    'server.cjs': `require('http').createServer((q, s) => s.end(q.socket.remoteAddress)).listen(80)`,
    'marks.cjs': `exports.found = [typeof sloppy, typeof marked, 'marked' in global, global[Symbol.for('mark')]]
      sloppy = globalThis.marked = global[Symbol.for('mark')] = require('os').hostname()
      exports.marks = () => [sloppy, marked]
      process.on('SIGUSR2', () => {})`,
    'client.mjs': `import http from 'node:http'
      import { text } from 'node:stream/consumers'
      import { request } from 'undici'
      export * from './marks.cjs'
      export const seen = [
        await (await fetch('http://server')).text(),
        await (await request('http://server')).body.text(),
        await text(await new Promise(done => http.get('http://server', done))),
      ]`,
  })
  await simulate(options, async sim => {
    await sim.host('server', 'server.cjs')
    const [a, b] = [await sim.host('a', 'client.mjs'), await sim.host('b', 'client.mjs')]
    for (const host of [a, b, a]) {
      expect(await host.run(({ found, marks, seen }) => [found, marks(), seen])).toEqual([
        ['undefined', 'undefined', false, undefined],
        [host.name, host.name],
        Array(3).fill(expect.stringContaining(host.address)),
      ])
      await host.crash()
      await host.restart()
    }
  })
  expect(['sloppy', 'marked', Symbol.for('mark')].filter(key => key in globalThis)).toEqual([])
  expect(process.listenerCount('SIGUSR2')).toBe(0)
})

it('frees a start that ended with an open connection', async () => {
  write({
    'open.mjs': `import http from 'node:http'
      export const server = http.createServer().listen(80)
      http.get('http://localhost')`,
  })
  const starts: WeakRef<object>[] = []
  await simulate(options, async sim => {
    const host = await sim.host('a', 'open.mjs')
    while (starts.length < 20) {
      await sim.sleep('1s')
      starts.push(await host.run(({ server }) => new WeakRef(server)))
      await host.restart()
    }
  })
  setFlagsFromString('--expose-gc')
  runInNewContext('gc')()
  // V8 and Node's pools may keep a few.
  expect(starts.filter(start => start.deref()).length).toBeLessThan(starts.length / 2)
})

it("undoes a host's changes to built-in modules and prototypes", async () => {
  const parts = () => [
    http.get,
    http.Server.prototype.emit,
    JSON.parse,
    Math.random,
    'toJSON' in BigInt.prototype,
  ]
  const before = parts()
  const log = await logOf({
    'patching.cjs': `const http = require('http')
      for (const [object, key] of [[http, 'get'], [http.Server.prototype, 'emit'], [JSON, 'parse'], [Math, 'random']])
        object[key] = new Proxy(object[key], {})
      BigInt.prototype.toJSON = function () { return Number(this) }
      console.log(JSON.stringify(7n))`,
  })
  expect(log).toEqual(['7'])
  expect(parts()).toEqual(before)
})

it.each(['cjs', 'mjs'])('keeps the patches of built-in classes in a %s file to their host', async kind => {
  write({
    [`polyfill.${kind}`]: `const { Server } = process.getBuiltinModule('http')
      const name = process.getBuiltinModule('os').hostname()
      if (!('owner' in [])) Object.defineProperty(Array.prototype, 'owner', { value: name, configurable: true })
      const { get } = WeakMap.prototype
      WeakMap.prototype.get = function (key) { return get.call(this, key) }
      const { setTimeout } = Server.prototype
      Server.prototype.setTimeout = function (ms) { return setTimeout.call(this, ms + 1) }
      setInterval(() => {}, 1000)`,
    'plain.cjs': 'setInterval(() => {}, 1000)',
  })
  const look = () => [Reflect.get([], 'owner'), new http.Server().setTimeout(10).timeout]
  await simulate(options, async sim => {
    const a = await sim.host('a', `polyfill.${kind}`)
    const b = await sim.host('b', `polyfill.${kind}`)
    const plain = await sim.host('plain', 'plain.cjs')
    await a.restart()
    expect(await plain.run(look)).toEqual([undefined, 10])
    expect(await a.run(look)).toEqual(['a', 11])
    expect(await b.run(look)).toEqual(['b', 11])
    expect(look()).toEqual([undefined, 10])
  })
  expect('owner' in []).toBe(false)
})

it('each host has its own HTTPS agent, and WebSocket', async () => {
  write({
    'secure.cjs': `require('https')
        .createServer(${JSON.stringify({ cert: CERTIFICATE, key: KEY })}, (q, s) => s.end(q.socket.remoteAddress))
        .listen(443)
      new (require('ws').Server)({ port: 80 }).on('connection', (ws, q) => ws.send(q.socket.remoteAddress))`,
    'secure-client.mjs': `import https from 'node:https'
      import { text } from 'node:stream/consumers'
      https.globalAgent.options.ca = ${JSON.stringify(CERTIFICATE)}
      const Client = globalThis.WebSocket ?? (await import('undici')).WebSocket
      export const seen = [
        await text(await new Promise(done => https.get('https://stack.test', done))),
        (await new Promise(done => { new Client('ws://stack').onmessage = done })).data,
      ]`,
  })
  await simulate(options, async sim => {
    await sim.host('stack', 'secure.cjs')
    for (const name of ['a', 'b']) {
      const host = await sim.host(name, 'secure-client.mjs')
      expect(await host.run(({ seen }) => seen)).toEqual(Array(2).fill(expect.stringContaining(host.address)))
    }
  })
})

/** Restarts a program of 4 MB a hundred times, in a heap of 100 MB. @param keep - code that gets each start's `data` */
function restartInSmallHeap(keep: string): string {
  write({ 'large.cjs': 'exports.data = new Array(500_000).fill(0.5)' })
  const script = `const kept = []
    import('putnext/simulate').then(({ simulate }) => simulate(${JSON.stringify(options)}, async sim => {
      const host = await sim.host('a', 'large.cjs')
      for (let i = 0; i < 100; i++) {
        await host.run(({ data }) => { ${keep} })
        await host.restart()
      }
    })).then(() => console.log('passed'), error => console.log(error.message.split('\\n')[0]))`
  const flags = ['--max-old-space-size=100', '--max-semi-space-size=1']
  return String(execFileSync(process.execPath, [...flags, '-e', script]))
}

it('starts that are never freed end with an error, before the heap is full', () => {
  expect(restartInSmallHeap('kept.push(data)')).toContain('the heap is 75% full')
})

it('garbage does not count as a full heap', () => {
  expect(restartInSmallHeap('')).toBe('passed\n')
})
