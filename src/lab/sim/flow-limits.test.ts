// @module-tag long
import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { planWorkload } from '../file/events/workload-plan.ts'
import { workloadLine } from '../flows/lines.ts'
import { limitedOnAverage } from '../flows/unsampled-buffers.ts'
import { simulateLab } from './lab.ts'

function play(impair: string, events: string[], nodes = 'a: , b: ', mtu = 1_500) {
  const links = `links: [{endpoints: [a, b], mtu: ${mtu}, impair: {${impair}}}]`
  const text = `version: 1\nname: x\nexpect: [cap]\nnodes: {${nodes}}\n${links}\nevents:\n${events.map(one => `  - ${one}\n`).join('')}`
  return simulateLab(FEATURES, parseLab('f', text, { mode: 'sim' }))
}

describe('lab/flows: what limited a flow', () => {
  it.each([
    ['rate', 'limit: 10', 'for=3s count=3'],
    ['rate', 'limit: 10', 'size=1MB'],
    ['loss', 'loss: 3%', 'for=3s'],
    ['window', 'limit: 100', 'for=2s window=8KiB'],
    ['program', 'limit: 100', 'for=2s rate=1mbit'],
  ])('is %s with %s and %s', async (cause, impair, options) => {
    const { flows, verdict } = await play(`rate: 10mbit, delay: 10ms, ${impair}`, [
      `at 0s: flows a b ${options}`,
    ])
    expect(flows[0]!.limits).toEqual([{ cause, flows: flows[0]!.flows }])
    expect(flows[0]!.each![0]!.limit!.text).toMatch(/limits it to/)
    expect(workloadLine(flows[0]!).text).toMatch(/, limited by /)
    expect(verdict.deviations).toEqual([])
  })

  it.each([
    ['rate', 'for=2s'],
    ['program', 'for=2s rate=200kbit'],
  ])('is %s for the members of a segment with %s', async (cause, options) => {
    const text = `{version: 1, name: x, nodes: {a1: , a2: , a3: , b: }, events: [at 0s: flows a1..3 b ${options}],
      links: [{segment: s, members: [a1, a2, a3, b], impair: {rate: 3mbit, delay: 5ms}}]}`
    const { flows } = await simulateLab(FEATURES, parseLab('f', text, { mode: 'sim' }))
    expect(flows[0]!.limits).toEqual([{ cause, flows: 3 }])
  })

  it('reports the resets that a low rate withholds at the end of a flow', async () => {
    const nodes = 'a: {tcp: {resetsPerSecond: 5}}, b: {tcp: {resetsPerSecond: 5}}'
    const ended = await play('rate: 10mbit, delay: 40ms', ['at 0s: flows a b for=1s'], nodes)
    expect(ended.verdict.deviations).toMatchObject(Array(2).fill({ kind: 'cap', unit: 'reset' }))
  })

  it.each([
    ['rate: 800mbit', 'a: ', 280e6, 0, 'send'],
    ['rate: 800mbit', 'a: {tcp: {sendBytesMax: 4MiB}}', 280e6, 0, undefined],
    ['rate: 800mbit', 'a: ', 280e6, 9, undefined],
    ['rate: 800mbit', 'a: ', 50e6, 0, undefined],
    ['rate: 200mbit', 'a: ', 150e6, 0, undefined],
  ])('is judged by its mean if iperf3 runs it: %s, %s, %d, %d', (rate, a, bitsPerSecond, retransmits, by) => {
    const links = `links: [{endpoints: [a, b], impair: {${rate}, delay: 40ms}}]`
    const lab = parseLab('f', `version: 1\nname: x\nnodes: {${a}, b: }\n${links}\nevents: [at 0s: iperf a b]`)
    const buffers = {
      send: { bytes: 4 << 20, isDefault: true },
      receive: { bytes: 8 << 20, isDefault: true },
    }
    const plan = planWorkload(lab.events![0]!, lab)
    const held = limitedOnAverage({ from: 'a', to: 'b', buffers }, { bitsPerSecond, retransmits }, plan, lab)
    expect(held[0]?.by).toBe(by)
  })

  const long = (options: string, nodes?: string, rate = '400mbit') =>
    play(
      `rate: ${rate}, delay: 150ms, limit: 20000`,
      [`at 0s: flows a b for=5s warmup=3.5s ${options}`],
      nodes,
      9_000,
    )

  it('names a default, and the remedy fills the link', async () => {
    const { verdict } = await long('')
    expect(verdict.deviations).toMatchObject([
      { kind: 'cap', text: expect.stringMatching(/sendBytesMax, 8 MiB/) },
    ])
    const cured = await long(/window=\w+/.exec(verdict.deviations[0]!.remedy)![0])
    expect(cured.flows[0]!.bitsPerSecond).toBeGreaterThan(380e6)
    expect(cured.verdict.deviations).toEqual([])
  })

  it("names the receiver's default, but no value that the user has set", async () => {
    const sender = 'a: {tcp: {sendBytesMax: 32MiB}}'
    expect((await long('', `${sender}, b: `)).verdict.deviations).toMatchObject([
      { text: expect.stringMatching(/receiveBytesMax/) },
    ])
    expect((await long('', `${sender}, b: {tcp: {receiveBytesMax: 8MiB}}`)).verdict.deviations).toEqual([])
  })

  it('names no default if the link is full', async () => {
    const { flows, verdict } = await long('', undefined, '120mbit')
    expect(flows[0]!.limits).toEqual([{ cause: 'rate', flows: 1 }])
    expect(verdict.deviations).toEqual([])
  })
})

describe('lab/flows: connections that stay open', () => {
  const times = async (event: string): Promise<unknown> =>
    (await play('delay: 50ms', [event])).flows[0]!.each!.map(flow => [flow.startMs, flow.completionMs])

  it('save the handshake, and are open before the event, or delay it', async () => {
    expect(await times('at 1s: flows a b size=14480 connections=1')).toEqual([[1_000, 50]])
    expect(await times('at 0s: flows a b size=14480 connections=1')).toEqual([[100, 50]])
  })

  it('make a transfer wait for an idle one', async () => {
    const waits = [50, 50, 150, 150, 250].map(ms => [1_000, ms])
    expect(await times('at 1s: flows a b size=1000 count=5 connections=2')).toEqual(waits)
  })

  it('keep the congestion window, until they are idle for long', async () => {
    const event = 'at 1s: flows a b size=40000 count=2 connections=1'
    expect(await times(`${event} every=250ms`)).toEqual([
      [1_000, 150],
      [1_250, 50],
    ])
    expect(await times(`${event} every=5s`)).toEqual([
      [1_000, 150],
      [6_000, 150],
    ])
  })

  it('count the retransmissions of each transfer', async () => {
    const events = [
      'at 1s: flows a b size=1000 count=3 every=400ms connections=1',
      'at 1.39s: cut a--b',
      'at 1.45s: join a--b',
    ]
    const { flows } = await play('delay: 5ms', events)
    expect(flows[0]!.each!.map(flow => flow.retransmits! > 0)).toEqual([false, true, false])
  })

  it('fail their transfers while the receiver is gone', async () => {
    const events = ['at 1s: flows a b size=1000 count=3 every=1s connections=1', 'at 1.5s: restart b']
    expect((await play('delay: 5ms', events)).flows).toMatchObject([{ flows: 3, unfinished: 2 }])
  })

  it.each([
    ['for=1s connections=2', /is for transfers/],
    ['udp=yes rate=1mbit for=1s connections=2', /no effect on UDP/],
    ['size=1KB connections=0', /from 1 to 1024/],
  ])('refuse %s', (options, message) => {
    expect(() => play('delay: 5ms', [`at 0s: flows a b ${options}`])).toThrow(message)
  })
})
