/** Builds the commands that change users and roles. */
import type { Random } from '../../../stack/base/prng.ts'
import {
  type PeopleChange,
  PeopleChangeKind,
  type PeopleCommand,
  TOKEN_KEY_BYTES,
} from '../protocol/store-types.ts'

export const randomBytesOf = (random: Random, length: number): Uint8Array =>
  Uint8Array.from({ length }, () => random.below(256))

/** Sending the same command again is safe. @param random - must be unpredictable */
export const peopleCommand = (random: Random, change: PeopleChange): PeopleCommand => ({
  id: new DataView(randomBytesOf(random, 8).buffer).getBigInt64(0),
  change,
  tokenKey: randomBytesOf(random, TOKEN_KEY_BYTES),
})

/** Describes a change for logs, without password hashes. */
export function peopleChangeText(change: PeopleChange): string {
  const quoted = JSON.stringify
  switch (change.kind) {
    case PeopleChangeKind.ENFORCE:
      return `enforce ${change.isEnforced ? 'on' : 'off'}`
    case PeopleChangeKind.ADD_USER:
      return `add user ${quoted(change.user.name)} in ${quoted(change.user.roles)}`
    case PeopleChangeKind.REMOVE_USER:
      return `remove user ${quoted(change.removedUser)}`
    case PeopleChangeKind.SET_PASSWORD:
      return `set password of ${quoted(change.newPassword.user)}`
    case PeopleChangeKind.GRANT_ROLE:
      return `add ${quoted(change.granted.user)} to ${quoted(change.granted.role)}`
    case PeopleChangeKind.REVOKE_ROLE:
      return `remove ${quoted(change.revoked.user)} from ${quoted(change.revoked.role)}`
    case PeopleChangeKind.ADD_ROLE:
      return `add group ${quoted(change.addedRole)}`
    case PeopleChangeKind.REMOVE_ROLE:
      return `remove group ${quoted(change.removedRole)}`
    case PeopleChangeKind.PERMIT:
      return `permit ${quoted(change.permitted.role)} ${quoted(change.permitted.permission)}`
    default:
      return `replace all with ${change.records.users.length} users`
  }
}
