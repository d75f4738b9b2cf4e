/** etcd's Auth service: users, roles and tokens. */

import {
  type CallContext,
  type GrpcMethod,
  type MethodHandler,
  unaryHandler,
} from '../../../../distributed/grpc/exchange.ts'
import {
  type AuthChange,
  AuthChangeKind as Kind,
} from '../../../../distributed/store/protocol/store-types.ts'
import type { AuthTable } from '../../../../distributed/store/users/auth-table.ts'
import { authCommand } from '../../../../distributed/store/users/commands.ts'
import type { Permit } from '../../../../distributed/store/users/permit.ts'
import { ROOT } from '../../../../distributed/store/users/records.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import { PasswordVerifier } from '../../../trust/service/users/password-verifier.ts'
import type { EtcdCallers } from './callers.ts'
import { asEtcdError, etcdError, failIf } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'
import { authMethods } from './messages/auth.ts'
import { headerOf } from './responses.ts'
import { tokenFor } from './tokens.ts'

/** Values of `authpb.Permission.Type`. */
const [READ, WRITE, READ_WRITE] = [0, 1, 2]

// biome-ignore lint/complexity/noExcessiveLinesPerFunction: a table of methods
export function authService(store: EtcdStore, callers: EtcdCallers, runtime: Runtime): MethodHandler[] {
  const verifier = PasswordVerifier.forRuntime(runtime)
  const withAuth = <Q, A>(
    method: GrpcMethod<Q, A>,
    action: (request: Q, people: AuthTable, call: CallContext) => Partial<A> | Promise<Partial<A>>,
  ): MethodHandler =>
    unaryHandler(method, async (request, call) => {
      try {
        await store.syncAuth()
        return { ...(await action(request, store.auth, call)), header: headerOf(store, 0n) }
      } catch (error) {
        throw asEtcdError(error)
      }
    })
  /** @param isOwn - whether the request concerns only the caller, who then needs no role */
  const adminOnly = <Q, A>(
    method: GrpcMethod<Q, A>,
    action: (request: Q, people: AuthTable, call: CallContext) => Partial<A> | Promise<Partial<A>>,
    isOwn: (request: Q, user: string, people: AuthTable) => boolean = () => false,
  ): MethodHandler =>
    withAuth(method, (request, auth, call) => {
      const permit = callers.permitOf(call)
      failIf(!mayManage(permit) && (permit.user === null || !isOwn(request, permit.user, auth)), 'denied')
      return action(request, auth, call)
    })
  const mayManage = (permit: Permit): boolean =>
    callers.hasTrust ? permit.mayChangeUsers : permit.isUnrestricted
  const change = async (wanted: AuthChange): Promise<object> => {
    await store.changeAuth(authCommand(runtime.identity, wanted))
    return {}
  }
  /** An empty password would admit every caller, so it counts as none. */
  const hashOf = (password: string, { address }: CallContext) =>
    password === '' ? null : verifier.hash(password, address)

  return [
    withAuth(authMethods.authenticate, async ({ name, password }, auth, { address }) => {
      failIf(!auth.isEnforced, 'auth-disabled')
      const user = await verifier.check({ name, password, address }, () => store.auth.users.get(name))
      if (user === null) throw etcdError('auth-failed')
      return { token: tokenFor(store.auth, user, runtime.wallMs()) }
    }),
    adminOnly(authMethods.status, (_, auth) => ({
      enabled: auth.isEnforced,
      authRevision: auth.revision + 1n,
    })),
    adminOnly(authMethods.enable, async (_, { users }) => {
      failIf(!users.has(ROOT), 'no-root')
      failIf(!users.get(ROOT)!.roles.includes(ROOT), 'no-root-role')
      return change({ kind: Kind.ENFORCE, isEnforced: true })
    }),
    adminOnly(authMethods.disable, (_, { isEnforced }) =>
      isEnforced ? change({ kind: Kind.ENFORCE, isEnforced: false }) : {},
    ),
    adminOnly(authMethods.userAdd, async ({ name, password: given, options }, _, call) => {
      const password = await hashOf(options?.noPassword === true ? '' : given, call)
      return change({ kind: Kind.ADD_USER, user: { name, password, roles: [] } })
    }),
    adminOnly(
      authMethods.userGet,
      ({ name }, auth) => ({ roles: auth.user(name).roles }),
      ({ name }, user) => name === user,
    ),
    adminOnly(authMethods.userList, (_, { users }) => ({ users: [...users.keys()] })),
    adminOnly(authMethods.userDelete, ({ name }, auth) =>
      change({ kind: Kind.REMOVE_USER, removedUser: auth.user(name).name }),
    ),
    adminOnly(authMethods.userChangePassword, async ({ name, password }, auth, call) => {
      const newPassword = { user: auth.user(name).name, password: await hashOf(password, call) }
      return change({ kind: Kind.SET_PASSWORD, newPassword })
    }),
    adminOnly(authMethods.userGrantRole, granted => change({ kind: Kind.GRANT_ROLE, granted })),
    adminOnly(authMethods.userRevokeRole, ({ name, role }) =>
      change({ kind: Kind.REVOKE_ROLE, revoked: { user: name, role } }),
    ),
    adminOnly(authMethods.roleAdd, ({ name }) => change({ kind: Kind.ADD_ROLE, addedRole: name })),
    adminOnly(
      authMethods.roleGet,
      ({ role }, auth) => {
        const { permissions } = auth.role(role)
        if (role === ROOT) return { perm: [{ permType: READ_WRITE, key: '', rangeEnd: '\0' }] }
        return {
          perm: permissions.map(({ key, end, reads, writes }) => ({
            permType: !writes ? READ : reads ? READ_WRITE : WRITE,
            key,
            rangeEnd: end,
          })),
        }
      },
      ({ role }, user, auth) => auth.user(user).roles.includes(role),
    ),
    adminOnly(authMethods.roleList, (_, { roles }) => ({ roles: [...roles.keys()] })),
    adminOnly(authMethods.roleDelete, ({ role }) => change({ kind: Kind.REMOVE_ROLE, removedRole: role })),
    adminOnly(authMethods.roleGrantPermission, ({ name, perm }) => {
      if (perm === null) throw etcdError('no-permission-given')
      const { key, rangeEnd: end, permType } = perm
      failIf(permType < READ || permType > READ_WRITE, 'invalid-management')
      const permission = { key, end, reads: permType !== WRITE, writes: permType !== READ }
      return change({ kind: Kind.PERMIT, permitted: { role: name, permission } })
    }),
    adminOnly(authMethods.roleRevokePermission, ({ role, key, rangeEnd: end }) =>
      change({
        kind: Kind.PERMIT,
        permitted: { role, permission: { key, end, reads: false, writes: false } },
      }),
    ),
  ]
}
