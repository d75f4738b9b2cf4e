/** Messages for reading and changing keys and values. Keys are strings with one character per byte, as in the store. */
import {
  bool,
  bytes,
  enumeration,
  int64,
  latin1,
  type MessageOf,
  type MessageType,
  message,
  messageType,
  repeated,
  uint64,
} from '../../../../../distributed/protobuf/fields.ts'
import { method } from './method.ts'

export const responseHeader = messageType('etcdserverpb.ResponseHeader', {
  clusterId: uint64(1),
  memberId: uint64(2),
  revision: int64(3),
  raftTerm: uint64(4),
})
export type ResponseHeader = MessageOf<typeof responseHeader>
export const header = message(1, () => responseHeader)

/** A response type with only a header. */
export const plainResponse = (name: string) => messageType(`etcdserverpb.${name}`, { header })

export const keyValue = messageType('mvccpb.KeyValue', {
  key: latin1(1),
  createRevision: int64(2),
  modRevision: int64(3),
  version: int64(4),
  value: bytes(5),
  lease: int64(6),
})
export type KeyValueMessage = MessageOf<typeof keyValue>

export const EVENT_PUT = 0
export const EVENT_DELETE = 1
export const event = messageType('mvccpb.Event', {
  type: enumeration(1, ['PUT', 'DELETE']),
  kv: message(2, () => keyValue),
  prevKv: message(3, () => keyValue),
})
export type EventMessage = MessageOf<typeof event>

export const rangeRequest = messageType('etcdserverpb.RangeRequest', {
  key: latin1(1),
  rangeEnd: latin1(2),
  limit: int64(3),
  revision: int64(4),
  sortOrder: enumeration(5, ['NONE', 'ASCEND', 'DESCEND']),
  sortTarget: enumeration(6, ['KEY', 'VERSION', 'CREATE', 'MOD', 'VALUE']),
  serializable: bool(7),
  keysOnly: bool(8),
  countOnly: bool(9),
  minModRevision: int64(10),
  maxModRevision: int64(11),
  minCreateRevision: int64(12),
  maxCreateRevision: int64(13),
})
export type RangeRequest = MessageOf<typeof rangeRequest>

export const rangeResponse = messageType('etcdserverpb.RangeResponse', {
  header,
  kvs: repeated(message(2, () => keyValue)),
  more: bool(3),
  count: int64(4),
})
export type RangeResponse = MessageOf<typeof rangeResponse>

export const putRequest = messageType('etcdserverpb.PutRequest', {
  key: latin1(1),
  value: bytes(2),
  lease: int64(3),
  prevKv: bool(4),
  ignoreValue: bool(5),
  ignoreLease: bool(6),
})
export type PutRequest = MessageOf<typeof putRequest>

export const putResponse = messageType('etcdserverpb.PutResponse', {
  header,
  prevKv: message(2, () => keyValue),
})
export type PutResponse = MessageOf<typeof putResponse>

export const deleteRangeRequest = messageType('etcdserverpb.DeleteRangeRequest', {
  key: latin1(1),
  rangeEnd: latin1(2),
  prevKv: bool(3),
})
export type DeleteRangeRequest = MessageOf<typeof deleteRangeRequest>

export const deleteRangeResponse = messageType('etcdserverpb.DeleteRangeResponse', {
  header,
  deleted: int64(2),
  prevKvs: repeated(message(3, () => keyValue)),
})
export type DeleteRangeResponse = MessageOf<typeof deleteRangeResponse>

/** Exactly one of the four fields is set. */
export interface RequestOp {
  readonly requestRange: RangeRequest | null
  readonly requestPut: PutRequest | null
  readonly requestDeleteRange: DeleteRangeRequest | null
  readonly requestTxn: TxnRequest | null
}
export interface TxnRequest {
  readonly compare: readonly Compare[]
  readonly success: readonly RequestOp[]
  readonly failure: readonly RequestOp[]
}
/** Exactly one of the four fields is set. */
export interface ResponseOp {
  readonly responseRange: RangeResponse | null
  readonly responsePut: PutResponse | null
  readonly responseDeleteRange: DeleteRangeResponse | null
  readonly responseTxn: TxnResponse | null
}
export interface TxnResponse {
  readonly header: ResponseHeader | null
  readonly succeeded: boolean
  readonly responses: readonly ResponseOp[]
}

/** The operand is in the field that `target` names; an absent one counts as zero or empty. */
export const compare = messageType('etcdserverpb.Compare', {
  result: enumeration(1, ['EQUAL', 'GREATER', 'LESS', 'NOT_EQUAL']),
  target: enumeration(2, ['VERSION', 'CREATE', 'MOD', 'VALUE', 'LEASE']),
  key: latin1(3),
  version: int64(4),
  createRevision: int64(5),
  modRevision: int64(6),
  value: bytes(7),
  lease: int64(8),
  rangeEnd: latin1(64),
})
export type Compare = MessageOf<typeof compare>

export const requestOp: MessageType<RequestOp> = messageType('etcdserverpb.RequestOp', {
  requestRange: message(1, () => rangeRequest),
  requestPut: message(2, () => putRequest),
  requestDeleteRange: message(3, () => deleteRangeRequest),
  requestTxn: message(4, () => txnRequest),
})

export const txnRequest: MessageType<TxnRequest> = messageType('etcdserverpb.TxnRequest', {
  compare: repeated(message(1, () => compare)),
  success: repeated(message(2, () => requestOp)),
  failure: repeated(message(3, () => requestOp)),
})

export const responseOp: MessageType<ResponseOp> = messageType('etcdserverpb.ResponseOp', {
  responseRange: message(1, () => rangeResponse),
  responsePut: message(2, () => putResponse),
  responseDeleteRange: message(3, () => deleteRangeResponse),
  responseTxn: message(4, () => txnResponse),
})

export const txnResponse: MessageType<TxnResponse> = messageType('etcdserverpb.TxnResponse', {
  header,
  succeeded: bool(2),
  responses: repeated(message(3, () => responseOp)),
})

export const compactionRequest = messageType('etcdserverpb.CompactionRequest', {
  revision: int64(1),
  physical: bool(2),
})
export const compactionResponse = plainResponse('CompactionResponse')

const KV = 'etcdserverpb.KV'
export const kvMethods = {
  range: method(KV)('Range', rangeRequest, rangeResponse, 'kv/range'),
  put: method(KV)('Put', putRequest, putResponse, 'kv/put'),
  deleteRange: method(KV)('DeleteRange', deleteRangeRequest, deleteRangeResponse, 'kv/deleterange'),
  txn: method(KV)('Txn', txnRequest, txnResponse, 'kv/txn'),
  compact: method(KV)('Compact', compactionRequest, compactionResponse, 'kv/compaction'),
} as const
