/** Converts our transactions to etcd requests. Most names are the same in both APIs. */

import { make } from '../../../../distributed/protobuf/fields.ts'
import { refuseIf } from '../../../../distributed/store/protocol/refusal.ts'
import {
  type Compare,
  CompareTarget,
  type Operation,
  OperationKind,
  type Range,
  type Txn,
} from '../../../../distributed/store/protocol/store-types.ts'
import { unreachable } from '../../../../stack/base/errors.ts'
import {
  compare,
  deleteRangeRequest,
  type Compare as EtcdCompare,
  putRequest,
  type RangeRequest,
  type RequestOp,
  rangeRequest,
  requestOp,
  type TxnRequest,
} from '../etcd/messages/kv.ts'
import { toEtcdRange } from './reserved.ts'

/** Keys per page of a paginated read. etcd limits by keys, not bytes. */
export const PAGE_KEYS = 1_000n

/** @throws StoreRefusal if etcd does not support the transaction */
export function toTxnRequest({ compares, success, failure }: Txn): TxnRequest {
  return {
    compare: compares.map(toCompare),
    success: success.map(toRequestOp),
    failure: failure.map(toRequestOp),
  }
}

/** Converts a comparison. Comparisons with past revisions must have been rewritten first; see `unchanged.ts`. */
function toCompare({ key, end, target, result, number, value }: Compare): EtcdCompare {
  refuseIf(target === CompareTarget.COMPARE_CHANGED, 'etcd-compare')
  const comparison = { ...toEtcdRange(key, end), result, target: target as number }
  switch (target) {
    case CompareTarget.COMPARE_CHANGES:
      return make(compare, { ...comparison, version: number })
    case CompareTarget.COMPARE_CREATE:
      return make(compare, { ...comparison, createRevision: number })
    case CompareTarget.COMPARE_MOD:
      return make(compare, { ...comparison, modRevision: number })
    case CompareTarget.COMPARE_LEASE:
      return make(compare, { ...comparison, lease: number })
    case CompareTarget.COMPARE_VALUE:
      return make(compare, { ...comparison, value })
    default:
      return unreachable(target as never)
  }
}

function toRequestOp(operation: Operation): RequestOp {
  switch (operation.kind) {
    case OperationKind.RANGE:
      return make(requestOp, { requestRange: toRangeRequest(operation.range) })
    case OperationKind.PUT: {
      const { key, value, lease, previous, keepValue, keepLease } = operation.put
      refuseIf(key === '', 'key-empty')
      const more = { value, lease, prevKv: previous, ignoreValue: keepValue, ignoreLease: keepLease }
      return make(requestOp, { requestPut: make(putRequest, { key: toEtcdRange(key, '').key, ...more }) })
    }
    case OperationKind.REMOVE: {
      const { key, end, previous } = operation.remove
      const requestDeleteRange = make(deleteRangeRequest, { ...toEtcdRange(key, end), prevKv: previous })
      return make(requestOp, { requestDeleteRange })
    }
    case OperationKind.TXN:
      return make(requestOp, { requestTxn: toTxnRequest(operation.txn) })
    default:
      return unreachable(operation)
  }
}

export function toRangeRequest(range: Range): RangeRequest {
  const { key, end, limit, order, target, ...same } = range
  return make(rangeRequest, {
    ...toEtcdRange(key, end),
    limit: isPaged(range) && (limit === 0n || limit > PAGE_KEYS) ? PAGE_KEYS : limit,
    revision: same.revision,
    sortOrder: order,
    sortTarget: target,
    keysOnly: same.keysOnly,
    countOnly: same.countOnly,
    minModRevision: same.minModRevision,
    maxModRevision: same.maxModRevision,
    minCreateRevision: same.minCreateRevision,
    maxCreateRevision: same.maxCreateRevision,
  })
}

/** Whether a range is read in pages. Not if it has filters: the number of keys scanned would be unknown. */
export const isPaged = (range: Range): boolean =>
  range.bytes > 0 &&
  !range.countOnly &&
  !(range.minModRevision || range.maxModRevision || range.minCreateRevision || range.maxCreateRevision)
