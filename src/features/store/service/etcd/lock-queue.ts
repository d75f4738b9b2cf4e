/** A queue of keys under one prefix, oldest first. Locks and elections are built on it. */

import type { CallContext } from '../../../../distributed/grpc/exchange.ts'
import { GrpcError } from '../../../../distributed/grpc/status.ts'
import { prefixEnd } from '../../../../distributed/store/protocol/bytes.ts'
import { FULL_RANGE } from '../../../../distributed/store/protocol/requests.ts'
import {
  CompareTarget,
  Comparison,
  type KeyValue,
  OperationKind,
  SortOrder,
  SortTarget,
  type Txn,
  type TxnDone,
} from '../../../../distributed/store/protocol/store-types.ts'
import type { EtcdStore } from './etcd-store.ts'
import { done } from './kv-service.ts'

/** TTL of the lease created for a client that brings none, in ms. */
const TTL_MS = 60_000
const NO_VALUE = new Uint8Array(0)

export interface QueuePosition {
  readonly key: string
  /** Revision at which the key joined the queue. */
  readonly revision: bigint
  readonly lease: bigint
  /** The store's revision when the key reached the head of the queue. */
  readonly header: bigint
}

/**
 * Adds a key for a lease to the queue, unless it is already there, and waits until all older keys are gone.
 * @throws GrpcError; the key is removed then
 */
export async function waitInQueue(
  store: EtcdStore,
  name: string,
  { lease: given, value = NO_VALUE }: { readonly lease: bigint; readonly value?: Uint8Array },
  context: CallContext,
): Promise<QueuePosition> {
  const lease = given === 0n ? await store.grant(TTL_MS, 0n) : given
  const prefix = `${name}/`
  const key = `${prefix}${lease.toString(16)}`
  const { revision, result } = await done(store, enqueueTxn(key, value, lease))
  const found = result.results[0]!
  const mine = found.kind === OperationKind.RANGE ? found.range.values[0]! : null
  const since = mine?.createRevision ?? revision
  if (mine !== null && Buffer.compare(mine.value, value) !== 0)
    await done(store, changeIfSame(key, since, value, lease))
  const signal = cancelSignal(context)
  try {
    for (
      let older = await lastWaiter(store, prefix, since - 1n);
      older !== null;
      older = await lastWaiter(store, prefix, since - 1n)
    )
      await waitForDelete(store, older, signal)
    return { key, revision: since, lease, header: store.revision }
  } catch (error) {
    await done(store, removeIfSame(key, since))
    throw error
  }
}

const createdAt = (key: string, revision: bigint): Txn['compares'] => [
  {
    key,
    end: '',
    value: NO_VALUE,
    result: Comparison.EQUAL,
    target: CompareTarget.COMPARE_CREATE,
    number: revision,
  },
]

const put = (key: string, value: Uint8Array, lease: bigint): Txn['success'] => [
  {
    kind: OperationKind.PUT,
    put: { key, value, lease, previous: false, keepValue: false, keepLease: false },
  },
]

const enqueueTxn = (key: string, value: Uint8Array, lease: bigint): Txn => ({
  compares: createdAt(key, 0n),
  success: put(key, value, lease),
  failure: [{ kind: OperationKind.RANGE, range: { ...FULL_RANGE, key } }],
})

export const changeIfSame = (key: string, revision: bigint, value: Uint8Array, lease: bigint): Txn => ({
  compares: createdAt(key, revision),
  success: put(key, value, lease),
  failure: [],
})

export const removeIfSame = (key: string, revision: bigint): Txn => ({
  compares: createdAt(key, revision),
  success: [{ kind: OperationKind.REMOVE, remove: { key, end: '', previous: false } }],
  failure: [],
})

/** Returns the current head of a queue. */
export async function queueHead(
  store: EtcdStore,
  prefix: string,
): Promise<{ readonly value: KeyValue | null; readonly revision: bigint }> {
  const range = { ...FULL_RANGE, key: prefix, end: prefixEnd(prefix), limit: 1n }
  const read = await done(
    store,
    readTxn({ ...range, order: SortOrder.SORT_ASCENDING, target: SortTarget.SORT_CREATE }),
  )
  return { value: valueOfRange(read), revision: read.revision }
}

/** Returns the last key of a queue that was created at or before `revision`. */
async function lastWaiter(store: EtcdStore, prefix: string, revision: bigint): Promise<KeyValue | null> {
  const range = { ...FULL_RANGE, key: prefix, end: prefixEnd(prefix), limit: 1n, maxCreateRevision: revision }
  return valueOfRange(
    await done(
      store,
      readTxn({ ...range, order: SortOrder.SORT_DESCENDING, target: SortTarget.SORT_CREATE }),
    ),
  )
}

const readTxn = (range: typeof FULL_RANGE): Txn => ({
  compares: [],
  success: [{ kind: OperationKind.RANGE, range }],
  failure: [],
})

function valueOfRange({ result }: TxnDone): KeyValue | null {
  const [read] = result.results
  return read?.kind === OperationKind.RANGE ? (read.range.values[0] ?? null) : null
}

/** Resolves when a key is deleted, or may have been. */
function waitForDelete(store: EtcdStore, { key, modRevision }: KeyValue, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const settle = (action: () => void): void => {
      stop()
      signal.removeEventListener('abort', onAbort)
      action()
    }
    const onAbort = (): void => settle(() => reject(new GrpcError('CANCELLED', 'context canceled')))
    const stop = store.watch({
      key,
      end: '',
      onChanges: (_, changes) => {
        if (changes.some(({ now }) => now.changes === 0n)) settle(resolve)
      },
      // The store is being reopened, so check again which key is first.
      onEnd: () => settle(resolve),
    })
    signal.addEventListener('abort', onAbort)
    if (signal.aborted) onAbort()
    // The key may have been deleted before the watch began.
    else if (store.changesFrom({ key, end: '', since: modRevision + 1n, skip: 0 }).revisions.length > 0)
      settle(resolve)
  })
}

function cancelSignal(context: CallContext): AbortSignal {
  const controller = new AbortController()
  context.onCancel = () => controller.abort()
  return controller.signal
}
