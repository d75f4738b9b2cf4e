/** Converts etcd's responses to our store's results. */

import {
  type KeyValue,
  type Operation,
  OperationKind,
  type OperationResult,
  type Range,
  type RangeResult,
  type Txn,
  type TxnResult,
} from '../../../../distributed/store/protocol/store-types.ts'
import { weightOf } from '../../../../distributed/store/protocol/weight.ts'
import { StackError, unreachable } from '../../../../stack/base/errors.ts'
import type { KeyValueMessage, RangeResponse, ResponseOp, TxnResponse } from '../etcd/messages/kv.ts'
import { isPaged } from './requests.ts'

/** @param txn - the original transaction; responses beyond its operations are ignored */
export function toTxnResult({ success, failure }: Txn, { succeeded, responses }: TxnResponse): TxnResult {
  const operations = succeeded ? success : failure
  return { succeeded, results: operations.map((operation, i) => toOperationResult(operation, responses[i])) }
}

function toOperationResult(operation: Operation, response: ResponseOp | undefined): OperationResult {
  const { kind } = operation
  switch (kind) {
    case OperationKind.RANGE:
      return { kind, range: toRangeResult(operation.range, given(response?.responseRange)) }
    case OperationKind.PUT: {
      const { prevKv } = given(response?.responsePut)
      return { kind, put: { previous: prevKv === null ? null : toKeyValue(prevKv) } }
    }
    case OperationKind.REMOVE: {
      const { deleted, prevKvs } = given(response?.responseDeleteRange)
      return { kind, remove: { removed: deleted, previous: prevKvs.map(toKeyValue) } }
    }
    case OperationKind.TXN:
      return { kind, txn: toTxnResult(operation.txn, given(response?.responseTxn)) }
    default:
      return unreachable(operation)
  }
}

export function given<T>(part: T | null | undefined): T {
  if (part !== null && part !== undefined) return part
  throw new StackError('ERR_PROTOCOL', 'etcd sent an answer that does not match the request')
}

export function toRangeResult(range: Range, { kvs, more, count }: RangeResponse): RangeResult {
  const values = kvs.map(toKeyValue)
  if (!isPaged(range)) return { values, more, count }
  let [bytes, end] = [0, 0]
  while (end < values.length && bytes < range.bytes) bytes += weightOf(values[end++]!, range.keysOnly)
  const isCut = end < values.length || (more && BigInt(end) !== range.limit)
  return isCut ? { values: values.slice(0, end), more: true, count: BigInt(end) } : { values, more, count }
}

export const toKeyValue = ({ version, ...same }: KeyValueMessage): KeyValue => ({ ...same, changes: version })
