/** Computes from the store's state which pieces of work a master or its delegate must reassign. */
import type { Assigned, AssignmentRule, Taker } from './assign.ts'
import type { Cluster, PieceRecord, RegisteredMember } from './cluster.ts'
import { slowMembers } from './health.ts'
import type { PieceAssignment, View } from './member-types.ts'

/** A piece's old and new state; null: it is removed. */
export interface PieceChange {
  readonly before: PieceRecord
  readonly after: PieceAssignment | null
}

/** Factor on the weight of a slow member. */
const SLOW_WEIGHT = 0.25
/** Maximum changes per transaction. */
const CHANGES_MAX = 4_096

/** Computes the changes for all groups that `self` is responsible for in this view. */
export function planWorkChanges(
  cluster: Cluster,
  view: View,
  self: bigint,
  rule: AssignmentRule,
): PieceChange[] {
  const own = cluster.pieces.values().filter(({ group }) => deciderOf(view, group) === self)
  const groups = Map.groupBy(own, ({ group }) => group)
  if (groups.size === 0) return []
  const registered = new Map([...cluster.registered.values()].map(member => [member.incarnation, member]))
  const slow = slowMembers(cluster)
  const changes: PieceChange[] = []
  for (const [group, pieces] of groups) {
    const assignees = eligibleAssignees(cluster, view, group, registered, slow)
    for (const change of planGroupChanges(cluster, pieces, registered, assignees, rule)) changes.push(change)
  }
  return changes.slice(0, CHANGES_MAX)
}

export const deciderOf = (view: View, group: string): bigint =>
  view.delegates.find(delegate => delegate.group === group)?.member ?? view.master

/** The members that may get work of this group. */
function eligibleAssignees(
  cluster: Cluster,
  { members }: View,
  group: string,
  registered: ReadonlyMap<bigint, RegisteredMember>,
  slow: ReadonlySet<bigint>,
): Taker[] {
  const assignees: Taker[] = []
  for (const { incarnation, name } of members) {
    const member = registered.get(incarnation)
    const served = member?.serves.find(servedGroup => servedGroup.group === group)
    if (member === undefined || member.isLeaving || served === undefined || served.weight === 0) continue
    const weight = served.weight * (slow.has(incarnation) ? SLOW_WEIGHT : 1)
    assignees.push({ incarnation, name, weight })
  }
  // A suspect member may still be alive: it keeps its work, but gets nothing new.
  const responsive = assignees.filter(({ incarnation }) => !cluster.isSuspect(registered.get(incarnation)!))
  return responsive.length > 0 ? responsive : assignees
}

function planGroupChanges(
  cluster: Cluster,
  pieces: readonly PieceRecord[],
  registered: ReadonlyMap<bigint, RegisteredMember>,
  assignees: readonly Taker[],
  rule: AssignmentRule,
): PieceChange[] {
  const eligible = new Set(assignees.map(({ incarnation }) => incarnation))
  const isOwnerSuspect = ({ owner }: PieceRecord): boolean => {
    const member = registered.get(owner)
    return member !== undefined && !member.isLeaving && !eligible.has(owner) && cluster.isSuspect(member)
  }
  const open = pieces.filter(piece => !piece.isOver && !isOwnerSuspect(piece))
  const assigned: Assigned[] = open.map(({ name, owner, next }) => ({
    name,
    owner: [next, owner].find(one => eligible.has(one)) ?? null,
  }))
  const wanted = assignees.length === 0 ? new Map<string, bigint>() : rule(assigned, assignees)
  const changes: PieceChange[] = []
  for (const before of pieces) {
    const isOwned = registered.has(before.owner)
    if (before.isOver) {
      if (!isOwned) changes.push({ before, after: null })
      continue
    }
    const to = wanted.get(before.name)
    if (to === undefined || !eligible.has(to)) continue
    // Assign directly only if the piece has no live owner: an owner must stop and hand the piece over itself. The
    // current revision is a safe fencing number, because all later revisions are larger.
    if (!isOwned)
      changes.push({ before, after: { owner: to, number: cluster.revision, next: 0n, isOver: false } })
    else if (before.next !== (to === before.owner ? 0n : to))
      changes.push({ before, after: { ...toAssignment(before), next: to === before.owner ? 0n : to } })
  }
  return changes
}

export const toAssignment = ({ owner, number, next, isOver }: PieceRecord): PieceAssignment => ({
  owner,
  number,
  next,
  isOver,
})
