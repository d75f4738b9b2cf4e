/** Routes of the kernel in the namespaces of a lab. */
import { StackError } from '../../stack/base/errors.ts'
import type { KernelRoute } from '../../stack/host/netlink/links.ts'
import type { RouteInfo } from '../../stack/host/netlink/rtnetlink.ts'
import { routesOf } from '../file/routes/routes.ts'
import { familyOf } from '../topology/addressing.ts'
import { cidrAddress } from '../topology/cidr-address.ts'
import {
  type LabNode,
  type LinkEnd,
  linksOf,
  namespaceName,
  nodeOf,
  type Topology,
} from '../topology/topology.ts'
import { multipathNote, multipathRoutes, restoreMultipath, saveMultipath } from './multipath-routes.ts'
import { type NamespaceSite, using } from './namespaces.ts'
import { asRoutedNow, LabNote } from './router-state.ts'
import type { RunningLab } from './running-lab.ts'

/** Whether the kernel holds a node's routes. On an Ethernet, stacks hold their own. */
export const isOfKernel = ({ ethernet }: Topology, { kind }: LabNode): boolean =>
  ethernet !== true || kind === 'linux'

/** Linux reads an IPv6 metric of 0 as 1024, so all are raised by that to keep their order. */
export const kernelMetric = (to: string, metric = 0): number => metric + (familyOf(to) === 6 ? 1024 : 0)

function plannedRoutes(topology: Topology, node: LabNode): KernelRoute[] {
  if (!isOfKernel(topology, node) || linksOf(topology, node.name).length === 0) return []
  // A kernel host uses its own address on every link, if the lab routes the answers.
  const sources = node.kind === 'linux' && topology.routing?.mode !== 'none' ? node.addresses : []
  return routesOf(topology, node).flatMap(route => {
    if (route.via === undefined) return []
    const own = sources.find(address => familyOf(address) === familyOf(route.to))
    return {
      ...route,
      metric: kernelMetric(route.to, route.metric),
      ...(own && { source: cidrAddress(own) }),
    }
  })
}

/** Routes with the same slot replace each other. */
const slotOf = ({ to, metric }: KernelRoute): string => `${to} ${metric}`
const keyOf = (route: KernelRoute): string => `${slotOf(route)} ${route.via} ${route.device}`

function without<R extends KernelRoute>(
  routes: readonly R[],
  others: readonly KernelRoute[],
  key = keyOf,
): R[] {
  const keys = new Set(others.map(key))
  return routes.filter(route => !keys.has(key(route)))
}

/** Skips the entries that the kernel refuses: a user may have changed the host's addresses, or turned IPv6 off. */
export function eachPossible<T>(entries: readonly T[], act: (entry: T) => void): void {
  for (const entry of entries)
    try {
      act(entry)
    } catch (error) {
      if (!(error instanceof StackError) || error.code === 'ERR_PERMISSION') throw error
    }
}

/** Sets the routes of a node's namespace. @param isInUse - its links may be cut, and its addresses changed */
export function setRoutes(site: NamespaceSite, topology: Topology, node: LabNode, isInUse = false): void {
  const routes = plannedRoutes(topology, node)
  if (routes.length === 0) return
  using(site, namespaceName(topology.name, node.name), control => {
    if (isInUse) eachPossible(routes, route => control.addRoute(route, { replace: true }))
    else control.addRoutes(routes, { replace: true })
  })
}

/** Changes the routes that differ between two states of a lab, and no others. */
export function changeRoutes(site: NamespaceSite, before: Topology, after: Topology, node: LabNode): void {
  const had = plannedRoutes(before, node)
  const wanted = plannedRoutes(after, node)
  using(site, namespaceName(after.name, node.name), control => {
    // Replace first, so that no packet finds a gap.
    eachPossible(without(wanted, had), route => control.addRoute(route, { replace: true }))
    eachPossible(without(had, wanted), route => control.removeRoute(route))
    // A link may have come up in between, and found the old routes in the place of its own.
    eachPossible(without(wanted, had), route => control.addRoute(route, { replace: true }))
  })
}

/** Removes the lab's routes to destinations that are gone: another node may get their addresses. */
export function removeStaleRoutes(
  site: NamespaceSite,
  before: Topology,
  after: Topology,
  node: LabNode,
): void {
  const had = plannedRoutes(before, before.nodes.find(({ name }) => name === node.name) ?? node)
  const stale = without(had, plannedRoutes(after, node), slotOf)
  using(site, namespaceName(after.name, node.name), control =>
    eachPossible(stale, route => control.removeRoute(route)),
  )
}

/** False for the routes of the kernel and of routing daemons, which restore their own. */
export const isByUser = ({ origin }: RouteInfo): boolean => ['static', 'boot'].includes(origin)

/** The differences between the routes of an interface and the lab's plan. */
interface SavedRoutes {
  /** Netlink messages, in base64. */
  readonly added: readonly string[]
  readonly removed: readonly KernelRoute[]
}

/**
 * Sets one end of a link up or down. The kernel drops the routes of an interface that goes down, so they are saved
 * until it comes up. Routing daemons restore their own.
 */
export function setEnd(lab: RunningLab, { node, interface: device }: LinkEnd, isUp: boolean): void {
  const note = new LabNote<SavedRoutes>(lab.directory, `routes.${node}.${device}`)
  const multipath = multipathNote(lab.directory, namespaceName(lab.name, node))
  const planned = (): KernelRoute[] =>
    plannedRoutes(asRoutedNow(lab.topology, lab.directory), nodeOf(lab.topology, node)).filter(
      route => route.device === device,
    )
  lab.links(node, control => {
    const wasUp = control.get(device).up
    const goesDown = wasUp && !isUp
    const before = goesDown
      ? control.routes().filter(route => isByUser(route) && route.nextHop === undefined)
      : []
    if (goesDown) {
      const hops = multipathRoutes(before).flat()
      const found = before.filter(route => route.device === device && !hops.includes(route))
      const statics = found.filter(({ origin, isMain }) => origin === 'static' && isMain)
      // The routing process may be at work, so its routes are not compared with the plan.
      const plan: readonly KernelRoute[] = lab.topology.routing?.mode === 'shortest' ? statics : planned()
      const added = [...found.filter(route => !statics.includes(route)), ...without(statics, plan)]
      // A gateway may depend on a route without one.
      added.sort((a, b) => Number('via' in a) - Number('via' in b))
      note.write({ added: added.map(({ message }) => message), removed: without(plan, statics) })
    }
    control.setUp(device, isUp)
    saveMultipath(multipath, control, before)
    const saved = note.read()
    if (!isUp || (wasUp && saved === undefined)) return
    eachPossible(saved?.added ?? [], message => control.restoreRoute(message))
    restoreMultipath(multipath, control, eachPossible)
    eachPossible(without(planned(), saved?.removed ?? []), route => control.addRoute(route))
    note.write(undefined)
  })
}
