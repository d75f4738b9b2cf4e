/** The documents have the figures of the saved runs, as scripts/figures writes them. */
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { DOCUMENTS, filled, runsBefore, savedScenarios } from '../../scripts/project/figures/marks.mjs'
import { PLAN } from '../../scripts/project/figures/plan.mjs'
import { README, withSpeeds } from '../../scripts/project/figures/readme.mjs'
import { FIGURES_SINCE } from '../../scripts/project/figures/releases.mjs'
import * as bench from '../../src/tools/bench/documents.ts'

const saved = savedScenarios(bench)
const fill = (text: string): string => filled(bench, saved, text)

it.each(DOCUMENTS)('%s is what scripts/figures --saved writes', path => {
  const text = readFileSync(path, 'utf8')
  expect(text).toContain('<!--= ')
  expect(text).not.toMatch(/^(?:[-*] |\d+\. )?<!--= [^>]+ -->.+$/m)
  // A new benchmark has a question mark until the figures are taken.
  expect(filled(bench, saved, text, () => '?')).toBe(text)
})

it('the page has only runs of the plan, taken for the last release or since: "sudo scripts/figures" takes them', () => {
  expect(runsBefore(saved, FIGURES_SINCE)).toEqual([])
  const planned = PLAN.map(({ save }) => `${save}.json`)
  expect(saved.map(({ file }) => file).filter(file => !planned.includes(file))).toEqual([])
  for (const path of DOCUMENTS) expect(() => fill(readFileSync(path, 'utf8'))).not.toThrow()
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
    expect(of('rpc', '\n')).toMatch(/\n\| Putnext RPC on its own stack \| 639,000 \(/)
    const limits = of('limits', '\n')
    expect(limits).toContain('| TCP bulk, node: send Gbit/s | ≥ 0.9 × C on a TUN device | 0.748 |')
    // A limit that is held is counted, not listed.
    expect(limits).toMatch(/^\n[1-9]\d* limits are held, \d+ are undecided, and these [1-9]\d* are missed/)
    expect(limits).not.toContain('UDP node: echoes in a window')
    // Each requirement once, that of a scenario with its latest run only.
    expect(limits.match(/bulk, node: send/g)).toHaveLength(1)
  })

  it.each(['tcp / nothing / node / failed', 'tcp / bulk / node / failed', 'nothing', 'copies nothing'])(
    'refuses %s',
    mark => {
      for (const old of ['', '\n'])
        expect(() => fill(`<!--= ${mark} -->${old}<!--/-->`)).toThrow(`no saved run has ${mark}`)
    },
  )
})

describe('the speeds of the README', () => {
  const readme = readFileSync(README, 'utf8')
  const rowOf = (text: string, title: string): string[] =>
    text
      .split('\n')
      .find(line => line.startsWith(`| ${title} |`))!
      .split(/ ?\| ?/)
      .slice(2, -1)

  it('are what scripts/figures --saved writes, without marks', () => {
    expect(withSpeeds(bench, saved, readme)).toBe(readme)
    expect(readme).not.toContain('<!--')
  })

  it('have a row that reaches below its peer', () => {
    expect(readme).toMatch(/\| 0\.\d+ \(0\.\d+–0\.\d+\) \|/)
  })

  it('are medians and ratios of the same rounds, with intervals that outliers do not widen; each machine is named', () => {
    const rounds = {
      node: [1, 18, 20, 20, 20, 20, 20, 22, 900, 30, 30, 30, 30, 30, 30],
      ceiling: [40, 40],
      gvisor: Array(9).fill(10),
    }
    const figures = Object.entries(rounds).flatMap(([arm, rounds]) =>
      ['send Gbit/s', 'receive Gbit/s'].map(figure => ({ scenario: 'bulk', arm, figure, rounds })),
    )
    const bulk = saved.find(({ run, scenario }) => run.kind === 'tcp' && scenario.name === 'bulk')!
    const run = { ...bulk.run, figures, machine: { ...bulk.run.machine, processor: 'Other' } }
    const text = withSpeeds(bench, [{ ...bulk, run }, ...saved], readme)
    expect(rowOf(text, 'TCP, sending')).toEqual([
      '22 Gbit/s',
      '–',
      '0.24 (too few rounds)',
      '2.0 (1.8–2.2)',
      '–',
    ])
    expect(text).toMatch(/Measured on .*, and on \d+ processors \(Other\).*\d\. Another machine/)
  })

  it('are refused without a run or a table', () => {
    expect(() => withSpeeds(bench, [], readme)).toThrow('no saved run has tcp / pair')
    expect(() => withSpeeds(bench, saved, '# Putnext')).toThrow('no table of speeds')
  })
})
