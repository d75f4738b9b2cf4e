/** The store, as replication sees it. */
import { LEVEL } from '../protocol/levels.ts'
import { StoreV1Client } from '../protocol/store-types.ts'
import type { ReplicatedKind, StateOptions } from '../replication/replicated-state.ts'
import { LoggedPeople } from './logged-people.ts'
import { describeCommand } from './marks.ts'
import { clusterIn, membersIn, restore } from './restored.ts'
import { Store, type StoreOptions } from './store.ts'
import { STORE_WORDING } from './wording.ts'

export type OwnStoreOptions = Omit<StoreOptions, keyof StateOptions>

export const storeKind = (own: OwnStoreOptions, level = LEVEL): ReplicatedKind<Store> => ({
  wording: STORE_WORDING,
  level: () => level,
  describe: describeCommand,
  apiOf: rpc => new StoreV1Client(rpc),
  membersIn,
  async restore(journal, options) {
    const restored = await restore(journal)
    const logged = new LoggedPeople(restored.state.people, restored.applied)
    return {
      onLogged: (index, entry) => logged.add(index, entry),
      members: restored.members,
      cluster: restored.state.cluster || (await clusterIn(journal)),
      join: log => Store.join({ ...own, ...options }, log, restored, logged),
    }
  },
})
