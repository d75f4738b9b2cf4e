/** The class `ControlClient` as programs see it. */

import { loadRpcDescriber } from '../features/audit/rpc-describer.ts'
import type { NodeConfigInput as CoreInput } from '../node/config/schema.ts'
import { ControlClient as CoreClient, type UserEnvironment } from '../node/control/client.ts'
import type { NodeConfigInput, NodeStatus } from './node-types.ts'

/**
 * A client for the control port of a running node. It reads the node's status and counters, changes its modules, and
 * captures its packets.
 */
export class ControlClient extends CoreClient {
  /**
   * Creates a client for the control socket at `path`.
   * @param answerMs - maximum time to wait for the node's answer, in ms
   * @param env - the environment in which the user's credentials (ticket) are looked up. Their key signs changes for a
   * node that keeps an audit log
   */
  constructor(path: string, answerMs?: number, env?: UserEnvironment) {
    super(path, answerMs, env)
    this.describingRpc(loadRpcDescriber)
  }

  /**
   * Returns the node's current state, as `putnext node status` shows it.
   * @throws StackError `ERR_NOT_SUPPORTED` if the node runs a release that is too old
   */
  override status(): Promise<NodeStatus> {
    return super.status() as Promise<NodeStatus>
  }

  /** Returns the node's services. This is much cheaper than {@link status}, which includes all routes and hosts. */
  override services(): Promise<NodeStatus['services']> {
    return super.services() as Promise<NodeStatus['services']>
  }

  /**
   * Applies the links, routes and hosts of a changed configuration to the node.
   * @param reopen - links whose devices are new
   * @param isOfLab - true if a lab has checked the impairments, together with its events
   */
  override configure(
    config: NodeConfigInput,
    reopen: readonly string[],
    isOfLab?: boolean,
  ): Promise<{ readonly links: string[] }> {
    return super.configure(config as CoreInput, reopen, isOfLab)
  }
}
