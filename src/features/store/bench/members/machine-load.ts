/** A replicated state machine that does what the store's `put` does, and its clients. */

import { connectStateMachine } from '../../../../distributed/state-machine/client/connect.ts'
import { defineStateMachine } from '../../../../distributed/state-machine/definition.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import type { OneCall } from '../../../../tools/bench/harness/loads.ts'
import { spread } from '../store-local.ts'
import { KEYS, VALUE } from './members-load.ts'

export const keyValues = defineStateMachine({
  name: 'bench',
  initial: () => ({ revision: 0, values: new Map<string, Uint8Array>() }),
  commands: {
    put(state, { key, value }: { key: string; value: Uint8Array }) {
      state.values.set(key, value)
      return ++state.revision
    },
  },
})

export async function machinePuts(host: SocketHost, members: readonly string[]): Promise<OneCall> {
  const client = await connectStateMachine(host, keyValues, { members })
  const next = spread(KEYS)
  return () => client.put({ key: next(), value: VALUE })
}
