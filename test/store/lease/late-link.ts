/** A holder's way to its store, on which it is easy to overestimate how long a lease lasts. */
import { type StoreApi, StoreClient } from '../../../src/distributed/store/client/client.ts'
import type { World } from '../../../src/entry/sim.ts'
import { StackError } from '../../../src/stack/base/errors.ts'

const CALLS = ['txn', 'grant', 'renew', 'release', 'changes'] as const
export type StoreCall = (typeof CALLS)[number]

/** Delay of a late answer, in ms. It is far more than a holder allows for clock drift, and less than a heartbeat. */
export const LATE_MS = 400

export interface LateLink {
  readonly client: StoreClient
  /** Makes all further calls fail. Answers that are on their way still arrive. */
  readonly cut: () => void
}

/**
 * @param late - the call that reaches the store at once, and whose answer is late. If it is `grant`, renewals fail, so
 * that only the grant decides when the lease ends
 */
export function lateLink(world: World, { api }: StoreClient, late: StoreCall | null): LateLink {
  let isCut = false
  const through = (call: StoreCall) => async (argument: never) => {
    if (isCut || (late === 'grant' && call === 'renew'))
      throw new StackError('ERR_TIMED_OUT', 'the store does not answer')
    const answer = await api[call](argument)
    if (call === late) await world.delay(LATE_MS)
    return answer
  }
  const calls = Object.fromEntries(CALLS.map(call => [call, through(call)]))
  const cut = (): void => {
    isCut = true
  }
  return { client: new StoreClient(calls as unknown as StoreApi), cut }
}
