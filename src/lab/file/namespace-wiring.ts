/**
 * The node file of a stack or switch in namespaces. Each link is a TAP device in the fabric, and the stacks route. The
 * kernel of the node's namespace lies above the stack, on the TUN device `self`, with the node's own addresses.
 */

import type { NodeConfigInput } from '../../node/config/schema.ts'
import type { Features } from '../../node/features.ts'
import { SELF_LINK } from '../../stack/base/address/hosts.ts'
import { asHostRoute, cidrAddress } from '../topology/addressing.ts'
import { hasCable } from '../topology/stacked-links.ts'
import { type LabLink, type LabNode, type LinkEnd, linksOf, type Topology } from '../topology/topology.ts'
import { arenaKey } from './arena-sizes.ts'
import { devicesOf } from './end-devices.ts'
import { macOfEnd } from './end-mac.ts'
import { ownAddresses } from './expand/own-addresses.ts'
import { hostsOf } from './hosts.ts'
import {
  driverKeys,
  endModules,
  inheritedConfig,
  type NodeSockets,
  nodeSeed,
  tunnelLinks,
} from './node-file.ts'
import { stackRoutes } from './routes/routes.ts'
import { sourceKey } from './source-key.ts'
import { outerBeside, UPLINK_OF_STACK, uplinkStack } from './stack-uplink.ts'

/** What a node's file needs to know of the running lab. */
export interface NamespaceSetting {
  readonly sockets: NodeSockets
  /** Path of the fabric's namespace. */
  readonly fabric: string
  /** The present MAC address of a neighbour's end. Default: that of the lab file. */
  readonly macOf?: (end: LinkEnd) => string | null
}

const offloadKey = ({ offload }: LabNode): object => (offload ? {} : { offload: 'off' })

/** Without `ethernet`, a stack knows its neighbours from the start, so that no result depends on ARP. */
function neighboursOf({ ends }: LabLink, own: LinkEnd, { macOf = macOfEnd }: NamespaceSetting): object {
  const others = ends.filter(end => end !== own)
  return Object.fromEntries(
    others.flatMap(end => {
      const mac = macOf(end)
      return end.addresses.map(address => [cidrAddress(address), mac])
    }),
  )
}

function linkConfigOf(topology: Topology, node: LabNode, link: LabLink, setting: NamespaceSetting): object {
  const end = link.ends.find(one => one.node === node.name)!
  const mac = macOfEnd(end)
  const tap = (): object => ({
    driver: 'tap',
    device: devicesOf(topology, link, end)!.tap,
    netns: setting.fabric,
    prepared: true,
    mtu: link.mtu,
    ...offloadKey(node),
  })
  return {
    name: end.interface,
    ...(hasCable(link) ? tap() : { ...driverKeys(topology, link, node.name), ethernet: true }),
    ...(mac === null ? {} : { mac }),
    ...(node.kind === 'switch' || link.upper !== undefined
      ? {}
      : { addresses: [...end.addresses], eager: topology.ethernet === true }),
    ...(topology.ethernet !== true && { neighbours: neighboursOf(link, end, setting) }),
    ...sourceKey(topology, node, link),
    modules: endModules(topology, node, link, node.kind !== 'switch'),
  }
}

function uplinkConfigOf(node: LabNode, { fabric }: NamespaceSetting): object {
  const { link, address, mac, kernel } = UPLINK_OF_STACK
  return {
    name: link,
    driver: 'tap',
    device: kernel.device,
    netns: outerBeside(fabric),
    prepared: true,
    ...offloadKey(node),
    mac,
    addresses: [address],
    neighbours: { [cidrAddress(kernel.address)]: kernel.mac },
    modules: [...node.modules],
  }
}

/** A node's file as if it had no links: its `modules` are then on `self`, where they see the traffic of its programs. */
export function unlinkedConfigOf(
  features: Features,
  topology: Topology,
  node: LabNode,
  sockets: NodeSockets,
): NodeConfigInput {
  const common = { version: 1, name: node.name, seed: nodeSeed(topology, node), control: sockets.control }
  if (node.kind === 'switch') return { ...common, kind: 'switch', links: [] } as NodeConfigInput
  const self = {
    name: SELF_LINK,
    driver: 'tun',
    above: true,
    mtu: node.mtu,
    ...offloadKey(node),
    ...(node.joinDatagrams === true && { joinDatagrams: true }),
    addresses: ownAddresses(node).map(asHostRoute),
    ...(node.silent === undefined ? {} : { silent: node.silent }),
    modules: [...node.modules],
  }
  return {
    ...common,
    ...(node.ipc ? { ipc: sockets.ipc } : {}),
    ...(node.processors === undefined ? {} : { processors: node.processors }),
    forwarding: node.forward ?? true,
    ...(topology.multipath && { multipath: true }),
    links: [self, ...tunnelLinks(node)],
    services: { ...node.services },
    ...arenaKey(topology, node.name),
    ...inheritedConfig(features, topology, node),
  } as NodeConfigInput
}

export function namespaceConfigOf(
  features: Features,
  topology: Topology,
  node: LabNode,
  setting: NamespaceSetting,
): NodeConfigInput {
  const unlinked = unlinkedConfigOf(features, topology, node, setting.sockets)
  const links = linksOf(topology, node.name).map(link => linkConfigOf(topology, node, link, setting))
  if (node.kind === 'switch') return { ...unlinked, links } as NodeConfigInput
  const [self, ...tunnels] = unlinked.links!
  if (uplinkStack(topology)?.name === node.name) links.push(uplinkConfigOf(node, setting))
  return {
    ...unlinked,
    links: [links.length === 0 ? self : { ...self, modules: [] }, ...links, ...tunnels],
    routes: stackRoutes(topology, node),
    hosts: hostsOf(topology),
  } as NodeConfigInput
}
