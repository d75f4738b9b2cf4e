/**
 * Wiring of a lab without namespaces. Every node is a stack or a switch, a link is one wire, and a segment is a wire
 * between each pair of its members.
 */

import type { NodeConfigInput } from '../../node/config/schema.ts'
import type { Features } from '../../node/features.ts'
import { SELF_LINK } from '../../stack/base/address/hosts.ts'
import { parseMac } from '../../stack/base/address/mac.ts'
import { deriveLinkLocal } from '../../stack/inet/ether/interface-identifier.ts'
import { asHostRoute, familyOf } from '../topology/addressing.ts'
import { hasCable } from '../topology/stacked-links.ts'
import type { LabLink, LabNode, LinkEnd, Topology } from '../topology/topology.ts'
import { arenaBytes } from './arena-sizes.ts'
import { isLargeSegment, mayDeferWires } from './deferring.ts'
import { macOfEnd } from './end-mac.ts'
import { ownAddresses } from './expand/own-addresses.ts'
import {
  driverKeys,
  endModules,
  inheritedConfig,
  type NodeSockets,
  nodeSeed,
  tunnelLinks,
} from './node-file.ts'
import { carriesFrames, type WireFinder, wireRoutes } from './routes/wire-routes.ts'
import { sourceKey } from './source-key.ts'

/** A planned wire between two nodes. For a link with a user's driver it only names the two ends. */
export interface PlannedWire {
  readonly name: string
  readonly link: LabLink
  readonly nodes: readonly [string, string]
  readonly isInLargeSegment: boolean
}

/** The name of a large segment's wire has this before its number. */
export const LARGE_SEGMENT_WIRE = 'segment.wire.'

/** Maximum length of a node's link names. */
const LINK_NAME_MAX = 15

export function wiresOf(topology: Topology): PlannedWire[] {
  const wires: PlannedWire[] = []
  for (const link of topology.links) {
    const names = link.ends.map(end => end.node)
    const isInLargeSegment = isLargeSegment(link)
    const prefix = isInLargeSegment ? LARGE_SEGMENT_WIRE : 'w'
    for (const [i, from] of names.entries())
      for (const to of names.slice(i + 1))
        wires.push({
          name: `${prefix}${wires.length}`,
          link,
          nodes: [from, to],
          isInLargeSegment,
        })
  }
  return wires
}

const wiresByNode = new WeakMap<readonly PlannedWire[], Map<string, PlannedWire[]>>()

/** The wires of one node, in their order. A search of all wires for each node would be cubic in a segment's size. */
export function wiresAt(wires: readonly PlannedWire[], node: string): readonly PlannedWire[] {
  const byNode = wiresByNode.getOrInsertComputed(wires, () => {
    const lists = new Map<string, PlannedWire[]>()
    for (const wire of wires) for (const name of new Set(wire.nodes)) lists.getOrInsert(name, []).push(wire)
    return lists
  })
  return byNode.get(node) ?? []
}

const positionsByLink = new WeakMap<LabLink, Map<string, number>>()

/** The index of a node among a link's ends. */
function endIndex(link: LabLink, node: string): number {
  const positions = () => new Map(link.ends.map((end, position) => [end.node, position] as const).reverse())
  return positionsByLink.getOrInsertComputed(link, positions).get(node) ?? -1
}

/** A node's link name for a wire: the interface name from the lab file, with a number if a segment needs several wires. */
export function wireLinkName({ link, nodes }: PlannedWire, node: string): string {
  const own = endIndex(link, node)
  const name = link.ends[own]!.interface
  if (link.kind === 'pair') return name
  // The wires are numbered by the order of the other members.
  const other = endIndex(link, nodes[0] === node ? nodes[1] : nodes[0])
  const number = `.${other < own ? other : other - 1}`
  return `${name.slice(0, LINK_NAME_MAX - number.length)}${number}`
}

/** Whether a node can start without a wire: it is of a large segment, and not the first, which has the addresses. */
export function isDeferred({ link, nodes, isInLargeSegment }: PlannedWire, node: string): boolean {
  if (!isInLargeSegment) return false
  const first = link.ends[link.ends[0]!.node === node ? 1 : 0]!.node
  return nodes[0] !== first && nodes[1] !== first
}

export function wireFinder(wires: readonly PlannedWire[], node: string): WireFinder {
  const own = wiresAt(wires, node)
  return (link, to) => {
    const wire = wiresAt(own, to).find(one => one.link === link)
    return wire === undefined ? null : wireLinkName(wire, node)
  }
}

/** The link-local address that an end has in namespaces, where it comes from the MAC address (RFC 4291 §2.1). */
function linkLocalAt(end: LinkEnd): string[] {
  if (!end.addresses.some(address => familyOf(address) === 6)) return []
  return [`${deriveLinkLocal(parseMac(macOfEnd(end)!)!)}/64`]
}

/**
 * Builds the node file for a lab node in inproc mode.
 * @param wires - all wires of the lab
 * @param sockets - null for none
 * @param defers - leave out the deferred wires and all routes
 */
export function inprocConfigOf(
  features: Features,
  topology: Topology,
  node: LabNode,
  wires: readonly PlannedWire[],
  sockets: NodeSockets | null,
  defers = false,
): NodeConfigInput {
  const own = wiresAt(wires, node.name).filter(wire => !(defers && isDeferred(wire, node.name)))
  // Only a user's protocol needs link-local addresses on plain wires. Other labs start sooner without them.
  const needsLinkLocal = node.load !== undefined && !mayDeferWires(topology, node)
  const links = own.map(wire => {
    const first = own.find(one => one.link === wire.link) === wire
    const end = wire.link.ends[endIndex(wire.link, node.name)]!
    const { addresses, mac } = end
    const linkLocal = needsLinkLocal && !carriesFrames(topology, wire.link) ? linkLocalAt(end) : []
    return {
      name: wireLinkName(wire, node.name),
      ...(hasCable(wire.link)
        ? { driver: 'wire' as const, wire: wire.name, mtu: wire.link.mtu }
        : driverKeys(topology, wire.link, node.name)),
      ethernet: carriesFrames(topology, wire.link),
      ...(mac === undefined ? {} : { mac }),
      eager: wire.link.upper === undefined,
      // A segment member has one address for all its wires, but it can be assigned to only one of them.
      addresses: [
        ...(wire.link.kind === 'pair' ? addresses : first ? addresses.map(asHostRoute) : []),
        ...linkLocal,
      ],
      ...sourceKey(topology, node, wire.link),
      modules: endModules(
        topology,
        node,
        wire.link,
        node.kind !== 'switch' && carriesFrames(topology, wire.link),
      ),
    }
  })
  const common = {
    version: 1,
    name: node.name,
    seed: nodeSeed(topology, node),
    arena: { size: arenaBytes(topology, node.name) },
    control: sockets?.control ?? false,
  }
  if (node.kind === 'switch') return { ...common, kind: 'switch', links } as NodeConfigInput
  const self = {
    name: SELF_LINK,
    driver: 'wire' as const,
    wire: `self.${node.name}`,
    mtu: node.mtu,
    addresses: ownAddresses(node).map(asHostRoute),
    ...(node.silent === undefined ? {} : { silent: node.silent }),
    ...(links.length === 0 && node.modules.length > 0 && { modules: [...node.modules] }),
  }
  return {
    ...common,
    ...(node.ipc && sockets !== null ? { ipc: sockets.ipc } : {}),
    forwarding: node.forward ?? true,
    ...(topology.multipath && { multipath: true }),
    links: [self, ...links, ...tunnelLinks(node)],
    routes: defers ? [] : wireRoutes(features, topology, node, wireFinder(wires, node.name)),
    services: { ...node.services },
    ...inheritedConfig(features, topology, node),
  } as NodeConfigInput
}
