/** The parts of scripts/measure/compare-ns3 that need no ns-3. `scripts/test --release` runs the comparison itself. */
import { expect, it } from 'vitest'
import { EXPERIMENTS, isKnown, verdictOf } from '../../scripts/measure/ns3/experiments.mjs'
import { ordersOf } from '../../scripts/measure/ns3/orders.mjs'
import { parseLab, readLab } from '../../src/entry/lab.ts'

const FLOW = { from: 'a', to: 'b', startMs: 1.5, sizeBytes: null }

const ordersFor = (name: string, sizeBytes: number | null = null): string[] =>
  ordersOf(readLab(`scripts/measure/ns3/${name}.yaml`), [{ ...FLOW, sizeBytes }])

it.each(EXPERIMENTS)('the lab $name loads, and has one bottleneck', ({ name }) => {
  expect(ordersFor(name, 1).filter(order => order.startsWith('bottleneck'))).toHaveLength(1)
})

it('gives ns-3 the links, events and flows of the lab', () => {
  expect(ordersFor('step')).toEqual([
    'period 5000000 30000000',
    'link a r',
    'bottleneck r b 20000 20000000 67 droptail',
    'rate 10000000 5000000',
    'rate 20000000 20000000',
    'tcp a b 1500 0',
  ])
  expect(ordersFor('fq-codel').slice(2, 4)).toEqual([
    'bottleneck r b 20000 10000000 1000 fq_codel',
    'probe a b 0 10000 100',
  ])
  const sized = ordersFor('short-flows', 2_000)
  expect([sized[0], sized.at(-1)]).toEqual(['period 0 120000000', 'tcp a b 1500 2000'])
})

it('refuses a setting that ns-3 would not get', () => {
  const links = [{ endpoints: ['a', 'b'], impair: { delay: '1ms', rate: '1mbit', limit: 9, loss: '1%' } }]
  const lab = parseLab(
    'lossy.yaml',
    JSON.stringify({ version: 1, name: 'lossy', nodes: { a: {}, b: {} }, links }),
  )
  expect(() => ordersOf(lab, [{ ...FLOW, sizeBytes: 1 }])).toThrow('"loss" cannot be translated')
})

it.each([
  [114, 100, null, 'as ns-3'],
  [86, 100, 200, 'as ns-3'],
  [116, 100, null, 'ask Linux'],
  [84, 100, null, 'ask Linux'],
  [200, 100, 180, 'as Linux'],
  [150, 100, 200, 'between'],
  [200, 100, 150, 'differs'],
  [50, 100, 150, 'differs'],
  [Number.NaN, 100, 100, 'differs'],
])('judges %d beside %d in ns-3 and %s on Linux: %s', (putnext, ns3, linux, verdict) => {
  expect(verdictOf(putnext, ns3, linux)).toBe(verdict)
})

it('excuses a known difference only in its own figure, direction and size', () => {
  expect([0.5, 1.6, 2.1].map(ratio => isKnown('dumbbell', 'drops, %', ratio))).toEqual([false, true, false])
  expect([isKnown('incast', 'drops, %', 1.6), isKnown('dumbbell', 'sum, Mbit/s', 1.6)]).toEqual([
    false,
    false,
  ])
})

it("excuses no figure of a run with Linux's growth", () => {
  const excused = EXPERIMENTS.flatMap(({ name, withLinuxGrowth = {} }) =>
    Object.keys(withLinuxGrowth).map(figure => isKnown(name, figure, 1.2)),
  )
  expect(excused).toEqual([false])
})
