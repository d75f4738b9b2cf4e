/** Declares the service `member`: a node as a member of a cluster. */

import * as v from 'valibot'
import { HEARTBEAT_MS, HEARTBEAT_MS_MAX, HEARTBEAT_MS_MIN } from '../../../../distributed/cluster/limits.ts'
import { clusterName, locateStore, storeKeys } from '../../../../distributed/serving/cluster-options.ts'
import { declareClusterService } from '../../../../distributed/serving/cluster-service.ts'
import { serviceOptions, wholeNumber } from '../../../../node/services/options.ts'

export const member = declareClusterService({
  grants: 'answers',
  sharesProcess: true,
  options: serviceOptions('Joins a cluster whose members share work. Write true, or a map of options', {
    cluster: v.pipe(
      v.optional(clusterName, () => undefined),
      v.description("Name of the cluster to join. The default comes from the node's setting cluster"),
      v.transform(given => given ?? ''),
    ),
    ...storeKeys,
    name: v.pipe(
      v.optional(clusterName),
      v.description("Name of this member in the cluster (the node's name)"),
    ),
    heartbeatMs: v.pipe(
      v.optional(wholeNumber(HEARTBEAT_MS_MIN, HEARTBEAT_MS_MAX), HEARTBEAT_MS),
      v.description(`Milliseconds between heartbeats (${HEARTBEAT_MS}). A member that misses nine drops out`),
    ),
  }),
  inLab: { store: 'node' },
  usesClusterStore: true,
  inCluster: (given, cluster) => ({
    ...given,
    ...locateStore(given, cluster),
    cluster: given.cluster || (cluster.name ?? ''),
  }),
  check({ cluster }, { kind }) {
    if (kind === 'switch') return { message: 'a switch has no addresses, so it cannot reach a store' }
    return cluster === ''
      ? { message: 'it needs a cluster: add cluster: {name: NAME, store: ADDRESS}' }
      : null
  },
  describe: ({ cluster }) => [`member of ${cluster}`],
  start: async (given, context) => (await import('./start.ts')).startMember(given, context),
})
