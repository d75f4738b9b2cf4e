// @module-tag long
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { exponential } from '../../node/flows/schedule.ts'
import { Prng, seedOf } from '../../stack/base/prng.ts'
import { planWorkload } from '../file/events/workload-plan.ts'
import { LINK_LINES_MAX, linkLines } from '../flows/link-sums.ts'
import { MeasuredPeriod } from '../flows/measured-period.ts'
import { simulateLab } from './lab.ts'

const labOf = (links: string, ...events: string[]) => {
  const list = events.map(event => `\n  - ${event}`).join('')
  const text = `version: 1\nname: x\nnodes: {a: , b: , c: }\nlinks: [${links}]\nevents:${list}`
  return parseLab('f', text, { mode: 'sim' })
}
const simulate = (links: string, ...events: string[]) => simulateLab(FEATURES, labOf(links, ...events))
const pair = (impair: string): string => `{endpoints: [a, b], impair: {${impair}}}`
/** A datagram is a packet of 1,000 bytes, which takes 10 ms at 800 kbit/s. */
const datagrams = (perSecond: number, more: string, ends = 'a b'): string =>
  `flows ${ends} udp=yes datagram=972 rate=${perSecond * 972 * 8}bit ${more}`
const near = (value: number, digits = 6) => expect.closeTo(value, digits)

describe('sim/lab-links', () => {
  it('Poisson datagrams at half load wait as in M/D/1', async () => {
    const event = `at 0s: ${datagrams(500, 'spacing=poisson for=30s')}`
    const [link] = (await simulate(pair('rate: 8mbit'), event)).links
    expect(Math.abs(link!.queueDelay.meanMs! / 0.5 - 1)).toBeLessThan(0.05)
    expect(Math.abs(link!.usePercent - 50)).toBeLessThan(1)
  })

  // The mean settles only after a million datagrams. So the link is compared with Lindley's recursion, which goes on.
  it('Poisson datagrams at a load of 90 % wait as in M/D/1', async () => {
    const lab = labOf(pair('rate: 8mbit'), `at 0s: ${datagrams(900, 'spacing=poisson for=10s')}`)
    const meanWaitMs = (seconds: number): number => {
      const random = new Prng(seedOf(planWorkload(lab.events![0]!, lab).schedule.seed, 'datagrams 0'))
      let [atUs, freeUs, sumUs, count] = [0, 0, 0, 0]
      for (; ; count++) {
        atUs += exponential(random, 1e6 / 900)
        freeUs = Math.max(freeUs, Math.round(atUs)) + 1_000
        if (freeUs > seconds * 1e6) return sumUs / count / 1_000
        sumUs += freeUs - 1_000 - Math.round(atUs)
      }
    }
    expect((await simulateLab(FEATURES, lab)).links[0]!.queueDelay.meanMs).toBeCloseTo(meanWaitMs(10), 6)
    expect(Math.abs(meanWaitMs(2_000) / 4.5 - 1)).toBeLessThan(0.05)
  })

  it('gives the exact figures of a growing queue, for the time after the warm-up', async () => {
    // Datagram n arrives at 5n ms, and is sent from 10n ms on. The period has the ends of those from 100 to 199.
    const event = `at 1s: ${datagrams(200, 'for=2005ms warmup=1005ms')}`
    const { links } = await simulate(pair('rate: 800kbit, delay: 30ms'), event)
    expect(links).toEqual([
      {
        ...{ name: 'a--b', from: 'a', to: 'b', seconds: 1, packets: 100, drops: 0, losses: 0, marks: 0 },
        ...{ bitsPerSecond: near(800_000), usePercent: near(100) },
        queueDelay: {
          ...{ minMs: near(500), meanMs: near(747.5), maxMs: near(995) },
          ...{ p50Ms: 745, p90Ms: 945, p99Ms: 990 },
        },
      },
    ])
  })

  it.each(['limit: 5', 'queue: fq_codel, limit: 8'])('accounts for every datagram with %s', async queue => {
    const link = pair(`rate: 800kbit, delay: 20ms, loss: 5%, ${queue}`)
    const burst = `at 0s: ${datagrams(300, 'for=2s')}`
    // The second workload keeps the period open until the queue is empty.
    const { links, flows } = await simulate(
      link,
      burst,
      'at 0s: cut a--b for=0.1s',
      `at 3s: ${datagrams(100, 'for=0.1s', 'b a')}`,
    )
    const { drops, losses } = links[0]!
    expect(Math.min(drops, losses - 30)).toBeGreaterThan(10)
    expect((flows[0]!.sent! - flows[0]!.received!) / 972).toBe(drops + losses)
  })

  it("keeps a packet's time of arrival when its link gets another queue and rate", async () => {
    const { links, flows } = await simulate(
      pair('rate: 800kbit'),
      `at 0s: ${datagrams(1_000, 'for=100ms')}`,
      'at 0s: flows b a udp=yes rate=1kbit datagram=100 for=2s',
      'at 500ms: impair a--b rate=400kbit queue=fq_codel target=10s interval=100s',
    )
    // Half of the 100 datagrams take 10 ms, and the others 20. The link could have sent 50 + 75.
    expect(links[0]).toMatchObject({ packets: 100, usePercent: near(80) })
    expect(links[0]!.queueDelay.meanMs).toBeCloseTo(flows[0]!.delay!.meanMs! - 15, 2)
  })

  it.each([
    ['a new rate', ['at 1s: impair a--b rate=400kbit'], 4, (100 * 4 * 200) / (800 + 3 * 400)],
    ['a cut', ['at 1s: cut a--b for=2s'], 4, 12.5],
    ['a time without a rate', ['at 1020ms: clear a--b', 'at 3020ms: impair a--b rate=800kbit'], 2, 25],
    ['a dead sender', ['at 1s: kill a', 'at 2s: start a', `at 3s: ${datagrams(25, 'for=1s')}`], 4, 12.5],
    ['a sender that stays dead', ['at 1s: stop a', `at 3s: ${datagrams(25, 'for=1s', 'b c')}`], 4, 6.25],
  ])('compares with the capacity across %s', async (_, events, seconds, percent) => {
    const first = `at 0s: ${datagrams(25, 'for=4s')}`
    const { links } = await simulate(`${pair('rate: 800kbit')}, b -- c`, first, ...events)
    expect(links[0]).toMatchObject({ seconds, usePercent: near(percent, 0) })
  })

  it('compares with the opportunities of a trace, and counts the wait for them', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'putnext-links-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    writeFileSync(join(folder, 'x.trace'), '20\n40\n')
    const link = pair(`trace: ${JSON.stringify(join(folder, 'x.trace'))}`)
    const { links } = await simulate(link, `at 5ms: ${datagrams(25, 'for=2s')}`)
    expect(links[0]).toMatchObject({ usePercent: near(100 / 3), queueDelay: { minMs: 15, maxMs: 15 } })
  })

  it('gives the members of a segment their shares of its rate', async () => {
    const segment = '{segment: s, members: [a, b, c], impair: {rate: 800kbit}}'
    const events = ['a b', 'a c', 'b c'].map(ends => `at 0s: ${datagrams(20, 'for=2s', ends)}`)
    const { links } = await simulate(segment, ...events)
    expect(links).toMatchObject([
      { from: 'a', to: null, seconds: 2, packets: 80, usePercent: near(40), segmentUsePercent: near(60) },
      { from: 'b', to: null, seconds: 2, packets: 40, usePercent: near(20), segmentUsePercent: near(60) },
    ])
    expect(linkLines(links).at(-1)).toContain('20.0 % used (60.0 % by all members)')
    // Three datagrams arrive together, and wait for 0, 10 and 20 ms.
    expect(links.reduce((sum, one) => sum + one.packets * one.queueDelay.meanMs!, 0) / 120).toBeCloseTo(10)
  })

  it('leaves a member with its own rate out of the use of a segment', async () => {
    const segment = '{segment: s, members: [a, b, c], impair: {rate: 800kbit}}'
    const events = ['a b', 'b c', 'c a'].map(ends => `at 1s: ${datagrams(20, 'for=1s', ends)}`)
    const { links } = await simulate(segment, 'at 0s: impair s from=c rate=400kbit', ...events)
    expect(links.map(one => one.segmentUsePercent)).toEqual([near(40), near(40), undefined])
  })

  it('counts segments and marks of TCP, and ends with the last byte', async () => {
    const text = `{version: 1, name: x, defaults: {node: {tcp: {ecn: 2}}}, nodes: {a: , b: },
      links: [${pair('rate: 4mbit, delay: 10ms, queue: fq_codel, ecn: true')}], events: [at 1s: flows a b size=1MiB]}`
    const { links, flows } = await simulateLab(FEATURES, parseLab('f', text, { mode: 'sim' }))
    const { seconds, packets, marks, drops, usePercent } = links[0]!
    expect(seconds * 1_000).toBeCloseTo(flows[0]!.completion!.maxMs!, 2)
    expect(packets - 2 ** 20 / 1_448).toSatisfy((more: number) => more > 0 && more < 6)
    expect([marks > 0, drops, usePercent > 90]).toEqual([true, 0, true])
  })

  it('has the time of the pings in a lab without flows, and never more than full use', async () => {
    const { links } = await simulate(pair('rate: 1kbit, burst: 10000'), 'at 1s: ping a b every=100ms for=2s')
    expect(links).toMatchObject(['a', 'b'].map(from => ({ from, seconds: 2, usePercent: 100 })))
  })

  it('changes no packet of a simulation', async () => {
    const link = pair('rate: 1mbit, delay: 5ms, jitter: 2ms, loss: 1%, queue: fq_codel')
    const events = ['at 0s: flows a b for=1s warmup=0.3s', 'at 1005ms: flows b a size=20KiB']
    const measured = await simulate(link, ...events)
    const open = vi.spyOn(MeasuredPeriod.prototype, 'open').mockReturnValue(() => {})
    onTestFinished(() => open.mockRestore())
    expect(measured.links).toHaveLength(2)
    // The sentence about a flow's limit quotes the link's figures, if there are any.
    const flows = measured.flows.map(workload => ({
      ...workload,
      each: workload.each!.map(flow =>
        flow.limit ? { ...flow, limit: { ...flow.limit, text: expect.any(String) } } : flow,
      ),
    }))
    expect(await simulate(link, ...events)).toEqual({ ...measured, flows, links: [] })
  })

  it('prints the links that queued or dropped, and of many the worst', async () => {
    const [link] = (await simulate(pair('rate: 800kbit, limit: 2'), `at 0s: ${datagrams(200, 'for=1s')}`))
      .links
    const many = Array.from({ length: LINK_LINES_MAX + 2 }, (_, drops) => ({ ...link!, name: 'x', drops }))
    expect(linkLines([link!, { ...link!, drops: 0, queueDelay: { ...link!.queueDelay, maxMs: 0 } }])).toEqual(
      ['link a--b from a: 100.0 % used, 99 drops, queueing delay 9.85 ms (p99 10 ms)'],
    )
    expect(linkLines(many).at(0)).toContain(' 2 drops')
    expect(linkLines(many).slice(LINK_LINES_MAX)).toEqual(['2 more links queued or dropped; --json has all'])
  })
})
