/** Shortest paths between nodes over the links, and the routes that they need in each namespace. */
import { asHostRoute, cidrAddress, familyOf, subnetOf } from './addressing.ts'
import { ownAddresses } from './own-addresses.ts'
import { asRouted } from './switched.ts'
import { type LabLink, type LabNode, linksOf, type Topology } from './topology.ts'

/** One step of a path: over this link to that neighbour. */
export interface Hop {
  readonly link: LabLink
  readonly node: string
}

/** For each reachable node, the hops of the path to it. The last hop is that node. */
type Paths = ReadonlyMap<string, readonly Hop[]>

/** A route of a namespace. */
export interface PlannedRoute {
  readonly to: string
  readonly via: string
  readonly device: string
}

/**
 * Finds shortest paths. Ties go to the link listed first in the file. A node that does not forward can only end a path.
 * @param usable - selects the links to use; all by default
 */
export function pathsFrom(
  topology: Topology,
  start: string,
  usable: (link: LabLink) => boolean = () => true,
): Paths {
  const paths = new Map<string, readonly Hop[]>([[start, []]])
  const waiting = [start]
  const ends = deadEnds(topology)
  for (let here = waiting.shift(); here !== undefined; here = waiting.shift()) {
    if (here !== start && ends.has(here)) continue
    for (const link of linksOf(topology, here)) {
      if (!usable(link)) continue
      for (const { node } of link.ends) {
        if (paths.has(node)) continue
        paths.set(node, [...paths.get(here)!, { link, node }])
        waiting.push(node)
      }
    }
  }
  paths.delete(start)
  return paths
}

const deadEnds = ({ nodes }: Topology): ReadonlySet<string> =>
  new Set(nodes.flatMap(({ name, forward }) => (forward === false ? [name] : [])))

/**
 * The prefixes that other nodes route to a node, excluding its links: a stack's subnets, or a kernel host's addresses.
 */
export function prefixesOf(node: LabNode): readonly string[] {
  let prefixes = prefixesMade.get(node)
  if (prefixes === undefined) {
    prefixes = ownAddresses(node).map(node.kind === 'stack' ? subnetOf : asHostRoute)
    prefixesMade.set(node, prefixes)
  }
  return prefixes
}

/** Cache of each node's prefixes, since every node needs those of every other. */
const prefixesMade = new WeakMap<LabNode, readonly string[]>()

function route(start: LabNode, first: Hop, to: string): PlannedRoute[] {
  const family = familyOf(to)
  const own = first.link.ends.find(end => end.node === start.name)!
  const next = first.link.ends.find(end => end.node === first.node)!
  const via = next.addresses.find(address => familyOf(address) === family)
  return via === undefined ? [] : [{ to, via: cidrAddress(via), device: own.interface }]
}

/** Routes of a namespace to every other node and every link that is not its own. */
export function routesOf(lab: Topology, start: LabNode): PlannedRoute[] {
  const topology = asRouted(lab)
  const paths = pathsFrom(topology, start.name)
  const toNodes = topology.nodes.flatMap(node => {
    const first = paths.get(node.name)?.[0]
    return first === undefined ? [] : prefixesOf(node).flatMap(to => route(start, first, to))
  })
  const own = new Set(linksOf(topology, start.name))
  const ends = deadEnds(topology)
  const toLinks = topology.links
    .filter(link => !own.has(link))
    .flatMap(link => {
      const first = firstHopTowards(paths, link, ends)
      return first === undefined ? [] : link.subnets.flatMap(to => route(start, first, to))
    })
  const out = topology.uplink === undefined ? undefined : paths.get(topology.uplink)?.[0]
  return [...toNodes, ...toLinks, ...(out === undefined ? [] : route(start, out, '0.0.0.0/0'))]
}

/**
 * The first hop towards a link's subnet, through its nearest forwarding end. If no end forwards, uses the nearest end,
 * and only that end is reachable.
 */
function firstHopTowards(paths: Paths, link: LabLink, deadEnds: ReadonlySet<string>): Hop | undefined {
  const ways = link.ends.flatMap(end => {
    const path = paths.get(end.node)
    return path === undefined ? [] : [{ path, isEnd: deadEnds.has(end.node) }]
  })
  ways.sort((a, b) => Number(a.isEnd) - Number(b.isEnd) || a.path.length - b.path.length)
  return ways[0]?.path[0]
}
