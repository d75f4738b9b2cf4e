/** Members of a cluster, and the work that they share. */

import {
  type ClusterConfig,
  clusterSchema,
  inCluster,
  type StoreLocation,
} from '../../distributed/serving/cluster-options.ts'
import type { StoreClient } from '../../distributed/store/client/client.ts'
import { declareFeature } from '../shared/declare-feature.ts'
import { CLUSTER_EVENTS } from './lab/events.ts'
import { clusterInLab } from './lab/in-lab.ts'
import { jobs } from './service/jobs/declaration.ts'
import { mapreduce } from './service/mapreduce/declaration.ts'
import { member } from './service/member/declaration.ts'
import { programs } from './service/moving/declaration.ts'
import { shareStores } from './shared-stores.ts'

declare module '../../node/config/schema.ts' {
  interface PluginKeys {
    cluster: typeof clusterSchema
  }
}

declare module '../../node/config/services.ts' {
  interface Services {
    member: typeof member
    mapreduce: typeof mapreduce
    jobs: typeof jobs
    programs: typeof programs
  }
}

declare module '../../node/services/declaration.ts' {
  interface ServiceContext {
    /**
     * The node's client of a store, which its services share and which ends with the last of them. Its calls wait
     * until the store can be reached.
     * @param location - the cluster's store by default
     * @param event - name of the warning in the log if the store cannot be reached at first
     */
    store(location?: StoreLocation, event?: string): Promise<StoreClient>
    /** The key `cluster` of the node file, if it has one. */
    readonly cluster?: ClusterConfig | null | undefined
  }
  interface NodeOutline {
    readonly cluster?: ClusterConfig | undefined
  }
  interface ServiceInfo<Options> {
    /** Whether the service uses the cluster's store by default. If so, a lab stops its node before the store's nodes. */
    readonly usesClusterStore?: boolean
    /** Fills in the service's options from the `cluster` key of the node file. */
    inCluster?(options: NoInfer<Options>, cluster: ClusterConfig): NoInfer<Options>
  }
}

export type * from './lab/in-lab.ts'

export const clusterFeature = declareFeature({
  name: 'cluster',
  keys: { cluster: clusterSchema },
  keysBefore: 'trust',
  sharedKeys: ['cluster'],
  complete: (config, features) => ({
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
    'RPC and services': ['service'],
    'Replicated stores': ['cluster'],
    'Batch jobs': ['job', 'mapreduce', 'mapreduce-filter'],
  },
  commands: async () => (await import('./cli/commands.ts')).COMMANDS,
})
