/** Mistakes in a connection module: each is named with its line, and resets the connection before data leaks. */
import { inspect } from 'node:util'
import { describe, expect, it, onTestFinished } from 'vitest'
import { StackError, seconds } from '../../src/stack/checks/index.ts'
import { chainOf } from '../../src/stack/checks/testing/messages.ts'
import { insertBetween, makeRig } from '../../src/stack/checks/testing/probe.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { InetStack } from '../../src/stack/inet/stack.ts'
import { type ConnectionModuleDefinition, defineConnectionModule } from '../../src/stack/module/connection.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'

type Hooks = Partial<ConnectionModuleDefinition<unknown>>
type AnyCall = (...args: unknown[]) => unknown

const define = (hooks: Hooks) => defineConnectionModule({ name: 'mine', open: () => null, ...hooks })

/** A `down` that uses all bytes. */
const sending = (use: (send: AnyCall, bytes: Buffer, reply: AnyCall) => unknown): Hooks => ({
  down(bytes, send, _state, _isLast, { reply }) {
    use(send as AnyCall, bytes, reply as AnyCall)
    return bytes.length
  },
})

/** Writes "secret" through the module. Like a `net.Socket`, the program closes as soon as it gets an error. */
async function run(hooks: Hooks, then: (near: TcpConnection) => void = () => {}) {
  const test = makeTestRuntime()
  const { runtime } = test
  const stack = new InetStack(runtime)
  onTestFinished(() => {
    stack.close()
    test.finish()
  })
  const listener = TcpListener.open(runtime, { port: 7 })
  const near = TcpConnection.connect(runtime, { address: '127.0.0.1', port: 7 })
  test.advance(seconds(1))
  const far = listener.accept()!
  const seen = { error: '', received: '' }
  near.onClosed = (_, error) => {
    seen.error = error?.code ?? ''
    near.close()
  }
  const into = Buffer.alloc(100)
  far.onReadable = () => (seen.received += into.toString('latin1', 0, far.fill(into, 0, into.length)))
  near.stream.push(define(hooks))
  near.write(Buffer.from('secret'))
  then(near)
  test.advance(seconds(1))
  await new Promise(setImmediate)
  test.advance(seconds(1))
  return { ...seen, peer: far.closeReason, failures: runtime.failures.list(), events: test.events }
}

const failure = (reason: string) => ({
  module: 'mine',
  stream: 'tcp',
  reason: expect.stringContaining(reason),
  place: expect.stringMatching(/connection-mistakes\.test\.ts:\d+$/),
  count: 1,
})

const bug = (): never => {
  throw new Error('a bug')
}

describe('a mistake resets the connection, and is listed with its line', () => {
  it.each<[string, Hooks]>([
    ['a bug', { down: bug }],
    ['send: the data must be a Buffer, a Uint8Array or text, not undefined', sending(send => send())],
    ['not 6', sending((send, bytes) => send(bytes.length))],
    ['not an object (DataView)', sending((send, { buffer }) => send(new DataView(buffer)))],
    ['not an object (Uint16Array)', sending(send => send(Uint16Array.of(300)))],
    ['not an object (Array)', sending((send, bytes) => send([bytes, bytes]))],
    ['send: it has one argument', sending((send, bytes) => send(bytes, 0, 2))],
    ['send: it has one argument', sending((send, bytes) => send(bytes, bytes))],
    ['reply: the data must be', sending((_send, _bytes, reply) => reply(null))],
    ['send: it works only until your function returns', sending((send, bytes) => setImmediate(send, bytes))],
    ['not undefined: pass the output to send', { down: (() => {}) as never }],
    ['not 7: it got 6', { down: () => 7 }],
    ['not 0.5', { down: () => 0.5 }],
    ['down returned a Promise', { down: (() => Promise.resolve().then(bug)) as never }],
    ['isReady returned a Promise', { isReady: (() => Promise.resolve(false)) as never }],
    ['isReady must return true or false, not undefined', { isReady: (() => {}) as never }],
  ])('%s', async (reason, hooks) => {
    expect(await run(hooks)).toMatchObject({
      error: 'ERR_MODULE_FAULT',
      peer: 'reset',
      received: '',
      failures: [failure(reason)],
    })
  })

  it.each(['close', 'pop'])('also if it happens in a %s', async how => {
    const end = (near: TcpConnection): void => (how === 'pop' ? near.stream.pop() : near.close())
    expect(await run({ downEnd: bug }, end)).toMatchObject({ peer: 'reset', failures: [failure('a bug')] })
  })

  it.each(['open', 'greet', 'downEnd'])('also if an async %s rejects, after a warning', async hook => {
    const { events, ...outcome } = await run({ [hook]: async () => bug() }, near => near.shutdown())
    expect(outcome).toMatchObject({ error: 'ERR_MODULE_FAULT', peer: 'reset', failures: [failure('a bug')] })
    expect(events[0]).toMatchObject({ name: 'module.async-hook', text: expect.stringContaining(hook) })
  })
})

it('does not list a refusal', async () => {
  const down = (): never => {
    throw new StackError('ERR_ACCESS', 'no')
  }
  expect(await run({ down })).toMatchObject({ error: 'ERR_ACCESS', peer: 'reset', failures: [] })
})

it('sends text, arrays of bytes and parts, and replies later', async () => {
  const hooks = sending((send, _, reply) => {
    send('a')
    send('62', 'hex')
    send([99])
    send(Uint8Array.of(100).buffer)
    ;['e', 'f'].forEach(send)
    setImmediate(reply, 'g')
  })
  expect(await run(hooks)).toMatchObject({ received: 'abcdefg', events: [] })
})

it('lets no data pass after a fault on a stream that it cannot reset', () => {
  const test = makeTestRuntime()
  onTestFinished(test.finish)
  const rig = makeRig(test)
  insertBetween(rig, define({ down: bug }), undefined)
  for (let i = 0; i < 2; i++) rig.top.send(chainOf(test.arena, Buffer.from('secret')))
  test.settle()
  expect(rig.bottom.got).toEqual([])
})

it('prints a connection in one line', async () => {
  const { received } = await run({ greet: (send, _, connection) => send(Buffer.from(inspect(connection))) })
  expect(received).toMatch(/^ModuleConnection { 127.0.0.1:\d+ to 127.0.0.1:7 }secret$/)
})

it.each<[string, object]>([
  ['a connection module needs a name', { name: undefined }],
  ['mine: it lacks the function "open"', { open: undefined }],
  ['mine: "up" must be a function, not an object', { up: {} }],
])('refuses a definition: %s', (text, keys) => expect(() => define(keys)).toThrow(text))

it("gives hooks the node's clock", async () => {
  const times: number[] = []
  const downEnd = (_send: unknown, _state: unknown, { nowMs }: { nowMs: number }) => times.push(nowMs)
  await run({ greet: downEnd, downEnd }, near => near.shutdown())
  const laterMs = makeTestRuntime().runtime.clock.now() / 1_000 + 1_000
  expect(times).toEqual([laterMs, laterMs])
})
