/** Finds the running service `election` of a node. */
import type { Node } from '../../../node/node.ts'
import type { ElectionServer } from '../../lecture/election/server.ts'
import { election } from '../../service/election/declaration.ts'

/** Returns null if the node has no election server. */
export const electionOf = ({ services }: Node): ElectionServer | null =>
  services.find(election)?.running.server ?? null
