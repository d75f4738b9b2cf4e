/** The store, its witness and its etcd port. */

import { RAFT_RULE } from '../../distributed/store/protocol/port.ts'
import type { ProductFeature } from '../shared/product-feature.ts'
import type { ProductStatus } from '../shared/product-types.ts'
import { storeInNode } from './in-node.ts'
import { STORE_EVENTS } from './lab/events.ts'
import { etcd } from './service/etcd/declaration.ts'
import { store } from './service/store/declaration.ts'
import { witness } from './service/witness/declaration.ts'

export const storeFeature: ProductFeature = {
  name: 'store',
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
  topics: { 'Keep data in a replicated store': ['kv', 'lease', 'txn', 'journal'] },
  commands: async () => (await import('./cli/commands.ts')).COMMANDS,
  statusText: async ({ fullDisks }: ProductStatus) => ({
    warnings: fullDisks?.map(part => ({ message: `the ${part} disk is full: its last write failed` })),
  }),
}
