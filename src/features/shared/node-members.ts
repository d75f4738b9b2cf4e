/**
 * The documented members of `Node` that belong to the distributed layer. They are for users' programs only. The
 * plug-ins keep their own state, and Putnext's code calls their functions.
 */

import type { Member } from '../../distributed/cluster/member.ts'
import type { ElectionServer } from '../../distributed/lecture/election/server.ts'
import type { NodePlugin } from '../../node/plugin.ts'
import { auditLogOf } from '../audit/in-node.ts'
import type { NodeAudit } from '../audit/node-audit.ts'
import { balancer } from '../balancer/service/declaration.ts'
import type { BalancerService } from '../balancer/service/service.ts'
import { boot } from '../boot/service/declaration.ts'
import type { BootService } from '../boot/service/service.ts'
import { followerOf } from '../centre/in-node.ts'
import type { NodeFollower } from '../centre/managed/node-parts.ts'
import { memberOf } from '../cluster/node-member.ts'
import { electionOf } from '../lecture/node-election.ts'
import { untilAnnounced } from '../naming/plugin.ts'
import { names } from '../naming/service/declaration.ts'
import type { Names } from '../naming/service/names.ts'
import { authorityOf, ownCertificateProblem } from '../trust/in-node.ts'
import type { CertificateProblem } from '../trust/own-certificate.ts'
import type { AuthorityService } from '../trust/service/authority/service.ts'

declare module '../../node/node.ts' {
  interface Node {
    /** The audit log; null if the node keeps none. */
    readonly audit: NodeAudit | null
    /** The node's load balancer service; null if none is configured. */
    readonly balancer: BalancerService | null
    readonly boot: BootService | null
    /** Null unless the node is managed. */
    readonly follower: NodeFollower | null
    /** This node as a member of its cluster; null if the configuration names none. */
    readonly member: Member | null
    /** The node's election server; null if none is configured. */
    readonly election: ElectionServer | null
    /** Services by name; null if the configuration has no `services.names`. */
    readonly names: Names | null
    /** Resolves once other nodes can find the announced services. Their store may start later than this node. */
    announced(): Promise<void>
    /** Returns the reason why peers refuse the node's certificate, or null. */
    certificateProblem(): CertificateProblem | null
    readonly authority: AuthorityService | null
  }
}

export const nodeMembers: NodePlugin = {
  name: 'members',
  members: {
    get audit() {
      return auditLogOf(this)
    },
    get balancer() {
      return this.services.find(balancer)?.running.service ?? null
    },
    get boot() {
      return this.services.find(boot)?.running.service ?? null
    },
    get follower() {
      return followerOf(this)
    },
    get member() {
      return memberOf(this)
    },
    get election() {
      return electionOf(this)
    },
    get names() {
      return this.services.find(names)?.running.names ?? null
    },
    announced() {
      return untilAnnounced(this)
    },
    certificateProblem() {
      return ownCertificateProblem(this.runtime)
    },
    get authority() {
      return authorityOf(this)
    },
  },
}
