/** The server's side of `GroupApi`. */
import { refusalOr } from '../protocol/refusal.ts'
import type { LeaderReply, MemberRequest, MembersReply } from '../protocol/store-types.ts'
import type { ReplicaMembership } from './membership.ts'

export interface GroupService {
  leader(): LeaderReply
  members(): MembersReply | Promise<MembersReply>
  found(): Promise<string>
  changeMembers(request: MemberRequest): Promise<string>
}

export const groupService = (membership: ReplicaMembership): GroupService => ({
  leader: () => membership.leader(),
  members: () => membership.untilElected()?.then(() => membership.members()) ?? membership.members(),
  found: async () => (await refusalOr(() => membership.bootstrap())) ?? '',
  changeMembers: async request => (await refusalOr(() => membership.change(request))) ?? '',
})
