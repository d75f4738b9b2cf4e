// @module-tag long
import { describe, expect, it } from 'vitest'
import { seedsOf } from '../../../../test/support/run-size.ts'
import { replayHint, type SoakResult, soak } from './run.ts'
import { randomScenario } from './scenario.ts'

/** What is wrong with a run, with the command that shows it again. */
const reported = (result: SoakResult): string[] =>
  result.problems.length === 0 ? [] : [...result.problems, replayHint(result.seed)]

describe('sim/soak: two stacks over a bad link, in virtual time', () => {
  it.each(seedsOf(100))(
    'seed %i: every byte arrives in order, every connection ends, no block leaks',
    seed => {
      expect(reported(soak(seed))).toEqual([])
    },
  )

  it.each(seedsOf(8))('the same seed gives the same packets at the same times: %i', seed => {
    const [one, two] = [soak(seed), soak(seed)]
    expect(two).toEqual(one)
    expect(one.packets).toBeGreaterThan(0)
  })

  it('other seeds give other runs', () => {
    expect(new Set([1, 2, 3, 4].map(seed => soak(seed).trace)).size).toBe(4)
  })

  it('a link that is cut for ever is noticed', () => {
    const scenario = { ...randomScenario(4), cut: { atMs: 600, forMs: 100_000_000 } }
    expect(soak(4, scenario).problems.join()).toMatch(/timed-out|stalled/)
  })
})
