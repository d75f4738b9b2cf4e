/**
 * Ethernet labs in namespaces: links carry frames directly between the stacks, and kernel devices act only as cables.
 * The stacks do the routing, and modules that need a peer work on a link.
 */

import type { NodeConfigInput } from '../../node/config/schema.ts'
import { SELF_LINK } from '../../stack/base/hosts.ts'
import { asHostRoute, cidrAddress } from './addressing.ts'
import { macOfEnd } from './end-mac.ts'
import { hostsOf } from './hosts.ts'
import { inheritedConfig, type NodeSockets, nodeSeed, tunnelLinks } from './node-file.ts'
import { ownAddresses } from './own-addresses.ts'
import { routesOf } from './routes.ts'
import { hasStackBetween, UPLINK_OF_STACK } from './stack-uplink.ts'
import { type LabLink, type LabModule, type LabNode, linksOf, type Topology } from './topology.ts'

/** Which frames a stack impairs: options of `impair`. */
interface Spoiled {
  readonly direction: 'out' | 'both'
  readonly from?: readonly string[]
}

const OWN: Spoiled = { direction: 'out' }

/** Each end impairs its outgoing frames. A kernel host cannot, so stacks impair its frames on receipt. */
export function spoiledAt({ nodes }: Topology, { ends, kind }: LabLink): Spoiled {
  const kernels = ends.filter(end => nodes.find(({ name }) => name === end.node)!.kind === 'linux')
  if (kernels.length === 0) return OWN
  if (kind === 'pair') return { direction: 'both' }
  return { direction: 'both', from: kernels.flatMap(({ addresses }) => macOfEnd(addresses) ?? []) }
}

/** Name of the "ether" module. Modules listed after it see frames instead of packets. */
export const ETHER = 'ether'

/**
 * The modules at one end of a link. The node's own modules are nearest to IP.
 * @param hasEther - the link has the "ether" module, so "impair" goes below it to affect neighbour discovery too
 */
export function endModules(
  node: LabNode,
  { modules = [], impair }: LabLink,
  hasEther: boolean,
  spoiled = OWN,
): LabModule[] {
  const lists = [node.modules, modules].map(list => {
    const at = list.indexOf(ETHER)
    return at < 0 ? { above: list, below: [] } : { above: list.slice(0, at), below: list.slice(at + 1) }
  })
  const above = lists.flatMap(list => list.above)
  const below = lists.flatMap(list => list.below)
  if (impair !== null) below.push({ impair: { ...impair, ...spoiled } })
  return [...above, ...(hasEther && below.length > 0 ? [ETHER] : []), ...below]
}

export function ethernetConfigOf(topology: Topology, node: LabNode, sockets: NodeSockets): NodeConfigInput {
  const links = linksOf(topology, node.name).map(link => {
    const end = link.ends.find(one => one.node === node.name)!
    const mac = macOfEnd(end.addresses)
    return {
      name: end.interface,
      driver: 'ethernet',
      device: end.interface,
      mtu: link.mtu,
      ...(mac === null ? {} : { mac }),
      ...(node.kind === 'switch' ? {} : { addresses: [...end.addresses], eager: true }),
      modules: endModules(node, link, node.kind !== 'switch', spoiledAt(topology, link)),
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
      addresses: [out.address],
      modules: [],
    })
  const routes = routesOf(topology, node).map(({ to, via, device }) => ({ to, via, link: device }))
  if (out !== null) routes.push({ to: '0.0.0.0/0', via: cidrAddress(out.kernel.address), link: out.device })
  return {
    ...common,
    ...(node.ipc ? { ipc: sockets.ipc } : {}),
    ...(node.processors === undefined ? {} : { processors: node.processors }),
    forwarding: node.forward ?? true,
    links: [self, ...links, ...tunnelLinks(node)],
    routes,
    hosts: hostsOf(topology),
    services: { ...node.services },
    ...inheritedConfig(node),
  } as NodeConfigInput
}
