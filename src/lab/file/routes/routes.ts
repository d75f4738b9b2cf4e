/**
 * The routes that each namespace needs for the shortest paths.
 *
 * With `multipath`, a router hashes fragments and unknown protocols without ports. A stack with several paths to a
 * destination sends from its own address, with the lowest MTU of those links. Its replies to pings, its ICMP errors and
 * a balancer's packets take one path for each destination.
 */
import type { RouteConfig } from '../../../node/config/schema.ts'
import { asHostRoute, cidrAddress, familyOf, numberPrefix, subnetOf } from '../../topology/addressing.ts'
import {
  type LabLink,
  type LabNode,
  linksOf,
  nodeIndex,
  type PlannedRoute,
  type Topology,
} from '../../topology/topology.ts'
import { survivingTopology } from '../events/outage.ts'
import { asRouted } from '../expand/switched.ts'
import { UPLINK_OF_STACK, uplinkStack } from '../stack-uplink.ts'
import { destinationsOf, type LabDestination, pooledDestinations } from './destinations.ts'
import { type Hop, ShortestPaths } from './paths.ts'

/** Most nodes of a lab in which a stack has a route to each. With more, loading them takes much of the lab's start. */
const LISTED_NODES_MAX = 32

export const hasPlainRoutes = ({ routing, routes, multipath }: Topology): boolean =>
  routing === undefined && routes === undefined && !multipath

/** A route over each of the first hops. */
function routesOver(hops: readonly Hop[] | null, to: string): PlannedRoute[] {
  return (hops ?? []).flatMap(hop => {
    const via = hop.to.addresses.find(address => familyOf(address) === familyOf(to))
    return via === undefined ? [] : { to, via: cidrAddress(via), device: hop.from.interface }
  })
}

export const writtenRoutes = ({ routes = [] }: Topology, name: string): PlannedRoute[] =>
  routes.flatMap(({ node, route }) => (node === name ? route : []))

/** A node's routes: those of the file, and the lab's own to all other prefixes. */
export function routesOf(lab: Topology, { kind, name }: LabNode): PlannedRoute[] {
  const aggregates =
    lab.aggregateWithin !== undefined ||
    (kind === 'stack' && hasPlainRoutes(lab) && lab.nodes.length > LISTED_NODES_MAX)
  const written = writtenRoutes(lab, name)
  const planned = lab.routing?.mode === 'none' ? [] : shortestRoutes(lab, name, written, aggregates)
  const own = new Map(planned.flatMap(equal => (equal.length === 0 ? [] : [[equal[0]!.to, equal] as const])))
  for (const { to } of written) own.delete(to)
  const works = ({ via, device }: PlannedRoute): boolean =>
    via === undefined || linkAt(survivingTopology(lab), name, device) !== undefined
  const working = (equal: PlannedRoute[]): PlannedRoute[] =>
    lab.outage !== undefined && equal.length > 1 && equal.some(works) ? equal.filter(works) : equal
  return [...[...own.values()].flatMap(working), ...written.filter(works)]
}

export const linkAt = (topology: Topology, node: string, device: string): LabLink | undefined =>
  linksOf(topology, node).find(({ ends }) => ends.some(end => end.node === node && end.interface === device))

/** A route in the format of a node file. */
export const asNodeRoute = ({ device, ...route }: PlannedRoute): RouteConfig =>
  route.type === undefined ? { ...route, link: device } : route

/** The routes of a stack in namespaces. */
export function stackRoutes(lab: Topology, node: LabNode): RouteConfig[] {
  const { kernel, link: device } = UPLINK_OF_STACK
  const leadsOut = uplinkStack(lab)?.name === node.name
  const out = leadsOut ? [{ to: '0.0.0.0/0', via: cidrAddress(kernel.address), device }] : []
  return [...routesOf(lab, node), ...out].map(asNodeRoute)
}

/**
 * Routes to every other node and to its links. With `routing: shortest`, they lead around the lab's faults.
 * @returns a list for each prefix, which has several routes only with `multipath`
 */
function shortestRoutes(
  lab: Topology,
  start: string,
  written: readonly PlannedRoute[],
  aggregates: boolean,
): PlannedRoute[][] {
  const intact = asRouted(lab)
  const working = lab.routing?.mode === 'shortest' ? asRouted(survivingTopology(lab)) : intact
  const intactPaths = new ShortestPaths(intact, start, lab.multipath)
  const now = working === intact ? intactPaths : new ShortestPaths(working, start, lab.multipath)
  const own = linksOf(intact, start)
  // A destination with no way left keeps its route, so that its packets do not follow a default route out of the lab.
  const towards = (nodes: readonly number[]): readonly Hop[] | null => {
    const hops = now.hopsTowards(nodes)
    const effective = hops.length > 0 ? hops : intactPaths.hopsTowards(nodes)
    return effective.length > 0 ? effective : null
  }
  const hopsTo = ({ nodes, link }: LabDestination): readonly Hop[] | null =>
    link !== null && own.includes(link) ? null : towards(nodes)
  const { trees, rest } = aggregates
    ? pooledDestinations(intact)
    : { trees: [], rest: destinationsOf(intact) }
  const writtenPrefixes = written.map(({ to }) => numberPrefix(to))
  const { uplink } = intact
  const out = uplink === undefined ? null : towards([nodeIndex(intact, uplink)])
  return [
    ...trees
      .flatMap(tree => tree.disjointRoutes(hopsTo, writtenPrefixes))
      .map(([to, hops]) => routesOver(hops, to)),
    ...rest.map(destination => routesOver(hopsTo(destination), destination.prefix)),
    routesOver(out, '0.0.0.0/0'),
    ...(working === intact ? [] : intact.links.flatMap(link => routesToSplit(link, working, start, now))),
  ]
}

/** Routes to the single addresses of a subnet that a fault has split. Connections may be using them. */
function routesToSplit(
  { ends }: LabLink,
  working: Topology,
  start: string,
  paths: ShortestPaths,
): PlannedRoute[][] {
  const reached = ends.filter(({ node }) => node === start || paths.firstHop(node) !== undefined)
  const parts = reached.map(end => linkAt(working, end.node, end.interface) ?? end)
  if (new Set(parts).size < 2) return []
  const own = parts[reached.findIndex(({ node }) => node === start)]
  return reached
    .filter((_, i) => parts[i] !== own)
    .flatMap(({ node, addresses }) =>
      addresses.map(to =>
        routesOver(paths.hopsTowards([nodeIndex(working, node)]), subnetOf(asHostRoute(to))),
      ),
    )
}
