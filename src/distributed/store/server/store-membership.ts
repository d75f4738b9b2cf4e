/** What a store says of its members, with or without replication. */
import type { RefusalReason } from '../protocol/refusal.ts'
import { MemberStage } from '../protocol/store-types.ts'
import type { GroupService } from '../replication/group-service.ts'
import { NO_ENDPOINT } from '../replication/membership.ts'
import type { Store } from './store.ts'

export interface MembershipService extends GroupService {
  /** Ids of the stores that this one succeeds. Followers know them too. */
  predecessors(): readonly bigint[]
}

/** The membership service of a store that is not replicated. */
export function aloneWith(store: () => Store, name: string): MembershipService {
  const none = {
    self: 0n,
    address: '',
    port: 0,
    stage: MemberStage.ALONE,
    term: 0,
    members: [],
    witness: '',
    witnessSilent: false,
  }
  return {
    leader: () => NO_ENDPOINT,
    members: () => ({ cluster: store().cluster, name, ...none }),
    predecessors: () => store().predecessors,
    found: async () => 'one-node' satisfies RefusalReason,
    changeMembers: async () => 'one-node' satisfies RefusalReason,
  }
}
