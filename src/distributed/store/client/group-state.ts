/** Reads a leader's list of members for an operator: which member is meant, and why one has no vote yet. */
import { StackError } from '../../../stack/base/errors.ts'
import type { GroupWording } from '../protocol/group-wording.ts'
import { formatMemberId, membersMatching } from '../protocol/member-names.ts'
import { StoreRefusal } from '../protocol/refusal.ts'
import type { MemberInfo } from '../protocol/store-types.ts'
import type { Blocker } from './group-wait.ts'

/** A member's ID; or text with its ID, name or address. */
export type MemberName = bigint | string

export const formatMemberName = (name: MemberName): string =>
  typeof name === 'string' ? name : formatMemberId(name)

/** @throws StoreRefusal `member-missing`; StackError `ERR_BAD_ARGUMENT` if the name fits several members */
export function chooseMember(
  members: readonly MemberInfo[],
  name: MemberName,
  wording: GroupWording,
): MemberInfo {
  const matching =
    typeof name === 'string' ? membersMatching(members, name) : members.filter(({ id }) => id === name)
  if (matching.length === 0) throw new StoreRefusal('member-missing', false, wording)
  if (matching.length === 1) return matching[0]!
  const choices = matching.map(
    one =>
      `${formatMemberId(one.id)} (${one.name} at ${one.address}, ${one.votes ? 'has a' : 'has no'} vote${one.silent ? ', does not answer' : ''})`,
  )
  throw new StackError(
    'ERR_BAD_ARGUMENT',
    `"${name}" fits ${matching.length} members: ${choices.join(', ')}`,
    {
      hint: 'nothing was changed: give the ID of one',
    },
  )
}

/** Whether a new member has its vote, and any member that it replaces has left. */
export const hasJoined = (
  members: readonly MemberInfo[],
  { id, name, address, votes }: MemberInfo,
): boolean => votes && !members.some(one => one.id !== id && one.name === name && one.address === address)

export const formatLag = (behind: number): string => `${behind} ${behind === 1 ? 'entry' : 'entries'} behind`

export function notJoinedReason({ id, silent, behind, votes }: MemberInfo, wording: GroupWording): Blocker {
  const blocker = (message: string, remedy: string): Blocker => ({
    code: 'ERR_TIMED_OUT',
    message,
    hint: `it stays a member, and gets its vote when it has caught up: ${remedy}. To give it up, run ${wording.command('remove', 'NODE', formatMemberId(id))}`,
  })
  if (votes)
    return {
      code: 'ERR_TIMED_OUT',
      message: 'the member that it replaces has not left yet',
      hint: `start the members that are down: ${wording.command('members')} shows them`,
    }
  if (silent) return blocker('it does not answer', 'start it')
  if (behind > 0) return blocker(`it is ${formatLag(behind)}`, 'look at its log, its disk and its link')
  return blocker('it has the log, and the leader has not promoted it', 'look at its log')
}
