/**
 * Makes a store the successor of others, so that their clients continue with it. Its revision jumps first: otherwise
 * those clients would miss changes, and get fencing numbers that were used before.
 */

import { storeStatus } from '../../../distributed/store/client/status.ts'
import { type RefusalReason, StoreRefusal } from '../../../distributed/store/protocol/refusal.ts'
import { PREDECESSORS, type StoreV1Client } from '../../../distributed/store/protocol/store-types.ts'
import { StackError } from '../../../stack/base/errors.ts'

/** Minimum number of revisions to jump past the highest known one. */
const JUMP_MIN = 1_000_000
const UNSUPPORTED: ReadonlySet<string> = new Set<RefusalReason>([
  'upgrade-needed',
  'successor-upgrade',
  'etcd-jump',
  'etcd-successor',
])

export interface StoreIdentity {
  readonly id: bigint
  /** Ids of the stores that it succeeds, the latest first. */
  readonly predecessors: readonly bigint[]
}

export async function identityOf(api: StoreV1Client): Promise<StoreIdentity> {
  const { cluster: id } = await storeStatus(api)
  if (id === 0n) throw new StoreRefusal('not-leader')
  return { id, predecessors: await api.predecessors() }
}

/**
 * The first revision that no client can have seen. A backup does not record which revision its store reached later, or
 * whether the backup was already loaded once. So use the current time in microseconds: no store creates more than one
 * revision per microsecond.
 */
export const unseenRevision = (...known: readonly bigint[]): bigint =>
  BigInt(Math.max(Date.now() * 1_000, ...known.map(revision => Number(revision) + JUMP_MIN)))

/** @returns null if the call succeeded; the reason if this store cannot do it @throws StoreRefusal for other refusals */
export async function unsupportedReason(call: Promise<string>): Promise<string | null> {
  const refusal = await call
  if (refusal === '') return null
  if (UNSUPPORTED.has(refusal)) return new StoreRefusal(refusal).message
  throw new StoreRefusal(refusal)
}

/** The list to record: without repetitions or the store itself, and without the oldest if there are too many. */
export const predecessorsFor = (own: bigint, ids: readonly bigint[]): bigint[] =>
  [...new Set(ids)].filter(id => id !== own).slice(0, PREDECESSORS)

export const cannotSucceed = (reason: string): StackError =>
  new StackError('ERR_NOT_SUPPORTED', `--succeeds is refused, and nothing was changed: ${reason}`, {
    hint: 'leave it out, and restart the programs and nodes that used the former store',
  })

/** Adds predecessors to a store that was loaded earlier. @throws StackError `ERR_NOT_SUPPORTED`; StoreRefusal */
export async function addPredecessors(api: StoreV1Client, ids: readonly bigint[]): Promise<void> {
  const { id, predecessors } = await identityOf(api)
  const all = predecessorsFor(id, [...ids, ...predecessors])
  if (all.every(one => predecessors.includes(one))) return
  const run = async (call: Promise<string>): Promise<void> => {
    const reason = await unsupportedReason(call)
    if (reason !== null) throw cannotSucceed(reason)
  }
  // A jump discards the history, so check first that the store can record the list.
  await run(api.succeed(predecessors))
  await run(api.jump(unseenRevision((await storeStatus(api)).revision)))
  await run(api.succeed(all))
}
