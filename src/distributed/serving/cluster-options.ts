/** The `cluster` key of a node file, and the options that point a service at a store other than the cluster's. */

import * as v from 'valibot'
import { configuredServices, type ServicesConfig } from '../../node/config/services.ts'
import type { Features } from '../../node/features.ts'
import { ipAddress, portNumber, portOption } from '../../node/services/options.ts'
import { NAME_BYTES_MAX } from '../cluster/limits.ts'
import { STORE_PORT } from '../store/protocol/port.ts'

/** Addresses of the nodes that have a store, and its port. */
export interface StoreLocation {
  readonly store: readonly string[]
  readonly port: number
}

/** The key `cluster` of a node file. */
export interface ClusterConfig extends StoreLocation {
  readonly name?: string | undefined
}

export const STORES_MAX = 16

/** The cluster of a node whose file names none. */
export const NO_CLUSTER: ClusterConfig = { store: ['127.0.0.1'], port: STORE_PORT }

/** Name of a cluster or of a member. */
export const clusterName = v.pipe(
  v.string(),
  v.nonEmpty('must be a name'),
  v.check(text => !text.includes('/'), 'has no slash'),
  v.check(text => Buffer.byteLength(text) <= NAME_BYTES_MAX, `has at most ${NAME_BYTES_MAX} bytes`),
)

const addressList = v.pipe(v.array(ipAddress), v.minLength(1), v.maxLength(STORES_MAX))
const addresses = v.union([ipAddress, addressList], 'must be an address, or a list of them')

export const clusterSchema = v.pipe(
  v.strictObject({
    name: v.pipe(
      v.optional(clusterName),
      v.description(
        'Name of the cluster, which only the service member needs. Several clusters can share a store',
      ),
    ),
    store: v.pipe(
      v.optional(addresses, NO_CLUSTER.store[0]!),
      v.description(
        "Address of the cluster's store, or addresses of several members of a replicated store. The " +
          'default is this node',
      ),
      v.transform(given => [given].flat()),
    ),
    port: portOption(STORE_PORT, `TCP port of the store (${STORE_PORT})`),
  }),
  v.description('The cluster of the node, whose store its services use: {name: NAME, store: ADDRESS}'),
)

/** The options `store` and `port`. If omitted, they are [] and 0, which {@link locateStore} replaces with defaults. */
export const storeKeys = {
  store: v.pipe(
    v.optional(addresses, () => undefined),
    v.description(
      "Address of a store, or addresses of several members of a replicated store. The default is the cluster's store",
    ),
    v.transform((given): readonly string[] => [given ?? []].flat()),
  ),
  port: v.pipe(
    v.optional(portNumber, () => undefined),
    v.description(
      `TCP port of the store. The default is the port of the cluster's store, or ${STORE_PORT} for another store`,
    ),
    v.transform(given => given ?? 0),
  ),
}

/**
 * The `store` option of a service that also works without one. `true` becomes [], which {@link locateStore} replaces.
 */
export const optionalStore = (text: string) =>
  v.pipe(
    v.optional(
      v.union([v.literal(true), ipAddress, addressList], 'must be true, an address, or a list of them'),
    ),
    v.description(`${text}. Write true for the cluster's store, or give the addresses of another store`),
    v.transform(given => (given === undefined ? undefined : given === true ? [] : [given].flat())),
  )

export const locateStore = ({ store, port }: StoreLocation, cluster: ClusterConfig): StoreLocation =>
  store.length === 0
    ? { store: cluster.store, port: port || cluster.port }
    : { store, port: port || STORE_PORT }

/** The options of all services, completed from the key `cluster`. */
export function inCluster(
  features: Features,
  services: ServicesConfig,
  cluster: ClusterConfig = NO_CLUSTER,
): ServicesConfig {
  const completed = configuredServices(features, services).map(({ name, info, options }) => [
    name,
    (info as { inCluster?(options: unknown, cluster: ClusterConfig): unknown }).inCluster?.(
      options,
      cluster,
    ) ?? options,
  ])
  return { ...services, ...Object.fromEntries(completed) }
}
