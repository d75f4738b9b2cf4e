/** The clients of stores that the services of a node share. */

import { NO_CLUSTER } from '../../distributed/serving/cluster-options.ts'
import type { ClusterServiceContext } from '../../distributed/serving/cluster-service.ts'
import type { SharedStore } from '../../distributed/store/client/lazy-store.ts'
import type { ServiceHooks } from '../../node/running/hooks.ts'
import type { ProductHost } from '../shared/product-types.ts'
import { store as ownStore } from '../store/service/store/declaration.ts'

export function shareStores(node: ProductHost): ServiceHooks {
  /** By their addresses and port. */
  const stores = new Map<string, { readonly shared: SharedStore; readonly users: Set<object> }>()
  const clientFor =
    (user: object): ClusterServiceContext['store'] =>
    async (location, event = 'cluster.no-store') => {
      const { SharedStore } = await import('../../distributed/store/client/lazy-store.ts')
      const { store, port } = location ?? node.config.cluster ?? NO_CLUSTER
      const key = `${store.toSorted()} ${port}`
      const entry = stores.get(key) ?? { shared: new SharedStore(node, store, port), users: new Set() }
      stores.set(key, entry)
      entry.users.add(user)
      entry.shared.warnAs(event)
      return entry.shared.client
    }
  const closeUnused = async (running: ReadonlySet<object>): Promise<void> => {
    const closing = [...stores].map(([key, { shared, users }]) => {
      for (const user of users) if (!running.has(user)) users.delete(user)
      return users.size === 0 && stores.delete(key) && shared.close()
    })
    await Promise.all(closing)
  }
  return {
    context: owner => ({ store: clientFor(owner), cluster: node.config.cluster }),
    // A store that does not answer must not hold up the change.
    changed: running => void closeUnused(running).catch(() => {}),
    // The clients end their sessions, which may be in the node's own store.
    closing: next => (next === null || next === ownStore ? closeUnused(new Set()) : undefined),
  }
}
