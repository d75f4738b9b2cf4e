import { describe, expect, it } from 'vitest'
import { ProcessErrors } from '../../../../test/support/uncaught.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { seconds } from '../../../stack/base/time.ts'
import { makeTestRuntime } from '../../../stack/checks/testing/runtime.ts'
import { RpcRegistration } from './registration.ts'

describe('rpc/rpcbind/registration: an onTrouble that throws', () => {
  it('keeps no entry from being renewed, and is an uncaught exception', async () => {
    using seen = new ProcessErrors()
    const test = makeTestRuntime()
    let sets = 0
    let isDown = false
    const target = {
      set: async () => {
        if (isDown) throw new StackError('ERR_CONN_REFUSED', 'nobody there')
        return ++sets > 0
      },
      unset: async () => {
        throw new StackError('ERR_CONN_REFUSED', 'nobody there')
      },
    }
    const server = { services: [{ program: 1, version: 1 }] }
    const endpoints = [{ transport: 'tcp', address: '127.0.0.1', port: 5 }] as const
    const onTrouble = (): never => {
      throw new Error('of the program')
    }
    const registration = await RpcRegistration.start(test.runtime, target, server, endpoints, { onTrouble })
    const pass = async (): Promise<void> => {
      test.advance(seconds(21))
      for (let i = 0; i < 20; i++) await Promise.resolve()
    }
    isDown = true
    await pass()
    isDown = false
    await pass()
    expect(sets).toBe(2)
    await registration.close()
    test.finish()
    await seen.flush()
    expect(seen.uncaught.map(String)).toEqual(Array(2).fill('Error: of the program'))
  })
})
