/** The clients of stores that the services of a node share. */

import type { ServiceHooks } from '../../../node/plugin.ts'
import type { ServicesHost } from '../../../node/running/hooks.ts'
import type { ServiceContext } from '../../../node/services/declaration.ts'
import { NO_CLUSTER } from '../../service/cluster-options.ts'
import { store as ownStore } from '../../service/store/declaration.ts'
import type { SharedStore } from '../../store/client/late-store.ts'

export function shareStores(node: ServicesHost): ServiceHooks {
  /** By their addresses and port. */
  const stores = new Map<string, SharedStore>()
  const clientOf: ServiceContext['store'] = async (location, event = 'cluster.no-store') => {
    const { SharedStore } = await import('../../store/client/late-store.ts')
    const { store, port } = location ?? node.config.cluster ?? NO_CLUSTER
    const key = `${store.toSorted()} ${port}`
    const shared = stores.get(key) ?? new SharedStore(node, store, port)
    stores.set(key, shared)
    shared.warnAs(event)
    return shared.client
  }
  const close = async (): Promise<void> => {
    await Promise.all([...stores.values()].map(store => store.close()))
    stores.clear()
  }
  return {
    context: () => ({ store: clientOf, cluster: node.config.cluster }),
    // The clients end their sessions, which may be in the node's own store.
    closing: next => (next === null || next === ownStore ? close() : undefined),
  }
}
