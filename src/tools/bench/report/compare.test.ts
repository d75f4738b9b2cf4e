import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import type { CopiesResult } from '../copies/copies-result.ts'
import { figureInfo } from '../harness/figures.ts'
import { type Summary, summarizeSamples } from '../harness/statistics.ts'
import { classifyChange, compareRuns, formatComparison } from './compare.ts'

const read = (path: string): unknown =>
  JSON.parse(readFileSync(new URL(`../../../../${path}`, import.meta.url), 'utf8'))
const SAMPLE = read('test/bench/copies-sample.json') as CopiesResult
const NAMES = ['a.json', 'b.json'] as const
/** Steps and requirements; and the sizes at which a copy is compared with none. */
const CONCLUSIONS = 11 + 8

/** The sample with every sample of its figures changed. */
const scaled = (value: unknown, by: (sample: number) => number): unknown => {
  if (Array.isArray(value)) return value.map(one => scaled(one, by))
  if (value === null || typeof value !== 'object') return value
  if ('median' in value) return summarizeSamples((value as Summary).samples.map(by))
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, scaled(one, by)]))
}

describe('bench/compare', () => {
  it('ranges that overlap cannot be told apart', () => {
    const a = summarizeSamples([10, 11, 12, 13, 14])
    expect(classifyChange(a, summarizeSamples([13, 15, 16, 17, 18]), 'more', 0.05)).toBe('unclear')
    expect(classifyChange(a, summarizeSamples([15, 16, 17, 18, 19]), 'more', 0.05)).toBe('better')
    expect(classifyChange(a, summarizeSamples([15, 16, 17, 18, 19]), 'less', 0.05)).toBe('worse')
    expect(classifyChange(a, summarizeSamples([5, 6, 7, 8, 9]), 'less', 0.05)).toBe('better')
    expect(classifyChange(a, summarizeSamples([5, 6, 7, 8, 9]), null, 0.05)).toBe('changed')
  })

  it('what is within the tolerance is the same, whether ranges overlap or not', () => {
    const a = summarizeSamples([100, 100.1, 100.2, 100.3, 100.4])
    expect(classifyChange(a, summarizeSamples([102, 102.1, 102.2, 102.3, 102.4]), 'more', 0.05)).toBe('same')
    expect(classifyChange(a, summarizeSamples([102, 102.1, 102.2, 102.3, 102.4]), 'more', 0.01)).toBe(
      'better',
    )
    expect(classifyChange(a, a, 'more', 0)).toBe('unclear')
    expect(classifyChange(a, a, 'more', 0.05)).toBe('same')
  })

  it('few rounds decide nothing, but a count is a count', () => {
    expect(classifyChange(summarizeSamples([10, 11, 12]), summarizeSamples([20, 21, 22]), 'more', 0.05)).toBe(
      'unclear',
    )
    expect(classifyChange(summarizeSamples([0, 0, 0]), summarizeSamples([1, 1, 1]), 'less', 0.05)).toBe(
      'worse',
    )
    expect(classifyChange(summarizeSamples([0, 0, 0]), summarizeSamples([0, 0, 0]), 'less', 0.05)).toBe(
      'same',
    )
  })

  it('a report that lost a part is damaged, and the part is named', () => {
    const tcp = read('test/released/0.1.0/results/2026-11-21-tcp.json') as { result: Record<string, unknown> }
    const damaged = (change: object): unknown => ({ ...tcp, result: { ...tcp.result, ...change } })
    const compare = (b: unknown) => () => compareRuns(tcp, b, { names: NAMES })
    for (const part of ['machine', 'scenarios', 'requirements', 'rounds'])
      expect(compare(damaged({ [part]: undefined }))).toThrow(`b.json is damaged: ${part} is missing`)
    expect(compare(damaged({ scenarios: [{ name: 'x', arms: {} }] }))).toThrow(
      'scenarios.0.arms is not Array',
    )
    const arms = [{ name: 'a', title: 'A', figures: { 'p50 µs': { median: 1 } } }]
    expect(compare(damaged({ scenarios: [{ name: 'x', arms }] }))).toThrow(
      'scenarios.0.arms.0.figures.p50 µs.min is missing',
    )
    for (const foreign of [null, 5, 'tcp', [], {}, { kind: 'lab' }, { result: null }])
      expect(compare(foreign)).toThrow('b.json is not a report of putnext bench')
  })

  it.each(['docs/benchmarks', 'test/released/0.1.0/results'])('every report in %s is whole', folder => {
    const files = readdirSync(new URL(`../../../../${folder}/`, import.meta.url)).filter(name =>
      name.endsWith('.json'),
    )
    expect(files.length).toBeGreaterThan(5)
    for (const name of files) {
      const run = read(`${folder}/${name}`)
      const { rows, onlyInA, concluded } = compareRuns(run, run, { names: NAMES })
      expect(rows.length).toBeGreaterThan(1)
      expect(new Set(rows.map(row => row.name)).size).toBe(rows.length)
      expect(onlyInA).toEqual([])
      // The times of labs and the costs of empty modules are reported without limits.
      expect(concluded > 0, name).toBe(!['labs.json', 'large-labs.json', 'modules-tcp.json'].includes(name))
    }
  })

  it('values around 0 have no ratio', () => {
    const a = { ...SAMPLE, moduleSlope: summarizeSamples([-0.1, 0, 0.1, 0.1, 0.2]) }
    const { rows } = compareRuns(a, a, { names: NAMES })
    expect(rows.find(({ name }) => name === 'modules: each module, time, ns')).toMatchObject({
      ratio: null,
      range: null,
      change: 'unclear',
    })
  })

  it('a run against itself: nothing changed, and no conclusion moved', () => {
    const { rows, conclusions, onlyInA, onlyInB, warnings, concluded } = compareRuns(SAMPLE, SAMPLE, {
      names: NAMES,
    })
    expect(rows.length).toBeGreaterThan(200)
    expect(new Set(rows.map(({ name }) => name)).size).toBe(rows.length)
    // Of an arm and of its line: once.
    const same = rows.filter(({ name }) => / bytes: e, /.test(name) && name.endsWith('throughput, Gbit/s'))
    const sizes = same.map(({ name }) => Number(/\d+/.exec(name)![0]))
    expect(sizes.length).toBeGreaterThan(2)
    expect(new Set(sizes).size).toBe(sizes.length)
    expect(rows.filter(({ change }) => change === 'better' || change === 'worse')).toEqual([])
    expect([conclusions, onlyInA, onlyInB, warnings]).toEqual([[], [], [], []])
    expect(concluded).toBe(CONCLUSIONS)
  })

  it('twice of everything is better or worse by what the figure is', () => {
    const double = scaled(SAMPLE, sample => sample * 2)
    const { rows } = compareRuns(SAMPLE, double, { names: NAMES })
    const rowOf = (wanted: string) => rows.find(({ name }) => name === wanted)!
    expect(rowOf('65536 bytes: e, throughput, Gbit/s')).toMatchObject({ change: 'better' })
    expect(rowOf('65536 bytes: e, throughput, Gbit/s').ratio).toBeCloseTo(2)
    expect(rowOf('65536 bytes: e, processor time per byte, ns')).toMatchObject({ change: 'worse' })
    expect(rowOf('modules: through 16 modules, time, ns')).toMatchObject({ change: 'worse' })
    for (const { ratio, range } of rows.filter(row => row.ratio !== null)) {
      expect(range![0]).toBeLessThanOrEqual(ratio!)
      expect(range![1]).toBeGreaterThanOrEqual(ratio!)
    }
  })

  it('an arm that is called something else now is the same arm', () => {
    const renamed = { ...SAMPLE, arms: SAMPLE.arms.map(arm => ({ ...arm, title: `new ${arm.title}` })) }
    const { onlyInA, rows } = compareRuns(SAMPLE, renamed, { names: NAMES })
    expect(onlyInA).toEqual([])
    expect(rows.some(({ name }) => name.startsWith('65536 bytes: e'))).toBe(true)
  })

  it('conclusions that moved are told, and figures that only one has', () => {
    const { comparisons, requirements, arms, series } = SAMPLE
    const moved = {
      ...SAMPLE,
      arms: arms.slice(1),
      series: series.map(one => ({ ...one, lines: one.lines.filter(({ id }) => id !== arms[0]!.id) })),
      comparisons: comparisons.map((one, i) => (i === 0 ? { ...one, verdict: 'unclear' as const } : one)),
      requirements: requirements.slice(1),
    }
    const reported = compareRuns(SAMPLE, moved, { names: NAMES })
    expect(reported.conclusions).toEqual([
      { name: `b over a: ${comparisons[0]!.step}`, a: 'faster', b: 'unclear' },
    ])
    expect(reported.onlyInA.length).toBeGreaterThan(5)
    expect(reported.onlyInB).toEqual([])
    expect(formatComparison(reported, false)).toMatch(
      /mapped-port over daemon: .*Only in A: 65536 bytes: daemon, /s,
    )
  })

  it('says what makes two runs hard to compare', () => {
    const other = {
      ...SAMPLE,
      rounds: 3,
      mode: 'wire' as const,
      machine: { ...SAMPLE.machine, kernel: '7.0', busy: true, load: 4 },
    }
    expect(compareRuns(SAMPLE, other, { names: NAMES }).warnings).toEqual([
      'the kernels differ: 6.18.0 and 7.0',
      'the modes differ: tun and wire',
      'the machine of B was busy when it began (load 4.0)',
      'B has 3 rounds: figures that vary between rounds need at least 5 for a verdict',
    ])
  })

  it.each([
    'test/released/0.1.0/results/2026-11-21-modules.json',
    'test/released/0.1.0/results/2026-11-21-udp.json',
  ])('takes %s, too', path => {
    const document = read(path)
    const { rows, concluded } = compareRuns(document, document, { names: NAMES })
    expect(rows.length).toBeGreaterThan(9)
    expect(concluded).toBeGreaterThan(1)
  })

  it('refuses what is no report, and two of different measurements', () => {
    const modules = read('test/released/0.1.0/results/2026-11-21-modules.json')
    expect(() => compareRuns(SAMPLE, modules, { names: NAMES })).toThrow(
      'a.json is a report of bench copies, but b.json is a report of bench modules',
    )
    for (const wrong of [null, 1, [], {}, { kind: 'else' }, { result: null }])
      expect(() => compareRuns(SAMPLE, wrong, { names: NAMES })).toThrow('b.json is not a report')
    expect(() => compareRuns({ ...SAMPLE, version: 99 }, SAMPLE, { names: NAMES })).toThrow('of version 99')
  })

  it('figures of bench tcp are read by their names', () => {
    expect(
      ['receive Gbit/s', 'connections/s', 'Jain index', 'goodput Mbit/s'].map(
        name => figureInfo(name).better,
      ),
    ).toEqual(Array(4).fill('more'))
    expect(
      ['ping-pong p50 µs', 'copied bytes', 'bytes a connection', 'failed'].map(
        name => figureInfo(name).better,
      ),
    ).toEqual(Array(4).fill('less'))
    expect(figureInfo('their Gbit/s').better).toBeNull()
  })

  it('a conclusion that one run could not draw has not moved', () => {
    const { comparisons: given } = SAMPLE
    expect(given.slice(0, 2).map(({ verdict }) => verdict)).toEqual(['faster', 'slower'])
    const verdicts = ['unclear', 'faster'] as const
    const comparisons = given.map((one, i) => ({ ...one, verdict: verdicts[i] ?? one.verdict }))
    const text = formatComparison(compareRuns(SAMPLE, { ...SAMPLE, comparisons }, { names: NAMES }), false)
    expect(text).toContain(`1 of ${CONCLUSIONS} conclusions moved, and 1 only one run could draw:`)
    expect(text).toMatch(/slower +faster\n.*faster +cannot tell/)
  })

  it('the text has what changed; with all of it, everything', () => {
    const { arms } = SAMPLE
    const changed = {
      ...SAMPLE,
      arms: arms.map(arm => (arm.id === 'e' ? (scaled(arm, x => x * 3) as typeof arm) : arm)),
    }
    const comparison = compareRuns(SAMPLE, changed, { names: NAMES })
    const text = formatComparison(comparison, false)
    expect(text).toMatch(
      /65536 bytes: no-copy, throughput, Gbit\/s +3\.14 \(\S+\) +9\.42 \(\S+\) +3 +\S+ to \S+ +better/,
    )
    expect(text).toContain('WORSE')
    expect(text).not.toContain('65536 bytes: node-net')
    expect(text).toContain(`Both runs come to the same conclusions, all ${CONCLUSIONS}.`)
    expect(formatComparison(comparison, true)).toContain('65536 bytes: node-net')
  })
})
