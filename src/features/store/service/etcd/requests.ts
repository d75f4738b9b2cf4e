/**
 * Converts KV requests to store operations. Validates them as etcd does: before anything runs, and on both branches of
 * a transaction.
 */

import {
  CompareTarget,
  Comparison,
  KEY_BYTES,
  type Operation,
  OperationKind,
  type Range,
  SortOrder,
  SortTarget,
  type Compare as StoreCompare,
  type Txn,
  VALUE_BYTES,
} from '../../../../distributed/store/protocol/store-types.ts'
import { rangeEnd } from '../../../../distributed/store/state/history.ts'
import { etcdError, failIf } from './errors.ts'
import type {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from './messages/kv.ts'

const NONE: readonly never[] = []

export const single = (operation: Operation): Txn => ({
  compares: NONE,
  success: [operation],
  failure: NONE,
})

export function rangeOperation(request: RangeRequest): Operation {
  checkKey(request.key)
  const range: Range = {
    key: request.key,
    end: request.rangeEnd,
    limit: request.limit > 0n ? request.limit : 0n,
    bytes: 0,
    revision: request.revision > 0n ? request.revision : 0n,
    order: clamp(request.sortOrder, SortOrder.SORT_DESCENDING as SortOrder),
    target: clamp(request.sortTarget, SortTarget.SORT_VALUE as SortTarget),
    keysOnly: request.keysOnly,
    countOnly: request.countOnly,
    minModRevision: request.minModRevision,
    maxModRevision: request.maxModRevision,
    minCreateRevision: request.minCreateRevision,
    maxCreateRevision: request.maxCreateRevision,
  }
  return { kind: OperationKind.RANGE, range }
}

/** Maps an unknown enum value to 0: a newer client may know more values. */
const clamp = <T extends number>(value: number, most: T): T => (value >= 0 && value <= most ? value : 0) as T

export function putOperation(request: PutRequest): Operation {
  const { key, value, lease, prevKv, ignoreValue, ignoreLease } = request
  checkKey(key)
  failIf(ignoreValue && value.length > 0, 'value-provided')
  failIf(ignoreLease && lease !== 0n, 'lease-provided')
  failIf(value.length > VALUE_BYTES, 'too-large')
  const put = { key, value, lease, previous: prevKv, keepValue: ignoreValue, keepLease: ignoreLease }
  return { kind: OperationKind.PUT, put }
}

export function removeOperation({ key, rangeEnd: end, prevKv }: DeleteRangeRequest): Operation {
  checkKey(key)
  return { kind: OperationKind.REMOVE, remove: { key, end, previous: prevKv } }
}

function checkKey(key: string): void {
  failIf(key === '', 'empty-key')
  failIf(key.length > KEY_BYTES, 'too-large')
}

/** @param maxOperations - maximum length of each list, including in nested transactions */
export function parseTxn(request: TxnRequest, maxOperations: number): Txn {
  const txn = toTxn(request, maxOperations)
  checkDuplicateKeys(txn.success)
  checkDuplicateKeys(txn.failure)
  return txn
}

function toTxn({ compare, success, failure }: TxnRequest, max: number): Txn {
  const count = Math.max(compare.length, success.length, failure.length)
  failIf(count > max, 'too-many-operations')
  for (const { key } of compare) checkKey(key)
  // Nested operations share the remainder of the limit.
  const toOperation = (one: RequestOp): Operation => toStoreOperation(one, max - count)
  return {
    compares: compare.map(toStoreCompare),
    success: success.map(toOperation),
    failure: failure.map(toOperation),
  }
}

function toStoreOperation(request: RequestOp, max: number): Operation {
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = request
  if (requestRange !== null) return rangeOperation(requestRange)
  if (requestPut !== null) return putOperation(requestPut)
  if (requestDeleteRange !== null) return removeOperation(requestDeleteRange)
  if (requestTxn !== null) return { kind: OperationKind.TXN, txn: toTxn(requestTxn, max) }
  throw etcdError('key-not-found')
}

function toStoreCompare(given: Compare): StoreCompare {
  const { key, rangeEnd: end, value } = given
  const target = clamp(given.target, CompareTarget.COMPARE_LEASE as CompareTarget)
  const number = {
    [CompareTarget.COMPARE_CHANGES]: given.version,
    [CompareTarget.COMPARE_CREATE]: given.createRevision,
    [CompareTarget.COMPARE_MOD]: given.modRevision,
    [CompareTarget.COMPARE_LEASE]: given.lease,
    [CompareTarget.COMPARE_VALUE]: 0n,
    [CompareTarget.COMPARE_CHANGED]: 0n,
  }[target]
  return { key, end, result: clamp(given.result, Comparison.NOT_EQUAL as Comparison), target, number, value }
}

interface WriteSet {
  readonly puts: Set<string>
  readonly removed: { readonly key: string; readonly end: string | null }[]
}

/** @throws GrpcError if a key could be changed twice, on any branch of the nested transactions */
function checkDuplicateKeys(operations: readonly Operation[]): WriteSet {
  const touched: WriteSet = { puts: new Set(), removed: [] }
  for (const operation of operations)
    if (operation.kind === OperationKind.REMOVE) {
      const { key, end } = operation.remove
      touched.removed.push({ key, end: rangeEnd(key, end) })
    }
  for (const operation of operations) {
    if (operation.kind !== OperationKind.TXN) continue
    const { success, failure } = operation.txn
    // Only one branch runs, so both may change the same keys.
    const branches = [checkDuplicateKeys(success), checkDuplicateKeys(failure)]
    for (const branch of branches) for (const key of branch.puts) checkPut(touched, key)
    for (const { puts, removed } of branches) {
      for (const key of puts) touched.puts.add(key)
      touched.removed.push(...removed)
    }
  }
  for (const operation of operations)
    if (operation.kind === OperationKind.PUT) {
      checkPut(touched, operation.put.key)
      touched.puts.add(operation.put.key)
    }
  return touched
}

function checkPut({ puts, removed }: WriteSet, put: string): void {
  const isRemoved = removed.some(({ key, end }) => put >= key && (end === null || put < end))
  failIf(puts.has(put) || isRemoved, 'duplicate-key')
}
