/** The store's entries in the status and the metrics of a node. */

import type { NodeFeature } from '../../node/node-feature.ts'
import type { NodeHost } from '../../node/node-host.ts'
import { gauge } from '../../node/status/metrics.ts'
import { auditOf } from '../../stack/transport/audit.ts'
import { machineMembersOf } from '../state-machine/in-node.ts'
import { store } from './service/store/declaration.ts'

export type DiskUser = 'store' | 'audit'

const serverOf = ({ services }: NodeHost) => services.find(store)?.running.server

/** The parts whose last write failed for lack of room, unless there is room again. */
function fullDisks(node: NodeHost): DiskUser[] {
  const parts: DiskUser[] = []
  const server = serverOf(node)
  if (server !== undefined && 'isDiskFull' in server && server.isDiskFull) parts.push('store')
  if (auditOf(node.runtime)?.isDiskFull === true) parts.push('audit')
  return parts
}

export const storeInNode: Partial<NodeFeature> = {
  status(node) {
    const full = fullDisks(node)
    const server = serverOf(node)
    return {
      ...(full.length === 0 ? {} : { fullDisks: full }),
      ...(server !== undefined && 'hasNoLeader' in server && server.hasNoLeader
        ? { storeHasNoLeader: true }
        : {}),
    }
  },
  gauges(node) {
    const server = serverOf(node)
    const member = server !== undefined && 'leadership' in server ? server.leadership : undefined
    return [
      gauge(
        'putnext_disk_full',
        'Whether the store, a state machine or the audit log has no room.',
        fullDisks(node).length > 0 || machineMembersOf(node).some(([, { isDiskFull }]) => isDiskFull),
      ),
      gauge('putnext_store_has_leader', 'Whether this member knows a leader.', member?.hasLeader),
      gauge('putnext_store_is_leader', 'Whether this member leads.', member?.isLeader),
    ]
  },
}
