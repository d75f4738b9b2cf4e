/** Chooses the sockets through which a node calls its centre. */

import type { TlsTrust } from '../../../distributed/trust/tls/enable.ts'
import { kernelAddressOf } from '../../../node/services/options.ts'
import { HostMachine } from '../../../stack/machine/host.ts'
import type { Machine } from '../../../stack/machine/machine.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { trustOf } from '../../../stack/transport/trust.ts'
import { withDefaultRules } from '../../trust/trust-rules.ts'
import type { NodeFile } from '../service/protocol/messages.ts'
import type { ManagedNode } from './node-parts.ts'

const LOOPBACK = /^(?:127\.[\d.]+|localhost|\[::1\])(?::\d+)?$|^::1$/

/**
 * Returns the node's own stack, or the machine's sockets if that cannot lead to the centre. The own file decides, so
 * that links from the centre do not change the way.
 */
export async function centreSockets(node: ManagedNode, machine: Machine, own: NodeFile): Promise<SocketHost> {
  const { centre, services, trust } = node.config
  const isLocal = centre!.address.every(address => LOOPBACK.test(address))
  const isOwn = isLocal && services.centre !== null && kernelAddressOf(services.centre) === null
  const hasLinks = Array.isArray(own['links']) && own['links'].length > 0
  if (!(machine instanceof HostMachine) || isOwn || (hasLinks && !isLocal)) return node
  const host = (await import('../../../node/network/machine-sockets.ts')).machineSockets(node.runtime)
  if (trust !== undefined) {
    const { enableTrust } = await import('../../../distributed/trust/tls/enable.ts')
    const { credentials } = trustOf(node.runtime) as TlsTrust
    enableTrust(host.runtime, credentials, { allow: withDefaultRules(node.features, services, trust.allow) })
  }
  return host
}
