/** The documents have the figures of the saved runs, as scripts/figures writes them. */
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { DOCUMENTS, filled, runsBefore, savedScenarios } from '../../scripts/project/figure-marks.mjs'
import { PLAN } from '../../scripts/project/figures-plan.mjs'
import { FIGURES_SINCE } from '../../scripts/project/releases.mjs'
import * as bench from '../../src/bench/documents.ts'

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
      /\n\| \(e\) over \(c\): .* \| 2\.24 × \(1\.44–2\.53\) \| faster \|/,
    )
    expect(of('rpc', '\n')).toMatch(/\n\| Putnext RPC on its own stack \| 639,000 \(/)
    const limits = of('limits', '\n')
    expect(limits).toMatch(
      /\| TCP bulk, node: send Gbit\/s \| 98\.2 \| C on a TUN device \(ceiling\): 139 \| 0\.748 \| \*\*≥ 0\.9\*\* \|/,
    )
    expect(limits).toMatch(
      /UDP node: echoes in a window, datagrams\/s \| 406,000 \| C on a TUN device \(ceiling\): 511,000 \| 0\.785 \| ≥ 0\.6 \|/,
    )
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
