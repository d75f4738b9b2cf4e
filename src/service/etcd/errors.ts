/** etcd's errors. Clients recognize them by their exact text. */
import { StackError } from '../../base/errors.ts'
import { StoreRefusal } from '../../store/protocol/refusal.ts'
import { GrpcError, type GrpcStatus } from '../grpc/status.ts'

const ERRORS = {
  'empty-key': ['INVALID_ARGUMENT', 'key is not provided'],
  'key-not-found': ['INVALID_ARGUMENT', 'key not found'],
  'value-provided': ['INVALID_ARGUMENT', 'value is provided'],
  'lease-provided': ['INVALID_ARGUMENT', 'lease is provided'],
  'too-many-operations': ['INVALID_ARGUMENT', 'too many operations in txn request'],
  'duplicate-key': ['INVALID_ARGUMENT', 'duplicate key given in txn request'],
  'too-large': ['INVALID_ARGUMENT', 'request is too large'],
  compacted: ['OUT_OF_RANGE', 'mvcc: required revision has been compacted'],
  future: ['OUT_OF_RANGE', 'mvcc: required revision is a future revision'],
  'no-space': ['RESOURCE_EXHAUSTED', 'mvcc: database space exceeded'],
  'too-many-requests': ['RESOURCE_EXHAUSTED', 'too many requests'],
  'lease-not-found': ['NOT_FOUND', 'requested lease not found'],
  'lease-exists': ['FAILED_PRECONDITION', 'lease already exists'],
  'ttl-too-large': ['OUT_OF_RANGE', 'too large lease TTL'],
  'member-not-found': ['NOT_FOUND', 'member not found'],
  'member-bad-urls': ['INVALID_ARGUMENT', 'given member URLs are invalid'],
  'member-exists': ['FAILED_PRECONDITION', 'Peer URLs already exists'],
  'learner-behind': ['FAILED_PRECONDITION', 'can only promote a learner member which is in sync with leader'],
  'not-learner': ['FAILED_PRECONDITION', 'can only promote a learner member'],
  'not-enough-members': ['UNKNOWN', 're-configuration failed due to not enough started members'],
  'bad-transferee': ['FAILED_PRECONDITION', 'bad leader transferee'],
  'no-leader': ['UNAVAILABLE', 'no leader'],
  'not-leader': ['FAILED_PRECONDITION', 'not leader'],
  'leader-changed': ['UNAVAILABLE', 'leader changed'],
  'timed-out': ['UNAVAILABLE', 'request timed out'],
  removed: ['UNAVAILABLE', 'the member has been permanently removed from the cluster'],
  stopped: ['UNAVAILABLE', 'server stopped'],
  'auth-disabled': ['FAILED_PRECONDITION', 'authentication is not enabled'],
  'no-root': ['FAILED_PRECONDITION', 'root user does not exist'],
  'no-user': ['FAILED_PRECONDITION', 'user name not found'],
  'no-role': ['FAILED_PRECONDITION', 'role name not found'],
} as const satisfies Readonly<Record<string, readonly [GrpcStatus, string]>>

export type EtcdErrorName = keyof typeof ERRORS

export function etcdError(name: EtcdErrorName): GrpcError {
  const [status, text] = ERRORS[name]
  return new GrpcError(status, `etcdserver: ${text}`)
}

export function failIf(condition: boolean, name: EtcdErrorName): void {
  if (condition) throw etcdError(name)
}

/** Maps the store's refusals to etcd's errors. */
const REFUSED: Readonly<Record<string, EtcdErrorName>> = {
  'key-empty': 'empty-key',
  'key-twice': 'duplicate-key',
  'key-missing': 'key-not-found',
  'lease-missing': 'lease-not-found',
  'lease-lost': 'lease-not-found',
  'lease-taken': 'lease-exists',
  'ttl-range': 'ttl-too-large',
  'leases-full': 'too-many-requests',
  'upgrade-needed': 'too-large',
  'too-deep': 'too-many-operations',
  compacted: 'compacted',
  future: 'future',
  'disk-full': 'no-space',
  'not-leader': 'no-leader',
  'leader-lost': 'leader-changed',
}

/** Converts any exception from the store to the error that clients get. */
export function asEtcdError(error: unknown): GrpcError {
  if (error instanceof GrpcError) return error
  if (error instanceof StoreRefusal) {
    const name = REFUSED[error.reason]
    return name === undefined ? new GrpcError('UNAVAILABLE', `etcdserver: ${error.message}`) : etcdError(name)
  }
  if (error instanceof StackError) return new GrpcError('UNAVAILABLE', `etcdserver: ${error.message}`)
  return new GrpcError('UNKNOWN', error instanceof Error ? error.message : String(error))
}
