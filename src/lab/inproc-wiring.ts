/**
 * A lab without namespaces: every node is a stack or a switch, every link a wire between two of them, a segment a wire
 * between each two of its members. Stacks pass packets on themselves, since there is no kernel between them to do it.
 */
import type { NodeConfigInput } from '../node/config-schema.ts'
import { asHostRoute } from './addressing.ts'
import { endModules } from './ethernet.ts'
import { inheritedConfig, type NodeSockets, nodeSeed } from './node-file.ts'
import { ownAddresses } from './own-addresses.ts'
import type { LabLink, LabNode, Topology } from './topology.ts'
import { carriesFrames, wireRoutes } from './wire-routes.ts'

/** One wire, of the two links that are its ends. */
export interface PlannedWire {
  readonly name: string
  readonly link: LabLink
  readonly nodes: readonly [string, string]
}

/** The link that has a node's own addresses: a wire whose other end is unused. */
const SELF_LINK = 'self'

/** Memory for the packets of all nodes, and the least and the most for one. No node can use up another's. */
const ARENAS_BYTES = 512 * 1024 * 1024
const ARENA_BYTES_MIN = 8 * 1024 * 1024
const ARENA_BYTES_MAX = 64 * 1024 * 1024

/** Characters that a node's links may be called with. */
const LINK_NAME_MAX = 15

export function wiresOf(topology: Topology): PlannedWire[] {
  const wires: PlannedWire[] = []
  for (const link of topology.links) {
    const names = link.ends.map(end => end.node)
    for (const [i, from] of names.entries())
      for (const to of names.slice(i + 1)) wires.push({ name: `w${wires.length}`, link, nodes: [from, to] })
  }
  return wires
}

/**
 * A node's name for a wire: the interface of the lab file, numbered where a segment needs several.
 * @param wires - the node's, or all
 */
export function wireLinkName(wires: readonly PlannedWire[], wire: PlannedWire, node: string): string {
  const name = wire.link.ends.find(end => end.node === node)!.interface
  if (wire.link.kind === 'pair') return name
  const same = wires.filter(one => one.link === wire.link && one.nodes.includes(node))
  const number = `.${same.indexOf(wire)}`
  return `${name.slice(0, LINK_NAME_MAX - number.length)}${number}`
}

/** In virtual time links carry what little a real second leaves time for, and a node that starts again takes new memory. */
function arenaBytes({ nodes, mode }: Topology): number {
  const share = mode === 'sim' ? 0 : Math.floor(ARENAS_BYTES / nodes.length)
  return Math.max(ARENA_BYTES_MIN, Math.min(ARENA_BYTES_MAX, share))
}

/**
 * The node file of a lab's node in mode inproc.
 * @param wires - all of the lab's
 * @param sockets - null for none
 */
export function inprocConfigOf(
  topology: Topology,
  node: LabNode,
  wires: readonly PlannedWire[],
  sockets: NodeSockets | null,
): NodeConfigInput {
  const own = wires.filter(wire => wire.nodes.includes(node.name))
  const links = own.map(wire => {
    const first = own.find(one => one.link === wire.link) === wire
    const { addresses } = wire.link.ends.find(end => end.node === node.name)!
    return {
      name: wireLinkName(own, wire, node.name),
      driver: 'wire' as const,
      wire: wire.name,
      mtu: wire.link.mtu,
      ethernet: carriesFrames(topology, wire.link),
      eager: true,
      // The members of a segment have one address on all of its wires, which can stand on one only.
      addresses: wire.link.kind === 'pair' ? [...addresses] : first ? addresses.map(asHostRoute) : [],
      modules: endModules(node, wire.link, node.kind !== 'switch' && carriesFrames(topology, wire.link)),
    }
  })
  const common = {
    version: 1,
    name: node.name,
    seed: nodeSeed(topology, node),
    arena: { size: arenaBytes(topology) },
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
  }
  return {
    ...common,
    ...(node.ipc && sockets !== null ? { ipc: sockets.ipc } : {}),
    forwarding: node.forward ?? true,
    links: [self, ...links],
    routes: wireRoutes(topology, node, (link, to) => {
      const wire = own.find(one => one.link === link && one.nodes.includes(to))
      return wire === undefined ? null : wireLinkName(own, wire, node.name)
    }),
    services: { ...node.services },
    ...inheritedConfig(node),
  } as NodeConfigInput
}
