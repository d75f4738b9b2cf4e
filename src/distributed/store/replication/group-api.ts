/** The procedures by which the members of any group are found and changed. Each RPC program of a group has them. */
import type { RpcCaller, RpcCallOptions } from '../../rpc/stub-types.ts'
import type { LeaderReply, MemberRequest, MembersReply } from '../protocol/store-types.ts'

/** A change answers with the empty string, or with the `told` of a `StoreRefusal`. */
export interface GroupApi {
  leader(options?: RpcCallOptions): Promise<LeaderReply>
  members(options?: RpcCallOptions): Promise<MembersReply>
  /** Begins a new group, which has this member alone. */
  found(options?: RpcCallOptions): Promise<string>
  /** Only the leader accepts it. */
  changeMembers(request: MemberRequest, options?: RpcCallOptions): Promise<string>
}

/** Gives the client of a group's RPC program, such as `rpc => new StoreV1Client(rpc)`. */
export type GroupApiOf<Api extends GroupApi = GroupApi> = (rpc: RpcCaller) => Api
