import { expect, it } from 'vitest'
import { activeMembers, applyCheckResult, type Backend, canOthersCarryLoad, withConfigs } from './farm.ts'

const LIMITS = { fall: 2, rise: 2 }
const SLOW_START_MS = 10_000

/** Two checks of one backend, as a farm takes them. */
function find(
  backends: readonly Backend[],
  index: number,
  finding: 'well' | 'silent',
  now: number,
): Backend[] {
  let all = [...backends]
  for (let i = 0; i < LIMITS.fall; i++) {
    const before = all[index]!
    const beginsSlowly = before.health === 'ill' && canOthersCarryLoad(all, before, now, SLOW_START_MS)
    all = all.with(index, applyCheckResult(before, finding, now, LIMITS, beginsSlowly))
  }
  return all
}

const shares = (backends: readonly Backend[], now: number): number[] =>
  activeMembers(backends, now, SLOW_START_MS).map(({ share }) => share)

it('a backend that comes back begins slowly while others carry the load, but not when they have just come back, too', () => {
  const config = { port: 0, weight: 1, priority: 0, isLeaving: false }
  let farm = withConfigs(
    [],
    ['10.0.0.1', '10.0.0.2'].map(address => ({ ...config, address })),
    true,
  )
  for (const index of [0, 1]) farm = find(farm, index, 'well', 0)
  expect(shares(farm, 0)).toEqual([1, 1])
  for (const index of [0, 1]) farm = find(farm, index, 'silent', 1_000)
  expect(shares(farm, 1_000)).toEqual([0, 0])
  farm = find(farm, 0, 'well', 5_000)
  farm = find(farm, 1, 'well', 6_000)
  expect(shares(farm, 6_000)).toEqual([1, 1])

  farm = find(farm, 1, 'silent', 20_000)
  farm = find(farm, 1, 'well', 21_000)
  expect(shares(farm, 21_000)).toEqual([1, 0.1])
  expect(shares(farm, 26_000)).toEqual([1, 0.5])
  expect(shares(farm, 31_000)).toEqual([1, 1])
})
