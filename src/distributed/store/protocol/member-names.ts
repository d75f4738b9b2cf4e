/** How requests and commands name a member. Only its ID is unique: a node with a new disk keeps its name and address. */
import type { MemberInfo } from './store-types.ts'

type Named = Pick<MemberInfo, 'id' | 'name' | 'address' | 'port'>

/** A member's ID in hexadecimal, as etcdctl shows it too. */
export const memberIdText = (id: bigint): string => id.toString(16)

/** Returns all members with this ID, name, address, or address and port. One member's name may be another's ID. */
export const membersCalled = <T extends Named>(members: readonly T[], text: string): readonly T[] =>
  members.filter(
    ({ id, name, address, port }) =>
      memberIdText(id) === text.toLowerCase() || [name, address, `${address}:${port}`].includes(text),
  )
