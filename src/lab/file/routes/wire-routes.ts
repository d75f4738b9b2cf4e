/** The routes of a stack whose links are wires to its neighbours. */

import type { RouteConfig } from '../../../node/config/schema.ts'
import type { Features } from '../../../node/features.ts'
import { announcedAddresses } from '../../lab-feature.ts'
import {
  asHostRoute,
  canonicalHost,
  cidrAddress,
  familyOf,
  isCidr,
  numberPrefix,
  overlaps,
} from '../../topology/addressing.ts'
import {
  type LabLink,
  type LabNode,
  linksOf,
  nodeIndex,
  type PlannedRoute,
  type Topology,
} from '../../topology/topology.ts'
import { nextHops } from '../expand/routes.ts'
import { asRouted } from '../expand/switched.ts'
import { prefixesOf } from './destinations.ts'
import { type Hop, ShortestPaths } from './paths.ts'
import { type RouteDestination, RouteTree } from './route-tree.ts'
import { asNodeRoute, hasPlainRoutes, linkAt, routesOf } from './routes.ts'

/** An address in the lab, and the node that owns it. */
interface WireDestination extends RouteDestination {
  /** Index of the node in the lab without its switches. */
  readonly node: number
  /** The link, if the destination is an address on one. */
  readonly link: LabLink | null
}

/**
 * Whether a link's ends use Ethernet frames and ARP, as in a namespace. A segment does not: it is a set of
 * point-to-point wires.
 */
export function carriesFrames({ ethernet, mode }: Topology, { kind }: LabLink): boolean {
  return ethernet === true && mode !== 'netns' && kind === 'pair'
}

const trees = new WeakMap<Topology, RouteTree<WireDestination>>()

/** Virtual addresses in the subnet of a link. A namespace has a route to the whole subnet. */
function virtualDestinations(features: Features, lab: Topology, node: LabNode): WireDestination[] {
  return announcedAddresses(features, node)
    .map(asHostRoute)
    .filter(isCidr)
    .flatMap(prefix => {
      const holds = (subnet: string): boolean => overlaps(numberPrefix(subnet), numberPrefix(prefix))
      const link = linksOf(asRouted(lab), node.name).find(({ subnets }) => subnets.some(holds))
      return link === undefined || isSegment(lab, link)
        ? []
        : { prefix, node: nodeIndex(asRouted(lab), node.name), link }
    })
}

function routeTree(features: Features, lab: Topology): RouteTree<WireDestination> {
  const topology = asRouted(lab)
  let tree = trees.get(topology)
  if (tree === undefined) {
    const ofNodes = topology.nodes.flatMap((node, i) =>
      prefixesOf(node).map(prefix => ({ prefix, node: i, link: null })),
    )
    const onLinks = topology.links.flatMap(link =>
      link.ends.flatMap(end =>
        end.addresses.map(address => ({
          prefix: asHostRoute(address),
          node: nodeIndex(topology, end.node),
          link,
        })),
      ),
    )
    const all: WireDestination[] = [...ofNodes, ...onLinks]
    for (const virtual of topology.nodes.flatMap(node => virtualDestinations(features, lab, node)))
      if (!all.some(({ prefix }) => overlaps(numberPrefix(prefix), numberPrefix(virtual.prefix))))
        all.push(virtual)
    tree = new RouteTree(all)
    trees.set(topology, tree)
  }
  return tree
}

/** Returns the name of a node's wire to a neighbour on a link; null if switches are between them. */
export type WireFinder = (link: LabLink, neighbour: string) => string | null

/** The wire that a route leaves by. A segment has one for each neighbour. */
export function onWire(
  lab: Topology,
  node: string,
  { via, device }: PlannedRoute,
  wireTo: WireFinder,
): string {
  const link = linkAt(lab, node, device)
  if (link?.kind !== 'segment') return device
  const next = link.ends.find(({ addresses }) =>
    addresses.some(one => cidrAddress(one) === via || canonicalHost(one) === via),
  )
  return (next && wireTo(link, next.node)) ?? device
}

/** No node of a lab with plain routes has more than this many. */
export const plainRoutesMax = (features: Features, lab: Topology): number => routeTree(features, lab).size

/** A file that mentions routes gets the same prefixes as in namespaces, so that the same route wins. */
export function wireRoutes(
  features: Features,
  lab: Topology,
  node: LabNode,
  wireTo: WireFinder,
): RouteConfig[] {
  if (hasPlainRoutes(lab)) return aggregatedRoutes(features, lab, node, wireTo)
  const routes = routesOf(lab, node)
  const onSegments = nextHops(lab, node.name)
    .map(({ via, device }) => ({ to: asHostRoute(via), via, device }))
    .filter(
      ({ to, device }) =>
        linkAt(lab, node.name, device)!.kind === 'segment' && !routes.some(one => one.to === to),
    )
  return [...onSegments, ...routes].map(route =>
    asNodeRoute({ ...route, device: onWire(lab, node.name, route, wireTo) }),
  )
}

/** A wire that carries IP packets has only one neighbour, so its routes need no next hop. */
function aggregatedRoutes(
  features: Features,
  lab: Topology,
  node: LabNode,
  wireTo: WireFinder,
): RouteConfig[] {
  const topology = asRouted(lab)
  const { firstHops } = new ShortestPaths(topology, node.name)
  const egresses = new Map<Hop, (prefix: string) => string | null>()
  const egressVia = (hop: Hop): ((prefix: string) => string | null) => {
    const wire = wireTo(hop.link, hop.node)
    if (wire !== null && !carriesFrames(lab, hop.link)) return () => wire
    const name = wire ?? hop.from.interface
    const { addresses } = hop.to
    const vias = new Map(addresses.map(address => [familyOf(address), `${name} ${cidrAddress(address)}`]))
    return prefix => vias.get(familyOf(prefix)) ?? null
  }
  // A node on the same subnet needs no route: the other end of a pair, and all behind the same switches.
  const near = new Set(linksOf(topology, node.name).filter(link => !isSegment(lab, link)))
  const egressByNode = firstHops.map(hop => {
    if (hop !== undefined && !egresses.has(hop)) egresses.set(hop, egressVia(hop))
    return hop && egresses.get(hop)
  })
  const routes = routeTree(features, lab).routes(({ prefix, node: to, link }) =>
    link !== null && near.has(link) ? null : (egressByNode[to]?.(prefix) ?? null),
  )
  return routes.map(({ to, link: egress }) => {
    const [link = '', via] = egress.split(' ')
    return via === undefined ? { to, link } : { to, via, link }
  })
}

/** Whether a link is a segment from the lab file, as opposed to one formed by switches. */
const isSegment = ({ links }: Topology, link: LabLink): boolean =>
  link.kind === 'segment' && links.includes(link)
