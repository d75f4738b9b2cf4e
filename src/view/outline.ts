/** A lab's topology as the page needs it. */
import { cidrAddress } from '../lab/addressing.ts'
import { wireLinkName, wiresOf } from '../lab/inproc-wiring.ts'
import type { Topology } from '../lab/topology.ts'
import type { Outline } from '../timeline/entries.ts'

export function outlineOf(topology: Topology): Outline {
  const { name, mode, nodes, links } = topology
  const wires = wiresOf(topology)
  const ends = links.flatMap(link => link.ends)
  return {
    ...{ name, mode },
    nodes: nodes.map(({ name, kind, addresses, services }) => ({
      ...{ name, kind, services: Object.keys(services) },
      addresses: [...addresses, ...ends.flatMap(end => (end.node === name ? end.addresses : []))].map(
        cidrAddress,
      ),
    })),
    links: links.map(link => ({
      name: link.name,
      kind: link.kind,
      impair:
        link.impair &&
        Object.fromEntries(Object.entries(link.impair).map(([key, value]) => [key, String(value)])),
      ends: link.ends.map(({ node }) => ({
        node,
        interfaces: wires.flatMap(wire =>
          wire.link === link && wire.nodes.includes(node) ? wireLinkName(wires, wire, node) : [],
        ),
      })),
    })),
  }
}
