import { expect, it } from 'vitest'
import { copiesResult } from '../copies/copies-report.ts'
import type { CopiesResult, CountedCopies } from '../copies/copies-result.ts'
import type { BenchFigure } from '../harness/figures.ts'
import { describeMachine } from '../harness/machine.ts'
import { summarizeSamples } from '../harness/statistics.ts'
import { copiesPage } from './copies-page.ts'
import { summarizeCopies } from './copies-summary.ts'
import { copiesText } from './copies-text.ts'
import { slowdownPlot, slowdownText } from './slowdowns.ts'

const RUN = {
  machine: describeMachine(),
  commit: null,
  commands: [],
  mode: 'tun',
  quick: true,
  method: [],
  rounds: 5,
  seconds: 1,
  elapsedSeconds: 1,
  messageBytes: 65_536,
  missing: [],
  warnings: [],
  checks: new Map(),
  modules: null,
} as const

const STEADY = [10, 10, 10, 10, 10]
const COUNTED: CountedCopies[] = [
  { arm: 'own', workload: 'file-1', perByte: 0, places: [] },
  {
    arm: 'own',
    workload: 'parse-1',
    perByte: 2,
    places: [{ name: 'put', file: '/a/own.mjs', line: 7, perByte: 2 }],
  },
]

const load = (scenario: string, arm: string, rates: readonly number[], copies = 0): BenchFigure[] => [
  { scenario, arm, figure: 'gbitPerSecond', rounds: rates },
  { scenario, arm, figure: 'cpuNsPerByte', rounds: rates.map(rate => 8 / rate) },
  { scenario, arm, figure: 'copiedUser', rounds: rates.map(() => copies) },
]

/** A module that slows down only receiving. @param copies - by the stack's counters */
function withModule(counted: CountedCopies[], rounds = 5, copies = 0): CopiesResult {
  const figures = [
    ...['65536', 'file-1', 'parse-1'].flatMap(name => load(name, 'g', STEADY)),
    ...['65536', 'file-1'].flatMap(name => load(name, 'own', [9, 11, 10, 9, 11])),
    ...load('parse-1', 'own', [8, 8, 8, 7, 9], copies),
  ].map(one => ({ ...one, rounds: one.rounds.slice(0, rounds) }))
  return copiesResult({ ...RUN, counted, figures })
}

it('a chart draws no difference that is noise, and a range does not pass for an interval', () => {
  const [chart] = summarizeCopies(withModule(COUNTED)).charts
  expect(slowdownText(chart!, 200)).toMatch(/sending +1(\.00)? × \([\d.–]+\) +cannot tell *\n.*receiving.*█/)
  const labels = [...slowdownPlot(chart!, 'id').matchAll(/class="value">([^<]*)/g)].map(([, label]) => label)
  expect(labels).toEqual(['cannot tell', '1.25 ×'])
  expect(copiesText(withModule(COUNTED, 4))).toMatch(/receiving +1.25 × \(range [\d.–]+\) +cannot tell/)
})

it("the terminal and the page open with a module's cost in both directions", () => {
  const answer = [
    'Sending with your module: 0 copies of each byte (0 without it). This run cannot tell whether the time changes (0.909 to 1.11 times as long).',
    'Receiving with your module: 2 copies of each byte (0 without it). The transfer takes 1.25 times as long.',
  ]
  const text = copiesText(withModule(COUNTED))
  expect(text.split('\n', 2)).toEqual(answer)
  expect(text).toMatch(/receiving +1.25 ×.* ░{32}█{8}\n░ the baseline's time/)
  // The table has the direction of the sentence and the chart.
  expect(text).toMatch(/\nreceiving .* 1.25 × .* slower\n/)
  expect(text).toMatch(/own.mjs:7 put +your module, receiving +2\n/)
  expect(copiesPage(withModule(COUNTED))).toContain(`<p>${answer.join('</p>\n<p>')}</p>\n<figure>`)
  expect(copiesText(withModule(COUNTED, 1))).toContain('1 round decides nothing')
})

it('divides every cost by one baseline, and names it', () => {
  const rates = { g: 12, h: 8, e: 6, d: 4, c: 3, f: 10 }
  const figures = Object.entries(rates).flatMap(([id, rate]) =>
    load(
      '65536',
      id,
      STEADY.map(() => rate),
    ),
  )
  const result = copiesResult({ ...RUN, figures })
  expect(
    summarizeCopies(result).charts.map(({ rows }) => rows.map(row => [row.id, row.ratio.medianOfRatios])),
  ).toEqual([
    [
      ['h', 1.5],
      ['e', 2],
      ['d', 3],
      ['c', 4],
    ],
  ])
  expect(copiesText(result)).toContain('Baseline: the variant "standard"')
  expect(copiesPage(result)).toMatch(/>Baseline: the variant &quot;standard&quot;/)
})

it('gives variants with different baselines a chart each', () => {
  const own = withModule(COUNTED)
  const [base, mine] = ['g', 'own'].map(id => own.arms.find(arm => arm.id === id)!)
  const compared = own.comparisons.find(({ arm }) => arm === 'own')!
  const slow = { ...base!, id: 'read-write', figures: { gbitPerSecond: summarizeSamples([5, 5, 5, 5, 5]) } }
  const result = {
    ...own,
    workloads: [],
    arms: [base, slow, { ...mine, id: 'one' }, { ...mine, id: 'two' }],
    comparisons: [
      { ...compared, arm: 'one' },
      { ...compared, arm: 'two', against: 'read-write' },
    ],
  } as CopiesResult
  expect(copiesText(result)).toMatch(
    /Baseline: .* "standard"\n.*\n"one".* 1(\.00)? × .*\n░.*\n\nBaseline: .* "read-write"\n.*\n"two".* 0\.50* × /,
  )
})

it('says what a count leaves out', () => {
  const textWith = (gaps: string[]): string => copiesText(withModule(COUNTED.map(one => ({ ...one, gaps }))))
  expect(textWith([])).toMatch(/module: 2 copies.*The count misses loops that/s)
  expect(textWith(['copies within WebAssembly'])).toMatch(
    /module: at least 0 copies.*module: at least 2 copies.*\nreceiving +0 +≥ 2 .*misses copies within WebAssembly/s,
  )
  // As 0.7.0 saved it.
  expect(copiesText(withModule(COUNTED))).toContain('The count misses copies of less than 256 bytes')
})

it('without the profiler, no table shows 0 copies for a module', () => {
  const text = copiesText(withModule([], 5, 1))
  expect(text).toMatch(/^Sending with your module: the copies were not counted/)
  expect(text).toMatch(/\nsending +0 +unknown .*\nreceiving +0 +≥ 1 /)
  expect(text).toMatch(/\nyour-module .* unknown /)
  expect(copiesPage(withModule([]))).not.toMatch(/<th scope="row">your-module.*<td>0<\/td>/)
})

it('claims no gain of zero copy for a size that TCP copies', () => {
  const slow = STEADY.map(rate => rate / 2)
  const figures = [
    ...load('256', 'write', slow, 2),
    ...load('256', 'sendOwned', STEADY, 1),
    ...load('4096', 'write', slow, 1),
    ...load('4096', 'sendOwned', STEADY),
  ]
  expect(copiesText(copiesResult({ ...RUN, figures }))).toMatch(/pays from writes of 4\sKiB on/)
})
