/** The packet memory of the nodes of a lab in one process. Only the part that a node uses is resident. */
import type { Topology } from '../topology/topology.ts'
import { nodesIn } from './events/workload-pairs.ts'

/** Memory for all nodes that are connected, then the minimum and maximum for one, in bytes. */
const NETWORK_BYTES = 2 ** 31
const ARENA_BYTES_MIN = 8 * 1024 * 1024
const ARENA_BYTES_MAX = 64 * 1024 * 1024

const shares = new WeakMap<Topology, Map<string, number>>()

/** For each node, the nodes that it is connected with, and itself. */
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

function sharesOf(topology: Topology): Map<string, number> {
  const receivers = new Set(
    topology.events?.flatMap(({ action, targets }) => (action === 'flows' ? nodesIn(targets[1]!) : [])),
  )
  const sizes = new Map<string, number>()
  // The receivers share as much again: each holds the data of all its flows that arrives out of order.
  for (const network of new Set(networksOf(topology).values()))
    for (const sharers of [network, network.filter(name => receivers.has(name))])
      for (const name of sharers) sizes.set(name, Math.floor(NETWORK_BYTES / sharers.length))
  return sizes
}

/** A node gets as much as in namespaces, unless its network is large. Nodes that it cannot reach have no effect. */
export function arenaBytes(topology: Topology, node: string): number {
  if (!shares.has(topology)) shares.set(topology, sharesOf(topology))
  const share = shares.get(topology)!.get(node) ?? NETWORK_BYTES
  return Math.max(ARENA_BYTES_MIN, Math.min(ARENA_BYTES_MAX, share))
}
