import { expect, it } from 'vitest'
import { StackError } from '../../../stack/base/errors.ts'
import { kernelError } from '../../../stack/kernel/errors.ts'
import { portProblem } from './privileged-port.ts'

it.each([
  ['EACCES', 'forbidden'],
  ['EPERM', 'forbidden'],
  ['EADDRINUSE', 'taken'],
  ['ECONNREFUSED', null],
])('a port for which the kernel returns %s is %s', (code, problem) => {
  const cause = kernelError(Object.assign(new Error('bind failed'), { code }))
  expect(portProblem(new StackError(cause.code, 'no connection', { cause }))).toBe(problem)
})

it("does not take a server's refusal for one of the port", () => {
  expect(portProblem(new StackError('ERR_ACCESS', 'the certificate of EACCES is refused'))).toBeNull()
})
