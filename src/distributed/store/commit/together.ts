/** Transactions on several stores that are committed together. */
import { isLoopback, parseAddress } from '../../../stack/base/address/address.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { RpcError } from '../../rpc/index.ts'
import type { Awaitable } from '../../rpc/stub-types.ts'
import { abortable, refuseIfAborted, type WithSignal } from '../client/abortable.ts'
import { changeOptions, type StoreChangeOptions } from '../client/call-options.ts'
import { ATTEMPTS_MAX, type StoreClient } from '../client/client.ts'
import type { Transaction } from '../client/transaction.ts'
import { isUnavailable } from '../client/unavailable.ts'
import { refuseIf, StoreRefusal } from '../protocol/refusal.ts'
import {
  type Change,
  CommitProtocol,
  type Holder,
  type JointCommit,
  type Part,
  type StorePlace,
} from '../protocol/store-types.ts'
import { unwrapTxnReply } from '../state/replies.ts'

/** A transaction and the store that it was begun on. */
export type Share = readonly [store: StoreClient, txn: Transaction]

/**
 * Commits transactions that you began yourself: all of them, or none. The first store decides; the others are notified,
 * or ask it. Unlike {@link transactTogether}, this function does not retry after a conflict.
 *
 * If the reply to the commit is lost, the client keeps asking the stores for the outcome until the client's `timeoutMs`
 * has passed. The signal of any of the transactions ends the wait.
 *
 * A store remembers 32 addresses for each of 256 other stores. A replicated store sends each of them its new member
 * list, and repeats that at intervals of up to a minute until they answer.
 * @throws StackError `ERR_CONFLICT` if data that was read has changed. Nothing was committed: start over
 * @throws an error with `mayHaveRun` if no store reported the outcome in time
 */
export async function commitTogether(...shares: readonly [Share, ...Share[]]): Promise<void> {
  const [own, ...parts] = buildParts(shares)
  const { api } = shares[0][0]
  const together = { coordinator: own!.store, own: own!.change, parts }
  if (parts.length === 0 && api.joints !== undefined) {
    // A change of one store takes effect once, however often it is sent.
    const change: WithSignal<Change> = { ...own!.change, signal: combinedSignal(shares) }
    const reply = await abortable(change.signal, true, () => api.txn(change))
    return refuseIf(!unwrapTxnReply(reply).result.succeeded, 'conflict')
  }
  await send(shares, { hasCoordinator: true, together }, async () => {
    const reply = await api.together(together)
    return reply.isDone ? '' : reply.refusal
  })
}

/** @param sendPlain - sends it without an id; returns the refusal, or an empty text if it was committed */
async function send(
  shares: readonly Share[],
  commit: JointCommit,
  sendPlain: () => Awaitable<string>,
): Promise<void> {
  const stores = shares.map(([store]) => store)
  const others = stores.slice(1).flatMap(({ api }) => api.joints ?? [])
  const request: WithSignal<JointCommit> = { ...commit, signal: combinedSignal(shares) }
  const refusal = await abortable(
    request.signal,
    true,
    async () =>
      (await stores[0]!.api.joints?.commit(request, memberAddresses(stores), others)) ?? sendPlain(),
  )
  if (refusal !== '') throw new StoreRefusal(refusal)
}

/** A signal that aborts with that of any transaction. */
function combinedSignal(shares: readonly Share[]): AbortSignal | undefined {
  const signals = [...new Set(shares.flatMap(([, { signal }]) => signal ?? []))]
  return signals.length > 1 ? AbortSignal.any(signals) : signals[0]
}

/** The addresses of all members of these stores, as far as their clients know them. */
const memberAddresses = (stores: readonly StoreClient[]): StorePlace[] =>
  stores.flatMap(({ place: storeAddress, api }) =>
    storeAddress === null
      ? []
      : (api.joints?.places ?? [storeAddress]).map(member => ({ ...storeAddress, ...member })),
  )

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
  const parts = buildParts(shares)
  if (new Set(parts.map(({ store }) => store.cluster)).size < parts.length)
    throw new StoreRefusal('store-twice')
  const among = { protocol: PROTOCOLS[protocol], parts }
  await send(shares, { hasCoordinator: false, among }, () => shares[0][0].api.among(among))
}

/**
 * Runs one atomic transaction across several stores, and retries it on conflicts or locked keys, but never after a
 * commit that may have been done. An error of `steps` reaches the caller only if its reads were true at one time.
 *
 * The protocol is two-phase commit. `steps` may see only part of another client's transaction. In that case `steps`
 * runs again, even if it threw an error.
 * @param steps - gets a transaction for each store. May run several times, so it must have no other side effects
 * @param options - its holder is that of a lease in the first store
 * @throws StackError `ERR_CONFLICT` or `ERR_BUSY` after a hundred attempts; any error from {@link commitTogether}
 * @example
 * ```js
 * import { mkdtempSync, rmSync } from 'node:fs'
 * import { transactTogether } from 'putnext/commit'
 * import { checkNodeConfig, Node, Wires } from 'putnext/node'
 * import { connectStore } from 'putnext/store'
 *
 * const folder = mkdtempSync('/tmp/stores-')
 * const wires = new Wires()
 * const start = (name, address, port) => {
 *   const links = [{ name: 'w0', driver: 'wire', wire: 'between', addresses: [address] }]
 *   const services = { store: { directory: `${folder}/${name}`, port } }
 *   return Node.start(checkNodeConfig({ version: 1, name, links, from: ['10.0.0.0/24'], services }), { wires })
 * }
 * const nodes = [await start('n1', '10.0.0.1/24', 7001), await start('n2', '10.0.0.2/24', 7002)]
 * const left = await connectStore(nodes[1], { address: '10.0.0.1', port: 7001 })
 * const right = await connectStore(nodes[0], { address: '10.0.0.2', port: 7002 })
 * await transactTogether([left, right], (debit, credit) => {
 *   debit.put('account', '-5')
 *   credit.put('account', '5')
 * })
 * for (const store of [left, right]) console.log(new TextDecoder().decode((await store.get('account')).value))
 * for (const part of [left, right, ...nodes]) await part.close()
 * rmSync(folder, { recursive: true })
 * ```
 * Output:
 * ```text
 * -5
 * 5
 * ```
 */
export async function transactTogether<T>(
  stores: readonly [StoreClient, ...StoreClient[]],
  steps: (...txns: Transaction[]) => Awaitable<T>,
  options: Holder | StoreChangeOptions | null = null,
): Promise<T> {
  const { holder, signal } = changeOptions('transactTogether()', options)
  const [first] = stores
  for (let attempt = 1; ; attempt++) {
    refuseIfAborted(signal)
    const shares = stores.map(
      (store): Share => [store, store.begin({ holder: store === first ? holder : null, signal })],
    )
    let isSent = false
    try {
      const result = await runSteps(
        steps,
        shares.map(([, txn]) => txn),
      )
      isSent = true
      await commitTogether(...(shares as [Share, ...Share[]]))
      return result
    } catch (error) {
      if (!isContention(error) || (isSent && error.mayHaveRun) || attempt === ATTEMPTS_MAX) throw error
      // The keys may be locked because a store has lost the address of another.
      if (error.reason === 'locked' && !isSent)
        for (const { api } of stores) api.joints?.introduce(memberAddresses(stores)).catch(() => {})
      await abortable(signal, false, () => first.api.pause?.(attempt))
    }
  }
}

/** Whether other transactions may be the cause, so that another attempt can succeed. */
const isContention = (error: unknown): error is StoreRefusal =>
  error instanceof StoreRefusal && (error.code === 'ERR_CONFLICT' || error.code === 'ERR_BUSY')

/**
 * Each store is read at a time of its own, so the steps may see half of another transaction.
 * @throws StoreRefusal `conflict` in place of their error, if that may be its cause
 */
async function runSteps<T>(steps: (...txns: Transaction[]) => Awaitable<T>, txns: Transaction[]): Promise<T> {
  try {
    return await steps(...txns)
  } catch (error) {
    const readers = txns.filter(txn => txn.hasRead)
    const isUnreachable = (error instanceof StoreRefusal || error instanceof RpcError) && isUnavailable(error)
    if (isUnreachable || isContention(error) || readers.length < 2) throw error
    const areCurrent = await Promise.all(readers.map(txn => txn.isCurrent()))
    throw areCurrent.includes(false) ? new StoreRefusal('conflict') : error
  }
}

/** @throws StackError `ERR_BAD_ARGUMENT` if the stores could not reach each other at the addresses that this program has */
function buildParts(shares: readonly Share[]): Part[] {
  const parts = shares.map(([store, txn]) => ({ store: endpointOf(store), change: txn.finish() }))
  const own = parts.find(({ store }) => isLoopbackAddress(store.address))
  if (own !== undefined && !parts.every(({ store }) => isLoopbackAddress(store.address)))
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `other stores cannot reach "${own.store.name}" at ${own.store.address}`,
      {
        hint: "connect to it at its node's own address",
      },
    )
  return parts
}

function isLoopbackAddress(address: string): boolean {
  const parsed = parseAddress(address)
  return parsed !== null && isLoopback(parsed)
}

function endpointOf({ place: storeAddress }: StoreClient) {
  if (storeAddress !== null) return storeAddress
  throw new StackError('ERR_BAD_ARGUMENT', 'this store takes no part in transactions over several', {
    hint: 'stores that nodes keep do, by connectStore(); etcd and the store of one program do not',
  })
}
