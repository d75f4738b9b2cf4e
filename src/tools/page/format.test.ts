import { expect, it } from 'vitest'
import { counted } from './format.ts'

it('a count has its thousands apart, and its noun agrees with the number that is shown', () => {
  expect([0, 1.2, 999, 1_234_567].map(count => counted(count, 'packet'))).toEqual([
    '0 packets',
    '1 packet',
    '999 packets',
    '1,234,567 packets',
  ])
})
