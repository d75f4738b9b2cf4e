// @module-tag long
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { datagramFigures } from '../flows/iperf-plan.ts'
import { simulateLab } from './lab.ts'

const LAB = 'version: 1\nname: x\nnodes: {a: , b: {services: [iperf]}}\nlinks: [a -- b]\n'

it('lab/iperf: a sender keeps its rate, and a rate that is none is refused', async () => {
  const withRate = (rate: string) =>
    parseLab('f', `${LAB}events: [at 0s: iperf a b rate=${rate}]`, { mode: 'sim' })
  const { iperf } = await simulateLab(FEATURES, withRate('1Mbps'), { seconds: 2 })
  expect(iperf[0]!.bitsPerSecond! / 1e6).toBeCloseTo(1, 1)
  for (const rate of ['fast', '0mbit']) expect(() => withRate(rate)).toThrow(/f:5:\d+.*is not a rate/)
})

/** Runs events between the stacks a and b, which has no server. */
function play(impair: string, events: string[], more = 'nodes: {a: , b: }', seconds?: number) {
  const text = `version: 1\nname: x\n${more}\nlinks: [{endpoints: [a, b], impair: {${impair}}}]\n`
  const lab = parseLab('f', `${text}events: [${events.join(', ')}]`, { mode: 'sim' })
  return simulateLab(FEATURES, lab, seconds === undefined ? {} : { seconds })
}

it('lab/iperf: flows to one node keep their own protocol, window and name', async () => {
  const { iperf } = await play('delay: 50ms, rate: 20mbit, loss: 2%', [
    'at 0s: iperf a b for=5s congestion=reno',
    'at 0s: iperf a b for=5s congestion=bbr name=bbr',
    'at 0s: iperf a b for=5s congestion=bbr window=4KiB',
    'at 0s: iperf a b for=5s udp=yes rate=2mbit name=voice',
  ])
  const [reno, bbr, small, udp] = iperf
  expect(iperf.map(({ name }) => name)).toEqual(['a->b', 'bbr', 'a->b#2', 'voice'])
  expect(bbr!.bitsPerSecond).toBeGreaterThan(1.5 * reno!.bitsPerSecond!)
  expect(small!.bitsPerSecond).toBeLessThan((8 * 4_096) / 0.1)
  expect(udp).toMatchObject({ retransmits: null, failed: null })
  expect(udp!.lostPercent).toBeGreaterThan(1)
  expect(udp!.sent! / 1.25e6).toBeCloseTo(1, 1)
})

it('lab/iperf: datagrams that are lost after the last arrival count, and those that the end overtakes do not', async () => {
  const events = ['at 0s: iperf a b for=4s udp=yes rate=1mbit', 'at 2s: cut a--b for=3s']
  const { iperf } = await play('delay: 5ms', events)
  expect(iperf[0]!.lostPercent! / 100).toBeCloseTo(0.5, 1)
  const lostPercent = (received: number) =>
    datagramFigures({ packets: 1_000, lost: 20, jitterMs: 0 }, { seconds: 10, sent: 1e6, received })
      .lostPercent
  expect([lostPercent(970_000), lostPercent(960_000)]).toEqual([2, 4])
})

it("lab/iperf: a user's transport carries the test", async () => {
  const module = fileURLToPath(new URL('../../../docs/examples/modules/selective-repeat.ts', import.meta.url))
  const playWith = (option: string) =>
    play('delay: 5ms, rate: 2mbit', [`at 0s: iperf a b ${option}`], `modules: [${module}]\nnodes: {a: , b: }`)
  const { iperf } = await playWith('transport=sr')
  expect(iperf[0]).toMatchObject({ retransmits: null, failed: null })
  expect(iperf[0]!.bitsPerSecond).toBeGreaterThan(1e6)
  await expect(playWith('transport=other')).rejects.toThrow(
    'a has no transport named "other"; known: tcp, sr',
  )
  await expect(playWith('congestion=none')).rejects.toThrow('named "none"; known: cubic, newreno, bbr')
})

it.each([
  ['rate: 150mbit', []],
  ['rate: 1mbit', ['at 1ms: impair a--b rate=150mbit']],
])('lab/iperf: the link with %s and %j limits the sender, also above 100 Mbit/s', async (impair, faults) => {
  const [report] = (await play(impair, ['at 0s: iperf a b for=500ms', ...faults])).iperf
  expect(report!.bitsPerSecond).toBeGreaterThan(130e6)
  expect(report!.isCapped).toBe(false)
})

it('lab/iperf: the time of a short queue counts, so no result exceeds the rate of the link', async () => {
  const [report] = (await play('rate: 2mbit, limit: 50ms', ['at 0s: iperf a b udp=yes rate=2.2mbit'])).iperf
  expect(report!.bitsPerSecond).toBeGreaterThan(1.8e6)
  expect(report!.bitsPerSecond).toBeLessThan(2e6)
})

it('lab/iperf: a run waits for its test, and a test without a result has no figures', async () => {
  const [far, test] = ['delay: 300ms, rate: 2mbit', 'at 0s: iperf a b for=10s']
  expect((await play(far, [test])).iperf[0]!.bitsPerSecond).toBeGreaterThan(1e6)
  const failed = (text: string) => ({
    bitsPerSecond: null,
    sent: null,
    failed: expect.stringContaining(text),
  })
  expect((await play(far, [test], undefined, 3)).iperf).toMatchObject([failed('--seconds')])
  expect((await play(far, ['at 0s: kill b', test])).iperf).toMatchObject([failed('no node b runs')])
  expect((await play(far, [test, 'at 4s: kill a'])).iperf).toMatchObject([failed('a has died')])
  expect((await play(far, ['at 0s: cut a--b', test])).iperf).toMatchObject([failed('')])
})

it.each(['iperf', 'flows'])(
  'lab/iperf: %s counts the data that waits behind a gap at its end',
  async action => {
    const { total, links } = await play('rate: 2mbit, delay: 10ms', [`at 0s: ${action} a b for=30s`])
    // A segment of 1,500 bytes has 1,448 of payload.
    expect(total!.bitsPerSecond / links[0]!.bitsPerSecond).toBeCloseTo(1_448 / 1_500, 2)
  },
)
