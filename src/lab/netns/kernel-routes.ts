/**
 * The one owner of the lab's routes on its kernel hosts. After each change it compares the plan with the kernel's
 * table, under a lock, so the order of the commands and of the routing process does not matter. The lab's routes have a
 * protocol number of their own, and all others are a user's.
 */
import { closeSync, openSync } from 'node:fs'
import { StackError } from '../../stack/base/errors.ts'
import { ERRNO, orThrow } from '../../stack/host/host-error.ts'
import type { KernelRoute, LinkControl } from '../../stack/host/netlink/links.ts'
import type { RouteInfo } from '../../stack/host/netlink/rtnetlink.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { type LabNode, type LinkEnd, namespaceName, type Topology } from '../topology/topology.ts'
import { multipathNote, multipathRoutes, restoreMultipath, saveMultipath } from './multipath-routes.ts'
import { type NamespaceSite, withLinkControl } from './namespaces.ts'
import {
  comparableRoutes,
  compareRoutes,
  hopKey,
  joinHops,
  plannedRoutes,
  type RouteComparison,
  routeSlot,
} from './route-plan.ts'
import { LabNote, withCurrentOutage } from './router-state.ts'
import type { RunningLab } from './running-lab.ts'

/** Longest wait for another process that changes a host's routes, in ms. */
const LOCK_MS = 30_000

/** Skips the entries that the kernel refuses: a user may have changed the host's addresses, or turned IPv6 off. */
export function forEachBestEffort<T>(entries: readonly T[], act: (entry: T) => void): void {
  for (const entry of entries)
    try {
      act(entry)
    } catch (error) {
      if (!(error instanceof StackError) || error.code === 'ERR_PERMISSION') throw error
    }
}

/** Sets the routes of a namespace that has just been made. */
export function setRoutes(site: NamespaceSite, topology: Topology, node: LabNode): void {
  const routes = joinHops(plannedRoutes(topology, node))
  if (routes.length === 0) return
  withLinkControl(site, namespaceName(topology.name, node.name), control =>
    control.addRoutes(routes, { replace: true }),
  )
}

/** The planned hops that a user has deleted, by {@link hopKey}. */
interface DeletedHops {
  /** Those that a fresh lab lacks too, because of the host's `exec` or `sysctls`. */
  readonly byFile?: readonly string[]
  /** Those that `reset` brings back. */
  readonly byHand?: readonly string[]
}

export const deletedHopsNote = (directory: LabDirectory, namespace: string): LabNote<DeletedHops> =>
  new LabNote(directory, `deleted-routes.${namespace}`)

/** The routing table of one kernel host, while this process has its lock. */
class HostTable {
  private readonly control: LinkControl
  private readonly note: LabNote<DeletedHops>
  private readonly plan: readonly KernelRoute[]
  private deleted: Required<DeletedHops>

  constructor(lab: RunningLab, node: string, control: LinkControl) {
    this.control = control
    this.note = deletedHopsNote(lab.directory, namespaceName(lab.name, node))
    this.plan = comparableRoutes(withCurrentOutage(lab.topology, lab.directory), lab.node(node))
    this.deleted = { byFile: [], byHand: [], ...this.note.read() }
  }

  /** @param excused - hops that do not count as planned */
  compare(excused = this.deleted.byFile, listed = this.control.routes()): RouteComparison {
    const up = new Set(this.control.list().flatMap(({ name, up }) => (up ? name : [])))
    // A user may have put a deleted hop back.
    const absent = new Set(excused)
    if (absent.size > 0) for (const route of listed) if (route.isOfLab) absent.delete(hopKey(route))
    const plan = this.plan.filter(route => !absent.has(hopKey(route)))
    return compareRoutes(plan, listed, up)
  }

  /** Notes the hops that are absent now, so that {@link install} does not bring them back. */
  recordDeleted(listed: RouteInfo[]): void {
    const { byFile, byHand } = this.deleted
    const { missing, displaced } = this.compare([...byFile, ...byHand], listed)
    this.setDeleted({ byHand: [...byHand, ...[...missing, ...displaced].map(hopKey)] })
  }

  setDeleted(change: DeletedHops): void {
    const deleted = { ...this.deleted, ...change }
    if (JSON.stringify(deleted) !== JSON.stringify(this.deleted)) this.note.write(deleted)
    this.deleted = deleted
  }

  /** @param renewsAll - also sets the routes that seem right, whose source address may have changed */
  install(renewsAll = false): void {
    const { control, deleted } = this
    if (this.plan.length === 0 && !renewsAll) return
    const listed = control.routes()
    const { desired, missing, surplus } = this.compare([...deleted.byFile, ...deleted.byHand], listed)
    // A route that was added while the host was stopped has got this flag.
    const flagged = listed.filter(({ isOfLab, isOnLink }) => isOfLab && isOnLink)
    const wrong = new Set([...missing, ...surplus, ...flagged].map(routeSlot))
    // A route is replaced as a whole, in the plan's order: no packet finds a gap, and flows get their old paths back.
    const routes = joinHops(desired.filter(route => renewsAll || wrong.has(routeSlot(route))))
    forEachBestEffort(routes, route => control.addRoute(route, { replace: true }))
    const wantedSlots = new Set(desired.map(routeSlot))
    const obsolete = joinHops(surplus.filter(route => !wantedSlots.has(routeSlot(route))))
    forEachBestEffort(obsolete, route => removeOwn(control, route))
  }
}

function removeOwn(control: LinkControl, { to, metric = 0 }: KernelRoute): void {
  control.removeRoute({ to, metric, isOfLab: true })
}

/** The lock is that of the namespace's file, so it needs no space, and ends with its holder. */
function withTable<T>(lab: RunningLab, node: string, act: (table: HostTable, control: LinkControl) => T): T {
  return lab.links(node, control => {
    const fd = openSync(lab.namespacePath(node), 'r')
    try {
      const deadline = performance.now() + LOCK_MS
      let result = lab.site.shim.fileLock(fd)
      for (; result === -ERRNO.EAGAIN; result = lab.site.shim.fileLock(fd)) {
        if (performance.now() > deadline)
          throw new StackError('ERR_BUSY', `another process is changing the routes of ${lab.name}/${node}`, {
            hint: 'resume or end the stopped "putnext" command of this lab',
          })
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1)
      }
      orThrow(result, `lock the routes of ${node}`)
      return act(new HostTable(lab, node, control), control)
    } finally {
      closeSync(fd)
    }
  })
}

/**
 * Gives a kernel host the routes of the present plan, also those that were deleted by hand.
 * @param isNewFile - the lab's file has changed
 */
export function installRoutes(lab: RunningLab, node: string, isNewFile = false): void {
  withTable(lab, node, table => {
    table.setDeleted({ byHand: [] })
    table.install(isNewFile)
  })
}

/** Call it when a host has started: the routes that its own settings and commands have removed are no difference. */
export function acceptRoutes(lab: RunningLab, node: string): void {
  withTable(lab, node, table => table.setDeleted({ byFile: table.compare([]).missing.map(hopKey) }))
}

/** Takes no lock, so a change that is under way may show as a difference. */
export const compareHostRoutes = (lab: RunningLab, node: string): RouteComparison =>
  lab.links(node, control => new HostTable(lab, node, control).compare())

/** False for the routes of the lab, of the kernel and of routing daemons, which restore their own. */
export const isByUser = ({ origin, isOfLab, isMain }: RouteInfo): boolean =>
  ['static', 'boot'].includes(origin) && !(isOfLab && isMain)

/** Adds a user's saved routes. The lab may have filled their places meanwhile, and gives way. */
export function restoreUserRoutes(control: LinkControl, routes: readonly RouteInfo[]): void {
  if (routes.length === 0) return
  const ofLab = new Set(control.routes().flatMap(one => (one.isOfLab && one.isMain ? routeSlot(one) : [])))
  forEachBestEffort(routes, route => {
    if (route.isMain && ofLab.delete(routeSlot(route))) removeOwn(control, route)
    control.restoreRoute(route.message)
  })
}

/**
 * Sets a kernel host's end of a link up or down. The kernel drops the routes of an interface that goes down, so a
 * user's are saved until it comes up.
 */
export function setEnd(lab: RunningLab, { node, interface: device }: LinkEnd, isUp: boolean): void {
  const note = new LabNote<RouteInfo[]>(lab.directory, `routes.${node}.${device}`)
  const multipath = multipathNote(lab.directory, namespaceName(lab.name, node))
  // The note also marks a repair that a killed command has left unfinished.
  if (lab.links(node, control => control.get(device).up) === isUp && !(isUp && note.read())) return
  withTable(lab, node, (table, control) => {
    const [wasUp, listed] = [control.get(device).up, control.routes()]
    // With `shortest`, the plan may be ahead of the kernel, so an absent hop says nothing about the user.
    if (wasUp !== isUp && lab.topology.routing?.mode !== 'shortest') table.recordDeleted(listed)
    if (wasUp && !isUp) {
      const ofUser = listed.filter(route => isByUser(route) && route.nextHop === undefined)
      const hops = multipathRoutes(ofUser).flat()
      const saved = ofUser.filter(route => route.device === device && !hops.includes(route))
      // A gateway may depend on a route without one.
      note.write(saved.sort((a, b) => Number('via' in a) - Number('via' in b)))
      control.setUp(device, false)
      saveMultipath(multipath, control, ofUser)
    }
    if (!isUp) return
    control.setUp(device, true)
    restoreUserRoutes(control, note.read() ?? [])
    restoreMultipath(multipath, control, forEachBestEffort)
    table.install()
    note.write(undefined)
  })
}
