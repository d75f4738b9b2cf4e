import { describe, expect, it } from 'vitest'
import { parseLab } from '../file/lab-file.ts'
import { simulateLab } from './lab.ts'

const simulate = (link: string, events: string[], ethernet = false) => {
  const text = `{version: 1, name: x, ethernet: ${ethernet}, defaults: {node: {services: [iperf]}},
    nodes: {a: , b: , c: , d: }, links: [${link}], events: [${events.join(', ')}]}`
  return simulateLab(parseLab('f', text, { mode: 'sim' }), { seconds: 8 })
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

  it('a fast clock does not delay the other members of a segment', async () => {
    const events = ['at 0s: clock a speed=1.1', 'at 0s: ping a b']
    const { traffic } = await simulate('{segment: s, members: [a, b], impair: {rate: 2mbit}}', events)
    expect(traffic[0]!.maxMs).toBeLessThan(2)
  })
})
