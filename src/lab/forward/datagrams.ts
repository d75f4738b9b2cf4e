/** The UDP side of a forward. */
import { createSocket, type RemoteInfo } from 'node:dgram'
import { once } from 'node:events'
import { attempt } from '../../node/base/attempt.ts'
import { relayDatagrams } from '../../node/process/datagram-relay.ts'
import { addressBytes } from '../../stack/base/address/address.ts'
import { udpPortOwners } from '../../stack/host/netlink/socket-owners.ts'
import { isOwnUser } from '../../stack/host/own-user.ts'
import { loadShim } from '../../stack/host/shim.ts'
import type { ForwardSockets } from './node-sockets.ts'
import { type ForwardPlan, LOOKUP_DESCRIPTOR, PORT_DESCRIPTOR } from './plan.ts'

/** Also admits a sender that has closed its socket, as those of metrics do. So no guarded service may be the target. */
function isAdmitted({ address, port }: RemoteInfo, { user }: ForwardPlan): boolean {
  const owners = attempt(() =>
    udpPortOwners(loadShim(), LOOKUP_DESCRIPTOR, { address: addressBytes(address), port }),
  )
  return owners?.every(owner => owner === user || isOwnUser(owner)) ?? false
}

export async function forwardUdp(sockets: ForwardSockets, plan: ForwardPlan): Promise<void> {
  const port = createSocket('udp4')
  relayDatagrams(port, {
    admits: sender => isAdmitted(sender, plan),
    open: async () => ({ socket: await sockets.datagrams(), address: plan.address, port: plan.port }),
  })
  const listening = once(port, 'listening')
  port.bind({ fd: PORT_DESCRIPTOR })
  await listening
}
