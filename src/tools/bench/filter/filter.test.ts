// @module-tag long
import { expect, it } from 'vitest'
import { runOf } from '../report/run.ts'
import { reportIn } from '../report/saved.ts'
import { formatRun } from '../report/tables.ts'
import { run } from './filter.ts'

it('bench filter prices known and new connections, in a report that is read back', async () => {
  const report = reportIn(JSON.parse(JSON.stringify(await run({ rounds: 1, seconds: 0.002 }))), 'report')
  expect(report.requirements.map(({ limit }) => limit)).toEqual(
    [5, 220].flatMap(atMost => new Array(5).fill({ atMost })),
  )
  for (const { measured } of report.requirements) expect(measured).toBeGreaterThan(0)
  expect(formatRun(runOf(report))).toContain('known connections, 1000 rules')
})
