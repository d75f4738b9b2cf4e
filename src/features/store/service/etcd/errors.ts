/** etcd's errors. Clients recognize them by their exact text. */

import { GrpcError, type GrpcStatus } from '../../../../distributed/grpc/status.ts'
import { XdrError } from '../../../../distributed/rpc/xdr/index.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { TooManyAttempts } from '../../../trust/service/users/password-verifier.ts'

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
  'no-root-role': ['FAILED_PRECONDITION', 'root user does not have root role'],
  'user-exists': ['FAILED_PRECONDITION', 'user name already exists'],
  'role-exists': ['FAILED_PRECONDITION', 'role name already exists'],
  'user-empty': ['INVALID_ARGUMENT', 'user name is empty'],
  'role-empty': ['INVALID_ARGUMENT', 'role name is empty'],
  'role-not-granted': ['FAILED_PRECONDITION', 'role is not granted to the user'],
  'permission-not-granted': ['FAILED_PRECONDITION', 'permission is not granted to the role'],
  'no-permission-given': ['INVALID_ARGUMENT', 'permission not given'],
  'invalid-management': ['INVALID_ARGUMENT', 'invalid auth management'],
  'auth-failed': ['INVALID_ARGUMENT', 'authentication failed, invalid user ID or password'],
  'invalid-token': ['UNAUTHENTICATED', 'invalid auth token'],
  denied: ['PERMISSION_DENIED', 'permission denied'],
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
  'user-empty': 'user-empty',
  'role-empty': 'role-empty',
  'user-taken': 'user-exists',
  'role-taken': 'role-exists',
  'user-missing': 'no-user',
  'role-missing': 'no-role',
  'role-not-granted': 'role-not-granted',
  'permission-missing': 'permission-not-granted',
  'permission-range': 'invalid-management',
  'root-needed': 'invalid-management',
  'no-administrator': 'invalid-management',
}

/** Refusals that etcd does not have, and that clients must not retry. */
const FINAL: readonly string[] = ['name-invalid', 'roles-limit', 'people-full', 'people-upgrade']

/** Converts any exception from the store to the error that clients get. */
export function asEtcdError(error: unknown): GrpcError {
  if (error instanceof GrpcError) return error
  if (error instanceof StoreRefusal) {
    if (FINAL.includes(error.reason))
      return new GrpcError('FAILED_PRECONDITION', `etcdserver: ${error.message}`)
    const name = REFUSED[error.reason]
    return name === undefined ? new GrpcError('UNAVAILABLE', `etcdserver: ${error.message}`) : etcdError(name)
  }
  if (error instanceof TooManyAttempts) return etcdError('too-many-requests')
  if (error instanceof XdrError) return etcdError('too-large')
  if (error instanceof StackError) return new GrpcError('UNAVAILABLE', `etcdserver: ${error.message}`)
  return new GrpcError('UNKNOWN', error instanceof Error ? error.message : String(error))
}
