// @module-tag long
/** Loss in bursts, traces and queues, in virtual time. */
import { describe, expect, it, onTestFinished } from 'vitest'
import { Prng } from '../../base/prng.ts'
import { SharedNumber } from '../../base/shared-number.ts'
import { milliseconds } from '../../base/time.ts'
import { chainOf, flat } from '../../checks/testing/messages.ts'
import { makeTestRuntime, type TestRuntime } from '../../checks/testing/runtime.ts'
import { makeWire } from '../../driver/wire.ts'
import { dupmsg, freemsg } from '../../streams/mblk/alloc.ts'
import { OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO_UDP } from '../../streams/mblk/mblk.ts'
import { Stream } from '../../streams/stream.ts'
import { GSO_US_MAX } from './bottleneck.ts'
import { dropTail } from './discipline.ts'
import { registerQueue } from './disciplines.ts'
import { markCongestion } from './flow-fields.ts'
import { type Impair, impairModule } from './impair.ts'
import { overlayImpair } from './impair-keys.ts'
import { describeImpairOptions, parseImpairOptions } from './impair-options.ts'
import { LossModel } from './loss-model.ts'
import { packTrace } from './rate-trace.ts'

/** A UDP packet of `size` bytes, with the link header `link` in hex. */
function packet({ size = 1_000, port = 1, family = 4, ecn = 0, link = '' } = {}): Buffer {
  const whole = Buffer.alloc(size)
  const ip = whole.subarray(whole.write(link, 'hex'))
  if (family === 4) {
    ip.set([0x45, ecn, ip.length >> 8, ip.length, 0, 0, 0, 0, 64, 17])
    ip.writeUInt16BE(0xffff - ((0x4500 + ecn + ip.length + 0x4011) % 0xffff), 10)
  } else ip.set([0x60, ecn << 4, 0, 0, (ip.length - 40) >> 8, ip.length - 40, 17, 64])
  ip.writeUInt16BE(port, family === 4 ? 20 : 40)
  return whole
}

function newRuntime(): TestRuntime {
  const test = makeTestRuntime({ seed: 1, arenaOptions: { sizeBytes: 32 * 1024 * 1024 } })
  onTestFinished(() => test.finish())
  return test
}

function linkWith(options: object, test = newRuntime()) {
  const [near, far] = makeWire({ mtu: 65_535 }).map(end => Stream.open(test.runtime, end)) as [Stream, Stream]
  near.push(impairModule, options)
  const impair = near.find('impair').state as Impair
  const times: number[] = []
  const packets: Buffer[] = []
  far.onReadable = () => {
    for (let mp = far.getmsg(); mp !== null; mp = far.getmsg()) {
      times.push(test.clock.now() / 1_000)
      packets.push(Buffer.from(flat(mp)))
      freemsg(mp)
    }
  }
  const send = (count: number, bytes = packet()): void => {
    for (let i = 0; i < count; i++) near.putmsg(chainOf(test.arena, bytes))
    test.settle()
  }
  const wait = (ms: number): void => void test.advance(milliseconds(ms))
  const change = (to: object): void => impair.change(parseImpairOptions(to, impair.options))
  return { test, near, impair, counters: impair.out.counters, times, packets, send, wait, change }
}

const traced = (...times: number[]) => ({ trace: 't', traceData: packTrace(times) })
/** One packet takes 1 ms. */
const FAIR = { rate: '8mbit', queue: 'fq_codel' }

it.each([
  [{ loss: '10%', lossBurst: 5 }, 0.1, 5],
  [{ gemodel: '5% 20%' }, 0.2, 5],
  [{ gemodel: '20%' }, 0.2, 1.25],
  [{ gemodel: '50%,50%,30%,10%' }, 0.2, 1.25],
])('%j loses a share of %d in bursts of %d', (options, share, burst) => {
  const [model, random, { out }] = [new LossModel(), new Prng(1), parseImpairOptions(options)]
  const fates = Array.from({ length: 1_000_000 }, () => Number(model.loses(out, random))).join('')
  const bursts = fates.match(/1+/g)!
  expect(bursts.join('').length / fates.length / share).toBeCloseTo(1, 1)
  expect(bursts.join('').length / bursts.length / burst).toBeCloseTo(1, 1)
})

describe.each(['droptail', 'fq_codel'])('the queue %s', queue => {
  it('follows a trace: packets share and span opportunities, unused ones are lost, and it repeats', () => {
    const { send, wait, times, change } = linkWith({ ...traced(2, 2, 5, 10), queue })
    send(7)
    wait(23)
    change({ delay: '1ms' })
    send(2)
    wait(20)
    expect(times).toEqual([2, 2, 2, 5, 10, 10, 12, 26, 31])
  })

  it('does not count Ethernet headers against a trace', () => {
    const { send, wait, times } = linkWith({ ...traced(10), queue })
    send(3, packet({ size: 1_014, link: `${'02'.repeat(12)}0800` }))
    wait(40)
    expect(times).toEqual([10, 20, 20])
  })

  it('gives waiting packets the first opportunities of a trace that starts anew', () => {
    const { send, wait, times, near } = linkWith({ ...traced(2, 4, 6, 1_000), queue })
    wait(10)
    send(3, packet({ size: 1_500 }))
    wait(10)
    impairModule.configure!(near.find('impair'), { restartTrace: 'out' })
    wait(10)
    expect(times).toEqual([22, 24, 26])
  })

  it.each([{ rate: '12mbit' }, traced(1)])('keeps to %j and its limit while other values change', rate => {
    const { send, wait, change, times, impair } = linkWith({ ...rate, queue, limit: 10 })
    for (const gap of [1, 2, 3, 4]) {
      send(10, packet({ size: 1_500 }))
      change({ gap })
    }
    expect(impair.out.waiting.packets).toBeLessThanOrEqual(11)
    wait(50)
    expect(times).toEqual(times.map((_, i) => i + 1))
  })

  it.each([{ rate: '12mbit' }, traced(1)])('is free at %j once a partition has emptied it', rate => {
    const { send, wait, change, times } = linkWith({ ...rate, queue })
    send(100)
    for (const partition of [true, false]) change({ partition })
    send(1, packet({ size: 1_500 }))
    wait(100)
    expect(times).toEqual([1])
  })

  it.each([10, '10kb', '10ms'])('holds %s', limit => {
    const { send, counters } = linkWith({ ...FAIR, queue, limit, delay: '1s' })
    send(10)
    expect(counters['dropped-limit']).toBe(0)
    send(2)
    expect(counters['dropped-limit']).toBe(queue === 'droptail' ? 2 : 5)
  })

  it('reports the bytes in front of the rate apart from delayed ones, and wants precision only meanwhile', () => {
    const { send, wait, impair, test } = linkWith({ ...FAIR, queue, delay: '50ms' })
    send(10)
    wait(4)
    expect(impairModule.describe!(impair)).toMatchObject({
      waiting: { out: { bytes: 10_000 } },
      bottleneck: { out: { bytes: 6_000, rate: 8e6 } },
    })
    expect(test.runtime.timers.precise).toBe(1)
    wait(60)
    expect(test.runtime.timers.precise).toBe(0)
  })

  it.each([{ rate: '12mbit' }, traced(1)])('shares %j with a member that joins later', rate => {
    const [test, medium] = [newRuntime(), new SharedNumber()]
    const members = [0, 1].map(() => {
      const link = linkWith({ ...rate, queue }, test)
      link.impair.out.shareRate(medium)
      link.send(1)
      link.wait(100.25)
      return link
    })
    for (const { send } of members) send(15)
    members[0]!.wait(50)
    expect(members.map(({ times }) => times.length)).toEqual([16, 16])
    expect(Math.floor(Math.max(...members.flatMap(({ times }) => times)))).toBe(220)
  })
})

// At 8 Mbit/s a byte takes 1 µs, so that no time is rounded.
describe.each([{ rate: '8mbit' }, { rate: '8mbit', burst: '3kb' }, traced(1, 1, 2, 5, 9)])('at %j', rate => {
  it.each([1, 10, '8kb', '5ms'])(
    'droptail with the limit %s acts exactly as the discipline dropTail',
    limit => {
      const [computed, called] = ['droptail', 'called'].map(queue => {
        const [test, random] = [newRuntime(), new Prng(1)]
        registerQueue(test.runtime, { ...dropTail, name: 'called' })
        const { send, wait, times, packets, counters } = linkWith(
          { ...rate, limit, queue, delay: '3ms' },
          test,
        )
        for (let port = 0; port < 200; port++) {
          send(random.below(4), packet({ size: 100 * (1 + random.below(15)), port }))
          wait(port % 50 === 49 ? 30 : random.below(8) / 4)
        }
        return { times, ports: packets.map(one => one.readUInt16BE(20)), counters }
      })
      expect(computed!.counters['dropped-limit']).toBeGreaterThan(0)
      expect(called).toEqual(computed)
    },
  )
})

describe.each(['droptail', 'fq_codel'])('a change of the settings, with %s', queue => {
  it.each([
    ['16mbit', [1, 1.75, 2.25, 2.75]],
    ['4mbit', [1, 2.5, 4.5, 6.5]],
    ['0', [1, 1.5, 1.5, 1.5]],
  ])('applies the rate %s to all bytes that are not sent yet', (rate, expected) => {
    const { send, wait, change, times } = linkWith({ rate: '8mbit', queue })
    send(4)
    wait(1.5)
    change({ rate })
    wait(10)
    expect(times).toEqual(expected)
  })

  it('keeps counting the waiting packets against the limit', () => {
    const { send, change, impair } = linkWith({ rate: '8mbit', queue, limit: 10 })
    for (const rate of ['4mbit', '8mbit', '4mbit']) {
      send(10)
      change({ rate })
    }
    expect(impair.out.waiting.packets).toBeLessThanOrEqual(11)
  })

  it('grants no further burst', () => {
    const { send, wait, change, times } = linkWith({ rate: '8mbit', burst: '3kb', queue })
    send(5)
    change({ rate: '4mbit' })
    wait(10)
    expect(times).toEqual([0, 0, 0, 2, 4])
  })
})

describe('a super-packet in real time', () => {
  function sendSuper(options: object, isRealTime = true) {
    const test = newRuntime()
    if (isRealTime) Object.assign(test.runtime, { processorUsage: () => ({ user: 0, system: 0 }) })
    const link = linkWith(options, test)
    const mp = chainOf(test.arena, packet({ size: 28 + 30 * 972 }))
    const offload = OFFLOAD_GSO_UDP | OFFLOAD_CSUM_NEEDED
    link.near.putmsg(Object.assign(mp, { offload, gsoSize: 972, csumStart: 20, csumOffset: 6 }))
    return { ...link, sizes: () => link.packets.map(({ length }) => (length - 28) / 972) }
  }
  /** The rate at which so many packets take {@link GSO_US_MAX}. */
  const rateFor = (packets: number): number => (packets * 8e9) / GSO_US_MAX

  it.each([
    [30, [30]],
    [12, [12, 12, 6]],
    [1.5, Array(30).fill(1)],
  ])(
    'where %d packets take the longest time, leaves in pieces, each with its first packet',
    (each, pieces) => {
      const [whole, single] = [true, false].map(isRealTime => {
        const link = sendSuper({ rate: rateFor(each) }, isRealTime)
        link.wait(50)
        return link
      })
      expect(whole!.sizes()).toEqual(pieces)
      let sent = 0
      expect(whole!.times).toEqual(pieces.map(count => single!.times[(sent += count) - count]))
    },
  )

  it('is cut again when the rate falls', () => {
    const { change, wait, sizes } = sendSuper({ rate: rateFor(10) })
    change({ rate: rateFor(1) })
    wait(50)
    expect(sizes()).toEqual([10, ...Array(20).fill(1)])
  })
})

describe('memory', () => {
  it('a queue holds more than the arena and the default of limitBytes, and keeps its packets intact', () => {
    const { test, send, wait, packets, counters } = linkWith({
      ...FAIR,
      rate: '1gbit',
      target: '9s',
      limit: '70MB',
    })
    for (let port = 0; port < 1_150; port++) send(1, packet({ size: 60_000, port }))
    expect(test.arena.fullness).toBeLessThanOrEqual(41)
    wait(600)
    expect([packets.length, counters['dropped-limit']]).toEqual([1_150, 0])
    expect(packets.every(one => one.equals(packet({ size: 60_000, port: one.readUInt16BE(20) })))).toBe(true)
  })

  it.each([
    [{}, [{ kind: 'memory', count: 32 }]],
    [{ limitBytes: '64MiB' }, []],
  ])('drops at the bound of a link with %j are the deviations %j', (options, deviations) => {
    const { test, send, counters } = linkWith({ ...options, delay: '1s', limit: 2_000 })
    for (let i = 0; i < 1_150; i++) send(1, packet({ size: 60_000 }))
    expect(counters['dropped-limit']).toBe(32)
    expect(test.runtime.deviations.read().deviations).toMatchObject(deviations)
  })
})

it.each([
  ['200us', 0.168],
  ['5ms', 4.968],
])('in a cable, %s leaves %d ms beside the way through the process', (delay, ms) => {
  const { send, wait, times, impair, test } = linkWith({ delay })
  impair.isInCable = true
  test.runtime.timers.wakeUs = 30
  for (const _ of [0, 1]) {
    send(1)
    wait(10)
  }
  expect(times[1]).toBeCloseTo(10 + ms, 4)
})

const MACS = '460000000001620000000002'
describe.each([
  { family: 4, link: '' },
  { family: 6, link: '' },
  { family: 4, link: `${MACS}0800` },
  { family: 6, link: `${MACS}8100000586dd` },
])('FQ-CoDel with %j', kind => {
  it('lets a new flow pass long ones', () => {
    const { send, wait, packets } = linkWith(FAIR)
    for (let port = 10; port < 18; port++) send(10, packet({ ...kind, port }))
    wait(30.5)
    send(1, packet({ ...kind, port: 2 }))
    wait(2)
    expect(packets.at(-1)).toEqual(packet({ ...kind, port: 2 }))
  })

  it("marks at the times of RFC 8289's control law, and mends the checksum", () => {
    const { send, wait, packets } = linkWith(FAIR)
    send(400, packet({ ...kind, ecn: 2 }))
    wait(400)
    const marked = packet({ ...kind, ecn: 3 })
    // Target and interval, then 100 ms divided by the roots of 1, 2, 3 and 4.
    expect(packets.flatMap((one, i) => (one.equals(marked) ? [i] : []))).toEqual([105, 205, 276, 334, 384])
    expect(packets).toHaveLength(400)
  })

  it('marks no other holder of the same block', () => {
    const mp = chainOf(newRuntime().arena, packet({ ...kind, ecn: 1 }))
    freemsg(markCongestion(dupmsg(mp)!)!)
    expect(Buffer.from(flat(mp))).toEqual(packet({ ...kind, ecn: 1 }))
    freemsg(mp)
  })
})

describe('a queue that is replaced', () => {
  function replace(hooks: Partial<typeof dropTail>) {
    const test = newRuntime()
    registerQueue(test.runtime, { ...dropTail, name: 'mine', ...hooks })
    const link = linkWith({ rate: '8mbit', queue: 'mine' }, test)
    link.send(5)
    link.change({ rate: '8mbit', queue: 'droptail' })
    link.wait(10)
    return { arrived: link.packets.length, logged: test.events.map(({ text }) => text) }
  }

  it('is reported if it has lost a packet', () => {
    const { logged } = replace({
      enqueue: (queue, packet) => void (queue.packets < 4 && queue.state.push(packet)),
    })
    expect(logged).toEqual([expect.stringContaining('neither sent nor dropped')])
  })

  it('drops none of the packets that wait', () => {
    const dequeue: typeof dropTail.dequeue = queue => {
      while (queue.packets > 1) queue.drop(queue.state.shift()!)
      return queue.state.shift()
    }
    expect(replace({ dequeue })).toEqual({ arrived: 5, logged: [] })
  })
})

describe('FQ-CoDel', () => {
  it.each([
    [0, true],
    [2, false],
  ])('drops packets with ECN bits %d if ecn is %s', (bits, ecn) => {
    const { send, wait, counters, times } = linkWith({ ...FAIR, ecn })
    send(400, packet({ ecn: bits }))
    wait(400)
    expect([counters['dropped-codel'], counters.marked, times.at(-1)]).toEqual([5, 0, 395])
  })

  it('gives flows equal bytes, and splits super-packets for that', () => {
    const { send, wait, near, test, packets } = linkWith(FAIR)
    const mp = chainOf(test.arena, packet({ size: 28 + 30 * 972 }))
    const offload = OFFLOAD_GSO_UDP | OFFLOAD_CSUM_NEEDED
    near.putmsg(Object.assign(mp, { offload, gsoSize: 972, csumStart: 20, csumOffset: 6 }))
    send(200, packet({ size: 250, port: 2 }))
    wait(40)
    expect(Math.abs(packets.filter(({ length }) => length === 1_000).length - 20)).toBeLessThanOrEqual(2)
  })

  it('hands its packets to another queue in the order of their arrival', () => {
    const { send, wait, change, packets } = linkWith(FAIR)
    send(10)
    wait(10)
    const ports = [1, 1, 1, 2, 3, 1, 2]
    for (const port of ports) send(1, packet({ port }))
    change({ queue: 'droptail' })
    wait(10)
    expect(packets.slice(10).map(one => one.readUInt16BE(20))).toEqual(ports)
  })

  it.each([
    [{ reset: true }, 20],
    [{ queue: 'droptail' }, 20],
    [{ rate: '4mbit' }, 20],
    [{ partition: true }, 0],
  ])('after the change %j, %d of 20 waiting packets arrive', (to, count) => {
    const { send, wait, change, times, impair } = linkWith(FAIR)
    send(20)
    change(to)
    wait(50)
    expect([times.length, impair.out.waiting.packets]).toEqual([count, 0])
  })
})

it('finds the peak of a trace', () => {
  const { traceData } = parseImpairOptions(traced(10, 21, 22, 23, 24, 100)).out
  expect([traceData!.meanRate, traceData!.peakRate(20_000)]).toEqual([720_000, 2_400_000])
})

describe('options', () => {
  it.each([
    [{ lossBurst: 3 }, 'needs loss'],
    [{ loss: '80%', lossBurst: 2 }, 'longer lossBurst'],
    [{ loss: '1%', gemodel: '1%' }, 'exclude'],
    [{ rate: '1mbit', ...traced(1) }, 'exclude'],
    [{ trace: 't', traceData: packTrace([0]) }, 'packed trace'],
    [{ queue: 'fq_codel' }, 'needs a rate'],
    [{ limit: '5ms' }, 'needs a rate'],
    [{ rate: '1mbit', ecn: true }, 'needs the queue'],
    [{ rate: '20mbps' }, 'tc reads as bytes'],
  ])('refuses %j', (options, text) => expect(() => parseImpairOptions(options)).toThrow(text))

  it('reads its own description', () => {
    const options = parseImpairOptions({
      ...FAIR,
      limit: '20ms',
      target: '2ms',
      ecn: false,
      gemodel: '1%,25%',
      in: { limit: '9kb' },
    })
    expect(parseImpairOptions(describeImpairOptions(options))).toEqual(options)
  })

  it('leaves out the values that a change replaces', () => {
    const base: Record<string, unknown> = { ...traced(1), loss: '1%', lossBurst: 2, delay: '1ms' }
    expect(overlayImpair(base, { rate: '1mbit', loss: '0' })).toEqual({
      rate: '1mbit',
      loss: '0',
      delay: '1ms',
    })
  })
})
