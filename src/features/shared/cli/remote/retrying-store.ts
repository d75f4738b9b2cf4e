/** Lets a command that follows a store wait for an election or a restart, and report that it does. */
import { setTimeout as delay } from 'node:timers/promises'
import type { RpcCaller } from '../../../../distributed/rpc/stub-types.ts'
import { asNotRun } from '../../../../distributed/store/client/unanswered.ts'
import { isUnavailable, throwIfTemporary } from '../../../../distributed/store/client/unavailable.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { storeV1Procedures } from '../../../../distributed/store/protocol/store-types.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { changesStore } from './node-store-caller.ts'

/** Longest time without a leader or an answer, in ms. Elections take seconds, even with long timeouts. */
const OUTAGE_MS = 60_000
const PAUSE_MS = 200

export interface StoreFollower {
  readonly out: { note(text: string): void }
  readonly signal: AbortSignal
}

/** Repeats reads while the store is away. A store that has never answered is not waited for: it may not exist. */
export function retrying(caller: RpcCaller, { out, signal }: StoreFollower, outageMs = OUTAGE_MS): RpcCaller {
  let hasAnswered = false
  return {
    call: async (procedure, value) => {
      if (changesStore(procedure, value)) return caller.call(procedure, value)
      for (let since: number | null = null; ; await delay(PAUSE_MS, undefined, { signal }))
        try {
          // A request that waits for changes would hide the store's return for as long.
          const isProbe = since !== null && procedure.name === storeV1Procedures.changes.name
          const reply = throwIfTemporary(
            await caller.call(procedure, isProbe ? { ...value, waitMs: 0 } : value),
          )
          if (since !== null) out.note('the store answers again')
          hasAnswered = true
          return reply
        } catch (error) {
          if (signal.aborted || !isUnavailable(error) || !(hasAnswered || error instanceof StoreRefusal))
            throw error
          const { code, message } = asNotRun(error) as StackError
          const seconds = outageMs / 1_000
          if (since === null)
            out.note(`waiting up to ${seconds} s for the store, so what is shown may be old: ${message}`)
          since ??= performance.now()
          if (performance.now() - since >= outageMs)
            throw new StackError(code, `the store was away for ${seconds} s: ${message}`, {
              hint: '"putnext cluster members" shows which members of the store answer',
            })
        }
    },
  }
}
