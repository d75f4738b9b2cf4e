/** The routes that a kernel host should have, and their comparison with those that it has. */
import { addressBytes, addressText } from '../../stack/base/address/address.ts'
import type { KernelRoute } from '../../stack/host/netlink/links.ts'
import type { RouteInfo } from '../../stack/host/netlink/rtnetlink.ts'
import { routesOf } from '../file/routes/routes.ts'
import { cidrAddress, familyOf } from '../topology/addressing.ts'
import { type LabNode, linksOf, type Topology } from '../topology/topology.ts'

/** Linux reads an IPv6 metric of 0 as 1024, so all are raised by that to keep their order. */
export const kernelMetric = (to: string, metric = 0): number => metric + (familyOf(to) === 6 ? 1024 : 0)

/** Spells an address or a prefix as the kernel's list does. */
const canonical = (text: string): string =>
  text.includes(':') ? text.replace(/^[^/]+/, address => addressText(addressBytes(address))) : text

/** @returns an entry for each next hop */
export function plannedRoutes(topology: Topology, node: LabNode): KernelRoute[] {
  if (node.kind !== 'linux' || linksOf(topology, node.name).length === 0) return []
  // A kernel host uses its own address on every link, if the lab routes the answers.
  const sources = topology.routing?.mode !== 'none' ? node.addresses : []
  return routesOf(topology, node).flatMap((route): KernelRoute | [] => {
    const { to, type } = route
    if (type !== undefined) return { to, type, metric: kernelMetric(to, route.metric), isOfLab: true }
    if (route.via === undefined) return []
    const own = sources.find(address => familyOf(address) === familyOf(route.to))
    return {
      ...route,
      metric: kernelMetric(route.to, route.metric),
      isOfLab: true,
      ...(own && { source: cidrAddress(own) }),
    }
  })
}

/** As {@link plannedRoutes}, for a comparison. */
export const comparableRoutes = (topology: Topology, node: LabNode): KernelRoute[] =>
  plannedRoutes(topology, node).map(route => ({
    ...route,
    to: canonical(route.to),
    ...(route.via !== undefined && { via: canonical(route.via) }),
  }))

type AnyRoute = KernelRoute | RouteInfo

/** Routes with the same slot replace each other. */
export const routeSlot = ({ to, metric }: AnyRoute): string => `${to} ${metric}`
export const hopKey = (route: AnyRoute): string =>
  `${routeSlot(route)} ${route.type ?? `${route.via} ${route.device}`}`

/** Makes one route of the entries that have the same slot. */
export function joinHops(entries: readonly KernelRoute[]): KernelRoute[] {
  return [...Map.groupBy(entries, routeSlot).values()].map(equal => {
    if (equal.length === 1) return equal[0]!
    const { via: _, device: __, ...route } = equal[0]!
    return { ...route, hops: equal.map(({ via, device }) => ({ via: via!, device: device! })) }
  })
}

export interface RouteComparison {
  /** The planned hops whose place no user's route has taken. */
  readonly desired: readonly KernelRoute[]
  /** Those of them that the kernel lacks. */
  readonly missing: readonly KernelRoute[]
  /** The planned hops that have given way to a user's route. */
  readonly displaced: readonly KernelRoute[]
  /** The lab's hops in the kernel that are not planned. */
  readonly surplus: readonly KernelRoute[]
}

/**
 * Leaves out the hops whose links are down. The kernel refuses them, and keeps only those of a route with several.
 * @param up - the names of the interfaces that are up
 */
export function compareRoutes(
  plan: readonly KernelRoute[],
  listed: readonly RouteInfo[],
  up: ReadonlySet<string>,
): RouteComparison {
  const main = listed.filter(({ isMain }) => isMain)
  const isUsable = ({ device, type }: AnyRoute): boolean => type === 'blackhole' || up.has(device!)
  const installed = main.filter(route => route.isOfLab && isUsable(route))
  const ofUser = new Set(main.filter(({ isOfLab }) => !isOfLab).map(routeSlot))
  const usable = plan.filter(isUsable)
  const [planned, present] = [new Set(usable.map(hopKey)), new Set(installed.map(hopKey))]
  const desired = usable.filter(route => !ofUser.has(routeSlot(route)))
  return {
    desired,
    missing: desired.filter(route => !present.has(hopKey(route))),
    displaced: usable.filter(route => ofUser.has(routeSlot(route)) && !present.has(hopKey(route))),
    surplus: installed.filter(route => !planned.has(hopKey(route))),
  }
}
