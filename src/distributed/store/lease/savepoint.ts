/**
 * Ends a lease that has a savepoint. Only its holder's release commits, and any other end rolls back. So the outcome is
 * in doubt only if a release may have reached the store.
 */

import { pause, type TimeSource } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { within } from '../../base/serial-task.ts'
import type { StoreApi } from '../client/client.ts'
import { type RefusalReason, StoreRefusal } from '../protocol/refusal.ts'
import type { Grant } from '../protocol/store-types.ts'

const ROLLED_BACK = 'rolled-back' satisfies RefusalReason
const UNKNOWN = 'release-unknown' satisfies RefusalReason
/** Delay between attempts to reach the store, in ms. */
const RETRY_MS = 250

/** Tries for at most the lease's TTL. @throws StoreRefusal `rolled-back`, `release-unknown` */
export async function commitSavepoint(api: StoreApi, time: TimeSource, grant: Grant): Promise<void> {
  const late = new AbortController()
  let outcome: string = UNKNOWN
  const attempts = async (): Promise<void> => {
    for (let isUnsure = false; !late.signal.aborted; await pause(time, RETRY_MS, late.signal)) {
      outcome = UNKNOWN
      const failure = await tryRelease(api, grant)
      if (failure === null || (failure instanceof StoreRefusal && failure.reason === ROLLED_BACK)) {
        outcome = failure?.reason ?? ''
        return
      }
      isUnsure ||= !(failure instanceof StackError) || failure.mayHaveRun
      outcome = isUnsure ? UNKNOWN : ROLLED_BACK
      if (api.isAway?.(failure) !== true) return
    }
  }
  await within(time, grant.ttlMs, attempts())
  late.abort()
  if (outcome !== '') throw new StoreRefusal(outcome)
}

async function tryRelease(api: StoreApi, grant: Grant): Promise<Error | null> {
  try {
    const refusal = await api.release(grant)
    return refusal === '' ? null : new StoreRefusal(refusal)
  } catch (error) {
    return error as Error
  }
}

/** Asks the store to roll back now. If that fails, it does so when the lease expires. */
export function revokeSavepoint(
  api: StoreApi,
  time: TimeSource,
  grant: Grant,
  waitMs: number,
): Promise<void> {
  const revoke = async (): Promise<unknown> => api.revoke?.(grant.lease)
  return within(
    time,
    waitMs,
    revoke().catch(() => {}),
  )
}
