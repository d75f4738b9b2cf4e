/** etcd's Auth service: users, roles and tokens. */

import {
  answers,
  type CallContext,
  type GrpcMethod,
  type Served,
} from '../../../../distributed/grpc/exchange.ts'
import { peopleCommand } from '../../../../distributed/store/people/commands.ts'
import type { People } from '../../../../distributed/store/people/people.ts'
import type { Permit } from '../../../../distributed/store/people/permit.ts'
import { ROOT } from '../../../../distributed/store/people/records.ts'
import {
  type AuthChange,
  AuthChangeKind as Kind,
} from '../../../../distributed/store/protocol/store-types.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import { PasswordVerifier } from '../../../trust/service/people/password-verifier.ts'
import { headerOf } from './answers.ts'
import type { EtcdCallers } from './callers.ts'
import { asEtcdError, etcdError, failIf } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'
import { authMethods } from './messages/auth.ts'
import { tokenFor } from './tokens.ts'

/** Values of `authpb.Permission.Type`. */
const [READ, WRITE, READ_WRITE] = [0, 1, 2]

// biome-ignore lint/complexity/noExcessiveLinesPerFunction: a table of methods
export function authService(store: EtcdStore, callers: EtcdCallers, runtime: Runtime): Served[] {
  const verifier = PasswordVerifier.of(runtime)
  const current = <Q, A>(
    method: GrpcMethod<Q, A>,
    action: (request: Q, people: People, call: CallContext) => Partial<A> | Promise<Partial<A>>,
  ): Served =>
    answers(method, async (request, call) => {
      try {
        await store.updatePeople()
        return { ...(await action(request, store.people, call)), header: headerOf(store, 0n) }
      } catch (error) {
        throw asEtcdError(error)
      }
    })
  /** @param isOwn - whether the request concerns only the caller, who then needs no role */
  const managing = <Q, A>(
    method: GrpcMethod<Q, A>,
    action: (request: Q, people: People, call: CallContext) => Partial<A> | Promise<Partial<A>>,
    isOwn: (request: Q, user: string, people: People) => boolean = () => false,
  ): Served =>
    current(method, (request, people, call) => {
      const permit = callers.permitOf(call)
      failIf(!mayManage(permit) && (permit.user === null || !isOwn(request, permit.user, people)), 'denied')
      return action(request, people, call)
    })
  const mayManage = (permit: Permit): boolean => (callers.hasTrust ? permit.mayChangeUsers : permit.mayAll)
  const change = async (wanted: AuthChange): Promise<object> => {
    await store.changePeople(peopleCommand(runtime.identity, wanted))
    return {}
  }
  /** An empty password would admit every caller, so it counts as none. */
  const hashOf = (password: string, { address }: CallContext) =>
    password === '' ? null : verifier.hash(password, address)

  return [
    current(authMethods.authenticate, async ({ name, password }, people, { address }) => {
      failIf(!people.isEnforced, 'auth-disabled')
      const user = await verifier.check({ name, password, address }, () => store.people.users.get(name))
      if (user === null) throw etcdError('auth-failed')
      return { token: tokenFor(store.people, user, runtime.wallMs()) }
    }),
    managing(authMethods.status, (_, people) => ({
      enabled: people.isEnforced,
      authRevision: people.revision + 1n,
    })),
    managing(authMethods.enable, async (_, { users }) => {
      failIf(!users.has(ROOT), 'no-root')
      failIf(!users.get(ROOT)!.roles.includes(ROOT), 'no-root-role')
      return change({ kind: Kind.ENFORCE, isEnforced: true })
    }),
    managing(authMethods.disable, (_, { isEnforced }) =>
      isEnforced ? change({ kind: Kind.ENFORCE, isEnforced: false }) : {},
    ),
    managing(authMethods.userAdd, async ({ name, password: given, options }, _, call) => {
      const password = await hashOf(options?.noPassword === true ? '' : given, call)
      return change({ kind: Kind.ADD_USER, user: { name, password, roles: [] } })
    }),
    managing(
      authMethods.userGet,
      ({ name }, people) => ({ roles: people.user(name).roles }),
      ({ name }, user) => name === user,
    ),
    managing(authMethods.userList, (_, { users }) => ({ users: [...users.keys()] })),
    managing(authMethods.userDelete, ({ name }, people) =>
      change({ kind: Kind.REMOVE_USER, removedUser: people.user(name).name }),
    ),
    managing(authMethods.userChangePassword, async ({ name, password }, people, call) => {
      const newPassword = { user: people.user(name).name, password: await hashOf(password, call) }
      return change({ kind: Kind.SET_PASSWORD, newPassword })
    }),
    managing(authMethods.userGrantRole, granted => change({ kind: Kind.GRANT_ROLE, granted })),
    managing(authMethods.userRevokeRole, ({ name, role }) =>
      change({ kind: Kind.REVOKE_ROLE, revoked: { user: name, role } }),
    ),
    managing(authMethods.roleAdd, ({ name }) => change({ kind: Kind.ADD_ROLE, addedRole: name })),
    managing(
      authMethods.roleGet,
      ({ role }, people) => {
        const { permissions } = people.role(role)
        if (role === ROOT) return { perm: [{ permType: READ_WRITE, key: '', rangeEnd: '\0' }] }
        return {
          perm: permissions.map(({ key, end, reads, writes }) => ({
            permType: !writes ? READ : reads ? READ_WRITE : WRITE,
            key,
            rangeEnd: end,
          })),
        }
      },
      ({ role }, user, people) => people.user(user).roles.includes(role),
    ),
    managing(authMethods.roleList, (_, { roles }) => ({ roles: [...roles.keys()] })),
    managing(authMethods.roleDelete, ({ role }) => change({ kind: Kind.REMOVE_ROLE, removedRole: role })),
    managing(authMethods.roleGrantPermission, ({ name, perm }) => {
      if (perm === null) throw etcdError('no-permission-given')
      const { key, rangeEnd: end, permType } = perm
      failIf(permType < READ || permType > READ_WRITE, 'invalid-management')
      const permission = { key, end, reads: permType !== WRITE, writes: permType !== READ }
      return change({ kind: Kind.PERMIT, permitted: { role: name, permission } })
    }),
    managing(authMethods.roleRevokePermission, ({ role, key, rangeEnd: end }) =>
      change({
        kind: Kind.PERMIT,
        permitted: { role, permission: { key, end, reads: false, writes: false } },
      }),
    ),
  ]
}
