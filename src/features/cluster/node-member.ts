/** Finds the running service `member` of a node. */

import type { Member } from '../../distributed/cluster/member.ts'
import type { ProductNode } from '../shared/product-types.ts'
import { member } from './service/member/declaration.ts'

/** Returns null if the node is not a member of a cluster. */
export const memberOf = ({ services }: ProductNode): Member | null =>
  services.find(member)?.running.member ?? null
