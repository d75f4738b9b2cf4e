/** Marks of a cluster: its views, its master and its pieces of work. */
import type { Mark } from '../../stack/base/mark.ts'
import type { Cluster } from './cluster.ts'
import type { View } from './member-types.ts'
import type { PieceChange } from './work.ts'

const PART = 'cluster'

const viewName = ({ keys }: Cluster, { number, master }: View): string => `${keys.view} ${number} ${master}`
const assignmentName = (key: string, number: bigint): string => `piece ${key} ${number}`

export function proposalMark(cluster: Cluster, next: View, writer: bigint): Mark {
  const { view } = cluster
  const names = next.members.map(
    ({ name, incarnation }) => `${name}${incarnation === next.master ? ' (master)' : ''}`,
  )
  const former = view?.members.find(({ incarnation }) => incarnation === view.master)
  const isVacant = former !== undefined && former.incarnation !== writer
  const reason = isVacant ? `finds that the master ${former.name} no longer renews its lease, and ` : ''
  const text = `${reason}proposes view ${next.number}: ${names.join(', ')}`
  // The store's mark for the end of a member's lease has this key too.
  const departed = isVacant ? former : view?.members.find(({ name }) => !cluster.registered.has(name))
  return {
    ...(departed && { key: cluster.keys.here(departed.name) }),
    kind: next.master === view?.master ? 'member' : 'election',
    text,
    name: viewName(cluster, next),
  }
}

/** @param role - null if the view does not list the member */
export function viewRoleMark(cluster: Cluster, view: View, role: 'master' | 'member' | null) {
  const roleText = role === null ? 'is not' : role === 'master' ? 'is the master' : 'is a member'
  const text = `${roleText} in view ${view.number}`
  const kind = role === 'master' ? 'election' : 'member'
  return { kind, text, because: [viewName(cluster, view)], role: [PART, role] } as const
}

export const dropoutMark = (reason: string) =>
  ({ kind: 'member', text: `is out of its cluster: ${reason}`, role: [PART, null] }) as const

export function assignmentMark(cluster: Cluster, { before, after }: PieceChange, view: View): Mark {
  const key = `${before.group}/${before.name}`
  const nameOf = (member: bigint): string | undefined =>
    view.members.find(({ incarnation }) => incarnation === member)?.name
  const mark = (text: string): Mark => ({ kind: 'job', text, key })
  if (after === null) return mark(`removes the piece ${key}`)
  if (after.next !== 0n)
    return mark(`asks ${nameOf(after.owner)} to hand the piece ${key} over to ${nameOf(after.next)}`)
  if (after.owner === 0n) return mark(`finds no member for the piece ${key}`)
  const isOrphan = before.owner !== 0n && nameOf(before.owner) === undefined
  return {
    ...mark(`gives the piece ${key} to ${nameOf(after.owner)}${isOrphan ? ': its owner is gone' : ''}`),
    name: assignmentName(key, after.number),
    because: isOrphan ? [viewName(cluster, view)] : [],
  }
}

/** @param number - the fencing number of this assignment */
export const startMark = (key: string, number: bigint): Mark => ({
  kind: 'job',
  text: `starts the piece ${key}`,
  key,
  because: [assignmentName(key, number)],
})
