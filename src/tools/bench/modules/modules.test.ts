// @module-tag long
import { describe, expect, it } from 'vitest'
import { hasBuiltInCode, isBuiltIn } from '../../../stack/streams/module.ts'
import { runOf } from '../report/run.ts'
import { formatRun } from '../report/tables.ts'
import { run } from './modules.ts'
import { NULL_MODULES, USER_MODULES } from './null-modules.ts'

describe('bench/modules', () => {
  it('prices every number of modules and every call, and decides nothing with too few rounds', async () => {
    const output: string[] = []
    const report = await run({ rounds: 2, seconds: 0.005, onProgress: text => output.push(text) })
    expect(report.points.map(({ modules }) => modules)).toEqual([0, 1, 2, 4, 8, 16])
    for (const { nanoseconds } of report.points) {
      expect(nanoseconds.samples).toHaveLength(2)
      expect(nanoseconds.min).toBeGreaterThan(0)
    }
    expect(report.operations.map(({ name }) => name)).toContain('copy of 65,536 bytes')
    expect(report.slope.samples).toHaveLength(2)
    expect(report.requirements.map(({ verdict }) => verdict)).toEqual(['unclear', 'unclear'])
    expect(report.warnings).toContain('2 rounds decide nothing: take at least 5')
    expect(output.at(-1)).toMatch(/^\[\d+\/\d+\] own modules, round 2 of 2: .* \(about \d+ s left\)$/)
    expect(formatRun(runOf(report))).toMatch(
      /through 1 module .*each module +-?[0-9.]+ .*each module of your own +-?\d/s,
    )
  })

  it('ends when it is aborted', async () => {
    const reason = new Error('enough')
    await expect(run({ signal: AbortSignal.abort(reason) })).rejects.toBe(reason)
  })

  it('the null modules have code of their own, so that calls go through a table', () => {
    expect(new Set(NULL_MODULES.map(({ read }) => read.put)).size).toBe(16)
    expect(new Set(NULL_MODULES.map(({ name }) => name)).size).toBe(16)
  })

  it("the user's modules are not built in, so that their calls are checked", () => {
    expect([NULL_MODULES.every(isBuiltIn), USER_MODULES.some(hasBuiltInCode)]).toEqual([true, false])
  })

  it('refuses rounds and times that measure nothing', async () => {
    await expect(run({ rounds: 0 })).rejects.toMatchObject({ code: 'ERR_BAD_ARGUMENT' })
    await expect(run({ seconds: 0 })).rejects.toMatchObject({ code: 'ERR_BAD_ARGUMENT' })
  })
})
