// @module-tag long
import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { startLab } from '../../entry/sim.ts'
import { chainOf } from '../../stack/checks/testing/messages.ts'
import type { Impair } from '../../stack/module/impair/impair.ts'
import { putnext } from '../../stack/streams/putnext.ts'
import { simulateLab } from './lab.ts'

const simulate = (link: string, events: string[], ethernet = false) => {
  const text = `{version: 1, name: x, ethernet: ${ethernet}, defaults: {node: {services: [iperf]}},
    nodes: {a: , b: , c: , d: }, links: [${link}], events: [${events.join(', ')}]}`
  return simulateLab(FEATURES, parseLab('f', text, { mode: 'sim' }), { seconds: 8 })
}

describe('sim/links', () => {
  it.each([false, true])('each direction has its values and modules (ethernet: %s)', async ethernet => {
    const link = `{endpoints: [a, b], impair: {delay: 1ms}, at: {b: {modules: [{impair: {delay: 100ms}}]}},
      from: {a: {impair: {delay: 4ms}, modules: [{impair: {delay: 10ms}}]}}}`
    const { traffic } = await simulate(link, ['at 2s: ping a b'], ethernet)
    // ARP passes the link once, and no module.
    expect(traffic[0]).toMatchObject({ maxMs: ethernet ? 220 : 215 })
  })

  it('the members of a segment share its rate, but for one with its own', async () => {
    const rates = async (from: string): Promise<number> => {
      const link = `{segment: s, members: [a, b, c, d], impair: {rate: 2mbit, limit: 20}, from: {${from}}}`
      const report = await simulate(link, ['at 0s: iperf a b for=4s', 'at 0s: iperf c d for=4s'])
      return report.iperf.reduce((sum, { bitsPerSecond }) => sum + bitsPerSecond! / 1e6, 0)
    }
    expect(await rates('')).toBeCloseTo(1.87, 1)
    expect(await rates('c: {impair: {rate: 3mbit}}')).toBeGreaterThan(3.5)
  })

  it.each(['endpoints:', 'segment: s, members:'])(
    'a fault elsewhere leaves the queue of {%s} alone',
    async kind => {
      const links = `{${kind} [a, b], impair: {rate: 1mbit, limit: 50}}, c -- d`
      const transfer = async (...faults: string[]) =>
        (await simulate(links, ['at 0s: iperf a b for=3s', ...faults])).iperf
      expect(await transfer('at 1s: cut c--d for=1s')).toEqual(await transfer())
    },
  )

  it('a download over a link whose rate changes gets the mean rate', async () => {
    const steps = [1, 2, 3, 4, 5].map(
      s => `at ${s}s: impair a--b keep=yes rate=${s % 2 === 0 ? 2_000 : 1_500}kbit`,
    )
    const link = '{endpoints: [a, b], impair: {delay: 20ms, rate: 2mbit}}'
    const { iperf } = await simulate(link, ['at 0s: iperf a b for=4s', ...steps])
    expect(iperf[0]!.bitsPerSecond! / 1e6).toBeCloseTo(1.65, 1)
  })

  it('nodes and links that a flow cannot reach do not change it, wherever the file lists them', async () => {
    const transfer = async (nodes: string, link: string) => {
      const text = `{version: 1, name: x, nodes: {${nodes} a: , r: , b: }, events: [at 0s: iperf a b for=1s],
        links: [${link} a -- r, {endpoints: [r, b], impair: {rate: 20mbit, delay: 5ms, jitter: 1ms, loss: 0.5%}}]}`
      return (await simulateLab(FEATURES, parseLab('f', text, { mode: 'sim' }))).iperf
    }
    const alone = await transfer('', '')
    expect(alone[0]!.retransmits).toBeGreaterThan(0)
    expect(await transfer('x: , y: ,', '{endpoints: [x, y], impair: {delay: 50ms, loss: 1%}},')).toEqual(
      alone,
    )
  })

  it('each direction draws by the seed and its name, and does not repeat itself', async () => {
    const LOSSY = { loss: '50%' }
    const losses = async (seed: number, others: string[]): Promise<string[]> => {
      const links = [...others, 'a -- b']
      const { world, lab } = await startLab({ seed, nodes: { a: {}, b: {}, c: {} }, links })
      const pattern = (node: string): string => {
        const { top, runtime } = [...world.node(node).links.values()].at(-1)!.stream
        const { counters } = (top.stream.find('impair').state as Impair).out
        const before = counters.lost
        return Array.from({ length: 40 }, () => {
          putnext(top.other, chainOf(runtime.arena, new Uint8Array(20)))
          return counters.lost - before
        }).join()
      }
      lab.impair('a--b', LOSSY)
      const patterns = [pattern('a'), pattern('b')]
      for (const impair of [null, LOSSY]) lab.impair('a--b', impair)
      patterns.push(pattern('a'))
      await lab.happen('restart a')
      patterns.push(pattern('a'))
      await world.end()
      return patterns
    }
    const first = await losses(1, [])
    expect(await losses(1, ['a -- c'])).toEqual(first)
    expect(new Set([...first, ...(await losses(2, []))]).size).toBe(8)
  })

  it('a fast clock does not delay the other members of a segment', async () => {
    const events = ['at 0s: clock a speed=1.1', 'at 0s: ping a b']
    const { traffic } = await simulate('{segment: s, members: [a, b], impair: {rate: 2mbit}}', events)
    expect(traffic[0]!.maxMs).toBeLessThan(2)
  })
})
