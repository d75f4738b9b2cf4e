import { expect, it } from 'vitest'
import { instant } from '../../../stack/base/time.ts'
import { type HealthSample, MemberHealth } from './member-health.ts'

const WELL: HealthSample = {
  isWaiting: false,
  isListed: true,
  hasLeader: true,
  hasLost: false,
  applied: 9,
  committed: 9,
}
const at = (seconds: number) => instant(seconds * 1_000_000)

it.each<[string, Partial<HealthSample>]>([
  ['waiting', { isWaiting: true, hasLeader: false, isListed: false, applied: 0 }],
  ['no-leader', { hasLeader: false }],
  ['removed', { hasLeader: false, isListed: false }],
  ['behind', { applied: 8 }],
  ['behind', { hasLost: true }],
])('is %s at once after a start, and else after four election timeouts', (problem, change) => {
  const [facts, health] = [{ ...WELL, ...change }, new MemberHealth(1_000)]
  const course = [facts, WELL, facts, facts, facts, facts, facts, WELL]
  const found = course.map((one, second) => health.problemAt(one, at(second)))
  expect(found).toEqual([problem, null, null, null, null, null, problem, null])
})

it.each([
  [100, null],
  [5_000, 'behind'],
])('judges a member that stays %i entries behind at 1,000 a second', (lag, problem) => {
  const health = new MemberHealth(500)
  const factsAt = (second: number) => ({ ...WELL, committed: 1_000 * second, applied: 1_000 * second - lag })
  for (let second = 10; second <= 20; second++) health.sample(factsAt(second), at(second))
  expect(health.problemAt(factsAt(20), at(20))).toBe(problem)
})
