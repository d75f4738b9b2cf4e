/** The documents have the figures of the saved runs, as scripts/figures writes them. */
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { DOCUMENTS, filled, README, withHeadlines, withTable } from '../../scripts/project/figures/marks.mjs'
import { byScenario, GUARDED, minutesOf, PARTS, PLAN } from '../../scripts/project/figures/plan.mjs'
import { FIGURES_SINCE } from '../../scripts/project/figures/releases.mjs'
import { runsBefore, savedScenarios, savedTables } from '../../scripts/project/figures/saved-runs.mjs'
import { HEADLINES, type Row, summaryText, twiceText } from '../../scripts/project/figures/summary.mjs'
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

it('the plan leaves time to spare within an hour, in parts of at most ten minutes', () => {
  expect(minutesOf(PLAN)).toBeLessThanOrEqual(57)
  expect(Math.max(...PARTS.map(minutesOf))).toBeLessThanOrEqual(10)
})

it('loads last at least a second, except those that time a loop in one process', () => {
  const commands = [...PLAN.map(({ command }) => command), ...GUARDED]
  const short = commands.filter(command => /--seconds 0/.test(command))
  expect(new Set(short.map(command => command.split(' ')[0]))).toEqual(new Set(['modules', 'filter']))
})

it.each(HEADLINES)('the plan takes "%s" twice, with the same loads', (_, path) => {
  const [kind = '', scenario = ''] = path.split(' / ')
  const takes = PLAN.filter(({ command }) => {
    const [own, ...scenarios] = command.split(' --')[0]!.split(' ')
    if (kind === 'labs') return /time-labs json /.test(command)
    return own === kind && (scenarios.length === 0 || scenarios.includes(scenario))
  })
  expect(takes.map(({ save }) => save.startsWith('again/'))).toEqual([false, true])
  expect(new Set(takes.map(({ command }) => command.split('--rounds')[1])).size).toBe(1)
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
      '| job | 20 | A 2.0× (1.8–2.2) | B 1.0× (0.90–1.1) | C 0.50× (0.45–0.55) |',
    ])
  })

  it('takes a shorter time as faster', () => {
    expect(linesOf('ms', rounds)[0]).toMatch(/^\| job \| 20 \| C 2\.0× .* \| B .* \| A 0\.50× /)
  })

  it('says why an alternative has no figure', () => {
    const gap = { scenario: 'bulk', arm: 'a', kind: 'failed', reason: 'exit code 1' } as const
    expect(linesOf('ms', { node: five(1), a: five(Number.NaN), c: [2] }, [gap])).toEqual([
      '| job | 1.0 | | | |',
      '',
      '- job, A: failed (exit code 1)',
      '- job, B: not measured yet',
      '- job, C 2.0×: too few rounds to tell',
    ])
  })

  describe('with a second run', () => {
    const runOf = (node: number[], startedAt: string) => ({
      ...told.run,
      machine: { ...told.machine, startedAt },
      gaps: [],
      figures: Object.entries({ node, a: five(20) }).map(([arm, rounds]) => ({
        scenario: 'bulk',
        arm,
        figure: 'Gbit/s',
        rounds,
      })),
    })
    /** The row in the summary, and in the table of both runs. */
    function linesWith(second: number[], rivals: Row[3] = { a: 'A' }): unknown[] {
      const again = { ...told, run: runOf(second, '2027-01-01T10:40:00Z') }
      const runs = [{ ...told, run: runOf([10, 12, 12, 12, 14], '2027-01-01T10:00:00Z'), again }]
      const rows: Row[] = [['job', 'tcp / bulk / node / Gbit/s', '', rivals]]
      return [summaryText, twiceText].map(textOf => textOf(bench, runs, rows).split('\n')[2])
    }

    it('shows only the first result if they agree, with the span of both intervals', () => {
      expect(linesWith([11, 13, 13, 13, 15])).toEqual([
        '| job | 12 | | | A 0.60× (0.50–0.75) |',
        '| job | A | 0.60× (0.50–0.70) | 0.65× (0.55–0.75) | agree | 40 |',
      ])
    })

    it('shows both if either lies outside the interval of the other', () => {
      expect(linesWith([11, 15, 15, 15, 16])[0]).toBe('| job | 12 | | | A 0.60× and 0.75× (0.50–0.80) |')
      expect(linesWith(five(13))).toEqual([
        '| job | 12 | | | A 0.60× and 0.65× (0.50–0.70) |',
        expect.stringContaining('| overlap |'),
      ])
    })

    it('claims an order only if both runs have it', () => {
      expect(linesWith(five(24))).toEqual([
        '| job | 12 | | A 0.60× and 1.2× (0.50–1.2) | |',
        expect.stringContaining('| differ |'),
      ])
    })

    it('shows both if they agree, but only one of them has an order', () => {
      expect(linesWith([11, 13, 13, 13, 21])[0]).toBe('| job | 12 | | A 0.60× and 0.65× (0.50–1.1) | |')
    })

    it('compares the figure itself if the row has no alternative', () => {
      expect(linesWith(five(24), {})[0]).toBe('| job | 12 and 24 | | | |')
    })
  })

  it('says that a row has no run', () => {
    expect(linesOf('ms', {})).toEqual(['| job | not measured yet | | | |'])
  })
})

describe('the speeds of the README', () => {
  const readme = readFileSync(README, 'utf8')

  it('are what scripts/figures --saved writes, without marks', () => {
    expect(withHeadlines(bench, saved, readme)).toBe(readme)
    expect(readme).not.toContain('<!--')
  })

  it('have a row in which Putnext is slower', () => {
    expect(readme).toMatch(/ 0\.\d+× \(0\.\d+–0\.\d+\) \|$/m)
  })

  it('leave out a row that has no run', () => {
    const others = saved.filter(({ run }) => run.kind !== 'link')
    expect(readme).toContain("| Error of a link's delay")
    expect(withHeadlines(bench, others, readme)).not.toMatch(/Error of a link's delay|not measured/)
  })

  it('name each machine', () => {
    const machine = { ...saved[0]!.machine, processor: 'Other' }
    const text = withHeadlines(bench, [...saved, { ...saved[0]!, machine, installed: true }], readme)
    expect(text).toMatch(/Measured on .*, and on \d+ CPUs \(Other\).* the installed package\. /)
  })

  it('are refused without a table', () => {
    expect(() => withHeadlines(bench, saved, '# Putnext')).toThrow('no table of speeds')
  })
})
