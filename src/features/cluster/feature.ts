/** Members of a cluster, and the work that they share. */

import { clusterSchema, inCluster } from '../../distributed/serving/cluster-options.ts'
import type { ProductFeature } from '../shared/product-feature.ts'
import type { ProductConfig } from '../shared/product-types.ts'
import { CLUSTER_EVENTS } from './lab/events.ts'
import { clusterInLab } from './lab/in-lab.ts'
import { jobs } from './service/jobs/declaration.ts'
import { mapreduce } from './service/mapreduce/declaration.ts'
import { member } from './service/member/declaration.ts'
import { programs } from './service/moving/declaration.ts'
import { shareStores } from './shared-stores.ts'

export const clusterFeature: ProductFeature = {
  name: 'cluster',
  keys: { cluster: clusterSchema },
  keysBefore: 'trust',
  sharedKeys: ['cluster'],
  complete: (config: ProductConfig, features) => ({
    ...config,
    services: inCluster(features, config.services, config.cluster),
  }),
  aroundServices: shareStores,
  services: { member, mapreduce, jobs, programs },
  effects: {
    writes: ['services.mapreduce', 'trust.allow.mapreduce', 'services.jobs.directory'],
    takesWork: ['services.jobs', 'services.mapreduce'],
    choosesWork: [
      'cluster',
      'services.member',
      'services.jobs.submitters',
      'services.jobs.from',
      'trust.allow.jobs',
    ],
    harmless: ['services.programs.*', 'services.programs.*.module'],
  },
  events: CLUSTER_EVENTS,
  players: async () => (await import('./lab/players.ts')).PLAYERS,
  ...clusterInLab,
  topics: {
    'Call and offer services': ['service'],
    'Keep data in a replicated store': ['cluster'],
    'Run batch jobs': ['job', 'mapreduce', 'mapreduce-filter'],
  },
  commands: async () => (await import('./cli/commands.ts')).COMMANDS,
}
