/** Limits of the records of users and roles. */
import { refuseIf } from '../protocol/refusal.ts'
import type { PasswordHash, PeopleRecords } from '../protocol/store-types.ts'

/** The role of administrators, and the user that etcd requires to have it. */
export const ROOT = 'root'
/** Longest name, in characters: the limit of a name in a certificate (RFC 5280, ub-common-name). */
const NAME_LENGTH_MAX = 64
/** Most roles of one user. A ticket lists all of them. */
export const USER_ROLES_MAX = 32
/** Highest cost of a stored hash, as log2 of scrypt's N. Checking a password then needs 128 MiB. */
const COST_MAX = 17

export const isValidName = (name: string): boolean =>
  name.length <= NAME_LENGTH_MAX && /^[^\p{Cc}\p{Cs}]+$/u.test(name)

/** @throws StoreRefusal */
export function checkName(name: string, ifEmpty: 'user-empty' | 'role-empty'): void {
  refuseIf(name === '', ifEmpty)
  refuseIf(!isValidName(name), 'name-invalid')
}

/** @throws StoreRefusal */
export function checkPassword(password: PasswordHash | null): void {
  refuseIf(password !== null && (password.cost < 1 || password.cost > COST_MAX), 'password-cost')
}

/** @throws StoreRefusal */
export function checkRecords({ users, roles }: Pick<PeopleRecords, 'users' | 'roles'>): void {
  for (const user of users) {
    checkName(user.name, 'user-empty')
    checkPassword(user.password)
    refuseIf(user.roles.length > USER_ROLES_MAX, 'roles-limit')
    for (const role of user.roles) checkName(role, 'role-empty')
  }
  for (const { name } of roles) checkName(name, 'role-empty')
  refuseIf(new Set(users.map(({ name }) => name)).size < users.length, 'user-taken')
  refuseIf(new Set(roles.map(({ name }) => name)).size < roles.length, 'role-taken')
}
