/** Resets TCP connections of a node's stack, as a fault. */
import { addressBytes } from '../../stack/base/address/address.ts'
import { type ConnectionFilter, connectionMatcher } from '../../stack/base/address/connection-filter.ts'
import { StackError } from '../../stack/base/errors.ts'
import { resetMatching } from '../../stack/inet/tcp/stream/reset-matching.ts'
import type { NodeConfig } from '../config/schema.ts'
import type { InetNetwork } from './inet-network.ts'
import type { Network } from './network.ts'

/** Acts on this processor. @returns the number of connections @throws StackError `ERR_NOT_SUPPORTED` */
export function resetTcp(
  { network, config }: { readonly network: Network; readonly config: NodeConfig },
  choice: ConnectionFilter,
): number {
  const { stack } = network as Partial<InetNetwork>
  if (stack === undefined || config.replace?.tcp !== undefined)
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `${config.name} does not run Putnext's TCP, so it cannot reset connections`,
      {
        hint: 'reset them at the other node',
      },
    )
  const isSelected = connectionMatcher(choice)
  return resetMatching(stack.cores.transport, (local, remote) =>
    isSelected(local.port, addressBytes(remote.address)),
  )
}
