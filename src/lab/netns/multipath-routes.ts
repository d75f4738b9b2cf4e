/**
 * Restores a user's routes with several next hops. The kernel drops such a route with its last interface, and accepts
 * it only while all of them are up. So it returns hop by hop, and stays saved until it is whole.
 */
import type { LinkControl } from '../../stack/host/netlink/links.ts'
import { routeTable } from '../../stack/host/netlink/route-congestion.ts'
import type { RouteInfo } from '../../stack/host/netlink/rtnetlink.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { LabNote } from './router-state.ts'

/** One route, as an entry for each next hop. */
type RouteHops = readonly RouteInfo[]

export const multipathNote = (directory: LabDirectory, namespace: string): LabNote<RouteHops[]> =>
  new LabNote(directory, `multipath.${namespace}`)

const slotOf = ({ to, metric, message }: RouteInfo): string => `${to} ${metric} ${routeTable(message)}`

/** The routes with several next hops among these entries. */
export function multipathRoutes(entries: readonly RouteInfo[]): RouteHops[] {
  const routes = Map.groupBy(entries, entry => entry.message)
  return [...routes.values()].filter(hops => hops.length > 1)
}

/** Leaves out the routes in whose place a user has put another one. */
function notReplaced(routes: readonly RouteHops[], entries: readonly RouteInfo[]): RouteHops[] {
  return routes.filter(hops =>
    entries
      .filter(entry => slotOf(entry) === slotOf(hops[0]!))
      .every(({ via, device }) => hops.some(hop => hop.via === via && hop.device === device)),
  )
}

/** Saves the routes that have gone with an interface. @param before - the user's routes while it was up */
export function saveMultipath(
  note: LabNote<RouteHops[]>,
  control: LinkControl,
  before: readonly RouteInfo[],
): void {
  const routes = multipathRoutes(before)
  if (routes.length === 0) return
  const saved = notReplaced(note.read() ?? [], before)
  const occupiedSlots = new Set([...control.routes(), ...saved.flat()].map(slotOf))
  note.write([...saved, ...routes.filter(([first]) => !occupiedSlots.has(slotOf(first!)))])
}

/**
 * Adds the saved routes, with the hops whose interfaces are up.
 * @param tryEach - skips the routes that the kernel refuses. They stay saved for the next interface that comes up
 */
export function restoreMultipath(
  note: LabNote<RouteHops[]>,
  control: LinkControl,
  tryEach: (routes: readonly RouteHops[], act: (hops: RouteHops) => void) => void,
): void {
  const saved = note.read()
  if (saved === undefined) return
  const links = control.list().filter(({ up }) => up)
  const pending = new Set(
    notReplaced(
      saved,
      control.routes().filter(({ isOfLab }) => !isOfLab),
    ),
  )
  tryEach([...pending], hops => {
    const usable = hops.filter(({ device }) => links.some(({ name }) => name === device))
    if (usable.length > 0) control.restoreRoute(hops[0]!.message, new Set(links.map(({ index }) => index)))
    if (usable.length === hops.length) pending.delete(hops)
  })
  note.write(pending.size === 0 ? undefined : [...pending])
}
