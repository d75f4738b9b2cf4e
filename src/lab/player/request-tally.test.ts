import { expect, it } from 'vitest'
import { RequestTally } from './request-tally.ts'

it('waits only while an answer may still come, and for at most a minute', () => {
  const tally = new RequestTally(1_000)
  for (const number of [1, 2]) tally.recordRequest(number, 100 * number)
  expect(tally.waitsUntilMs).toBe(5_200)
  tally.recordReply(2, 10)
  expect(tally.waitsUntilMs).toBe(1_100)
  tally.recordReply(1, 4_000)
  expect([tally.waitsUntilMs, tally.late]).toEqual([Number.NEGATIVE_INFINITY, 1])
  for (const number of [3, 4]) tally.recordRequest(number, 5_000)
  expect(tally.waitsUntilMs).toBe(13_000)
  tally.recordReply(3, 50_000)
  expect(tally.waitsUntilMs).toBe(65_000)
  tally.recordFailure(4)
  expect(tally.waitsUntilMs).toBe(Number.NEGATIVE_INFINITY)
})
