// @module-tag short
/** Failures of every kind in the table, from a file: they name the file's line, and a reload ends them. */
import { mkdtempSync, realpathSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { openOwnLink } from '../../src/node/links/own-link.ts'
import { OwnModules } from '../../src/node/modules/own-modules.ts'
import { failedModulesOf, mergeFailures } from '../../src/node/plumbing/failed-modules.ts'
import { freemsg, putnext, Stream, seconds } from '../../src/stack/checks/index.ts'
import { KINDS, type KindName, promiseRule } from '../../src/stack/checks/kinds.ts'
import { numberedPacket } from '../../src/stack/checks/testing/packets.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { defineDriver } from '../../src/stack/driver/index.ts'
import { makeWire } from '../../src/stack/driver/wire.ts'
import { defineProtocol, defineTransport } from '../../src/stack/inet/custom/define.ts'
import { InetStack } from '../../src/stack/inet/stack.ts'
import { defineConnectionModule } from '../../src/stack/module/connection.ts'
import { impairModule } from '../../src/stack/module/impair/impair.ts'
import { defineQueue, dropTail } from '../../src/stack/module/queue.ts'
import { definePacketModule } from '../../src/stack/packet/define.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import type { Runtime } from '../../src/stack/streams/runtime.ts'
import { defineCongestionControl } from '../../src/stack/transport/congestion/index.ts'

const CALLS = {
  defineCongestionControl,
  defineConnectionModule,
  defineDriver,
  definePacketModule,
  defineProtocol,
  defineQueue,
  defineTransport,
  dropTail,
  freemsg,
  putnext,
}
Object.assign(globalThis, { forKinds: CALLS })
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'putnext kinds-')))
afterAll(() => rmSync(folder, { recursive: true }))

interface Scene {
  /** The hook that `use` reaches, and an expression that is right as its result. */
  readonly hook: string
  readonly right: string
  /** The name under which a failure is listed. */
  readonly stream: string
  /** One line that defines `mine`. */
  source(result: string): string
  /** @returns what must follow a reload before the new version runs */
  use(runtime: Runtime): (() => void) | undefined
}

function onLink(runtime: Runtime, push: (link: Stream) => void): Stream {
  const link = Stream.open(runtime, makeWire()[0], { name: 'eth0' })
  push(link)
  link.putmsg(numberedPacket(runtime.arena, 1, 100))
  return link
}

function connect(runtime: Runtime, more: object, module?: string): undefined {
  const socket = TcpConnection.connect(runtime, { address: '127.0.0.1', port: 7, ...more })
  if (module) socket.stream.push(module)
  socket.write(Buffer.from('a'))
}

const SCENES: Record<KindName, Scene> = {
  plain: {
    hook: 'write.put',
    right: 'undefined',
    stream: 'eth0',
    source: result =>
      `{ name: 'mine', hiwat: 9, lowat: 1, open() {}, close() {}, read: { put: putnext }, write: { put: (q, mp) => (putnext(q, mp), ${result}) } }`,
    use: runtime => void onLink(runtime, link => link.push('mine')),
  },
  packet: {
    hook: 'down',
    right: 'undefined',
    stream: 'eth0',
    source: result => `definePacketModule({ name: 'mine', down: () => ${result} })`,
    use: runtime => void onLink(runtime, link => link.push('mine')),
  },
  connection: {
    hook: 'down',
    right: '1',
    stream: 'tcp',
    source: result => `defineConnectionModule({ name: 'mine', open: () => null, down: () => ${result} })`,
    use: runtime => connect(runtime, {}, 'mine'),
  },
  driver: {
    hook: 'send',
    right: 'undefined',
    stream: 'own0',
    source: result => `defineDriver({ name: 'mine', open() {}, send: mp => (freemsg(mp), ${result}) })`,
    use(runtime) {
      const config = { name: 'own0', module: 'mine', lower: [], ethernet: false }
      const { stream } = openOwnLink(config as never, { loop: { runtime, machine: {} } } as never)
      stream.putmsg(numberedPacket(runtime.arena, 1, 100))
      return undefined
    },
  },
  queue: {
    hook: 'dequeue',
    right: 'queue.state.shift()',
    stream: 'eth0',
    source: result => `defineQueue({ ...dropTail, name: 'mine', dequeue: queue => ${result} })`,
    use(runtime) {
      const link = onLink(runtime, link => link.push(impairModule, { rate: '1mbit', queue: 'mine' }))
      return () => impairModule.configure!(link.find('impair'), {})
    },
  },
  congestion: {
    hook: 'ack',
    right: 'undefined',
    stream: 'tcp',
    source: result => `defineCongestionControl({ name: 'mine', ownsWindow: true, ack: flow => ${result} })`,
    use: runtime => connect(runtime, { settings: { congestion: 'mine' } }),
  },
  protocol: {
    hook: 'input',
    right: 'undefined',
    stream: 'ip',
    source: result =>
      `defineProtocol({ name: 'mine', over: { ip: 253 }, start: port => (port.timer(() => port.send(port.pathTo('127.0.0.1'), [1])).set(1), { input: () => ${result} }) })`,
    use: () => undefined,
  },
  transport: {
    hook: 'connection',
    right: '({ input() {}, ready() {}, probe() {}, reset() {} })',
    stream: 'ip',
    source: result =>
      `defineTransport({ name: 'mine', over: { ip: 253 }, headerBytes: 4, opens: () => true, refuse: () => false, connection: () => ${result} })`,
    use(runtime) {
      TcpConnection.connect(runtime, { address: '127.0.0.1', port: 7, transport: 'mine' })
      return undefined
    },
  },
}

const THROWS = 'null.oops'
const REJECTS = "Promise.reject(new Error('oops'))"
let edits = 0

function begin() {
  const test = makeTestRuntime()
  const { runtime } = test
  const stack = new InetStack(runtime)
  onTestFinished(() => {
    stack.close()
    test.finish()
  })
  TcpListener.open(runtime, { port: 7 })
  const own = new OwnModules(FEATURES, runtime, null as never)
  const prefix = join(folder, `${++edits}`)
  const write = (kind: KindName, result: string): string => {
    const file = `${prefix}-${kind}.mjs`
    const head = `const { ${Object.keys(CALLS)} } = globalThis.forKinds`
    writeFileSync(file, `${head}\nexport default ${SCENES[kind].source(result)}\n`)
    utimesSync(file, ++edits, edits)
    return file
  }
  const wait = async (): Promise<void> => {
    test.advance(seconds(1))
    await new Promise(setImmediate)
  }
  const fail = async (kind: KindName, result: string) => {
    const file = write(kind, result)
    await own.load(file)
    const apply = SCENES[kind].use(runtime)
    await wait()
    return { place: `${file}:2`, apply }
  }
  const mend = async (kind: KindName): Promise<void> => {
    await own.reload(write(kind, SCENES[kind].right))
    await wait()
  }
  const verdict = () => runtime.deviations.read().deviations.filter(({ kind }) => kind === 'code')
  return { test, runtime, fail, mend, verdict }
}

describe.each(Object.keys(KINDS) as KindName[])('code of the kind %s', kind => {
  const { hook, stream } = SCENES[kind]
  const isRefused = promiseRule(KINDS[kind], hook) === 'fails'

  it.each([
    ['an exception', THROWS, 'oops'],
    ['a Promise', REJECTS, isRefused ? `${hook} returned a Promise` : 'oops'],
  ])('shows %s in status, log, verdict and counter, until a reload', async (_, result, reason) => {
    const { test, runtime, fail, mend, verdict } = begin()
    const { place, apply } = await fail(kind, result)
    const has = (text: string) => expect.stringContaining(text)
    expect(failedModulesOf(runtime)).toMatchObject([
      { module: 'mine', stream, place, reason: has(reason), count: 1 },
    ])
    const faults = test.events.filter(({ name }) => name.endsWith('-fault'))
    // A stack trace may have the file's URL.
    expect(faults.map(({ text }) => decodeURI(text).replace(/\?[^:]*/g, ''))).toEqual([has(place)])
    expect(verdict()).toMatchObject([{ place: `${stream}/mine`, count: 1, text: has(` at ${place}: `) }])
    expect(runtime.counters['module-faults']).toBe(1)
    const warnings = test.events.filter(({ name }) => name === 'module.async-hook').map(({ text }) => text)
    const warning = isRefused ? 'was rejected: oops' : 'returned a Promise, but Putnext does not wait'
    expect(warnings).toEqual(result === REJECTS ? [has(warning)] : [])

    await mend(kind)
    expect(runtime.failures.list()).toHaveLength(apply === undefined ? 0 : 1)
    apply?.()
    expect([runtime.failures.list(), verdict().length]).toEqual([[], 1])
  })
})

it.each<[KindName, string]>([
  ['connection', 'undefined'],
  ['congestion', '(flow.cwnd = 0)'],
  ['queue', 'undefined'],
])('lists a wrong result of the kind %s with the line of its definition', async (kind, result) => {
  const { runtime, fail } = begin()
  const { place } = await fail(kind, result)
  expect(runtime.failures.list()).toMatchObject([{ module: 'mine', place }])
})

it.each<[KindName, KindName]>([
  ['connection', 'congestion'],
  ['congestion', 'connection'],
])('keeps the failure of the kind %s when %s of the same name is mended', async (kept, mended) => {
  const { runtime, fail, mend, verdict } = begin()
  const places = [(await fail(kept, THROWS)).place, (await fail(mended, THROWS)).place]
  expect(mergeFailures([failedModulesOf(runtime)]).map(({ place }) => place)).toEqual(places)
  expect(verdict()).toHaveLength(2)
  await mend(mended)
  expect(runtime.failures.list()).toMatchObject([{ place: places[0], count: 1 }])
})
