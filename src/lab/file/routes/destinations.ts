/** The prefixes to which the nodes of a lab have routes. All nodes share them, so they are listed once for a lab. */
import { asHostRoute, contains, findOverlap, numberPrefix, subnetOf } from '../../topology/addressing.ts'
import { type LabLink, type LabNode, nodeIndex, type Topology } from '../../topology/topology.ts'
import { STANDARD_POOLS } from '../callers.ts'
import { ownAddresses } from '../expand/own-addresses.ts'
import { type RouteDestination, RouteTree } from './route-tree.ts'

export interface LabDestination extends RouteDestination {
  /** Indexes of the nodes that have it: one node, or the ends of a link. */
  readonly nodes: readonly number[]
  /** The link, if the destination is its subnet. */
  readonly link: LabLink | null
}

/**
 * The prefixes that other nodes route to a node, excluding its links: a stack's subnets, or a kernel host's addresses.
 */
export const prefixesOf = (node: LabNode): string[] =>
  ownAddresses(node).map(node.kind === 'stack' ? subnetOf : asHostRoute)

const destinationCache = new WeakMap<Topology, readonly LabDestination[]>()

export function destinationsOf(lab: Topology): readonly LabDestination[] {
  if (destinationCache.has(lab)) return destinationCache.get(lab)!
  const ofNodes = lab.nodes.flatMap((node, i) =>
    prefixesOf(node).map(prefix => ({ prefix, nodes: [i], link: null })),
  )
  const ofLinks = lab.links.flatMap(link => {
    const nodes = link.ends.map(({ node }) => nodeIndex(lab, node))
    return link.subnets.map(prefix => ({ prefix, nodes, link }))
  })
  destinationCache.set(lab, [...ofNodes, ...ofLinks])
  return destinationCache.get(lab)!
}

interface PooledDestinations {
  /** One tree for each pool, so that no aggregated route covers an address outside the pools. */
  readonly trees: readonly RouteTree<LabDestination>[]
  /** Destinations outside the pools. */
  readonly rest: readonly LabDestination[]
}

const pooledCache = new WeakMap<Topology, PooledDestinations>()

/** Sorts the destinations of a lab into its pools. */
export function pooledDestinations(lab: Topology): PooledDestinations {
  if (pooledCache.has(lab)) return pooledCache.get(lab)!
  // If one pool contains another, the larger one gets the destinations of both.
  const pools = (lab.aggregateWithin ?? STANDARD_POOLS).map(numberPrefix).sort((a, b) => a.length - b.length)
  const members = pools.map((): LabDestination[] => [])
  const rest: LabDestination[] = []
  for (const destination of destinationsOf(lab)) {
    const range = numberPrefix(destination.prefix)
    const list = members[pools.findIndex(pool => contains(pool, range))] ?? rest
    list.push(destination)
  }
  // Only a large lab refuses subnets that overlap.
  const areApart = findOverlap(members.flat().map(({ prefix }) => ({ range: numberPrefix(prefix) }))) === null
  pooledCache.set(
    lab,
    areApart || lab.aggregateWithin
      ? { trees: members.map(list => new RouteTree(list)), rest }
      : { trees: [], rest: destinationsOf(lab) },
  )
  return pooledCache.get(lab)!
}
