/** Helpers that build the compares and operations of transactions. */
import type { StoreClient } from '../store/client/client.ts'
import {
  type Compare,
  CompareTarget,
  Comparison,
  type Operation,
  OperationKind,
  type TxnDone,
} from '../store/protocol/store-types.ts'

const EMPTY = new Uint8Array(0)

/** Condition that a key is unchanged since a revision. @param revision - 0: the key does not exist */
export const unchanged = (key: string, revision: bigint): Compare => ({
  key,
  end: '',
  target: CompareTarget.COMPARE_MOD,
  result: Comparison.EQUAL,
  number: revision,
  value: EMPTY,
})

/** True if the key was created at `revision` and not removed since. */
export const createdAt = (key: string, revision: bigint): Compare => ({
  ...unchanged(key, revision),
  target: CompareTarget.COMPARE_CREATE,
})

/** True if the key is attached to no lease, or does not exist. */
export const unleased = (key: string): Compare => ({
  ...unchanged(key, 0n),
  target: CompareTarget.COMPARE_LEASE,
})

/** True if the key exists, and its value sorts after `from` and before `to`. */
export const valueBetween = (key: string, from: Uint8Array, to: Uint8Array): Compare[] => [
  { ...unchanged(key, 0n), target: CompareTarget.COMPARE_VALUE, result: Comparison.GREATER, value: from },
  { ...unchanged(key, 0n), target: CompareTarget.COMPARE_VALUE, result: Comparison.LESS, value: to },
]

export const put = (key: string, value: Uint8Array, lease = 0n): Operation => ({
  kind: OperationKind.PUT,
  put: { key, value, lease, previous: false, keepValue: false, keepLease: false },
})

export const remove = (key: string): Operation => ({
  kind: OperationKind.REMOVE,
  remove: { key, end: '', previous: false },
})

/** Runs `operation` only if the key is unchanged, independently of the rest of the transaction. */
export const ifUnchanged = (key: string, revision: bigint, operation: Operation): Operation => ({
  kind: OperationKind.TXN,
  txn: { compares: [unchanged(key, revision)], success: [operation], failure: [] },
})

export const doIf = (store: StoreClient, compares: Compare[], success: Operation[]): Promise<TxnDone> =>
  store.txn({ compares, success, failure: [] })
