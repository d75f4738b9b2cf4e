/** The disks of a node that are full, for its status and its metrics. */

import type { DiskUser } from '../../../node/node-types.ts'
import type { ServiceContext } from '../../../node/services/declaration.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { auditOf } from '../../../stack/transport/audit.ts'
import { store as storeService } from '../../service/store/declaration.ts'

export interface NodeWithDisks {
  readonly runtime: Runtime
  readonly services: Pick<ServiceContext, 'find'>
}

/** The parts whose last write failed for lack of room, unless there is room again. */
export function fullDisks({ runtime, services }: NodeWithDisks): DiskUser[] {
  const parts: DiskUser[] = []
  const server = services.find(storeService)?.running.server
  if (server !== undefined && 'isDiskFull' in server && server.isDiskFull) parts.push('store')
  if (auditOf(runtime)?.isDiskFull === true) parts.push('audit')
  return parts
}
