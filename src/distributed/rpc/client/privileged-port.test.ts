import { expect, it } from 'vitest'
import { StackError } from '../../../stack/base/errors.ts'
import { portProblem } from './privileged-port.ts'

it.each([
  ['EACCES', 'forbidden'],
  ['EPERM', 'forbidden'],
  ['ECONNREFUSED', null],
])('the problem of a port for which the kernel returns %s is %s', (code, problem) => {
  const cause = new StackError('ERR_HOST', 'no bind', { cause: Object.assign(new Error('bind'), { code }) })
  expect(portProblem(new StackError(cause.code, 'no connection', { cause }))).toBe(problem)
})

it("does not take a server's refusal for one of the port", () => {
  expect(portProblem(new StackError('ERR_ACCESS', 'the certificate of EACCES is refused'))).toBeNull()
})
