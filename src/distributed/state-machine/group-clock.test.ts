import { expect, it } from 'vitest'
import { agreedOffset, GroupClock } from './group-clock.ts'

const START_MS = 1.8e12
const DAY_MS = 86_400_000

it.each([0.995, 1.005])('stays with the wall clocks for a day if the monotonic clock runs at %d', rate => {
  const clock = new GroupClock()
  let nowMs = 0
  for (let realMs = 0; realMs <= DAY_MS; realMs += 5_000) {
    clock.follow(START_MS + realMs - rate * realMs)
    nowMs = clock.read(nowMs, rate * realMs)
  }
  expect(Math.abs(nowMs - START_MS - DAY_MS)).toBeLessThan(50)
})

it('goes on at full speed from a log that is a year ahead', () => {
  const clock = new GroupClock()
  const logMs = START_MS + 365 * DAY_MS
  clock.follow(START_MS)
  expect([clock.read(logMs, 0), clock.read(logMs, 500)]).toEqual([logMs, logMs + 500])
})

it('takes the latest time that a quorum has reached', () => {
  expect([agreedOffset([900, 5, 7], 2), agreedOffset([-900, 5, 7], 2), agreedOffset([900, 5], 2)]).toEqual([
    7, 5, 5,
  ])
})
