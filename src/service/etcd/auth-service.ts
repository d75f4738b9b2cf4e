/** The auth service. There are no users or roles: it answers as etcd does with authentication disabled. */
import { answers, type Served } from '../grpc/exchange.ts'
import { GrpcError } from '../grpc/status.ts'
import { headerOf } from './answers.ts'
import { type EtcdErrorName, etcdError } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'
import { authMethods } from './messages/auth.ts'

export function authService(store: EtcdStore): Served[] {
  const header = () => ({ header: headerOf(store, 0n) })
  const refuse = (name: EtcdErrorName) => (): never => {
    throw etcdError(name)
  }
  const keepsNone = (): never => {
    throw new GrpcError('UNIMPLEMENTED', 'etcdserver: this store keeps no users and roles')
  }
  return [
    answers(authMethods.status, () => ({ ...header(), enabled: false, authRevision: 1n })),
    answers(authMethods.disable, header),
    answers(authMethods.userList, header),
    answers(authMethods.roleList, header),
    answers(authMethods.enable, refuse('no-root')),
    answers(authMethods.authenticate, refuse('auth-disabled')),
    ...[authMethods.userGet, authMethods.userDelete, authMethods.userChangePassword].map(method =>
      answers(method as typeof authMethods.userGet, refuse('no-user')),
    ),
    ...[authMethods.userGrantRole, authMethods.userRevokeRole].map(method =>
      answers(method as typeof authMethods.userGrantRole, refuse('no-user')),
    ),
    ...[authMethods.roleGet, authMethods.roleDelete].map(method =>
      answers(method as typeof authMethods.roleGet, refuse('no-role')),
    ),
    ...[authMethods.roleGrantPermission, authMethods.roleRevokePermission].map(method =>
      answers(method as typeof authMethods.roleGrantPermission, refuse('no-role')),
    ),
    answers(authMethods.userAdd, keepsNone),
    answers(authMethods.roleAdd, keepsNone),
  ]
}
