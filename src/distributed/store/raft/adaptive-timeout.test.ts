import { expect, it } from 'vitest'
import { AdaptiveTimeout } from './adaptive-timeout.ts'

it.each([
  [2, 500],
  [600, 2_400],
  [60_000, 12_000],
])('after an answer that took %i ms, a connection may be silent for %i ms', (tookMs, limitMs) => {
  const patience = new AdaptiveTimeout(3_000)
  patience.onReply(0, 1_000, 1_000)
  patience.onReply(0, tookMs, tookMs)
  expect(patience.limitMs(0)).toBe(limitMs)
})
