/** Translates etcd's errors into our store's refusals. */

import type { GrpcError, GrpcStatus } from '../../../../distributed/grpc/status.ts'
import { type RefusalReason, StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { StackError } from '../../../../stack/base/errors.ts'

/** Refusals by error text, without its prefix. The status code alone is not specific enough. */
const REASONS: Readonly<Record<string, RefusalReason>> = {
  'key is not provided': 'key-empty',
  'key not found': 'key-missing',
  'value is provided': 'value-given',
  'lease is provided': 'value-given',
  'too many operations in txn request': 'etcd-operations',
  'duplicate key given in txn request': 'key-twice',
  'mvcc: required revision has been compacted': 'compacted',
  'mvcc: required revision is a future revision': 'future',
  'mvcc: database space exceeded': 'etcd-full',
  'requested lease not found': 'lease-missing',
  'lease already exists': 'lease-taken',
  'too large lease TTL': 'ttl-range',
  'request is too large': 'etcd-large',
}

const NO_ACCESS: readonly GrpcStatus[] = ['UNAUTHENTICATED', 'PERMISSION_DENIED']
/** Error text of an overloaded etcd. Its status is the same as for an oversized response, so only the text differs. */
const TOO_BUSY = 'etcdserver: too many requests'

/** Statuses after which a retry may succeed, on this member or another. */
const RETRYABLE: readonly GrpcStatus[] = [
  'UNAVAILABLE',
  'DEADLINE_EXCEEDED',
  'CANCELLED',
  'ABORTED',
  'UNKNOWN',
]

export const isRetryable = ({ status, message }: GrpcError): boolean =>
  RETRYABLE.includes(status) || message === TOO_BUSY

/** Error texts of an answer that is too long: for etcd to send, or for `GrpcClient` with its 64 MiB. */
const ANSWER_TOO_LONG = /trying to send message larger|vs\. 67108864\)$/

/** Whether etcd may have applied a change before this error: its answer was broken, or too long. */
export const mayFollowChange = ({ status, message }: GrpcError): boolean =>
  status === 'INTERNAL' ||
  status === 'DATA_LOSS' ||
  (status === 'RESOURCE_EXHAUSTED' && ANSWER_TOO_LONG.test(message))

/** Our store's reason for the same refusal, if it has one. */
export const reasonOf = ({ message }: GrpcError): RefusalReason | undefined =>
  REASONS[message.replace(/^etcdserver: /, '')]

/** @returns an error that says why nothing was done */
export function etcdRefusal(error: GrpcError): StackError {
  const reason = reasonOf(error)
  if (reason !== undefined) return new StoreRefusal(reason)
  // A node of Putnext that serves the interface says which rule is missing.
  if (error.status === 'PERMISSION_DENIED' && !error.message.startsWith('etcdserver: '))
    return new StackError('ERR_ACCESS', `etcd refuses it: ${error.message}`, { cause: error })
  if (NO_ACCESS.includes(error.status) || error.message.includes('user name is empty'))
    return new StoreRefusal('etcd-access' satisfies RefusalReason)
  if (error.status === 'RESOURCE_EXHAUSTED')
    return new StoreRefusal('answer-too-long' satisfies RefusalReason)
  return new StackError('ERR_HOST', `etcd refuses it: ${error.message}`, { cause: error })
}
