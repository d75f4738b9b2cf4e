/** Builds the commands that change users and roles. */
import type { Random } from '../../../stack/base/prng.ts'
import {
  type AuthChange,
  AuthChangeKind,
  type AuthCommand,
  TOKEN_KEY_BYTES,
} from '../protocol/store-types.ts'

export const randomBytesFrom = (random: Random, length: number): Uint8Array =>
  Uint8Array.from({ length }, () => random.below(256))

/** Sending the same command again is safe. @param random - must be unpredictable */
export const authCommand = (random: Random, change: AuthChange): AuthCommand => ({
  id: new DataView(randomBytesFrom(random, 8).buffer).getBigInt64(0),
  change,
  tokenKey: randomBytesFrom(random, TOKEN_KEY_BYTES),
})

/** Describes a change for logs, without password hashes. */
export function describeAuthChange(change: AuthChange): string {
  const quoted = JSON.stringify
  switch (change.kind) {
    case AuthChangeKind.ENFORCE:
      return `enforce ${change.isEnforced ? 'on' : 'off'}`
    case AuthChangeKind.ADD_USER:
      return `add user ${quoted(change.user.name)} in ${quoted(change.user.roles)}`
    case AuthChangeKind.REMOVE_USER:
      return `remove user ${quoted(change.removedUser)}`
    case AuthChangeKind.SET_PASSWORD:
      return `set password of ${quoted(change.newPassword.user)}`
    case AuthChangeKind.GRANT_ROLE:
      return `add ${quoted(change.granted.user)} to ${quoted(change.granted.role)}`
    case AuthChangeKind.REVOKE_ROLE:
      return `remove ${quoted(change.revoked.user)} from ${quoted(change.revoked.role)}`
    case AuthChangeKind.ADD_ROLE:
      return `add group ${quoted(change.addedRole)}`
    case AuthChangeKind.REMOVE_ROLE:
      return `remove group ${quoted(change.removedRole)}`
    case AuthChangeKind.PERMIT:
      return `permit ${quoted(change.permitted.role)} ${quoted(change.permitted.permission)}`
    default:
      return `replace all with ${change.records.users.length} users`
  }
}
