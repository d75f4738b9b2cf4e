/** The class `ControlClient` as programs see it. */

import { loadRpcDescriber } from '../features/audit/rpc-describer.ts'
import { ControlClient as CoreClient, type UserEnvironment } from '../node/control/client.ts'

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
}
