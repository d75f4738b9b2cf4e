import { expect, it } from 'vitest'
import { StackError } from './errors.ts'
import {
  deserializeError,
  deserializeStackError,
  errorSummary,
  type SerializedError,
  serializeError,
} from './serialized-error.ts'

const sent = (error: unknown): SerializedError => JSON.parse(JSON.stringify(serializeError(error)))
const cause = Object.assign(new RangeError('too far'), { code: 'ERANGE' })
const error = new StackError('ERR_BUSY', 'busy', { hint: 'wait', mayHaveRun: true, cause })

it('keeps code, hint, cause and stack', () => {
  const received = deserializeError(sent(error))
  expect(received).toBeInstanceOf(StackError)
  expect(received).toMatchObject({ ...error, message: 'busy', stack: error.stack })
  expect(received.cause).not.toBeInstanceOf(StackError)
  expect(received.cause).toMatchObject({ name: 'RangeError', code: 'ERANGE', stack: cause.stack })
})

it('the summary has only the released fields', () => {
  expect(errorSummary(error)).toStrictEqual({
    code: 'ERR_BUSY',
    message: 'busy',
    hint: 'wait',
    mayHaveRun: true,
  })
})

it('any other error, and an unknown code, can arrive as ERR_HOST', () => {
  expect(deserializeStackError(sent(cause), 'on b: ')).toMatchObject({
    code: 'ERR_HOST',
    message: 'on b: too far',
  })
  expect(deserializeStackError({ code: 'toString' as never, message: '' }).code).toBe('ERR_HOST')
})

it('sends a circle of causes, and values that are no errors', () => {
  const circle = new Error('again')
  circle.cause = circle
  expect(JSON.stringify(sent(circle)).match(/"message"/g)).toHaveLength(5)
  expect(deserializeError(sent(null)).message).toBe('null')
  expect(deserializeError(sent(Object.create(null))).message).toBe('an object without text')
})
