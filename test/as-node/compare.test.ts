// @module-tag heavy
/**
 * Each probe must observe on our sockets what it observes on the kernel's, in all four ways to use them.
 * `PROBES=PATTERN` runs only the probes whose titles match, and prints what they observe on the kernel.
 */
import { describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import {
  type Difference,
  differenceOf,
  isDocumented,
  PROBES,
  type Probe,
  reasonToSkip,
  WAYS,
  type Way,
} from './probe.ts'
import { type ProbeReport, runProbes } from './ways.ts'

const pattern = process.env['PROBES']
const chosen = PROBES.filter(({ title }) => new RegExp(pattern ?? '').test(title))
const runsIn = (way: string, probe: Probe): boolean => reasonToSkip(probe, way) === ''
const titlesOf = (way: string): string[] =>
  chosen.filter(probe => runsIn(way, probe)).map(({ title }) => title)
const runs = new Map<string, Promise<Map<string, ProbeReport>>>()

async function reportOf(way: Way | 'kernel', title: string): Promise<ProbeReport> {
  if (!runs.has(way)) runs.set(way, runProbes(way, titlesOf(way)))
  return (await runs.get(way)!).get(title)!
}

function expected(kernel: unknown, difference: Difference | undefined): object {
  if (difference?.threw !== undefined) return { threw: difference.threw, detail: expect.any(String) }
  const value = difference?.value === undefined ? kernel : difference.value
  return { value: typeof value === 'function' ? value(structuredClone(kernel)) : value }
}

describe('on the kernel', () => {
  for (const probe of chosen)
    it.skipIf(!runsIn('kernel', probe))(
      titleWithSkipReason(probe.title, reasonToSkip(probe, 'kernel')),
      async () => {
        const { outcome } = await reportOf('kernel', probe.title)
        if (pattern) process.stdout.write(`${probe.title}: ${JSON.stringify(outcome)}\n`)
        expect(outcome).toEqual({ value: expect.anything() })
        const { value } = outcome as { value: { with?: unknown; without?: unknown } }
        if (value.with !== undefined)
          expect(value.with, 'the option has no effect').not.toEqual(value.without)
      },
    )

  it.skipIf(pattern)(
    titleWithSkipReason("the use of the kernel's sockets is noticed", pattern ? 'only without PROBES' : ''),
    async () => {
      const reports = await Promise.all(titlesOf('kernel').map(title => reportOf('kernel', title)))
      expect(reports.flatMap(report => report.kernelCalls)).toEqual(
        expect.arrayContaining(['tcp bind', 'tcp connect', 'udp bind', 'udp connect']),
      )
    },
  )
})

describe.each(WAYS)('%s', way => {
  for (const probe of chosen)
    it.skipIf(!runsIn(way, probe))(titleWithSkipReason(probe.title, reasonToSkip(probe, way)), async () => {
      const [kernel, ours] = [await reportOf('kernel', probe.title), await reportOf(way, probe.title)]
      const difference = differenceOf(probe, way)
      expect(ours.outcome).toEqual(expected(kernel.outcome.value, difference))
      if (difference?.usesKernel) expect(ours.kernelCalls).not.toEqual([])
      else expect(ours.kernelCalls, "calls on the kernel's sockets").toEqual([])
    })
})

it('docs/reference/supported.md gives the reason for each difference', () => {
  const missing = chosen.flatMap(({ title, differences = [] }) =>
    differences.filter(each => !isDocumented(each.documented)).map(each => `${title}: ${each.documented}`),
  )
  expect(missing).toEqual([])
})
