// @module-tag short
/** Mistakes in a transport or protocol: each is named with its line, and damages no memory. */
import { inspect } from 'node:util'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import {
  defineProtocol,
  defineTransport,
  type ProtocolPath,
  type ProtocolPort,
  type TransportConnection,
  type TransportDefinition,
} from '../../src/entry/transport.ts'
import * as s from '../../src/stack/checks/index.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { InetStack } from '../../src/stack/inet/stack.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'

/** The test fails if a block leaks, or is freed twice. */
function begin() {
  const test = makeTestRuntime()
  const stack = new InetStack(test.runtime)
  onTestFinished(() => {
    stack.close()
    test.finish()
  })
  const wait = async (): Promise<void> => {
    test.advance(s.seconds(1))
    await new Promise(setImmediate)
    test.advance(s.seconds(1))
  }
  return { ...test, wait }
}

const failure = (reason: string) => ({
  module: 'mine',
  stream: 'ip',
  reason: expect.stringContaining(reason),
  place: expect.stringMatching(/mistakes\.test\.ts:\d+$/),
})

const bug = async (): Promise<never> => {
  throw new Error('a bug')
}

it('warns once of a transport that never frees what it takes', async () => {
  const { runtime, events, wait } = begin()
  const connection: TransportDefinition['connection'] = c => ({
    ready() {
      c.established()
      while (c.take(1) !== null);
    },
    input() {},
    probe() {},
    reset() {},
  })
  const format = { name: 'mine', over: { ip: 253 }, headerBytes: 4 }
  defineTransport({ ...format, opens: () => true, refuse: () => false, connection }).install(runtime)
  const socket = TcpConnection.connect(runtime, { address: '127.0.0.1', port: 7, transport: 'mine' })
  socket.write(Buffer.alloc(2_047))
  await wait()
  expect(events).toEqual([])
  socket.write(Buffer.alloc(2))
  await wait()
  expect(events.splice(0)).toMatchObject([
    { name: 'module.holds-too-many', text: expect.stringMatching(/^mine holds 2048 messages.*c\.free/) },
  ])
  socket.abort()
})

it("prints that warning in a program's own node", async () => {
  const node = await Node.start(checkNodeConfig({ version: 1, name: 'n' }))
  onTestFinished(async () => void (await node.close()))
  const printed = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => printed.mockRestore())
  node.runtime.event('warn', 'module.holds-too-many', 'text')
  expect(printed.mock.calls).toEqual([['text', 'PutnextWarning']])
})

describe('a transport', () => {
  type Input = (c: TransportConnection, data: s.Mblk, header: DataView) => unknown

  /** The client sends "hello" in its first packet. The server ends its data, and then gets that packet again. */
  async function run(input: Input, keys: object = {}) {
    const { runtime, events, wait } = begin()
    const connection: TransportDefinition['connection'] = c => ({
      ready() {
        c.established()
        const data = c.isClient ? c.take(100) : null
        if (data !== null) for (const ms of [1, 100]) c.timer(() => c.send(data)).set(ms)
      },
      input: (header, data) => (c.writeEnded ? input(c, data as s.Mblk, header) : undefined),
      probe() {},
      reset() {},
    })
    const format = { name: 'mine', over: { ip: 253 }, headerBytes: 4 }
    const transport = defineTransport({
      ...format,
      opens: () => true,
      refuse: () => false,
      connection,
      ...keys,
    })
    transport.install(runtime)
    const errors: string[] = []
    const listener = TcpListener.open(runtime, { port: 7, transport: 'mine' })
    listener.onConnection = () => {
      const server = listener.accept()!
      server.onClosed = (_, error) => errors.push(`${error?.message}`)
      server.shutdown()
    }
    const client = TcpConnection.connect(runtime, { address: '127.0.0.1', port: 7, transport: 'mine' })
    if (client.closeReason === null) client.write(Buffer.from('hello'))
    await wait()
    const failures = runtime.failures.list()
    transport.install(runtime)
    expect(runtime.failures.list()).toEqual([])
    return { errors: [...errors], failures, events }
  }

  it.each<[string, Input]>([
    ['freemsg: the message is only lent', (_, data) => s.freemsg(data)],
    ['freemsg: the message is only lent', (c, data) => s.freemsg(c.keep(data) as s.Mblk)],
    ['putnext: the message is only lent', (c, data) => s.putnext([...c.runtime.streams][0]!.top, data)],
    ['linkb: the message is only lent', (_, data) => s.linkb(data, data)],
    ['free: the message is not from take or keep', (c, data) => c.free(data)],
    ['free: the message is not from take or keep', c => c.free(undefined as never)],
    ['deliver: the message was only lent', (c, data) => c.timer(() => c.deliver(data)).set(1)],
    ['send: the message was only lent', (c, data) => setImmediate(c.send, data)],
    ['mp.bytes: the message has been freed', (c, data) => c.timer(() => data.bytes[data.rptr]).set(1)],
    ['header.getUint8: a header is valid only', (c, _, header) => c.timer(() => header.getUint8(0)).set(1)],
    ['send: the payload must be a message, not "text"', c => c.send('text' as never)],
    ['deliver: the payload must be a message, not null', c => c.deliver(null as never)],
    ['keep: the payload must be a message', (c, _, header) => c.keep(header as never)],
    ['deliver: the data comes after deliverEnd', (c, data) => [c.deliverEnd(), c.deliver(data)]],
    ['deliverEnd: it takes no data', (c, data) => (c.deliverEnd as (data: unknown) => void)(data)],
    ['take: maxBytes must be a number', c => c.take(undefined as never)],
    ['end: undefined is not a reason', c => c.end(undefined as never)],
    [
      'timer: it takes only a function',
      c => (c.timer as (callback: () => void, ms: number) => void)(() => {}, 10),
    ],
    ['set: a timer cannot wait NaN ms', c => c.timer(() => {}).set(Number.NaN)],
  ])('loses its connection: %s', async (reason, input) => {
    expect(await run(input)).toMatchObject({
      errors: [expect.stringMatching(/^mine failed: .* \(at .*mistakes\.test\.ts:\d+\)$/)],
      failures: [failure(reason)],
    })
  })

  it('gets a warning for an async handler, whose rejection is a fault', async () => {
    const { failures, events } = await run(bug)
    expect([failures, events[0]]).toMatchObject([[failure('a bug')], { name: 'module.async-hook' }])
  })

  it.each<[string, object]>([
    ['opens returned a Promise', { opens: () => bug() }],
    ['refuse returned a Promise', { opens: () => false, refuse: () => bug() }],
    ['connection returned a Promise', { connection: () => bug() }],
    ['connection must return its handlers', { connection() {} }],
    ['its handlers have no function "ready"', { connection: () => ({ reset() {} }) }],
  ])('has a wrong result: %s', async (reason, keys) => {
    expect((await run(() => {}, keys)).failures).toMatchObject([failure(reason)])
  })

  it('may change a dupmsg of its data, and prints its objects in one line', async () => {
    const printed: string[] = []
    const { events } = await run((c, data, header) => {
      const { deliver } = c
      const rest = s.dupmsg(data)!
      s.adjmsg(rest, 1)
      printed.push(`${deliver(rest)}`, inspect(c), inspect(header))
      s.freemsg(rest)
    })
    expect([events, ...printed]).toEqual([
      [],
      'true',
      expect.stringMatching(/^TransportConnection { 127.0.0.1:7 to .* }$/),
      'Header { 00 00 00 00 }',
    ])
  })
})

describe('a protocol', () => {
  function start(input: (path: ProtocolPath, data: s.Mblk) => unknown = () => {}) {
    const test = begin()
    let port!: ProtocolPort
    defineProtocol({
      name: 'mine',
      over: { ip: 253 },
      start(given) {
        port = given
        return { input }
      },
    }).install(test.runtime)
    return { ...test, port, path: port.pathTo('127.0.0.1') }
  }

  it.each<[string, (port: ProtocolPort, path: ProtocolPath) => unknown]>([
    ['send: the first argument must be a path', port => port.send('127.0.0.1' as never, Buffer.of(1))],
    ['send: the data must be a message or bytes', (port, path) => port.send(path, 'text' as never)],
    ['not an object (Uint16Array)', (port, path) => port.send(path, Uint16Array.of(1) as never)],
    ['send: 65516 bytes do not fit', (port, path) => port.send(path, Buffer.alloc(65_516))],
    ['payloadMax: the first argument must be a path', port => port.payloadMax(undefined as never)],
    ['timer: it takes only a function', port => port.timer(10 as never)],
  ])('refuses a call: %s', (text, call) => {
    const { port, path } = start()
    expect(() => call(port, path)).toThrow(text)
  })

  it('cannot free its data, and then gets and sends nothing', async () => {
    const { port, path, runtime, wait } = start((_from, data) => s.freemsg(data))
    const later = port.timer(() => {})
    for (const to of [path, path]) port.send(to, Buffer.of(1))
    await wait()
    later.set(0)
    expect([port.send(path, Buffer.of(1)), later.armed]).toEqual([false, false])
    await wait()
    expect(runtime.failures.list()).toMatchObject([{ ...failure('only lent'), count: 1 }])
  })

  it('may keep its paths', async () => {
    const paths: ProtocolPath[] = []
    const { port, path, wait } = start(from => paths.push(from))
    for (const to of [path, port.pathTo('::1'), path]) port.send(to, Buffer.of(1))
    await wait()
    expect(paths.map(({ remote }) => remote.address)).toEqual(['127.0.0.1', '::1', '127.0.0.1'])
    expect(paths[2]).toBe(paths[0])
    expect(inspect([port, path]).split('\n').length).toBeLessThan(12)
  })

  it.each([
    ['start must return its handlers', () => {}],
    ['start returned a Promise', () => bug()],
  ])('is not installed: %s', (text, start) => {
    const { runtime } = begin()
    const protocol = defineProtocol({ name: 'mine', over: { ip: 253 }, start: start as never })
    expect(() => protocol.install(runtime)).toThrow(new RegExp(`${text}.*mistakes.test.ts:\\d+`))
    expect(runtime.failures.list()).toEqual([])
  })
})
