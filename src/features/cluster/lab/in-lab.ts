/** The key `cluster` of lab files, and the order in which the users of stores end. */

import * as v from 'valibot'
import { clusterName, STORES_MAX } from '../../../distributed/serving/cluster-options.ts'
import { STORE_PORT } from '../../../distributed/store/protocol/port.ts'
import type { LabHooks } from '../../../lab/lab-feature.ts'
import type { LabKeyPath } from '../../../lab/topology/diagnostics.ts'
import type { LabInput } from '../../../lab/topology/schema.ts'
import { declaredServices } from '../../../node/config/services.ts'
import { portNumber } from '../../../node/services/options.ts'
import type { ProductLabNode } from '../../shared/product-types.ts'
import { GRACE_MS } from '../service/jobs/limits.ts'

const labClusterSchema = v.pipe(
  v.strictObject({
    name: v.pipe(
      v.optional(clusterName),
      v.description("Name of the cluster. The default is the lab's name"),
    ),
    store: v.pipe(
      v.optional(
        v.union(
          [v.string(), v.pipe(v.array(v.string()), v.minLength(1), v.maxLength(STORES_MAX))],
          'must be a node, or a list of them',
        ),
      ),
      v.description(
        'Names or addresses of the stacks or kernel hosts that run the store. By default, each node uses ' +
          'its own store',
      ),
    ),
    port: v.pipe(v.optional(portNumber), v.description(`TCP port of the store (${STORE_PORT})`)),
  }),
  v.description('The cluster of all nodes, whose store their services use: {name: NAME, store: NODE}'),
)

interface LabWithCluster extends LabInput {
  readonly cluster?: v.InferOutput<typeof labClusterSchema> | undefined
}

export const clusterInLab: LabHooks<LabWithCluster> = {
  labKeys: { keys: { cluster: labClusterSchema }, keysBefore: 'trust' },
  placeInLab(nodes, { input, complain, addressOf }) {
    if (input.cluster === undefined) return nodes
    const storeOf = (text: string, path: LabKeyPath): string => {
      const node = nodes.find(({ name }) => name === text)
      // A kernel host may run a store that the file does not show.
      if (node?.kind === 'stack' && !node.services['store'])
        complain(
          path,
          `${text} has no store: name a node that has one, or add store: {directory: PATH} to its services`,
        )
      return addressOf(text, path)
    }
    const { store } = input.cluster
    const cluster = { name: input.name, ...input.cluster }
    if (typeof store === 'string') cluster.store = storeOf(store, ['cluster', 'store'])
    else if (store !== undefined) cluster.store = store.map((one, i) => storeOf(one, ['cluster', 'store', i]))
    return nodes.map(node => (node.kind === 'stack' ? { ...node, cluster } : node))
  },
  inNodeFile: ({ cluster }: ProductLabNode) => cluster && { cluster },
  // A node that is killed within the grace of its tasks would not save its other services.
  graceMs: ({ services }) => (services['jobs'] ? GRACE_MS : 0),
  // The users of a store need it, and the path to it, to remove their entries (such as names and service state).
  endingTurn({ services, cluster }: Omit<ProductLabNode, 'dependsOn'>, features) {
    // A user's own service may use the cluster's store, too.
    const usesCluster = declaredServices(features).some(
      ([name, info]) => (info.usesClusterStore || name === 'own') && services[name],
    )
    const usesStore =
      (cluster !== undefined && usesCluster) ||
      Object.values(services).some(service => typeof service === 'object' && Object.hasOwn(service, 'store'))
    if (!usesStore) return 2
    // A node that also hosts a store ends later, since other nodes may depend on it.
    return Object.hasOwn(services, 'store') ? 1 : 0
  },
}
