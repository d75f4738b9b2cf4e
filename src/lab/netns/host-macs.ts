/** The MAC addresses that a lab's ends have at present. A kernel host's commands may have changed its own. */
import { macOfEnd } from '../file/end-mac.ts'
import { isHere } from '../topology/placement.ts'
import { type LinkEnd, namespaceName, nodeOf, type Topology } from '../topology/topology.ts'
import { type NamespaceSite, withLinkControl } from './namespaces.ts'

/** A running stack is notified of a change. One that starts later must be given the addresses. */
export function currentMacs(context: {
  readonly site: NamespaceSite
  readonly topology: Topology
}): (end: LinkEnd) => string | null {
  const { site, topology } = context
  return end => {
    if (nodeOf(topology, end.node).kind !== 'linux' || !isHere(topology, end.node)) return macOfEnd(end)
    const device = withLinkControl(site, namespaceName(topology.name, end.node), control =>
      control.find(end.interface),
    )
    if (device === null) return macOfEnd(end)
    return Array.from(device.hardwareAddress, byte => byte.toString(16).padStart(2, '0')).join(':')
  }
}
