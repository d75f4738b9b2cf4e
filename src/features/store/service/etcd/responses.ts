/** Converts the store's results to messages. */

import {
  type KeyValue,
  OperationKind,
  type OperationResult,
  type RangeResult,
  type TxnResult,
} from '../../../../distributed/store/protocol/store-types.ts'
import type { KeyRevision } from '../../../../distributed/store/state/history.ts'
import type { EtcdStore } from './etcd-store.ts'
import {
  EVENT_DELETE,
  EVENT_PUT,
  type EventMessage,
  type KeyValueMessage,
  type RangeResponse,
  type ResponseHeader,
  type ResponseOp,
  type TxnResponse,
} from './messages/kv.ts'

/** @param revision - the store's revision when it handled the request */
export function headerOf(store: EtcdStore, revision = store.revision): ResponseHeader {
  const { cluster: clusterId, member: memberId, applied } = store
  return { clusterId, memberId, revision, raftTerm: BigInt(applied.term) }
}

export const toKeyValueMessage = (value: KeyValue): KeyValueMessage => ({
  key: value.key,
  createRevision: value.createRevision,
  modRevision: value.modRevision,
  version: value.changes,
  value: value.value,
  lease: value.lease,
})

export function rangeResponse(
  { values, more, count }: RangeResult,
  header: ResponseHeader | null,
): RangeResponse {
  return { header, kvs: values.map(toKeyValueMessage), more, count }
}

const EMPTY_RESPONSE: ResponseOp = {
  responseRange: null,
  responsePut: null,
  responseDeleteRange: null,
  responseTxn: null,
}

/** @param header - the outer header; nested responses get one with only its revision */
export function txnResponse({ succeeded, results }: TxnResult, header: ResponseHeader): TxnResponse {
  const inner = { clusterId: 0n, memberId: 0n, revision: header.revision, raftTerm: 0n }
  return { header, succeeded, responses: results.map(result => responseOp(result, inner)) }
}

function responseOp(result: OperationResult, header: ResponseHeader): ResponseOp {
  switch (result.kind) {
    case OperationKind.RANGE:
      return { ...EMPTY_RESPONSE, responseRange: rangeResponse(result.range, header) }
    case OperationKind.PUT: {
      const { previous } = result.put
      return {
        ...EMPTY_RESPONSE,
        responsePut: { header, prevKv: previous === null ? null : toKeyValueMessage(previous) },
      }
    }
    case OperationKind.REMOVE: {
      const { removed: deleted, previous } = result.remove
      return {
        ...EMPTY_RESPONSE,
        responseDeleteRange: { header, deleted, prevKvs: previous.map(toKeyValueMessage) },
      }
    }
    case OperationKind.TXN:
      return { ...EMPTY_RESPONSE, responseTxn: txnResponse(result.txn, header) }
  }
}

export function eventOf({ now, before }: KeyRevision, withPrevious: boolean): EventMessage {
  return {
    type: now.changes > 0n ? EVENT_PUT : EVENT_DELETE,
    kv: toKeyValueMessage(now),
    prevKv: withPrevious && before !== null ? toKeyValueMessage(before) : null,
  }
}
