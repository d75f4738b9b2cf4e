/** How requests and commands name a member. Only its ID is unique: a node with a new disk keeps its name and address. */
import type { MemberTold } from './store-types.ts'

type Named = Pick<MemberTold, 'id' | 'name' | 'address' | 'port'>

/** A member's ID in hexadecimal, as etcdctl shows it too. */
export const memberIdText = (id: bigint): string => id.toString(16)

/** Returns the member with this ID, or else all with this name, address, or address and port. */
export function membersCalled<T extends Named>(members: readonly T[], text: string): readonly T[] {
  const identified = members.filter(({ id }) => memberIdText(id) === text.toLowerCase())
  if (identified.length > 0) return identified
  return members.filter(one => [one.name, one.address, `${one.address}:${one.port}`].includes(text))
}
