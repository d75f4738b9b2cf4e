/** Resets the TCP connections to a destination: the node's ends, which pass that on to servers, and the guest's. */

import { parseAddress, parsePrefix, prefixContains } from '../../../stack/base/address/address.ts'
import type { GuestLoopback } from '../../../stack/host/guest/loopback.ts'
import { enableForeignAddresses } from '../../../stack/inet/foreign.ts'
import type { InetNetwork } from '../../network/inet-network.ts'
import type { Node } from '../../node.ts'
import type { Gateway } from '../gateway.ts'
import { loopbackDestinations } from '../loopback/loopback-ports.ts'
import { HOST_NAME, matchesRules } from '../rules/rules.ts'
import { parseDestinations } from './fault-options.ts'
import type { LinkFaults } from './faults.ts'
import { type GuestSocket, guestSockets, resetSockets, socketKey } from './guest-resets.ts'

export interface ResetContext {
  readonly node: Node
  readonly gateway: Gateway
  readonly faults: LinkFaults
  /** An address of the gateway, at which host ports lie. */
  readonly address: string
  readonly guest: { readonly pid?: number; readonly loopback?: GuestLoopback | undefined }
}

/** @returns the number of the program's open sockets that it found; without a guest's process, of the node's ends */
export function resetConnections(
  { node, gateway, faults, address, guest }: ResetContext,
  to: string,
): number {
  const rules = parseDestinations(to)
  const ownRules = guest.loopback === undefined ? [] : loopbackDestinations(to, guest.loopback)
  const isOutside = ({ address, port }: { address: string; port: number }): boolean =>
    gateway.names.destinations.matches(rules, { protocol: 'tcp', address, port })
  const sockets = guest.pid === undefined ? [] : guestSockets(guest.pid)
  const keys = new Set(sockets.map(({ local, remote }) => socketKey(local, remote)))
  const loopback = (guest.loopback?.prefixes ?? []).map(text => parsePrefix(text)!)
  const isSelected = ({ local, remote }: GuestSocket): boolean => {
    if (!loopback.some(prefix => prefixContains(prefix, parseAddress(remote.address)!)))
      return isOutside(remote)
    // Without a second end in the guest, the connection leads to a host port.
    if (!keys.has(socketKey(remote, local))) return isOutside({ address, port: remote.port })
    return [local, remote].some(end =>
      matchesRules(ownRules, { ...end, protocol: 'tcp', names: [HOST_NAME] }),
    )
  }
  const selected = sockets.filter(socket => socket.isOpen && isSelected(socket))
  if (selected.length > 0) {
    // The answers of sockets on the loopback must reach the link.
    faults.alsoDivert(ownRules)
    resetSockets(node.links.get('tun0')!.stream, selected, () => faults.alsoDivert(null))
  }
  const ends = enableForeignAddresses((node.network as InetNetwork).stack).resetConnections(isOutside)
  // Behind a fault, the node's end outlives a socket that the program has closed. No program notices that reset.
  return guest.pid === undefined ? ends : selected.length
}
