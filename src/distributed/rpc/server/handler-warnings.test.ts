import { afterEach, describe, expect, it, vi } from 'vitest'
import { createErrorWarner } from './handler-warnings.ts'

const emitted = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})

afterEach(() => {
  emitted.mockClear()
})

const told = () => emitted.mock.calls.map(([text, options]) => [String(text).split(':')[0], options])

describe('rpc/server/handler-warnings: handlers that throw, without onError', () => {
  it('tells once of each place in each procedure, with the stack, whatever a peer puts in the message', () => {
    const tell = createErrorWarner()
    const errors = ['anna', 'ben\n    at home'].map(name => new Error(`no account of ${name}`))
    const [error, other] = [errors[0]!, new Error('another bug')]
    for (const one of [...errors, other]) tell(one, 'PAY')
    tell('a text', 'ASK')
    expect(told()).toEqual([
      ['PAY', { type: 'RpcHandlerWarning', code: 'PUTNEXT_RPC_HANDLER', detail: error.stack }],
      ['PAY', { type: 'RpcHandlerWarning', code: 'PUTNEXT_RPC_HANDLER', detail: other.stack }],
      ['ASK', { type: 'RpcHandlerWarning', code: 'PUTNEXT_RPC_HANDLER', detail: 'a text' }],
    ])
  })

  it('tells of so many procedures, and no more', () => {
    const tell = createErrorWarner()
    for (let i = 0; i < 1_000; i++) tell(new Error('x'), `P${i}`)
    expect(emitted).toHaveBeenCalledTimes(64)
    expect(emitted.mock.lastCall?.[0]).toContain('no further exceptions')
  })
})
