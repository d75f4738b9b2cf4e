/** A store as programs see it, whether it is in this process or behind RPC. */

import { requireTime } from '../../../stack/base/time.ts'
import type { Awaitable } from '../../rpc/stub-types.ts'
import { type Bytes, keyOf, storedValue } from '../protocol/bytes.ts'
import { keyAsText } from '../protocol/key-text.ts'
import { refuseIf, StoreRefusal } from '../protocol/refusal.ts'
import {
  type Among,
  type AuthCommand,
  type Change,
  type ChangeOfKey,
  type ChangesOfRevision,
  type ChangesReply,
  type ChangesRequest,
  type ChangesTold,
  type Grant,
  type GrantReply,
  type GrantRequest,
  type Holder,
  type KeyValue,
  type LeaseReply,
  type LeaseRequest,
  type Operation,
  OperationKind,
  type PeopleSeen,
  type Range,
  type RangeResult,
  type SavepointsSeen,
  type StorePlace,
  type StoreStatus,
  type Together,
  type Txn,
  type TxnDone,
  type TxnReply,
  type UndoCounts,
} from '../protocol/store-types.ts'
import type { guarded } from '../server/guarded.ts'
import type { ServedStore } from '../server/served.ts'
import { isReadOnly } from '../state/execute.ts'
import { unwrapTxnReply } from '../state/replies.ts'
import { abortable, refuseIfAborted, type StoreCallOptions, type WithSignal } from './abortable.ts'
import { checkOptions, requireArgument } from './arguments.ts'
import { changeOptions, type StoreChangeOptions } from './call-options.ts'
import type { JointApi } from './joint-api.ts'
import { type Look, readRange, readRangeAsText } from './pages.ts'
import { parseReadOptions, type StoreReadOptions } from './read-options.ts'
import {
  endOfPrefix,
  storedSpan,
  storedTxn,
  type TextTxn,
  textChanges,
  textRange,
  textResult,
  type WithKeyBytes,
  type WithKeys,
} from './text-keys.ts'
import { Transaction } from './transaction.ts'
import { asNotRun } from './unanswered.ts'
import { sendFenced, type WriteFence } from './write-fence.ts'

/**
 * The store's interface, implemented locally by `StoreService` and remotely by `StoreV1Client`. Its keys have one
 * character for each byte, as on the wire.
 */
export interface StoreApi {
  /** A remote call crosses the network, passes {@link guarded}, and arrives at {@link ServedStore.txn}. */
  txn(argument: Change): Awaitable<TxnReply>
  grant(argument: GrantRequest): Awaitable<GrantReply>
  renew(argument: Holder): Awaitable<number>
  release(argument: Holder): Awaitable<string>
  /** Ends a lease without its holder's release, and rolls its savepoint back. */
  revoke?(lease: bigint): Awaitable<string>
  compact(argument: bigint): Awaitable<string>
  /** Jumps to a later revision, and compacts all history before it. */
  jump?(argument: bigint): Awaitable<string>
  /** Returns the ids of the stores that this one succeeds. */
  predecessors?(): Awaitable<readonly bigint[]>
  /** Returns a lease's TTL, for a backup. @internal */
  lease?(question: LeaseRequest): Awaitable<LeaseReply>
  /** Returns the undo lists of open savepoints, for a backup. */
  savepoints?(known: UndoCounts): Awaitable<SavepointsSeen>
  /** Returns users and roles, unless the caller has their revision. */
  people?(known: bigint): Awaitable<PeopleSeen>
  changePeople?(argument: AuthCommand): Awaitable<string>
  changes(argument: ChangesRequest): Awaitable<ChangesReply>
  status(): Awaitable<StoreStatus>
  together(argument: Together): Awaitable<TxnReply>
  among(argument: Among): Awaitable<string>
  /** Set if the client knows the store's members, and can ask for the outcome of a commit whose reply was lost. */
  readonly joints?: JointApi
  /** Backs off briefly, so that two conflicting clients do not collide again. @param attempt - from 1 */
  pause?(attempt: number): Promise<void>
  /** Whether this error means that the store is temporarily unavailable. */
  isAway?(error: unknown): boolean
  /**
   * Reports that the client has moved to a store that was restored from a backup. That store has none of its leases.
   * @returns a function that removes the listener
   */
  onReplaced?(listener: () => void): () => void
  /** Time without any answer after which `acquire` with `waitMs` takes the store for down, in ms. */
  readonly silenceMs?: number
  /** The measured round trip to the store, in ms. */
  roundTripMs?(): number
  /** Closes the connection, if there is one. */
  close?(): Awaitable<void>
}

/** Options of {@link StoreClient.put}. */
export interface PutOptions extends StoreCallOptions {
  /** Lease to attach the key to. The key is deleted when the lease ends. */
  readonly lease?: bigint
  /** Makes the change conditional on a lease: it is refused if the lease has ended. */
  readonly holder?: Holder
}

/** Options of {@link StoreClient.watch}. */
export interface WatchOptions extends StoreCallOptions {
  /**
   * After this long without a change, 60 seconds at most, the watch yields a revision without changes: all changes up
   * to it have been delivered.
   */
  readonly progressMs?: number
  /** Delivers a large revision in fragments; `more` says that another one follows. */
  readonly fragments?: boolean
}

/** Maximum attempts of a transaction that keeps conflicting. */
export const ATTEMPTS_MAX = 100
/** Attempt number passed to the backoff, to set how long a watch pauses while its store is being reopened. */
const UNAVAILABLE_BACKOFF_STEP = 10
/** How long one request for changes waits before it is repeated, in ms. */
const WAIT_MS = 30_000

const buildChange = (success: readonly Operation[], holder: Holder | null): Change => ({
  txn: { compares: [], success, failure: [] },
  holder,
  request: null,
})

/**
 * A client of the transactional key-value store. `connectStore` returns one for a store on the network, and `openStore`
 * for a store in a local folder. It accepts keys as text or bytes, and returns them as text.
 *
 * A key can have up to 64 KiB, and a value up to 1.5 MiB. You can pass both as text or as bytes. The store keeps text
 * as UTF-8, and orders keys by their bytes.
 *
 * A result has its key as text, and the key's bytes in `keyBytes`. Spreading a result does not copy `keyBytes`, because
 * it is a getter. If a key is not valid UTF-8, each invalid byte appears in the text as a lone surrogate: `'\udcff'` is
 * the byte 0xff. You can therefore pass the key of any result to any call.
 */
export class StoreClient {
  /**
   * The store's raw RPC interface, for calls such as `revoke` and `compact` that have no method here. It represents a
   * key as a string with one character for each byte.
   */
  readonly api: StoreApi
  private readonly firstAddress: StorePlace | null
  /** The lease on which this client's changes are conditional: the store refuses them once the lease has ended. */
  private readonly holder: Holder | null
  private fence: WriteFence | null = null

  /** @internal */
  constructor(api: StoreApi, storeAddress: StorePlace | null = null, holder: Holder | null = null) {
    this.api = api
    this.firstAddress = storeAddress
    this.holder = holder
  }

  /**
   * The address at which other stores reach this store, which is that of the last known leader. Null if they cannot
   * reach it.
   */
  get place(): StorePlace | null {
    const { firstAddress, api } = this
    if (firstAddress === null || api.joints === undefined) return firstAddress
    return { ...firstAddress, cluster: api.joints.cluster, ...api.joints.places[0] }
  }

  /** Returns a client whose changes are conditional on a lease: they are refused once it has ended. */
  under(holder: Holder): StoreClient {
    const client = new StoreClient(this.api, this.place, holder)
    client.fence = this.fence
    return client
  }

  /**
   * Like {@link under}, but changes are also refused once the right behind `fence` has ended.
   * @internal
   */
  static fenced(store: StoreClient, holder: Holder, fence: WriteFence): StoreClient {
    const client = store.under(holder)
    client.fence = fence
    return client
  }

  /** Closes the client. A store from `openStore` closes with it. */
  async close(): Promise<void> {
    await this.api.close?.()
  }

  /** Calls {@link close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /**
   * Reads one key.
   * @param options - or only the revision to read; 0 for the latest
   * @returns null if the key does not exist
   */
  async get(
    key: Bytes,
    options: bigint | (StoreCallOptions & { readonly revision?: bigint }) = 0n,
  ): Promise<WithKeyBytes<KeyValue> | null> {
    const isOptions = typeof options === 'object'
    if (isOptions) checkOptions('get()', options, ['revision', 'signal'])
    const revision = isOptions ? (options.revision ?? 0n) : options
    const signal = isOptions ? options.signal : undefined
    const { range } = await readRange(txn => this.send(txn, null, signal), { key: keyOf(key), revision })
    return textRange(range).values[0] ?? null
  }

  /** All keys that begin with `prefix`, in the order of their bytes. `more.key` and `more.end` replace its bounds. */
  async list(prefix: Bytes, more: StoreReadOptions = {}): Promise<WithKeyBytes<RangeResult>> {
    const range = { key: prefix, end: endOfPrefix(prefix), ...parseReadOptions('list()', more) }
    return (await this.read(range, more?.signal)).range
  }

  /** Reads a range of keys. */
  async range(range: StoreReadOptions): Promise<WithKeyBytes<RangeResult>> {
    return (await this.read(parseReadOptions('range()', range), range.signal)).range
  }

  /** Reads a range, along with the store's revision at that read. */
  async look(range: StoreReadOptions): Promise<WithKeyBytes<Look>> {
    return await this.read(parseReadOptions('look()', range), range.signal)
  }

  private read(
    range: WithKeys<Partial<Range>>,
    signal: AbortSignal | undefined,
  ): Promise<WithKeyBytes<Look>> {
    return readRangeAsText(txn => this.send(txn, null, signal), range)
  }

  /**
   * Sets the value of a key.
   * @returns the store's revision after the change
   */
  async put(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<bigint> {
    checkOptions('put()', options, ['lease', 'holder', 'signal'])
    const { lease = 0n, holder, signal } = options
    const put = {
      key: keyOf(key),
      value: storedValue(value),
      lease,
      previous: false,
      keepValue: false,
      keepLease: false,
    }
    const change = buildChange([{ kind: OperationKind.PUT, put }], holder ?? this.holder)
    return (await this.change(change, signal)).revision
  }

  /**
   * Deletes a key.
   * @returns whether the key existed
   */
  async remove(key: Bytes, options?: Holder | StoreChangeOptions): Promise<boolean> {
    const { holder, signal } = changeOptions('remove()', options)
    const remove = { key: keyOf(key), end: '', previous: false }
    const change = buildChange([{ kind: OperationKind.REMOVE, remove }], holder ?? this.holder)
    const { result } = await this.change(change, signal)
    const [done] = result.results
    return done?.kind === OperationKind.REMOVE && done.remove.removed > 0n
  }

  /**
   * Compares and changes keys atomically, like a transaction in etcd. Keys and values are text or bytes.
   * @throws StackError; nothing was changed, unless `mayHaveRun` is true
   */
  async txn(
    txn: TextTxn,
    options: Holder | StoreChangeOptions | null = null,
  ): Promise<WithKeyBytes<TxnDone>> {
    const { holder, signal } = changeOptions('txn()', options)
    const { revision, result } = await this.send(storedTxn(txn), holder ?? this.holder, signal)
    return { revision, result: textResult(result) }
  }

  private async send(txn: Txn, holder: Holder | null, signal: AbortSignal | undefined): Promise<TxnDone> {
    try {
      return await this.change({ txn, holder, request: null }, signal)
    } catch (error) {
      throw isReadOnly(txn) ? asNotRun(error) : error
    }
  }

  private change(change: Change, signal: AbortSignal | undefined): Promise<TxnDone> {
    if (signal === undefined) return this.execute(change)
    return abortable(signal, !isReadOnly(change.txn), () => this.execute({ ...change, signal }))
  }

  private async execute(change: WithSignal<Change>): Promise<TxnDone> {
    const { api, fence } = this
    if (fence === null || change.holder === null) return unwrapTxnReply(await api.txn(change))
    return sendFenced(fence, change.txn, async txn => unwrapTxnReply(await api.txn({ ...change, txn })))
  }

  /**
   * Grants an unnamed lease, which the caller must renew. The TTL is rounded up to whole milliseconds.
   * @throws StoreRefusal
   */
  async grant(request: GrantRequest & StoreCallOptions): Promise<Grant> {
    const { ttlMs, signal } = request
    refuseIf(typeof ttlMs !== 'number' || !(ttlMs >= 1 && ttlMs <= Number.MAX_SAFE_INTEGER), 'ttl-range')
    const reply = await abortable(
      signal,
      true,
      () => this.api.grant({ ...request, ttlMs: Math.ceil(ttlMs) }),
      late => late.isGranted && this.api.release(late.grant),
    )
    if (reply.isGranted) return reply.grant
    throw new StoreRefusal(reply.refusal)
  }

  /** Begins a transaction of several steps. The options' signal applies to its reads and its commit. */
  begin(options: Holder | StoreChangeOptions | null = null): Transaction {
    const { holder, signal } = changeOptions('begin()', options)
    return new Transaction((txn, by) => this.send(txn, by, signal), holder ?? this.holder, this.fence, signal)
  }

  /**
   * Runs `steps` in a transaction and commits it. If another client changed the data that the transaction read, it is
   * retried. It is never retried after a commit whose outcome is unknown.
   * @param steps - may run several times, so it must have no other side effects
   * @throws StackError `ERR_CONFLICT` after a hundred conflicts
   */
  async transact<T>(
    steps: (txn: Transaction) => Awaitable<T>,
    options: Holder | StoreChangeOptions | null = null,
  ): Promise<T> {
    const checked = changeOptions('transact()', options)
    for (let attempt = 1; ; attempt++) {
      refuseIfAborted(checked.signal)
      const txn = this.begin(checked)
      try {
        const result = await steps(txn)
        await txn.commit()
        return result
      } catch (error) {
        const isConflict = error instanceof StoreRefusal && error.code === 'ERR_CONFLICT'
        if (!isConflict || error.mayHaveRun || attempt === ATTEMPTS_MAX) throw error
      }
    }
  }

  /** Makes one request of a {@link watch}. @throws StoreRefusal `compacted`, with the revision */
  async changes(request: WithKeys<ChangesRequest> & StoreCallOptions): Promise<WithKeyBytes<ChangesTold>> {
    const reply = await abortable(request.signal, false, () => this.api.changes(storedSpan(request)))
    if (!reply.isTold) throw new StoreRefusal(reply.refusal, false)
    return { ...reply.told, revisions: reply.told.revisions.map(textChanges) }
  }

  /**
   * Yields every change of the keys that begin with `prefix`, revision by revision. The watch continues across restarts
   * of the store.
   *
   * To follow a range of keys, first read them with {@link look}, and then watch from its `revision + 1n`. To resume a
   * watch, start after the last revision that you saw. If the store has already compacted that revision, the watch
   * fails. In that case, read the keys again, and continue from the `revision` in the error.
   * @param from - the first revision to deliver; 0 for changes from now on
   * @throws StoreRefusal `compacted`, with the revision
   */
  watch(
    prefix: Bytes,
    from: bigint | number = 0n,
    options: WatchOptions = {},
  ): AsyncGenerator<WithKeyBytes<ChangesOfRevision>> {
    const closing = new AbortController()
    const changes = this.followUntil(closing.signal, prefix, from, options)
    // `return` alone would queue behind a `next` that waits for a change.
    const dispose = async (): Promise<void> => {
      closing.abort()
      await changes.return(undefined)
    }
    return Object.assign(changes, { [Symbol.asyncDispose]: dispose })
  }

  private async *followUntil(
    closed: AbortSignal,
    prefix: Bytes,
    from: bigint | number,
    options: WatchOptions,
  ): AsyncGenerator<WithKeyBytes<ChangesOfRevision>> {
    checkOptions('watch()', options, ['progressMs', 'fragments', 'signal'])
    if (options.progressMs !== undefined) requireTime('watch(): progressMs', options.progressMs, 'ms')
    refuseIfAborted(options.signal)
    const signal = options.signal === undefined ? closed : AbortSignal.any([options.signal, closed])
    try {
      yield* this.follow(prefix, from, { ...options, signal })
    } catch (error) {
      if (!closed.aborted) throw error
    }
  }

  private async *follow(
    prefix: Bytes,
    from: bigint | number,
    options: WatchOptions,
  ): AsyncGenerator<WithKeyBytes<ChangesOfRevision>> {
    requireArgument(
      typeof from !== 'object',
      'watch() takes a revision before its options',
      'watch("a/", 0n, { signal })',
    )
    const since = BigInt(from)
    const { progressMs, fragments = false, signal } = options
    const key = keyAsText(keyOf(prefix))
    const end = endOfPrefix(key)
    let partialChanges: WithKeyBytes<ChangeOfKey>[] = []
    // Fix the start revision first, so that a repeated request does not skip changes made meanwhile.
    const first =
      since === 0n ? (await this.look({ key, end, limit: 1n, keysOnly: true, signal })).revision + 1n : since
    for (let cursor = { since: first, skip: 0 }; ;) {
      // The first reply gives the start position. From there on no change is missed, even if the store restarts.
      const isFirst = cursor.since === 0n
      const waitMs = isFirst ? 0 : (progressMs ?? WAIT_MS)
      const request = storedSpan({ key, end, ...cursor, waitMs, signal })
      const reply = await abortable(signal, false, () => this.api.changes(request))
      if (!reply.isTold) {
        const refusal = new StoreRefusal(reply.refusal, false)
        if (this.api.isAway?.(refusal) !== true) throw refusal
        await abortable(signal, false, () => this.api.pause?.(UNAVAILABLE_BACKOFF_STEP))
        continue
      }
      const { next, skip, revisions } = reply.told
      for (const reported of revisions.map(textChanges)) {
        refuseIfAborted(signal)
        if (!fragments) partialChanges = partialChanges.concat(reported.changes)
        if (fragments) yield reported
        else if (!reported.more) {
          yield { ...reported, changes: partialChanges }
          partialChanges = []
        }
      }
      if (revisions.length === 0 && progressMs !== undefined && !isFirst)
        yield { revision: next - 1n, changes: [], more: false }
      cursor = { since: next, skip }
    }
  }
}
