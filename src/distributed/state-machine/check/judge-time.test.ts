import { expect, it } from 'vitest'
import { START_WALL_MS } from '../../../stack/machine/machine.ts'
import type { Operation } from '../../campaign/history.ts'
import { findWrongTime } from './judge-time.ts'

/** @param timesMs - that the group gave to calls which were a second apart */
const faultOf = (timesMs: number[], areClocksRight: boolean): string | undefined =>
  findWrongTime(
    timesMs.map((ms, at) => ({
      operation: {} as Operation,
      nowMs: START_WALL_MS + ms,
      startMs: at * 1_000,
      endMs: at * 1_000 + 10,
    })),
    areClocksRight,
  )?.fault

it('finds a time that stands still', () => {
  expect(faultOf([5, 5, 2_005], true)).toBeUndefined()
  expect(faultOf([5, 5, 5], false)).toBe('stands still')
})

it.each([3_600_000, -3_600_000])('finds a time that is off by %d ms, unless most clocks may be', ms => {
  expect(faultOf([ms], true)).toContain(`is off by ${ms} ms`)
  expect(faultOf([ms], false)).toBeUndefined()
})
