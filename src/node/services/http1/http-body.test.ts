import { expect, it } from 'vitest'
import { HttpBody } from './http-body.ts'

const pass = (text: string): { readonly passed: string; readonly body: HttpBody } => {
  const body = new HttpBody({ kind: 'chunked' }, 'request')
  const end = body.pass(Buffer.from(text, 'latin1'), 0, text.length)
  return { passed: text.slice(0, end), body }
}

it.each([
  ['0\r\n', '\n'],
  ['1', '\nx\r\n0\r\n\r\n'],
  ['1;a', '\nx\r\n0\r\n\r\n'],
  ['1\r\nx', '\n0\r\n\r\n'],
  ['1\r\nx\r\n0\r', '\r'],
  ['0\r\na: b', '\n\r\n'],
])('a chunked body: of %j the first byte that is wrong does not pass, nor what follows', (right, wrong) => {
  const { body, passed } = pass(right + wrong)
  expect([passed, body.isMalformed, body.isComplete]).toEqual([right, true, false])
})

it('a chunked body ends behind its trailers', () => {
  const text = '3;a="b"\r\nabc\r\n0\r\na: b\r\n\r\n'
  const { body, passed } = pass(`${text}GET /`)
  expect([passed, body.isMalformed, body.isComplete]).toEqual([text, false, true])
})
