/** Messages for watches. One stream carries many watches. */
import {
  bool,
  enumeration,
  int64,
  latin1,
  type MessageOf,
  message,
  messageType,
  repeated,
  string,
} from '../../../../../distributed/protobuf/fields.ts'
import { event, header } from './kv.ts'
import { method } from './method.ts'

/** Events that a watch leaves out. */
export const FILTER_PUT = 0
export const FILTER_DELETE = 1

export const watchCreateRequest = messageType('etcdserverpb.WatchCreateRequest', {
  key: latin1(1),
  rangeEnd: latin1(2),
  startRevision: int64(3),
  progressNotify: bool(4),
  filters: repeated(enumeration(5, ['NOPUT', 'NODELETE'])),
  prevKv: bool(6),
  watchId: int64(7),
  fragment: bool(8),
})
export type WatchCreateRequest = MessageOf<typeof watchCreateRequest>

export const watchCancelRequest = messageType('etcdserverpb.WatchCancelRequest', { watchId: int64(1) })
export const watchProgressRequest = messageType('etcdserverpb.WatchProgressRequest', {})

/** Exactly one of the three fields is set. */
export const watchRequest = messageType('etcdserverpb.WatchRequest', {
  createRequest: message(1, () => watchCreateRequest),
  cancelRequest: message(2, () => watchCancelRequest),
  progressRequest: message(3, () => watchProgressRequest),
})
export type WatchRequest = MessageOf<typeof watchRequest>

export const watchResponse = messageType('etcdserverpb.WatchResponse', {
  header,
  watchId: int64(2),
  created: bool(3),
  canceled: bool(4),
  compactRevision: int64(5),
  cancelReason: string(6),
  fragment: bool(7),
  events: repeated(message(11, () => event)),
})
export type WatchResponse = MessageOf<typeof watchResponse>

export const watchMethods = {
  watch: method('etcdserverpb.Watch', 'both')('Watch', watchRequest, watchResponse, 'watch'),
} as const
