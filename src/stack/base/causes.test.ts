import { expect, it } from 'vitest'
import { hasCause } from './causes.ts'

it('looks at the error and at its causes, which may form a circle', () => {
  const inner = new RangeError('inner')
  const outer = new Error('outer', { cause: inner })
  inner.cause = outer
  const isRange = (cause: Error): boolean => cause instanceof RangeError
  expect([inner, outer, 'text'].map(error => hasCause(error, isRange))).toEqual([true, true, false])
  expect(hasCause(outer, () => false)).toBe(false)
})
