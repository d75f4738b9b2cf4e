/** Transactions on several stores that are committed together. */
import { isLoopback, parseAddress } from '../../../stack/base/address.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Awaitable } from '../../rpc/stub-types.ts'
import { ATTEMPTS_MAX, type StoreClient } from '../client/client.ts'
import type { Transaction } from '../client/transaction.ts'
import { StoreRefusal } from '../protocol/refusal.ts'
import { CommitProtocol, type Holder, type Part } from '../protocol/store-types.ts'
import { UNDECIDED } from './store-sites.ts'

/** A transaction and the store that it was begun on. */
export type Share = readonly [store: StoreClient, txn: Transaction]

/**
 * Commits all transactions or none. The first store decides; the others are notified, or ask it.
 * @throws StackError `ERR_CONFLICT` if data that was read has changed. Nothing was committed: start over
 * @throws RpcError `unknown` if the first store did not answer in time; it may have decided
 */
export async function commitTogether(...shares: readonly [Share, ...Share[]]): Promise<void> {
  const [own, ...parts] = partsOf(shares)
  const [coordinator] = shares[0]
  const reply = await coordinator.api.together({ coordinator: own!.store, own: own!.change, parts })
  if (!reply.isDone) throw new StoreRefusal(reply.refusal)
}

/** Protocols by which stores decide among themselves; see `e3pc.ts` and `three-phase.ts`. */
const PROTOCOLS = { e3pc: CommitProtocol.E3PC, 'three-phase': CommitProtocol.THREE_PHASE }

/**
 * Commits all or none, like {@link commitTogether}, but any majority of the stores decides instead of a single store.
 * So with three stores or more, a store that is down does not block the others.
 * @param protocol - `three-phase` is for teaching: under a partition, some stores may commit while others abort
 * @throws StackError `ERR_CONFLICT` if a store could not do its part: nothing was committed, start over.
 * `ERR_TIMED_OUT` if no majority is connected: the stores decide later
 */
export async function commitAmong(
  protocol: keyof typeof PROTOCOLS,
  ...shares: readonly [Share, Share, ...Share[]]
): Promise<void> {
  const parts = partsOf(shares)
  if (new Set(parts.map(({ store }) => store.cluster)).size < parts.length)
    throw new StoreRefusal('store-twice')
  const refusal = await shares[0][0].api.among({ protocol: PROTOCOLS[protocol], parts })
  if (refusal === UNDECIDED)
    throw new StackError(
      'ERR_TIMED_OUT',
      'the stores have not decided in time: the transaction may still be done',
      {
        hint: 'they decide as soon as a majority of them is connected; read what it changes then',
      },
    )
  if (refusal !== '') throw new StoreRefusal(refusal)
}

/**
 * Runs one atomic transaction across several stores, and retries it on conflicts or locked keys, but never after a
 * commit that may have been done.
 * @param steps - gets a transaction for each store. May run several times, so it must have no other side effects
 * @param holder - holder of a lease in the first store, on which the commit is conditional
 * @throws StackError `ERR_CONFLICT` or `ERR_BUSY` after a hundred attempts; any error from {@link commitTogether}
 */
export async function transactTogether<T>(
  stores: readonly [StoreClient, ...StoreClient[]],
  steps: (...txns: Transaction[]) => Awaitable<T>,
  holder: Holder | null = null,
): Promise<T> {
  const [first] = stores
  for (let attempt = 1; ; attempt++) {
    const shares = stores.map((store): Share => [store, store.begin(store === first ? holder : null)])
    let isSent = false
    try {
      const result = await steps(...shares.map(([, txn]) => txn))
      isSent = true
      await commitTogether(...(shares as [Share, ...Share[]]))
      return result
    } catch (error) {
      const isOfOthers =
        error instanceof StoreRefusal && (error.code === 'ERR_CONFLICT' || error.code === 'ERR_BUSY')
      if (!isOfOthers || (isSent && error.mayHaveRun) || attempt === ATTEMPTS_MAX) throw error
      await first.api.pause?.(attempt)
    }
  }
}

/** @throws StackError `ERR_BAD_ARGUMENT` if the stores could not reach each other at the addresses that this program has */
function partsOf(shares: readonly Share[]): Part[] {
  const parts = shares.map(([store, txn]) => ({ store: placeOf(store), change: txn.finish() }))
  const own = parts.find(({ store }) => isOwn(store.address))
  if (own !== undefined && !parts.every(({ store }) => isOwn(store.address)))
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `other stores cannot reach "${own.store.name}" at ${own.store.address}`,
      {
        hint: "connect to it at its node's own address",
      },
    )
  return parts
}

function isOwn(address: string): boolean {
  const parsed = parseAddress(address)
  return parsed !== null && isLoopback(parsed)
}

function placeOf({ place }: StoreClient) {
  if (place !== null) return place
  throw new StackError('ERR_BAD_ARGUMENT', 'this store takes no part in transactions over several', {
    hint: 'stores that nodes keep do, by connectStore(); etcd and the store of one program do not',
  })
}
