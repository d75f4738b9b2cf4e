/** Computes the next view (member list and master) from the store's data. */
import type { Cluster, RegisteredMember } from './cluster.ts'
import { slowMembers } from './health.ts'
import { type Delegate, MEMBERS, type Seat, type View } from './member-types.ts'

/** A member that dropped out this often stays outside until it has been healthy for a while. */
export const DROPS_MAX = 3

/** Present members that may take part: those already admitted, and newcomers that are not flapping. */
function admittedMembers(cluster: Cluster): RegisteredMember[] {
  const before = new Set(cluster.view?.members.map(({ incarnation }) => incarnation))
  const registered = [...cluster.registered.values()].sort(byIncarnation)
  const inside = registered.filter(({ incarnation }) => before.has(incarnation))
  const steady = registered.filter(
    ({ incarnation, name }) => !before.has(incarnation) && (cluster.drops.get(name)?.count ?? 0) < DROPS_MAX,
  )
  const retained = [...inside, ...steady]
  // If most members are flapping, the fault lies with the store or the path to it, so exclude none.
  return (retained.length * 2 >= registered.length ? retained : registered)
    .slice(0, MEMBERS)
    .sort(byIncarnation)
}

/** Whether there is a master that can act, or hand over to another. */
export const hasMaster = (cluster: Cluster): boolean =>
  cluster.view !== null && cluster.find(cluster.view.master) !== null

/** Candidates for master, the best first. The same on all members that see the same state. */
export function successors(cluster: Cluster): readonly RegisteredMember[] {
  const slow = slowMembers(cluster)
  const penalty = (member: RegisteredMember): number =>
    (member.isLeaving ? 4 : 0) + (cluster.isSuspect(member) ? 2 : 0) + (slow.has(member.incarnation) ? 1 : 0)
  return admittedMembers(cluster).sort((a, b) => penalty(a) - penalty(b) || byIncarnation(a, b))
}

/**
 * The view after the present one, written by its master, or by `self` taking over from a master that is gone.
 * @returns null if nothing has changed
 */
export function nextView(cluster: Cluster, self: bigint): View | null {
  const { view } = cluster
  const members = admittedMembers(cluster)
  const master = hasMaster(cluster) ? nextMaster(cluster, cluster.find(view!.master)!) : self
  const exists = (delegate: Delegate): boolean =>
    members.some(({ incarnation }) => incarnation === delegate.member)
  const delegates = (view?.delegates ?? []).filter(exists)
  const seats = members.map(({ name, address, incarnation }) => ({ name, address, incarnation }))
  const isSame = view !== null && view.master === master && isSameSeats(view.members, seats)
  return isSame && !cluster.isViewOverwritten
    ? null
    : { number: cluster.highestView + 1, members: seats, master, delegates }
}

/** A master that is leaving or slow hands over to a better candidate. */
function nextMaster(cluster: Cluster, master: RegisteredMember): bigint {
  const isPoor = master.isLeaving || slowMembers(cluster).has(master.incarnation)
  const [best] = successors(cluster)
  return isPoor && best !== undefined && !best.isLeaving && !cluster.isSuspect(best)
    ? best.incarnation
    : master.incarnation
}

/** The same view, but `member` assigns the work of a group; null: the master does. */
export function withDelegate(view: View, group: string, member: bigint | null): View {
  const others = view.delegates.filter(delegate => delegate.group !== group)
  const delegates = member === null ? others : [...others, { group, member }]
  return { ...view, number: view.number + 1, delegates }
}

const isSameSeats = (before: readonly Seat[], now: readonly Seat[]): boolean =>
  before.length === now.length && before.every(({ incarnation }, at) => incarnation === now[at]!.incarnation)

const byIncarnation = (a: RegisteredMember, b: RegisteredMember): number =>
  a.incarnation < b.incarnation ? -1 : 1
