/** The class `Node` as programs see it: the core's node, with the documented members of the features. */

import type { Member } from '../distributed/cluster/member.ts'
import type { ElectionServer } from '../distributed/lecture/election/server.ts'
import { auditLogOf } from '../features/audit/in-node.ts'
import type { NodeAudit } from '../features/audit/node-audit.ts'
import { balancer } from '../features/balancer/service/declaration.ts'
import type { BalancerService } from '../features/balancer/service/service.ts'
import { boot } from '../features/boot/service/declaration.ts'
import type { BootService } from '../features/boot/service/service.ts'
import { followerOf } from '../features/centre/in-node.ts'
import type { NodeFollower } from '../features/centre/managed/node-parts.ts'
import { memberOf } from '../features/cluster/node-member.ts'
import { electionOf } from '../features/lecture/node-election.ts'
import { untilAnnounced } from '../features/naming/feature.ts'
import { names } from '../features/naming/service/declaration.ts'
import type { Names } from '../features/naming/service/names.ts'
import { authorityOf, ownCertificateProblem } from '../features/trust/in-node.ts'
import type { CertificateProblem } from '../features/trust/own-certificate.ts'
import type { AuthorityService } from '../features/trust/service/authority/service.ts'
import type { Features } from '../node/features.ts'
import { Node as CoreNode } from '../node/node.ts'
import type { NodeOptions as CoreOptions, StartHooks } from '../node/steps.ts'
import { FEATURES } from './features.ts'
import type { NodeConfig, NodeOptions, NodeStatus } from './node-types.ts'

/**
 * A network stack with its links, routes and services, created from a configuration. Start one with {@link Node.start},
 * and stop it with {@link Node.close}. A program can run several nodes.
 *
 * With several threads (`processors`), the members differ in scope:
 *
 * - `status()`, `counters()`, `plumbing()`, `metrics()` and `failedModules()` cover the whole node. They can block the
 *   first thread for up to a second.
 * - `loadModules`, `reloadModules` and `dismissFailures` change all threads.
 * - `runtime` and `network` belong to the first thread. `putnext plumb` marks a module that you push through them with
 *   `only on thread 0`.
 *
 * If you start a node with `services.app`, its path is relative to the working directory. Your thread becomes the first
 * thread, and its `node:net` uses the node until the node is closed. The process exits when the program's last instance
 * has finished.
 */
export class Node extends CoreNode {
  /** Current configuration. A lab or the node's agent may change it. */
  declare config: NodeConfig

  /**
   * Starts a node.
   * @param config - validated, for example by `readNodeConfig` or `checkNodeConfig`
   * @throws StackError naming the part that failed to start; nothing stays open then
   */
  static start(config: NodeConfig, options: NodeOptions & StartHooks<Node> = {}): Promise<Node> {
    return CoreNode.open(LIBRARY_FEATURES, config, options as CoreOptions) as Promise<Node>
  }

  /** Returns the node's current state, as `putnext node status` shows it. */
  override status(): NodeStatus {
    return super.status() as NodeStatus
  }

  /** The audit log; null if the node keeps none. */
  get audit(): NodeAudit | null {
    return auditLogOf(this)
  }

  /** The node's load balancer service; null if none is configured. */
  get balancer(): BalancerService | null {
    return this.services.find(balancer)?.running.service ?? null
  }

  /** The node's service for network boots; null if none is configured. */
  get boot(): BootService | null {
    return this.services.find(boot)?.running.service ?? null
  }

  /** Null unless the node is managed. */
  get follower(): NodeFollower | null {
    return followerOf(this)
  }

  /** This node as a member of its cluster; null if the configuration names none. */
  get member(): Member | null {
    return memberOf(this)
  }

  /** The node's election server; null if none is configured. */
  get election(): ElectionServer | null {
    return electionOf(this)
  }

  /** Services by name; null if the configuration has no `services.names`. */
  get names(): Names | null {
    return this.services.find(names)?.running.names ?? null
  }

  /** Resolves once other nodes can find the announced services. Their store may start later than this node. */
  announced(): Promise<void> {
    return untilAnnounced(this)
  }

  /** Returns the reason why peers refuse the node's certificate, or null. */
  certificateProblem(): CertificateProblem | null {
    return ownCertificateProblem(this.runtime)
  }

  /** The node's certificate authority; null if none is configured. */
  get authority(): AuthorityService | null {
    return authorityOf(this)
  }
}

/** A function that is called with each newly created node. */
export type CreationListener = (node: Node) => void

const makeNodes = { name: 'library', nodeClass: Node }

/** The list for the entry points that hand nodes to a program. With it, every node is of the class above. @internal */
export const LIBRARY_FEATURES: Features = [...FEATURES, makeNodes]
