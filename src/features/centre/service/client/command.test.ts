import { expect, it } from 'vitest'
import type { RpcCaller } from '../../../../distributed/rpc/stub-types.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { refusedReply } from '../protocol/replies.ts'
import { sendCommand } from './command.ts'

it.each([
  new StoreRefusal('disk-full'),
  new StackError('ERR_TIMED_OUT', 'no answer', { mayHaveRun: true }),
  new StackError('ERR_TIMED_OUT', 'no answer', { mayHaveRun: true, hint: 'wait' }),
  new StackError('ERR_BAD_CONFIG', 'no such key', { hint: 'remove it' }),
])('a refusal of the centre keeps its outcome: $message', async error => {
  const caller = { call: async () => refusedReply(error) } as RpcCaller
  const { code, mayHaveRun } = error
  await expect(sendCommand(caller, 'config.set', {})).rejects.toMatchObject({ code, mayHaveRun })
})
