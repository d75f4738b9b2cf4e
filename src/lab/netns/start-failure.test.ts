import { expect, it } from 'vitest'
import { startFailure } from './start-failure.ts'

it('a process that was too slow gets the time and a hint, since its log says nothing', () => {
  const { message, hint } = startFailure('the relay', '', 60_000)
  expect(message).toBe('the relay did not start within 60 s')
  expect(hint).toContain('overloaded')
})

it('a process that ended gets its log, and the load is not blamed', () => {
  const { message, hint } = startFailure('the relay', 'no such module', null)
  expect(message).toBe('the relay does not start\nno such module')
  expect(hint).toBeFalsy()
})
