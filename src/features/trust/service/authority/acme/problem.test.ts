import { expect, it } from 'vitest'
import { AcmeProblem } from './problem.ts'

it('a problem with a hint also has its text without the hint', () => {
  const problem = new AcmeProblem('malformed', 'it is wrong', { hint: 'mend it' })
  expect(problem.toJSON()).toMatchObject({
    detail: 'it is wrong; mend it',
    reason: 'it is wrong',
    hint: 'mend it',
  })
})
