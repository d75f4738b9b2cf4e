/**
 * Distinguishes one cluster's nodes from those of another, which may have the same address later, and the same job
 * numbers. A cluster is known by its name and the id of its store.
 */

import type { RpcCaller } from '../../../../distributed/rpc/stub-types.ts'
import { UsedStores } from '../../../../distributed/store/client/used-stores.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { type JobCluster, JobsV1Client } from './jobs-types.ts'
import { accepted, refuseOldNode } from './refusals.ts'

export const queryCluster = async (node: RpcCaller): Promise<JobCluster> =>
  accepted(await new JobsV1Client(node).cluster().catch(refuseOldNode)).cluster

export const wrongClusterError = (own: Omit<JobCluster, 'predecessors'>, found: JobCluster): StackError =>
  new StackError(
    'ERR_NOT_FOUND',
    `this address belongs to cluster ${found.name} of store ${found.store} now, not to ${own.name} of ${own.store}`,
    { hint: 'connect to another node of the cluster' },
  )

/** Returns a check that accepts the first node's cluster, and no other. It follows a restore of the store. */
export function pinFirstCluster(): (node: RpcCaller) => Promise<void> {
  const stores = new UsedStores()
  let name: string | null = null
  return async node => {
    const found = await queryCluster(node)
    name ??= found.name
    const store = stores.current ?? found.store
    if (found.name !== name || (found.store !== store && !stores.isSucceededBy(found.predecessors)))
      throw wrongClusterError({ name, store }, found)
    stores.use(found.store)
  }
}
