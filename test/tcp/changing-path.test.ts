/** Open connections on a path that changes, against new ones on the same path, in virtual time. */
import { describe, expect, it } from 'vitest'
import { baseRtt } from '../../src/stack/inet/tcp/recover/rtt.ts'
import { F_REORDERING, F_TIMESTAMPS } from '../../src/stack/inet/tcp/tcb.ts'
import { bbr } from '../../src/stack/transport/congestion/bbr.ts'
import type { CongestionControl } from '../../src/stack/transport/congestion/control.ts'
import { cubic } from '../../src/stack/transport/congestion/cubic.ts'
import { Bottleneck } from '../support/inet/tcp/bottleneck.ts'

/** One-way delay in ms, and Mbit/s. */
type Path = readonly [delayMs: number, megabits: number]

/** Buffers begin small, so that low rates need them to grow. */
const BUFFERS = { receiveBytes: 16_384, sendBytes: 32_768 }

function change(path: Bottleneck, [delayMs, megabits]: Path): void {
  Object.assign(path.link, { delayMs, bitsPerSecond: megabits * 1e6, queueBytes: megabits * 25_000 })
  Object.assign(path.pair.bToA.options, { delayMs })
}

function open(first: Path, control: CongestionControl, timestamps: 0 | 1 = 1): Bottleneck {
  const path = new Bottleneck({}, { settings: { ...BUFFERS, timestamps } })
  change(path, first)
  return path.add(control)
}

function settled(path: Bottleneck): number {
  path.run(30)
  return path.run(10).megabits
}

/** Sends one short message, and waits until the connection is idle again. */
function say({ pair, flows }: Bottleneck, waitMs = 5_000): void {
  pair.a.write(flows[0]!.client, 'hello')
  pair.run(waitMs)
}

function quiet(first: Path, timestamps: 0 | 1 = 1): Bottleneck {
  const path = open(first, cubic, timestamps)
  path.flows[0]!.left = 0
  say(path)
  return path
}

describe.each([cubic, bbr])('tcp: a transfer with $name', control => {
  it.each<[string, Path, Path, 0 | 1]>([
    ['the delay rises', [20, 2], [200, 2], 1],
    ['the delay rises, without timestamps', [20, 2], [200, 2], 0],
    ['the delay falls', [200, 2], [20, 2], 1],
    ['the rate rises', [100, 0.2], [100, 2], 1],
    ['the rate falls', [100, 2], [100, 0.2], 1],
  ])('reaches the rate of a new one after %s', (_, before, after, timestamps) => {
    const path = open(before, control, timestamps)
    path.run(5)
    change(path, after)
    const [old, fresh] = [settled(path), settled(open(after, control, timestamps))]
    expect(fresh).toBeGreaterThan(0.75 * after[1])
    expect(Math.abs(old / fresh - 1)).toBeLessThan(0.15)
  })
})

describe.each([1, 0] as const)('tcp: estimates, with timestamps set to %i', timestamps => {
  it.each<[string, Path]>([
    ['400 ms', [200, 2]],
    ['3 s', [1_500, 0.5]],
  ])('a receiver without a sample from the handshake measures a round trip of %s', (_, long) => {
    const path = open(long, cubic, timestamps)
    path.flows[0]!.server.minRtt = 0
    path.run(40)
    expect(path.flows[0]!.server.rcvBuf).toBeGreaterThan(long[0] * long[1] * 250)
  })

  it('a program that reads rarely does not enlarge its buffer', () => {
    const { pair, flows } = open([1, 10], cubic, timestamps)
    const { client, server } = flows[0]!
    pair.onStep = null
    for (let i = 0; i < 20; i++) {
      pair.a.write(client, new Uint8Array(30_000))
      pair.run(500)
      pair.b.read(server)
    }
    expect(server.rcvBuf).toBeLessThan(2 * BUFFERS.receiveBytes)
  })

  it.each([200, 2_000])('single messages stop being resent after the delay rises to %i ms', delayMs => {
    const path = quiet([20, 2], timestamps)
    const { counters } = path.pair.a.tcp
    change(path, [delayMs, 2])
    for (let i = 0; i < 20; i++) say(path)
    const resent = counters['retransmitted-segments']
    for (let i = 0; i < 10; i++) say(path)
    expect(counters['retransmitted-segments']).toBe(resent)
    expect(path.flows[0]!.client.srtt).toBeGreaterThan(delayMs * 1_000)
  })

  it('the least round trip expires on a connection that is mostly idle', () => {
    const path = quiet([20, 2], timestamps)
    change(path, [200, 2])
    for (let i = 0; i < 11; i++) say(path, 30_000)
    expect(path.flows[0]!.client.minRtt).toBeGreaterThan(400_000)
  })

  it('RFC 8985 §7.2: a probe repairs the first loss after a partition, whatever the backoff', () => {
    const path = quiet([20, 2], timestamps)
    const { pair, link, flows } = path
    Object.assign(pair.bToA.options, { loss: 1 })
    pair.a.write(flows[0]!.client, new Uint8Array(4_000))
    pair.run(20_000)
    Object.assign(pair.bToA.options, { loss: 0 })
    pair.run(60_000)
    const { client } = flows[0]!
    expect(client.sndUna).toBe(client.sndNxt)
    expect(client.backoff).toBeGreaterThan(4)
    link.loss = 1
    say(path, 1)
    link.loss = 0
    pair.run(1_000)
    expect(client.sndUna).toBe(client.sndNxt)
  })
})

it('tcp: a receiver follows the path of a peer that agreed on timestamps and omits them', () => {
  const path = open([20, 2], cubic)
  path.flows[0]!.client.flags &= ~F_TIMESTAMPS
  path.run(5)
  change(path, [200, 2])
  expect(settled(path)).toBeGreaterThan(1.7)
  expect(path.pair.b.tcp.counters['timestamp-missing']).toBeGreaterThan(1_000)
})

describe('tcp: losses on a path that changes', () => {
  it('bursts and the reordering window follow a longer path from its first loss on', () => {
    const path = open([0.1, 2], cubic)
    path.run(1)
    change(path, [20, 2])
    path.run(20)
    expect(baseRtt(path.flows[0]!.client)).toBeGreaterThan(40_000)
    change(path, [0.1, 2])
    path.flows[0]!.left = 0
    const { client } = path.flows[0]!
    path.pair.run(5_000, () => client.flight!.queue.bytes === 0)
    path.pair.a.write(client, new Uint8Array(3_000))
    path.pair.run(100)
    expect(client.flight!.rttSinceLossUs).toBeLessThan(20_000)
  })

  // Linux resends about 250 segments on this path.
  it.each([3, 4])('a rate that falls tenfold after %i s costs a few windows, and no timeout', seconds => {
    const path = new Bottleneck({ delayMs: 50, queueBytes: 125_000 }).add(cubic)
    const { counters } = path.pair.a.tcp
    path.run(seconds)
    const before = counters['retransmitted-segments']
    Object.assign(path.link, { bitsPerSecond: 1e6, queueBytes: 12_500 })
    path.run(15)
    expect(counters['retransmitted-segments'] - before).toBeLessThan(500)
    expect(counters['retransmission-timeouts']).toBe(0)
  })

  it('reordering is forgotten once it has stopped', () => {
    const path = new Bottleneck({ bitsPerSecond: 2e6, queueBytes: 10_000, reorder: 0.05, reorderMs: 15 })
    const { client } = path.add(cubic).flows[0]!
    path.run(3)
    expect(client.flags & F_REORDERING).not.toBe(0)
    path.link.reorder = 0
    path.run(30)
    expect(client.flags & F_REORDERING).toBe(0)
  })

  it.each([0.01, 0.3])('RFC 3708: real losses are not undone if %f of all packets come twice', duplicate => {
    const path = new Bottleneck({ bitsPerSecond: 4e6, queueBytes: 30_000, duplicate })
    Object.assign(path.pair.bToA.options, { duplicate })
    path.add(cubic).run(20)
    const { counters } = path.pair.a.tcp
    expect(counters['fast-retransmits']).toBeGreaterThan(5)
    expect(counters['spurious-recoveries']).toBe(0)
    expect(path.flows[0]!.client.flight!.reorderMultiplier).toBe(1)
  })
})
