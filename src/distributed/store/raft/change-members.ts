/** Computes membership changes. */
import { StackError } from '../../../stack/base/errors.ts'
import type { MembersChange } from './core-types.ts'
import { VOTE_LOST } from './raft-state.ts'
import { MEMBERS, type Members, type Witness } from './raft-types.ts'

/**
 * Applies a membership change. If one voter is added or removed, the old and new majorities overlap. If several are,
 * both groups must agree until the change is committed (joint consensus).
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function applyMembersChange(before: Members, change: MembersChange): Members {
  const { add = [], promote = [], demote = [], remove = [] } = change
  const added = new Set(add.map(member => member.id))
  const all = [...before.all.filter(({ id }) => !added.has(id)), ...add]
  const ids = new Set(all.map(({ id }) => id))
  for (const id of [...promote, ...demote, ...remove]) requireThat(ids.has(id), `${id} is not a member`)
  requireThat(ids.size === all.length, 'a member is added twice')
  requireThat(all.length <= MEMBERS, `a group has ${MEMBERS} members at most`)
  for (const { id } of add) requireThat(id > 0n && id < VOTE_LOST, `${id} is not an id of a member`)

  const leaving = new Set([...demote, ...remove])
  const voters = [...new Set([...before.voters, ...promote])].filter(id => !leaving.has(id))
  requireThat(voters.length > 0, 'no member would have a vote')
  const moved = countDifferences(voters, before.voters) + countDifferences(before.voters, voters)
  const witness = change.witness === undefined ? before.witness : newWitness(change.witness)
  const { level = before.level } = change
  const next = { all, voters, leaving: before.voters, removed: remove, witness, level }
  // With a quorum device, changing even one voter can produce two disjoint majorities.
  const needsJointConsensus = moved > 1 || (moved > 0 && (before.witness ?? witness) !== null)
  return needsJointConsensus ? next : settled(next)
}

/** Returns a new quorum device record. `asOfEntry` later sets its `number` and `since` from the log entry's index. */
const newWitness = (endpoint: string | null): Witness | null =>
  endpoint === null ? null : { place: endpoint, number: 0, holders: [], since: 0 }

const countDifferences = (some: readonly bigint[], others: readonly bigint[]): number =>
  some.filter(id => !others.includes(id)).length

/** The second step of joint consensus: only the new group counts. */
export const settled = ({ all, voters, removed, witness, level }: Members): Members => ({
  all: all.filter(({ id }) => !removed.includes(id)),
  voters,
  leaving: [],
  removed: [],
  witness,
  level,
})

/** Stamps the quorum device record with its entry's index, by which the device identifies each membership entry. */
export function asOfEntry(members: Members, index: number): Members {
  const { witness } = members
  return witness === null
    ? members
    : { ...members, witness: { ...witness, number: witness.number || index, since: index } }
}

function requireThat(condition: boolean, message: string): void {
  if (!condition)
    throw new StackError('ERR_BAD_ARGUMENT', message, { hint: 'look at the members that the group has now' })
}
