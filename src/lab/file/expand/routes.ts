/** Reads `routing`, and resolves the `routes` of nodes to interfaces and addresses of neighbours. */
import { isIP } from 'node:net'
import type { Features } from '../../../node/features.ts'
import { parseAddress, parsePrefix, prefixContains } from '../../../stack/base/address/address.ts'
import { announcedAddresses } from '../../lab-feature.ts'
import { asHostRoute, canonicalHost, familyOf, subnetOf } from '../../topology/addressing.ts'
import { attempt, type ReportDiagnostic } from '../../topology/diagnostics.ts'
import { COST_MAX } from '../../topology/link-keys.ts'
import type { LabRouteInput } from '../../topology/routing-schema.ts'
import type { LabInput } from '../../topology/schema.ts'
import {
  findLink,
  type LabLink,
  type LabRouting,
  linksOf,
  nodeOf,
  type PlannedRoute,
  type Topology,
  TUNNEL_LINK,
} from '../../topology/topology.ts'
import { namedByOtherEnd } from '../../topology/tunnel-ends.ts'
import { readTimeMs } from '../events/events.ts'
import { asRouted } from './switched.ts'

const DELAY_MS = 200
const DELAY_MS_MAX = 600_000

/** @param positions - each link's index in the file */
export function expandRoutes(
  features: Features,
  input: LabInput,
  lab: Topology,
  positions: ReadonlyMap<LabLink, number>,
  report: ReportDiagnostic,
): Topology {
  for (const [{ cost, ends }, position] of positions) {
    if (cost === undefined) continue
    if (input.routing === 'none')
      report(
        ['links', position, 'cost'],
        'with "routing: none" the lab chooses no paths: set the cost in your routing daemon',
      )
    else if (ends.every(end => nodeOf(lab, end.node).kind === 'switch'))
      report(
        ['links', position, 'cost'],
        'routes do not see a link between switches: set the cost on the link of a router',
      )
  }
  const routes = lab.nodes.flatMap(({ name: node, kind, tcp, protocols, replace }) => {
    if (protocols !== undefined && kind !== 'stack')
      report(['nodes', node, 'protocols'], 'protocols is for nodes of kind stack')
    if (replace !== undefined && kind !== 'stack')
      report(['nodes', node, 'replace'], 'replace is for nodes of kind stack')
    if (tcp !== undefined && kind !== 'stack')
      report(['nodes', node, 'tcp'], 'tcp is for nodes of kind stack; a kernel host has sysctls')
    const { routes: written = [], wireguard } = input.nodes[node] ?? {}
    const resolve = (route: LabRouteInput): PlannedRoute[] =>
      resolveRoute(features, lab, node, route, wireguard !== undefined)
    const own: PlannedRoute[] = []
    for (const [i, route] of written.entries())
      attempt(
        () => own.push(...resolve(route).map(one => checkNewRoute(lab, node, own, one))),
        0,
        ['nodes', node, 'routes', i],
        report,
      )
    return own.map(route => ({ node, route }))
  })
  const routing = readRouting(input, report)
  const links = input.routing === 'none' ? lab.links : withTunnelCosts(lab)
  return { ...lab, links, ...(routing && { routing }), ...(routes.length > 0 && { routes }) }
}

/** Paths avoid a tunnel and the links on it, because its own outer packets would otherwise take it as a short cut. */
function withTunnelCosts(lab: Topology): LabLink[] {
  const tunnels = new Set<string>()
  return lab.links.map(link => {
    if (link.driver === undefined) return link
    const { lower } = link.driver
    const isNamed = (): boolean => link.ends.some(({ node }) => namedByOtherEnd(lab, link, node).length > 0)
    if (!(lower.length > 0 ? lower.every(name => tunnels.has(name)) : isNamed())) return link
    tunnels.add(link.name)
    return link.upper === undefined ? { ...link, cost: link.cost ?? COST_MAX } : link
  })
}

function readRouting({ routing }: LabInput, report: ReportDiagnostic): LabRouting | undefined {
  if (typeof routing !== 'object')
    return routing && { mode: routing, delayMs: routing === 'none' ? 0 : DELAY_MS }
  const delayMs = readTimeMs(routing.delay) ?? Infinity
  if (delayMs > DELAY_MS_MAX) report(['routing', 'delay'], 'must be a time from 0ms to 10min, as 200ms')
  return { mode: routing.mode, delayMs }
}

function checkNewRoute(
  lab: Topology,
  node: string,
  before: readonly PlannedRoute[],
  route: PlannedRoute,
): PlannedRoute {
  const { to, metric = 0 } = route
  const isConnected = linksOf(asRouted(lab), node).some(({ subnets }) => subnets.includes(to))
  const leadsOut = lab.uplink === node && to === '0.0.0.0/0'
  const mayShare = (one: PlannedRoute): boolean =>
    lab.multipath === true && one.via !== undefined && route.via !== undefined && one.via !== route.via
  if (
    ((isConnected || leadsOut) && metric === 0) ||
    before.some(one => one.to === to && (one.metric ?? 0) === metric && !mayShare(one))
  )
    throw new RangeError(`${node} has a route to ${to} already: give this one another metric`)
  return route
}

/** The interface of a node that a word names, directly or by its link. */
export const interfaceOf = (lab: Topology, node: string, word: string): string | undefined =>
  (findLink(lab, `${node}:${word}`) ?? findLink(lab, word))?.ends.find(end => end.node === node)?.interface

/**
 * @returns one route, or for `default` one of each family that the next hop has
 * @throws RangeError that says what is wrong
 */
export function resolveRoute(
  features: Features,
  lab: Topology,
  node: string,
  { to, via, link, metric, type }: LabRouteInput,
  hasTunnel = false,
): PlannedRoute[] {
  if (nodeOf(lab, node).kind === 'switch') throw new RangeError('a switch has no routes')
  const prefixes =
    to === 'default' ? ['0.0.0.0/0', '::/0'] : [subnetOf(to.includes('/') ? to : asHostRoute(to))]
  const rank = metric ? { metric } : {}
  if (type !== undefined) {
    if (via !== undefined || link !== undefined) throw new RangeError('a blackhole has no via or link')
    return prefixes.map(to => ({ to, device: 'lo', type, ...rank }))
  }
  const isTunnel = link === TUNNEL_LINK && hasTunnel
  const device = link === undefined || isTunnel ? link : interfaceOf(lab, node, link)
  if (link !== undefined && device === undefined)
    throw new RangeError(
      `${node} has no link ${link}; it has ${
        linksOf(lab, node)
          .map(({ name }) => name)
          .join(', ') || 'none'
      }`,
    )
  if (isTunnel && via === undefined) return prefixes.map(to => ({ to, device: link, ...rank }))
  const all = nextHops(lab, node).filter(hop => device === undefined || hop.device === device)
  const wanted = via !== undefined && isIP(via) !== 0 ? canonicalHost(asHostRoute(via)) : via
  const candidates = [...all, ...virtualHop(features, lab, node, all, wanted)]
  // IPv4 goes through an IPv6 next hop only if the file spells out both.
  const viaFamily = to !== 'default' && isIP(via ?? '') === 6 ? 6 : null
  const routes = prefixes.flatMap(to => {
    const hops = candidates.filter(
      hop =>
        familyOf(hop.via) === (viaFamily ?? familyOf(to)) && [undefined, hop.node, hop.via].includes(wanted),
    )
    if (hops.length > 1)
      throw new RangeError(`the route to ${to} needs "via" and "link" to choose among ${hopsText(hops)}`)
    return hops.map(({ via, device }) => ({ to, via, device, ...rank }))
  })
  if (routes.length > 0) return routes
  const known = hopsText(all.filter(hop => familyOf(hop.via) === (viaFamily ?? familyOf(prefixes[0]!))))
  throw new RangeError(
    `the route to ${to} leads through no neighbour of ${node}; its neighbours: ${known || 'none'}`,
  )
}

interface NeighbourAddress {
  readonly node: string
  readonly via: string
  /** The interface that leads to the neighbour. */
  readonly device: string
}

/** A virtual address that neighbours share is a next hop too, on the link whose subnet contains it. */
function virtualHop(
  features: Features,
  lab: Topology,
  start: string,
  hops: readonly NeighbourAddress[],
  via = '',
): NeighbourAddress[] {
  const address = parseAddress(via)
  if (address === null || hops.some(hop => hop.via === via)) return []
  const link = linksOf(asRouted(lab), start).find(({ subnets }) =>
    subnets.some(subnet => prefixContains(parsePrefix(subnet)!, address)),
  )
  const device = link?.ends.find(end => end.node === start)?.interface
  const hop = hops.find(
    each => each.device === device && announcedAddresses(features, nodeOf(lab, each.node)).includes(via),
  )
  return hop === undefined ? [] : [{ ...hop, via }]
}

const NAMED_MAX = 8
const hopsText = (hops: readonly NeighbourAddress[]): string =>
  hops
    .slice(0, NAMED_MAX)
    .map(({ node, via, device }) => `${node} (${via} on ${device})`)
    .join(', ')

/** All addresses of other nodes on a node's links, also behind switches. */
export function nextHops(lab: Topology, start: string): NeighbourAddress[] {
  const hops: NeighbourAddress[] = []
  for (const { ends } of linksOf(asRouted(lab), start))
    for (const { interface: device } of ends.filter(end => end.node === start))
      for (const { node, addresses } of ends.filter(end => end.node !== start))
        hops.push(...addresses.map(address => ({ node, via: canonicalHost(address), device })))
  return hops
}
