/** The store, its witness and its etcd port. */

import { RAFT_RULE } from '../../distributed/store/protocol/port.ts'
import type { LabPlugin } from '../../lab/plugin.ts'
import { storeInNode } from './in-node.ts'
import { STORE_EVENTS } from './lab/events.ts'
import { etcd } from './service/etcd/declaration.ts'
import { store } from './service/store/declaration.ts'
import { witness } from './service/witness/declaration.ts'

declare module '../../node/config/services.ts' {
  interface Services {
    witness: typeof witness
    store: typeof store
    etcd: typeof etcd
  }
}

export type * from './in-node.ts'

export const storePlugin: LabPlugin = {
  name: 'store',
  order: 40,
  ...storeInNode,
  services: { witness, store, etcd },
  effects: {
    writes: ['services.store.directory', 'services.witness.directory'],
    choosesWork: [
      'services.store',
      'trust.allow.store',
      'services.etcd',
      'trust.allow.etcd',
      `trust.allow.${RAFT_RULE}`,
    ],
    harmless: ['services.store.name'],
  },
  events: STORE_EVENTS,
  players: async () => (await import('./lab/players.ts')).PLAYERS,
  simLog: [
    [/^store\.leads$/, 'leads'],
    [/^store\.follows$/, 'leads no more'],
  ],
}
