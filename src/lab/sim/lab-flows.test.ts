// @module-tag long
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { workloadLine } from '../flows/lines.ts'
import { simulateLab } from './lab.ts'

function play(impair: string, events: string[], more = 'nodes: {a: , b: }', seconds?: number) {
  const text = `version: 1\nname: x\n${more}\nlinks: [{endpoints: [a, b], impair: {${impair}}}]\n`
  const lab = parseLab('f', `${text}events:\n${events.map(event => `  - ${event}\n`).join('')}`, {
    mode: 'sim',
  })
  return simulateLab(FEATURES, lab, seconds === undefined ? {} : { seconds })
}

describe('lab/flows: flows with a size', () => {
  it('take one more round trip after 10, 30 and 70 segments, and start at their time', async () => {
    const sizes = [8, 2_000, 14_480, 14_481, 43_440, 43_441, 101_361]
    const { flows } = await play(
      'delay: 50ms',
      sizes.map((size, i) => `at ${i}s: flows a b size=${size}`),
    )
    expect(flows.map(({ completion }) => completion!.maxMs)).toEqual([150, 150, 150, 250, 250, 350, 450])
    expect(flows.map(({ received }) => received)).toEqual(sizes)
    expect(flows.map(({ sent }) => sent)).toEqual(sizes)
    expect(flows[2]!.each).toMatchObject([{ startMs: 2_000, firstDataMs: 2_150, retransmits: 0 }])
  })

  it('count as the slowest if they are unfinished, and the line says so', async () => {
    const events = [
      'at 0s: flows a b size=1000 count=10 every=1s timeout=2s',
      'at 7.5s: impair a--b loss=100%',
    ]
    const [report] = (await play('delay: 5ms', events)).flows
    expect(report).toMatchObject({ flows: 10, unfinished: 2, received: 8_000, jainIndex: null, failed: null })
    const unknown = { meanMs: null, p90Ms: null, p99Ms: null, maxMs: null }
    expect(report!.completion).toEqual({ minMs: 15, p50Ms: 15, ...unknown })
    expect(workloadLine(report!).text).toMatch(/2 unfinished \(it was still running at the timeout of 2 s\)/)
  })

  it('keep the lab running until their last start and their timeout', async () => {
    const [report] = (
      await play('delay: 5ms', ['at 1s: flows a b size=300 rate=10bit count=2 every=3min timeout=5min'])
    ).flows
    expect(report).toMatchObject({ flows: 2, unfinished: 0, received: 600, failed: null })
    expect(report!.each![1]!.startMs).toBe(181_000)
    expect(report!.completion!.minMs).toBeGreaterThan(200_000)
  })

  it('arrive at random, leave out the warm-up, and count their retransmissions', async () => {
    const event = 'at 0s: flows a b size=5000 arrivals=100/s for=4s warmup=2s'
    const [report] = (await play('delay: 5ms, loss: 3%', [event])).flows
    const starts = report!.each!.map(({ startMs }) => startMs!)
    expect(report!.flows! / 200).toBeCloseTo(1, 0)
    expect(Math.min(...starts)).toBeGreaterThanOrEqual(2_000)
    expect(report).toMatchObject({ unfinished: 0, received: 5_000 * starts.length })
    expect(report!.retransmits).toBeGreaterThan(0.01 * 4 * starts.length)
    // An exponential gap is shorter than the mean with a probability of 1 - 1/e.
    const short = starts.filter((ms, i) => ms - starts[i - 1]! < 10)
    expect(short.length / starts.length).toBeCloseTo(0.63, 1)
  })

  it("run over a user's transport", async () => {
    const file = fileURLToPath(new URL('../../../docs/examples/modules/selective-repeat.ts', import.meta.url))
    const event = 'at 0s: flows a b size=30KB count=3 transport=sr'
    const { flows } = await play('delay: 5ms, loss: 5%', [event], `modules: [${file}]\nnodes: {a: , b: }`)
    expect(flows).toMatchObject([{ unfinished: 0, received: 90_000, retransmits: null }])
  })

  it("run between a user's TCP and the built-in one, and have only the figures that exist", async () => {
    const file = fileURLToPath(new URL('../../../docs/examples/modules/mini-tcp.ts', import.meta.url))
    const nodes = `modules: [${file}]\nnodes: {a: {replace: {tcp: mini-tcp}}, b: }`
    const events = ['at 0s: flows a b size=30KB', 'at 1s: flows b a size=30KB']
    expect((await play('delay: 5ms', events, nodes)).flows).toMatchObject([
      { sent: 30_000, received: 30_000, retransmits: null },
      { sent: 30_000, received: 30_000, retransmits: 0 },
    ])
    await expect(play('delay: 5ms', [`${events[0]} congestion=cubic`], nodes)).rejects.toThrow(
      'congestion= on a needs the built-in TCP',
    )
  })

  it('are unfinished if their sender dies', async () => {
    const events = ['at 0s: flows a b size=1000 count=4 every=1s', 'at 1.5s: kill a']
    const [report] = (await play('delay: 5ms', events)).flows
    expect(report!.each!.map(({ unfinished }) => unfinished)).toEqual([
      null,
      null,
      'a has died',
      'a has died',
    ])
  })
})

describe('lab/flows: flows with a duration', () => {
  it('start behind a full queue at their time, and together never exceed the link', async () => {
    const events = ['at 0s: flows a b for=6s warmup=2s', 'at 2s: flows a b count=2 for=4s']
    const { flows, total } = await play('delay: 10ms, rate: 1mbit, limit: 20', events)
    expect(flows).toMatchObject([
      { startMs: 0, seconds: 4 },
      { startMs: 2_000, seconds: 4, flows: 2 },
    ])
    const rates = flows.flatMap(({ each }) => each!.map(({ bitsPerSecond }) => bitsPerSecond!))
    const sum = rates.reduce((all, rate) => all + rate)
    expect(total!.bitsPerSecond).toBeCloseTo(sum, 3)
    expect(sum / ((1e6 * 1_448) / 1_500)).toBeCloseTo(1, 1)
    expect(total!.jainIndex).toBeCloseTo(sum ** 2 / (3 * rates.reduce((all, rate) => all + rate ** 2, 0)), 9)
  })

  it.each([
    ['warm-ups that differ', 'flows a b for=3s', 'flows a b size=20KB every=500ms for=3s'],
    ['data that the warm-up has left out of order', '', ''],
  ])('fill the link in the total, with %s', async (_, ...others) => {
    const events = ['flows a b warmup=2s for=3s', ...others.filter(Boolean)].map(text => `at 0s: ${text}`)
    const { flows, total } = await play('delay: 50ms, rate: 2mbit, limit: 60', events)
    const full = (2e6 * 1_448) / 1_500
    expect(total!.bitsPerSecond / full).toBeGreaterThan(others[0] ? 0.75 : 0.95)
    for (const { bitsPerSecond } of [total!, flows[0]!]) expect(bitsPerSecond! / full).toBeLessThan(1.01)
  })

  it('outlast their time by at most a second after a slow handshake, and count repeated SYNs', async () => {
    const events = ['at 0s: impair a--b loss=100% for=2500ms', 'at 0s: iperf a b for=10s rate=100kbit']
    const [report] = (await play('delay: 5ms', events)).iperf
    expect(report!.firstDataMs! + 1_000 * report!.seconds!).toBeCloseTo(11_000)
    expect(report!.retransmits).toBeGreaterThanOrEqual(2)
  })

  it('keep the period of the links while their sender is paused', async () => {
    const events = ['at 0s: flows a b udp=yes rate=100kbit for=2s', 'at 1s: pause a for=5s']
    expect((await play('rate: 1mbit', events)).links).toMatchObject([{ seconds: 2 }])
  })

  it('are flagged if only the limit of a simulated sender holds them, also for a part of the time', async () => {
    const events = ['at 0s: iperf a b for=600ms', 'at 400ms: impair a--b delay=1ms rate=1mbit']
    const { iperf, verdict } = await play('delay: 1ms', events, 'nodes: {a: , b: }\nexpect: [cap]')
    expect(iperf[0]!.isCapped).toBe(true)
    expect(verdict.deviations).toMatchObject([{ kind: 'cap' }])
  })
})

describe('lab/flows: datagrams', () => {
  it('are evenly spaced, so that none waits on a link at half load', async () => {
    const event = 'at 0s: flows a b udp=yes rate=500mbit datagram=1222 for=20ms'
    const [report] = (await play('delay: 1ms, rate: 1gbit, limit: 2', [event])).flows
    expect(report).toMatchObject({ lostPercent: 0, jitterMs: 0, delay: { minMs: 1.01, maxMs: 1.01 } })
    expect(report!.bitsPerSecond! / 500e6).toBeCloseTo(1, 2)
  })

  it('of flows that start together take turns, and add up to their rates', async () => {
    const event = 'at 0s: flows a b udp=yes rate=80kbit datagram=1000 count=50 for=1s'
    const [report] = (await play('delay: 300ms, rate: 10mbit, limit: 2', [event])).flows
    expect(report).toMatchObject({ lostPercent: 0, seconds: 1, bitsPerSecond: 4e6 })
  })

  it.each([
    [1_280, '10.0.1.2/24', '10.0.2.2/24'],
    [1_280, 'fd01::2/64', 'fd02::2/64'],
    [1_500, 'fd01::2/64', 'fd02::2/64'],
  ])(
    'of the largest size are reassembled at an MTU of %i from %s, also in a mixed order',
    async (mtu, a, b) => {
      const lab = `version: 1
name: x
nodes: {a: {addresses: ['${a}']}, b: {addresses: ['${b}']}}
links: [{endpoints: [a, b], mtu: ${mtu}, impair: {delay: 50ms, reorder: 20%}}]
events: [at 3s: flows a b udp=yes rate=20mbit datagram=65507 for=500ms]`
      const [report] = (await simulateLab(FEATURES, parseLab('f', lab, { mode: 'sim' }))).flows
      expect(report).toMatchObject({ lostPercent: 0, received: 20 * 65_507 })
    },
  )

  it('are not lost because an event has lengthened their path', async () => {
    const events = ['at 0s: iperf a b udp=yes rate=100kbit for=2s', 'at 1500ms: impair a--b delay=3s']
    expect((await play('delay: 5ms', events)).iperf).toMatchObject([{ lostPercent: 0 }])
  })

  it('count once if the link duplicates them, also after a delay longer than the flow', async () => {
    const { iperf } = await play('delay: 3s, duplicate: 20%', ['at 0s: iperf a b udp=yes rate=1158400bit'])
    expect(iperf).toMatchObject([{ sent: 144_800, received: 144_800, lostPercent: 0, seconds: 1 }])
  })

  it("keep the lab's time while a node's clock is wrong", async () => {
    const options = 'udp=yes rate=80kbit datagram=100 for=1s'
    const clocks = ['at 0s: clock a speed=1.2', 'at 0s: clock b wall=-1h']
    const events = [...clocks, `at 1s: flows a b ${options}`, `at 1s: flows b a ${options}`]
    const [fromFast, toFast] = (await play('delay: 7ms', events)).flows
    expect(fromFast).toMatchObject({ startMs: 1_000, sent: 10_000, seconds: 1 })
    expect(toFast!.delay).toMatchObject({ minMs: 7, maxMs: 7 })
  })
})

describe('lab/flows: data that a module alters', () => {
  const file = fileURLToPath(new URL('../../../test/support/altering-modules.mjs', import.meta.url))
  const through = (how: string, options: string, protocol = 'tcp') =>
    play(
      'delay: 5ms',
      [`at 0s: flows a b ${options}`],
      `expect: [skipped]\nmodules: [${file}]\nnodes: {a: {autopush: {${protocol}: [{alter-${protocol}: {how: ${how}}}]}}, b: }`,
    )

  it.each([
    ['upper', 'size=64KiB', "hold the flow's size", 1],
    ['upper', 'size=1000 count=3', "hold the flow's size", 3],
    ['prefix', 'size=1000', 'identify the flow', 1],
    ['prefix', 'for=1s rate=1mbit', 'identify the flow', 1],
    ['prefix', 'size=1000 connections=1', 'identify the flow', 1],
    ['longer', 'size=1000', 'more than its 1000 bytes', 1],
  ])('voids the workload: %s with %s', async (how, options, reason, count) => {
    const { flows, verdict } = await through(how, options)
    expect(flows).toMatchObject([{ received: null, failed: expect.stringContaining(reason) }])
    expect(verdict.deviations).toMatchObject([{ kind: 'skipped', count, text: 'altered on the way' }])
  })

  it('leaves a flow unfinished if bytes are missing', async () => {
    const { flows, verdict } = await through('shorter', 'size=1000 timeout=1s')
    expect(flows[0]!.each).toMatchObject([{ received: 999, unfinished: expect.stringContaining('dropped') }])
    expect(verdict.deviations).toMatchObject([{ kind: 'skipped', count: 1 }])
  })

  it.each(['front', 'end'])('is not taken for loss if datagrams lack a byte at the %s', async how => {
    const { flows, verdict } = await through(how, 'udp=yes rate=8kbit datagram=100 for=1s', 'udp')
    expect(flows[0]!.failed).toContain('altered on the way')
    expect(verdict.deviations).toMatchObject([{ kind: 'skipped', count: 10, unit: 'datagram' }])
  })
})

describe('lab/flows: ports', () => {
  const filter =
    'table inet f { chain in { type filter hook input priority 0; policy drop; th dport 5201 accept; }; }'
  const nodes = `nodes: {a: , b: {services: [iperf], filter: "${filter}"}}`

  it("iperf borrows the service's port while that is free, so a filter treats both alike", async () => {
    const test = 'iperf a b rate=1mbit'
    const events = [`at 0s: ${test}`, `at 500ms: ${test}`, `at 3s: ${test} udp=yes`, `at 6s: ${test}`]
    const { iperf } = await play('delay: 5ms', [...events, 'at 9s: flows a b size=1000 port=5201'], nodes)
    expect(iperf.map(({ failed }) => failed)).toEqual([null, 'its handshake got no answer', null, null])
  })

  it('a sink that waits for lost datagrams leaves its port to the next test', async () => {
    const udp = 'udp=yes rate=500kbit for=1s'
    const events = [`at 0s: iperf a b ${udp}`, `at 1100ms: iperf a b ${udp}`, 'at 2200ms: iperf a b']
    const { iperf } = await play('delay: 5ms, rate: 1mbit, loss: 10%', events, nodes)
    expect(iperf.map(({ failed }) => failed)).toEqual([null, null, null])
    for (const { lostPercent } of iperf.slice(0, 2)) expect(lostPercent).toBeGreaterThan(0)
  })

  it('a sink frees its port with its flows, and two on one port are refused', async () => {
    const event = 'flows a b port=9000 rate=1mbit for=1s'
    const { flows } = await play('delay: 5ms', [`at 0s: ${event}`, `at 500ms: ${event}`, `at 2s: ${event}`])
    expect(flows.map(({ failed }) => failed)).toEqual([null, expect.stringContaining('9000'), null])
  })
})
