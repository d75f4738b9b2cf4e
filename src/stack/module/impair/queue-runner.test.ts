/** What a user's queue learns from its link, and how its mistakes are reported. */
import { inspect } from 'node:util'
import { afterEach, expect, it } from 'vitest'
import { ipv4Packet } from '../../../../test/support/inet/packets.ts'
import { seconds } from '../../base/time.ts'
import * as checked from '../../checks/index.ts'
import { chainOf } from '../../checks/testing/messages.ts'
import { makeTestRuntime, type TestRuntime } from '../../checks/testing/runtime.ts'
import { makeWire } from '../../driver/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { Stream } from '../../streams/stream.ts'
import { defineQueue } from '../queue.ts'
import { type AnyDiscipline, dropTail, type LinkQueue, type QueuedPacket } from './discipline.ts'
import { checkedQueue, registerQueue } from './disciplines.ts'
import { type Impair, impairModule } from './impair.ts'
import { packTrace } from './rate-trace.ts'

let test: TestRuntime | undefined
afterEach(() => test?.finish())

/** Sends one packet of each traffic class through a link whose queue is drop-tail with these hooks. */
function run(hooks: Partial<typeof dropTail>, classes: readonly number[], link: object = { rate: '8mbit' }) {
  test = makeTestRuntime()
  registerQueue(test.runtime, defineQueue({ ...dropTail, name: 'mine', ...hooks }))
  const { runtime } = test
  const [stream, far] = makeWire().map(end => Stream.open(runtime, end)) as [Stream, Stream]
  stream.push(impairModule, { ...link, queue: 'mine', direction: 'out' })
  for (const typeOfService of classes)
    stream.putmsg(chainOf(test.arena, ipv4Packet(new Uint8Array(80), { typeOfService })))
  test.advance(seconds(1))
  const { counters } = (stream.find('impair').state as Impair).out
  const errors = test.events.filter(({ level }) => level === 'error').map(({ text }) => text)
  let arrived = 0
  for (let mp = far.getmsg(); mp !== null; mp = far.getmsg(), arrived++) freemsg(mp)
  return { arrived, counters, errors, stream }
}

it("shows a packet's traffic class, with CE once the queue has marked it", () => {
  const seen: number[][] = []
  const enqueue: typeof dropTail.enqueue = (queue, packet) => {
    const before = packet.trafficClass
    queue.mark(packet)
    seen.push([before, packet.trafficClass])
    queue.state.push(packet)
  }
  // RFC 3168 §5: only a packet with ECT(0) or ECT(1) can be marked.
  expect(run({ enqueue }, [0xb8, 0xba]).arrived).toBe(2)
  expect(seen).toEqual([
    [0xb8, 0xb8],
    [0xba, 0xbb],
  ])
})

it.each([
  ['a rate', { rate: '8mbit' }, 8e6],
  // 1,500 bytes every 2 ms.
  ['a trace', { trace: 't', traceData: packTrace([2]) }, 6e6],
])('shows the rate of a link with %s', (_, link, bitsPerSecond) => {
  const rates: number[] = []
  const enqueue: typeof dropTail.enqueue = (queue, packet) => {
    rates.push(queue.bitsPerSecond)
    queue.state.push(packet)
  }
  run({ enqueue }, [0], link)
  expect(rates.map(rate => rate / bitsPerSecond)).toEqual([expect.closeTo(1, 1)])
})

it.each<[string, object]>([
  ['enqueue: enqueue returned a Promise', { enqueue: () => Promise.resolve() }],
  ['dequeue: dequeue returned a Promise', { dequeue: () => Promise.resolve(null) }],
  ['dequeue: it gave 7 in place of a packet', { dequeue: () => 7 }],
])('a queue that fails in %s stops its link, and the drops are counted', (reason, hooks) => {
  const { arrived, counters, errors } = run(hooks, [0, 0, 0])
  expect(errors).toEqual([expect.stringContaining(`the queue mine failed in ${reason}`)])
  expect([arrived, counters['dropped-queue-fault']]).toEqual([0, 3])
})

const HERE = expect.stringMatching(/queue-runner\.test\.ts:\d+$/)
const failures = () => test!.runtime.failures.list()

it.each<[string, typeof dropTail.enqueue]>([
  ['freemsg: the message is only lent', (_, { mp }) => checked.freemsg(mp as checked.Mblk)],
  ['adjmsg: the message is only lent', (_, { mp }) => checked.adjmsg(mp as checked.Mblk, 20)],
  ['queue.drop: it gave undefined in place of a packet', queue => queue.drop(undefined as never)],
  [
    'queue.mark: it used a packet that was already sent or dropped',
    (queue, packet) => {
      queue.drop(packet)
      expect(() => queue.mark(packet)).toThrow()
    },
  ],
])('lists a wrong call with its line: %s', (reason, enqueue) => {
  expect(run({ enqueue }, [0, 0]).arrived).toBe(0)
  expect(failures()).toMatchObject([
    { module: 'mine', reason: expect.stringContaining(reason), place: HERE, isStopped: true, count: 1 },
  ])
})

it('does not take a packet that was sent for the next one', () => {
  let first: QueuedPacket | undefined
  const enqueue: typeof dropTail.enqueue = ({ state, mark }, packet) => {
    first ??= packet
    mark(first)
    state.push(packet)
  }
  expect(run({ enqueue }, [0, 0]).errors).toEqual([expect.stringContaining('already sent or dropped')])
})

it('fails without an exception if a sent packet is dropped later, and is listed until the link works', () => {
  let kept!: [LinkQueue, QueuedPacket]
  const printed: string[] = []
  const enqueue: typeof dropTail.enqueue = (queue, packet) => {
    kept = [queue, packet]
    printed.push(inspect(queue), inspect(packet), `${checked.msgdsize(packet.mp)}`)
    queue.state.push(packet)
  }
  const { arrived, stream } = run({ enqueue }, [0])
  expect([arrived, printed.join('\n')]).toEqual([
    1,
    expect.stringMatching(/^LinkQueue mine { packets: 1.*\nQueuedPacket { bytes: 100.*\n100$/),
  ])
  kept[0].drop(kept[1])
  const failure = {
    stream: stream.name,
    reason: expect.stringContaining('outside its functions'),
    place: HERE,
  }
  expect(failures()).toMatchObject([failure])
  test!.runtime.failures.forget(() => true)
  stream.putmsg(chainOf(test!.arena, ipv4Packet(new Uint8Array(80))))
  expect(failures()).toMatchObject([failure])
  impairModule.configure!(stream.find('impair'), { queue: 'droptail' })
  expect(failures()).toEqual([])
})

it('refuses a link whose queue has an async init, and survives its rejection', () => {
  const init = (() => Promise.reject(new Error('late'))) as never
  expect(() => run({ init }, [])).toThrow('the queue mine does not start: init returned a Promise')
})

it.each<[string, object]>([
  ['bad queue name "Mine"', { name: 'Mine' }],
  ['is built in', { name: dropTail.name }],
  ['unknown key "enque"', { enque: () => {} }],
  ['"shed" must be a function', { shed: 1 }],
  ['as the default of the option k', { options: { k: [] } }],
  ['lacks the function "dequeue"', { dequeue: undefined }],
])('refuses a definition: %s', (message, keys) => {
  test = undefined
  expect(() => checkedQueue({ ...dropTail, name: 'mine', ...keys } as AnyDiscipline)).toThrow(message)
})
