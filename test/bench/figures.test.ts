/** The documents have the figures of the saved runs, as scripts/figures writes them. */
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { agreementOf } from '../../scripts/project/figures/estimates.mjs'
import { HEADLINES, inWords } from '../../scripts/project/figures/headlines.mjs'
import { DOCUMENTS, filled, README, withHeadlines, withTable } from '../../scripts/project/figures/marks.mjs'
import { byScenario, GUARDED, minutesOf, PARTS, PLAN } from '../../scripts/project/figures/plan.mjs'
import { FIGURES_SINCE } from '../../scripts/project/figures/releases.mjs'
import { runsBefore, savedScenarios, savedTables } from '../../scripts/project/figures/saved-runs.mjs'
import { GROUPS, summaryText } from '../../scripts/project/figures/summary.mjs'
import * as bench from '../../src/tools/bench/documents.ts'

const saved = savedScenarios(bench)
const fill = (text: string): string => filled(bench, saved, text)

it.each(DOCUMENTS)('%s is what scripts/figures --saved writes', path => {
  const text = readFileSync(path, 'utf8')
  expect(text).toContain('<!--= ')
  expect(text).not.toMatch(/^(?:[-*] |\d+\. )?<!--= [^>]+ -->.+$/m)
  // A new benchmark has a question mark until the figures are taken.
  expect(filled(bench, saved, savedTables().reduce(withTable, text), () => '?')).toBe(text)
})

it('the page has only runs of the plan, taken for the last release or since: "sudo scripts/figures" takes them', () => {
  expect(runsBefore(saved, FIGURES_SINCE)).toEqual([])
  const planned = PLAN.map(({ save }) => `${save}.json`)
  expect(saved.map(({ file }) => file).filter(file => !planned.includes(file))).toEqual([])
  for (const path of DOCUMENTS) expect(() => fill(readFileSync(path, 'utf8'))).not.toThrow()
})

it('the plan takes at most 50 minutes, in parts of at most ten minutes', () => {
  expect(minutesOf(PLAN)).toBeLessThanOrEqual(50)
  expect(Math.max(...PARTS.map(minutesOf))).toBeLessThanOrEqual(10)
})

it('loads last at least a second, except those that time a loop in one process', () => {
  const commands = [...PLAN.map(({ command }) => command), ...GUARDED]
  const short = commands.filter(command => /--seconds 0/.test(command))
  expect(new Set(short.map(command => command.split(' ')[0]))).toEqual(new Set(['modules', 'filter']))
})

it('the page has each group of rows', () => {
  const marks = readFileSync('docs/benchmarks.md', 'utf8').match(/(?<=<!--= summary )\w+/g)
  expect(marks?.toSorted()).toEqual(Object.keys(GROUPS).toSorted())
})

it('two runs agree only if each median lies in the interval of the other', () => {
  const first = { value: 12, interval: [10, 14] } as const
  expect(agreementOf(first, { value: 13, interval: [11, 15] })).toBe('agree')
  expect(agreementOf(first, { value: 15, interval: [11, 16] })).toBe('overlap')
  expect(agreementOf(first, { value: 24, interval: [23, 25] })).toBe('differ')
})

it('scripts/check-speed guards scenarios that are not published', () => {
  expect(GUARDED.flatMap(byScenario)).toContain('store failover --rounds 1')
})

it('names the runs that began before a date', () => {
  const released = savedScenarios(bench, 'test/released/0.2.0/results')
  expect(runsBefore(released, '2026-11-20T00:00:00Z')).toEqual([])
  const old = runsBefore(released, '2026-12-01T00:00:00Z')
  expect([old.includes('udp.json'), old.includes('nfs.json')]).toEqual([true, false])
})

describe('figures between marks', () => {
  it('are medians, ratios and tables', () => {
    const released = savedScenarios(bench, 'test/released/0.1.0/results')
    const of = (mark: string, old = ''): string =>
      filled(bench, released, `a <!--= ${mark} -->${old}<!--/-->`).replace(/^a <!--= .*? -->|<!--\/-->$/g, '')
    // Of the two runs that have it the later one counts.
    expect(of('tcp / bulk / node / receive Gbit/s')).toBe('108')
    expect(of('tcp / bulk / node / receive Gbit/s / ceiling')).toBe('0.82')
    expect(of('rpc / flight / stack / calls/s / grpc')).toBe('80')
    expect(of('copies / calls / putq + getq / nanoseconds')).toBe('9.86')
    expect(of('copies steps', '\n')).toMatch(
      /\n\| no-copy over three-copies: .* \| 2\.24 × \(1\.44–2\.53\) \| faster \|/,
    )
    expect(of('rpc flight', '\n')).toMatch(/\n\| Putnext RPC on its own stack \| 639,000 \(/)
  })

  it.each(['tcp / nothing / node / failed', 'tcp / bulk / node / failed', 'nothing', 'copies nothing'])(
    'refuses %s',
    mark => {
      for (const old of ['', '\n'])
        expect(() => fill(`<!--= ${mark} -->${old}<!--/-->`)).toThrow(`no saved run has ${mark}`)
    },
  )
})

describe('the table that a script prints', () => {
  it.each(PLAN.filter(one => one.printsTable))(
    'of $save has one place, where it stays',
    ({ save, command }) => {
      const printed = { ...saved[0]!, save, taken: { command }, output: 'title\n| a | 1 |\n' }
      const texts = DOCUMENTS.map(path => withTable(readFileSync(path, 'utf8'), printed))
        .filter(text => text.includes('| a | 1 |'))
        .map(fill)
      expect(
        texts.filter(text => text.includes(`-->\n| a | 1 |\n\nMeasured by \`${command}\``)),
      ).toHaveLength(1)
    },
  )
})

describe('the summary', () => {
  const told = saved.find(({ run, scenario }) => run.kind === 'tcp' && scenario.name === 'bulk')!
  const rivals = { a: 'A', b: 'B', c: 'C' }
  /** The lines below the table's head, for one row with these rounds. */
  function linesOf(
    figure: string,
    rounds: Record<string, number[]>,
    gaps: typeof told.run.gaps = [],
  ): string[] {
    const figures = Object.entries(rounds).map(([arm, rounds]) => ({ scenario: 'bulk', arm, figure, rounds }))
    const runs = [{ ...told, run: { ...told.run, figures, gaps } }]
    return summaryText(bench, runs, [['job', `tcp / bulk / node / ${figure}`, '', rivals]])
      .split('\n')
      .slice(2)
  }
  const five = (value: number): number[] => Array(5).fill(value)
  const rounds = { node: [18, 20, 20, 20, 22], a: five(10), b: five(20), c: five(40) }

  it('sorts the alternatives by the interval of their ratio', () => {
    expect(linesOf('Gbit/s', rounds)).toEqual([
      '| job | 20 | A 2.0× (1.8–2.2) | B 1.0× (0.90–1.1) | C 0.50× (0.45–0.55) | |',
    ])
  })

  it('cannot tell if a wide interval includes 1', () => {
    const [line] = linesOf('Gbit/s', { node: [6, 6, 6, 7, 21], b: five(20) })
    expect(line).toBe('| job | 6.0 | | | | B 0.30× (0.30–1.1) |')
  })

  it('takes a shorter time as faster', () => {
    expect(linesOf('ms', rounds)[0]).toMatch(/^\| job \| 20 \| C 2\.0× .* \| B .* \| A 0\.50× /)
  })

  it('says why an alternative has no figure', () => {
    const gap = { scenario: 'bulk', arm: 'a', kind: 'failed', reason: 'exit code 1' } as const
    expect(linesOf('ms', { node: five(1), a: five(Number.NaN), c: [2] }, [gap])).toEqual([
      '| job | 1.0 | | | | |',
      '',
      '- job, A: failed (exit code 1)',
      '- job, B: not measured yet',
      '- job, C 2.0×: too few rounds to tell',
    ])
  })

  it('says that a row has no run', () => {
    expect(linesOf('ms', {})).toEqual(['| job | not measured yet | | | | |'])
  })
})

describe('the speeds of the README', () => {
  const readme = readFileSync(README, 'utf8')

  it('are what scripts/figures --saved writes, without marks', () => {
    expect(withHeadlines(bench, saved, readme)).toBe(readme)
    expect(readme).not.toContain('<!--')
  })

  it('have a row in which Putnext is slower than another tool', () => {
    expect(readme).toMatch(/ \d+ % as fast as (?!no module)/)
  })

  it('are all measured, on one machine and from one commit', () => {
    expect(HEADLINES.filter(([title]) => !readme.includes(`| ${title} |`))).toEqual([])
    expect(readme).not.toMatch(/different commits|, and on \d+ CPUs/)
  })

  it.each([
    [2.84, [2.1, 3], '2.8 times as fast as A'],
    [1.04, [1.01, 1.1], '4 % faster than A'],
    [0.96, [0.92, 1.1], 'about as fast as A'],
    [0.93, [0.84, 1.2], 'cannot tell: 84 to 120 % as fast as A'],
    [1.6, [0.85, 2.3], 'cannot tell: 85 to 230 % as fast as A'],
    [1, [0.72, 1.01], 'cannot tell: 72 to 101 % as fast as A'],
    [2, null, 'cannot tell against A'],
    [0.391, [0.3, 0.6], '39 % as fast as A'],
  ] as const)('put %d with the interval %j as "%s"', (value, interval, words) => {
    expect(inWords({ value, interval }, 'A')).toBe(words)
  })

  it('leave out a row that has no run', () => {
    const others = saved.filter(({ run }) => run.kind !== 'http')
    expect(readme).toContain('| Answer small requests with `node:http`')
    expect(withHeadlines(bench, others, readme)).not.toContain('| Answer small requests with `node:http`')
  })

  it('name each machine', () => {
    const moved = saved.map(told =>
      told.run.kind === 'http' ? { ...told, machine: { ...told.machine, processor: 'Other' } } : told,
    )
    expect(withHeadlines(bench, moved, readme)).toMatch(/Measured on .*, and on \d+ CPUs \(Other\)/)
  })

  it('are refused without a table', () => {
    expect(() => withHeadlines(bench, saved, '# Putnext')).toThrow('no table of speeds')
  })
})
