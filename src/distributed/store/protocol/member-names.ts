/** How requests and commands name a member. Only its ID is unique: a node with a new disk keeps its name and address. */
import type { MemberInfo } from './store-types.ts'

type MemberIdentity = Pick<MemberInfo, 'id' | 'name' | 'address' | 'port'>

/** A member's ID in hexadecimal, as etcdctl shows it too. */
export const formatMemberId = (id: bigint): string => id.toString(16)

/** Returns all members with this ID, name, address, or address and port. One member's name may be another's ID. */
export const membersMatching = <T extends MemberIdentity>(
  members: readonly T[],
  text: string,
): readonly T[] =>
  members.filter(
    ({ id, name, address, port }) =>
      formatMemberId(id) === text.toLowerCase() || [name, address, `${address}:${port}`].includes(text),
  )
