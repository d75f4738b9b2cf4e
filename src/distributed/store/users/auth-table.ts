/**
 * A store's users and roles. They are part of its replicated state but not keys, so no range, watch or transaction
 * reaches them. A role is also a group: tickets list a user's roles as groups. A table never changes; a change returns
 * the next one.
 */
import { unreachable } from '../../../stack/base/errors.ts'
import { refuseIf, StoreRefusal } from '../protocol/refusal.ts'
import {
  type AuthChange,
  AuthChangeKind,
  type AuthCommand,
  type KeyPermission,
  type PeopleRecords,
  type RoleRecord,
  type SavedAuth,
  type UserRecord,
} from '../protocol/store-types.ts'
import { RECORD_BYTES } from '../protocol/weight.ts'
import { checkName, checkPassword, checkRecords, ROOT, USER_ROLES_MAX } from './records.ts'
import { KeyRights } from './rights.ts'

/** Largest size of all users and roles, in bytes, so that they fit into one message. */
const AUTH_BYTES_MAX = 3 * 1024 * 1024
/** Number of command ids that are kept, so that a command that is sent again takes effect once. */
const RECENT_MAX = 256

const NO_KEY = new Uint8Array(0)
const NO_RIGHTS = new KeyRights([])

export class AuthTable {
  static readonly NONE = new AuthTable({
    records: { isEnforced: false, users: [], roles: [] },
    revision: 0n,
    tokenKey: NO_KEY,
    recent: [],
  })

  readonly saved: SavedAuth
  readonly users: ReadonlyMap<string, UserRecord>
  readonly roles: ReadonlyMap<string, RoleRecord>
  readonly hasAdministrator: boolean
  private readonly rights = new Map<string, KeyRights>()

  constructor(saved: SavedAuth) {
    const { users, roles } = saved.records
    this.saved = saved
    this.users = new Map(users.map(user => [user.name, user]))
    this.roles = new Map(roles.map(role => [role.name, role]))
    this.hasAdministrator = users.some(user => user.roles.includes(ROOT))
  }

  /** Number of changes so far. */
  get revision(): bigint {
    return this.saved.revision
  }

  /** True if permissions are checked, as after `etcdctl auth enable`. */
  get isEnforced(): boolean {
    return this.saved.records.isEnforced
  }

  /** @throws StoreRefusal `user-missing` */
  user(name: string): UserRecord {
    const user = this.users.get(name)
    if (user === undefined) throw new StoreRefusal('user-missing')
    return user
  }

  /** @throws StoreRefusal `role-missing` */
  role(name: string): RoleRecord {
    const role = this.roles.get(name)
    if (role === undefined) throw new StoreRefusal('role-missing')
    return role
  }

  /** The keys that a user's roles permit; none for an unknown user. */
  rightsOf(name: string): KeyRights {
    const user = this.users.get(name)
    if (user === undefined) return NO_RIGHTS
    let rights = this.rights.get(name)
    if (rights === undefined) {
      rights = new KeyRights(user.roles.flatMap(role => this.roles.get(role)?.permissions ?? []))
      this.rights.set(name, rights)
    }
    return rights
  }

  /** @returns the table after the command @throws StoreRefusal */
  apply({ id, change, tokenKey }: AuthCommand): AuthTable {
    const { saved } = this
    if (saved.recent.includes(id)) return this
    const records = { ...saved.records, ...this.applyChange(change) }
    refuseIf(estimateBytes(records) > AUTH_BYTES_MAX, 'people-full')
    const keepsTokens = this.isEnforced && change.kind !== AuthChangeKind.REPLACE_RECORDS
    const next = new AuthTable({
      records,
      revision: saved.revision + 1n,
      tokenKey: !records.isEnforced ? NO_KEY : keepsTokens ? saved.tokenKey : tokenKey,
      recent: [...saved.recent.slice(1 - RECENT_MAX), id],
    })
    refuseIf(next.isEnforced && !next.hasAdministrator, 'no-administrator')
    return next
  }

  private applyChange(change: AuthChange): Partial<PeopleRecords> {
    const { users, roles } = this.saved.records
    switch (change.kind) {
      case AuthChangeKind.ENFORCE:
        return { isEnforced: change.isEnforced }
      case AuthChangeKind.ADD_USER:
        return this.addUser(change.user)
      case AuthChangeKind.REMOVE_USER:
        refuseIf(this.isEnforced && change.removedUser === ROOT, 'root-needed')
        return { users: without(users, this.user(change.removedUser).name) }
      case AuthChangeKind.SET_PASSWORD: {
        const { user, password } = change.newPassword
        checkPassword(password)
        return { users: withRecord(users, { ...this.user(user), password }) }
      }
      case AuthChangeKind.GRANT_ROLE: {
        const user = this.user(change.granted.user)
        const { role } = change.granted
        // As in etcd, the role root needs no record.
        if (role !== ROOT) this.role(role)
        return { users: withRecord(users, withRoles(user, [...user.roles, role])) }
      }
      case AuthChangeKind.REVOKE_ROLE: {
        const { user: name, role } = change.revoked
        refuseIf(this.isEnforced && name === ROOT && role === ROOT, 'root-needed')
        refuseIf(!this.user(name).roles.includes(role), 'role-not-granted')
        return { users: withRecord(users, withoutRole(this.user(name), role)) }
      }
      case AuthChangeKind.ADD_ROLE:
        checkName(change.addedRole, 'role-empty')
        refuseIf(this.roles.has(change.addedRole), 'role-taken')
        return { roles: withRecord(roles, { name: change.addedRole, permissions: [] }) }
      case AuthChangeKind.REMOVE_ROLE: {
        refuseIf(this.isEnforced && change.removedRole === ROOT, 'root-needed')
        const { name } = this.role(change.removedRole)
        return { roles: without(roles, name), users: users.map(user => withoutRole(user, name)) }
      }
      case AuthChangeKind.PERMIT:
        return this.permit(change.permitted.role, change.permitted.permission)
      case AuthChangeKind.REPLACE_RECORDS:
        checkRecords(change.records)
        return change.records
      default:
        return unreachable(change)
    }
  }

  /** Also creates the user's roles, if they are new. */
  private addUser(user: UserRecord): Partial<PeopleRecords> {
    checkRecords({ users: [user], roles: [] })
    refuseIf(this.users.has(user.name), 'user-taken')
    let { roles } = this.saved.records
    for (const name of user.roles)
      if (!this.roles.has(name)) roles = withRecord(roles, { name, permissions: [] })
    return { users: withRecord(this.saved.records.users, withRoles(user, user.roles)), roles }
  }

  /** Replaces the role's permission for the same range. One that allows nothing removes it. */
  private permit(name: string, permission: KeyPermission): Partial<PeopleRecords> {
    const { key, end, reads, writes } = permission
    const before = this.role(name).permissions
    const permissions = before.filter(other => other.key !== key || other.end !== end)
    if (reads || writes) {
      refuseIf(key === '' || (end !== '' && end !== '\0' && end <= key), 'permission-range')
      permissions.push(permission)
    } else refuseIf(permissions.length === before.length, 'permission-missing')
    permissions.sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0))
    return { roles: withRecord(this.saved.records.roles, { name, permissions }) }
  }
}

const without = <T extends { readonly name: string }>(records: readonly T[], name: string): T[] =>
  records.filter(record => record.name !== name)

/** Adds or replaces a record, in the order of names. */
function withRecord<T extends { readonly name: string }>(records: readonly T[], record: T): T[] {
  const others = without(records, record.name)
  const at = others.findIndex(({ name }) => name > record.name)
  others.splice(at === -1 ? others.length : at, 0, record)
  return others
}

function withRoles(user: UserRecord, given: readonly string[]): UserRecord {
  const roles = [...new Set(given)].sort()
  refuseIf(roles.length > USER_ROLES_MAX, 'roles-limit')
  return { ...user, roles }
}

const withoutRole = (user: UserRecord, role: string): UserRecord => ({
  ...user,
  roles: user.roles.filter(other => other !== role),
})

/** An upper bound of the encoded size: a character of a name has at most 3 bytes. */
function estimateBytes({ users, roles }: PeopleRecords): number {
  let bytes = 0
  for (const user of users) bytes += 2 * RECORD_BYTES + 3 * [user.name, ...user.roles].join('   ').length
  for (const { name, permissions } of roles) {
    bytes += RECORD_BYTES + 3 * name.length
    for (const { key, end } of permissions) bytes += RECORD_BYTES + key.length + end.length
  }
  return bytes
}
