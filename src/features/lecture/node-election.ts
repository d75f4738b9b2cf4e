/** Finds the running service `election` of a node. */

import type { ElectionServer } from '../../distributed/lecture/election/server.ts'
import type { NodeHost } from '../../node/node-host.ts'
import { election } from './service/declaration.ts'

/** Returns null if the node has no election server. */
export const electionOf = ({ services }: NodeHost): ElectionServer | null =>
  services.find(election)?.running.server ?? null
