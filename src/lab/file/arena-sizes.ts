/**
 * The packet memory of a lab's nodes. Only the part that a node uses is resident. In one process, a node that receives
 * `flows` gets up to 64 MiB even in a large lab, out of a further 2 GiB.
 */
import { TCP_SETTINGS } from '../../stack/transport/settings.ts'
import type { Topology } from '../topology/topology.ts'
import { nodesIn } from './events/workload-pairs.ts'
import { tcpMemoryBytes } from './tcp-limits.ts'

/** Memory for all nodes that are connected, then the minimum and maximum for one, in bytes. */
const NETWORK_BYTES = 2 ** 31
const ARENA_BYTES_MIN = 8 * 1024 * 1024
const ARENA_BYTES_MAX = 64 * 1024 * 1024
/** Memory that the nodes which ask for more can get together, and the most for one, in bytes. */
const GROWN_BYTES = 2 ** 34
const GROWN_BYTES_MAX = 2 ** 31 - 2 ** 20

const growths = new WeakMap<Topology, Map<string, number>>()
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

/** For each node whose TCP needs more memory than the default, the factor. */
function growthsOf(topology: Topology): Map<string, number> {
  const all = topology.nodes.map(
    node => [node.name, tcpMemoryBytes(topology, node) / TCP_SETTINGS.memoryBytes] as const,
  )
  return new Map(all.filter(([, factor]) => factor > 1))
}

/** Enlarges an arena of `bytes` in proportion to the memory of the node's TCP. */
function scaleArena(topology: Topology, node: string, bytes: number): number {
  const factors = growths.getOrInsertComputed(topology, growthsOf)
  const most = Math.min(GROWN_BYTES_MAX, GROWN_BYTES / factors.size)
  return Math.max(bytes, Math.floor(Math.min(most, bytes * (factors.get(node) ?? 1))))
}

/** The key `arena` of a node in namespaces, if the default is too small. */
export function arenaKey(topology: Topology, node: string): { arena?: { size: number } } {
  const size = scaleArena(topology, node, ARENA_BYTES_MAX)
  return size > ARENA_BYTES_MAX ? { arena: { size } } : {}
}

/** In one process, a node gets as much as in namespaces, unless the network that it can reach is large. */
export function arenaBytes(topology: Topology, node: string): number {
  const share = shares.getOrInsertComputed(topology, sharesOf).get(node) ?? NETWORK_BYTES
  return scaleArena(topology, node, Math.max(ARENA_BYTES_MIN, Math.min(ARENA_BYTES_MAX, share)))
}
