/** The documents have the figures of the saved runs, as scripts/figures writes them. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { DOCUMENTS, filled, runsBefore, savedScenarios } from '../../scripts/project/figure-marks.mjs'
import {
  allRuns,
  README,
  REPEATS,
  secondMachineRatios,
  withSpeeds,
} from '../../scripts/project/figure-readme.mjs'
import { PLAN, REPEAT_PLAN } from '../../scripts/project/figures-plan.mjs'
import { FIGURES_SINCE } from '../../scripts/project/releases.mjs'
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
  const runs = allRuns(bench)
  const rowOf = (text: string, title: string): string[] =>
    text
      .split('\n')
      .find(line => line.startsWith(`| ${title} |`))!
      .split(/ ?\| ?/)
      .slice(2, -1)

  it('are what scripts/figures --saved writes, without marks', () => {
    expect(withSpeeds(bench, runs, secondMachineRatios(), readme)).toBe(readme)
    expect(readme).not.toContain('<!--')
  })

  it('have a row that reaches below its peer', () => {
    expect(readme).toMatch(/\| 0\.\d+ to [\d.]+ \|$/m)
  })

  it('span the rounds of a repeat, and name its machine', () => {
    const folder = mkdtempSync(join(tmpdir(), 'putnext-figures-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    for (const { save } of REPEAT_PLAN) cpSync(`docs/benchmarks/${save}.json`, join(folder, `${save}.json`))
    const before = withSpeeds(bench, allRuns(bench, folder), {}, readme)
    // This run of an old release has a median of 108 Gbit/s.
    const old = readFileSync('test/released/0.1.0/results/2026-11-21-tcp-bulk-churn.json', 'utf8')
    mkdirSync(join(folder, REPEATS))
    writeFileSync(join(folder, REPEATS, 'tcp.json'), old.replace('AMD EPYC', 'Other'))
    const after = withSpeeds(bench, allRuns(bench, folder), {}, readme)
    const title = 'TCP with offload, receiving'
    const [lowest] = rowOf(before, title)[0]!.split(' ')
    expect(rowOf(after, title)[0]).toMatch(new RegExp(`^${lowest} to 1\\d0 Gbit/s$`))
    expect(after).toMatch(/^Measured on .*, and on \d+ processors \(Other\).* 1 to 2 runs\.$/m)
  })

  it('span the ratios of a second machine', () => {
    const elsewhere = { 'tcp / bulk / node / send Gbit/s / kernel': [0.011, 99] }
    const text = withSpeeds(bench, runs, elsewhere, readme)
    expect(rowOf(text, 'TCP with offload, sending')[2]).toBe('0.011 to 99')
  })

  it('are refused without a run or a table', () => {
    expect(() => withSpeeds(bench, [], {}, readme)).toThrow('no saved run has tcp / bulk')
    expect(() => withSpeeds(bench, runs, {}, '# Putnext')).toThrow('no table of speeds')
  })
})
