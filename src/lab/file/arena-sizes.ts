/** The packet memory of the nodes of a lab in one process. Only the part that a node uses is resident. */
import type { Topology } from '../topology/topology.ts'

/** Memory for all nodes that are connected, then the minimum and maximum for one, in bytes. */
const NETWORK_BYTES = 2 ** 31
const ARENA_BYTES_MIN = 8 * 1024 * 1024
const ARENA_BYTES_MAX = 64 * 1024 * 1024

/** For each node, the nodes that it is connected with, and itself. */
const networks = new WeakMap<Topology, Map<string, string[]>>()

function networksOf({ nodes, links }: Topology): Map<string, string[]> {
  const found = new Map(nodes.map(({ name }) => [name, [name]]))
  for (const { ends } of links) {
    const joined = new Set(ends.map(({ node }) => found.get(node)!))
    const [largest, ...others] = [...joined].sort((a, b) => b.length - a.length)
    for (const name of others.flat()) {
      largest!.push(name)
      found.set(name, largest!)
    }
  }
  return found
}

/** A node gets as much as in namespaces, unless its network is large. Nodes that it cannot reach have no effect. */
export function arenaBytes(topology: Topology, node: string): number {
  if (!networks.has(topology)) networks.set(topology, networksOf(topology))
  const share = Math.floor(NETWORK_BYTES / (networks.get(topology)!.get(node)?.length ?? 1))
  return Math.max(ARENA_BYTES_MIN, Math.min(ARENA_BYTES_MAX, share))
}
