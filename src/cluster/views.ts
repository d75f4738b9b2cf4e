/** Who is a member, and who is the master: the next view, from what the store has. */
import type { Cluster, Present } from './cluster.ts'
import { slowOnes } from './health.ts'
import { type Delegate, MEMBERS, type Seat, type View } from './member-types.ts'

/** Who dropped out so often stays outside until it was well for a while. */
export const DROPS_MAX = 3

/** Those who are there and may take part: whoever was let in, and newcomers that do not come and go all the time. */
function admitted(cluster: Cluster): Present[] {
  const before = new Set(cluster.view?.members.map(({ incarnation }) => incarnation))
  const present = [...cluster.present.values()].sort(byIncarnation)
  const inside = present.filter(({ incarnation }) => before.has(incarnation))
  const steady = present.filter(
    ({ incarnation, name }) => !before.has(incarnation) && (cluster.drops.get(name)?.count ?? 0) < DROPS_MAX,
  )
  const kept = [...inside, ...steady]
  // If most come and go, it is the store, or the way there: nobody is to blame then.
  return (kept.length * 2 >= present.length ? kept : present).slice(0, MEMBERS).sort(byIncarnation)
}

/** Whether there is a master who can act, or give that to another. */
export const hasMaster = (cluster: Cluster): boolean =>
  cluster.view !== null && cluster.find(cluster.view.master) !== null

/** Who is to be master, the best first. The same for all who see the same. */
export function successors(cluster: Cluster): readonly Present[] {
  const slow = slowOnes(cluster)
  const flaws = (member: Present): number =>
    (member.isLeaving ? 4 : 0) + (cluster.isSuspect(member) ? 2 : 0) + (slow.has(member.incarnation) ? 1 : 0)
  return admitted(cluster).sort((a, b) => flaws(a) - flaws(b) || byIncarnation(a, b))
}

/**
 * What follows the present view, if its master is there and writes it, or is gone and `self` takes its place.
 * @returns null if nothing has changed
 */
export function nextView(cluster: Cluster, self: bigint): View | null {
  const { view } = cluster
  const members = admitted(cluster)
  const master = hasMaster(cluster) ? masterAfter(cluster, cluster.find(view!.master)!) : self
  const isThere = (delegate: Delegate): boolean =>
    members.some(({ incarnation }) => incarnation === delegate.member)
  const delegates = (view?.delegates ?? []).filter(isThere)
  const seats = members.map(({ name, address, incarnation }) => ({ name, address, incarnation }))
  const isSame = view !== null && view.master === master && isSameSeats(view.members, seats)
  return isSame ? null : { number: (view?.number ?? 0) + 1, members: seats, master, delegates }
}

/** A master who leaves or is slow hands over, to somebody who is better. */
function masterAfter(cluster: Cluster, master: Present): bigint {
  const isPoor = master.isLeaving || slowOnes(cluster).has(master.incarnation)
  const [best] = successors(cluster)
  return isPoor && best !== undefined && !best.isLeaving && !cluster.isSuspect(best)
    ? best.incarnation
    : master.incarnation
}

/** The same view, but `member` decides who does the work of a group; null: the master does. */
export function delegated(view: View, group: string, member: bigint | null): View {
  const others = view.delegates.filter(delegate => delegate.group !== group)
  const delegates = member === null ? others : [...others, { group, member }]
  return { ...view, number: view.number + 1, delegates }
}

const isSameSeats = (before: readonly Seat[], now: readonly Seat[]): boolean =>
  before.length === now.length && before.every(({ incarnation }, at) => incarnation === now[at]!.incarnation)

const byIncarnation = (a: Present, b: Present): number => (a.incarnation < b.incarnation ? -1 : 1)
