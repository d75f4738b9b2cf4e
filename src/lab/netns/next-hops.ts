/**
 * Restores a user's objects of `ip nexthop`, and the routes that use them. The kernel deletes an object as soon as its
 * interface loses the carrier, and accepts it only with one. So they are saved before either end of a link goes down,
 * and restored after both are up. A group returns member by member, and stays saved until it is whole.
 */
import type { LinkControl } from '../../stack/host/netlink/links.ts'
import { listNextHops, type NextHop, restoreNextHop } from '../../stack/host/netlink/next-hops.ts'
import type { RouteInfo } from '../../stack/host/netlink/rtnetlink.ts'
import { namespaceName } from '../topology/topology.ts'
import { forEachBestEffort, isByUser, restoreUserRoutes } from './kernel-routes.ts'
import { LabNote } from './router-state.ts'
import type { RunningLab } from './running-lab.ts'

interface NextHops {
  readonly hops: readonly NextHop[]
  readonly routes: readonly RouteInfo[]
}

const NONE: NextHops = { hops: [], routes: [] }

function read(control: LinkControl): NextHops {
  const hops = listNextHops(control)
  if (hops.length === 0) return NONE
  const routes = control.routes().filter(route => route.nextHop !== undefined && isByUser(route))
  // A route has an entry for each member of its group.
  return { hops, routes: [...new Map(routes.map(route => [route.message, route])).values()] }
}

/** True if a user has replaced or deleted a saved object during the fault. */
function isChanged({ id, members }: NextHop, present: ReadonlyMap<number, NextHop>): boolean {
  const found = present.get(id)
  if (members.length === 0) return found !== undefined
  return (found?.members ?? []).join() !== members.filter(member => present.has(member)).join()
}

/** Restores as much as the links allow. @returns the objects and routes that are still missing */
function restore(control: LinkControl, saved: NextHops, before: NextHops): NextHops {
  const had = new Map(before.hops.map(hop => [hop.id, hop]))
  const unchanged = saved.hops.filter(hop => !isChanged(hop, had))
  const wanted = new Map([...had, ...unchanged.map(hop => [hop.id, hop] as const)])
  const now = new Map(listNextHops(control).map(hop => [hop.id, hop]))
  const present = new Set(now.keys())
  const missing = new Set(
    [...wanted.values()].filter(hop => now.get(hop.id)?.members.length !== hop.members.length),
  )
  const singlesFirst = [...missing].sort((a, b) => a.members.length - b.members.length)
  forEachBestEffort(singlesFirst, hop => {
    restoreNextHop(control, hop, present)
    present.add(hop.id)
    if (hop.members.every(member => present.has(member))) missing.delete(hop)
  })
  const routes = saved.routes.filter(({ nextHop }) => wanted.has(nextHop!))
  const hasHop = ({ nextHop }: RouteInfo): boolean => present.has(nextHop!)
  restoreUserRoutes(control, routes.filter(hasHop))
  return { hops: [...missing], routes: [...routes, ...before.routes].filter(route => !hasHop(route)) }
}

/** @param change - sets the ends of a link between these nodes up or down */
export function preserveNextHops(lab: RunningLab, nodes: readonly string[], change: () => void): void {
  const states = nodes.map(node => ({ node, before: lab.links(node, read) }))
  change()
  for (const { node, before } of states) {
    const note = new LabNote<NextHops>(lab.directory, `next-hops.${namespaceName(lab.name, node)}`)
    const saved = note.read() ?? NONE
    if (saved === NONE && before === NONE) continue
    const missing = lab.links(node, control => restore(control, saved, before))
    note.write(missing.hops.length === 0 ? undefined : missing)
  }
}
