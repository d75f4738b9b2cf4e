/**
 * Ethernet labs in namespaces: links carry frames directly between the stacks, and kernel devices act only as cables.
 * The stacks do the routing, and modules that need a peer work on a link.
 */

import type { NodeConfigInput } from '../../node/config/schema.ts'
import { SELF_LINK } from '../../stack/base/address/hosts.ts'
import { asHostRoute } from '../topology/addressing.ts'
import { hasCable } from '../topology/stacked-links.ts'
import { type LabLink, type LabModule, type LabNode, linksOf, type Topology } from '../topology/topology.ts'
import { arenaKey } from './arena-sizes.ts'
import { macOfEnd } from './end-mac.ts'
import { ownAddresses } from './expand/own-addresses.ts'
import { hostsOf } from './hosts.ts'
import { stackImpairment } from './impairments.ts'
import { ETHER, modulesAtEnd } from './link-modules.ts'
import { inheritedConfig, type NodeSockets, nodeSeed, tunnelLinks } from './node-file.ts'
import { driverKeys } from './own-links.ts'
import { stackRoutes } from './routes/routes.ts'
import { hasStackBetween, UPLINK_OF_STACK } from './stack-uplink.ts'

/**
 * The modules at one end of a link. The node's own modules are nearest to IP.
 * @param hasEther - the link has the "ether" module, so "impair" goes below it to affect neighbour discovery too
 */
export function endModules(topology: Topology, node: LabNode, link: LabLink, hasEther: boolean): LabModule[] {
  // The node's own modules go on the link above a lower link, so that no packet passes them twice.
  const { above, below } = modulesAtEnd(link, node.name, link.upper === undefined ? node.modules : [])
  const impair = stackImpairment(topology, link, node.name)
  if (impair !== null) below.push({ impair })
  return [...above, ...(hasEther && link.upper === undefined && below.length > 0 ? [ETHER] : []), ...below]
}

export function ethernetConfigOf(topology: Topology, node: LabNode, sockets: NodeSockets): NodeConfigInput {
  const offload = node.offload ? {} : { offload: 'off' }
  const links = linksOf(topology, node.name).map(link => {
    const end = link.ends.find(one => one.node === node.name)!
    const mac = macOfEnd(end)
    return {
      name: end.interface,
      // With `ignoreDown`, a cut loses frames and changes no route, as in the modes whose wires have no carrier.
      ...(hasCable(link)
        ? { driver: 'ethernet', device: end.interface, mtu: link.mtu, ignoreDown: true, ...offload }
        : { ...driverKeys(topology, link, node.name), ethernet: true }),
      ...(mac === null ? {} : { mac }),
      ...(node.kind === 'switch' || link.upper !== undefined
        ? {}
        : { addresses: [...end.addresses], eager: true }),
      modules: endModules(topology, node, link, node.kind !== 'switch'),
    }
  })
  const common = { version: 1, name: node.name, seed: nodeSeed(topology, node), control: sockets.control }
  if (node.kind === 'switch') return { ...common, kind: 'switch', links } as NodeConfigInput
  const self = {
    name: SELF_LINK,
    driver: 'wire',
    wire: `self.${node.name}`,
    mtu: node.mtu,
    addresses: ownAddresses(node).map(asHostRoute),
    ...(node.silent === undefined ? {} : { silent: node.silent }),
  }
  const out = hasStackBetween(topology, node.name) ? UPLINK_OF_STACK : null
  if (out !== null)
    links.push({
      name: out.device,
      driver: 'ethernet',
      device: out.device,
      mtu: node.mtu,
      ignoreDown: true,
      ...offload,
      addresses: [out.address],
      modules: [],
    })
  const routes = stackRoutes(topology, node)
  return {
    ...common,
    ...(node.ipc ? { ipc: sockets.ipc } : {}),
    ...(node.processors === undefined ? {} : { processors: node.processors }),
    forwarding: node.forward ?? true,
    ...(topology.multipath && { multipath: true }),
    links: [self, ...links, ...tunnelLinks(node)],
    routes,
    hosts: hostsOf(topology),
    services: { ...node.services },
    ...arenaKey(topology, node.name),
    ...inheritedConfig(topology, node),
  } as NodeConfigInput
}
