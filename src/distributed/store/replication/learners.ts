/** Decisions about learners: members that receive the log, and have no vote until they have caught up. */
import { MEMBERS, type Member, type Members } from '../raft/raft-types.ts'

type IsUnresponsive = (id: bigint) => boolean

export const learnersOf = ({ all, voters }: Members): readonly Member[] =>
  all.filter(({ id }) => !voters.includes(id))

/** The earlier identities of a node that came back with a new disk. They leave when it gets its vote. */
export const formerIdentities = ({ all }: Members, { id, name, address }: Member): readonly bigint[] =>
  all.filter(one => one.id !== id && one.name === name && one.address === address).map(one => one.id)

/** The members that {@link planAddition} lets a node replace if they are silent. */
export function replaceableBy(members: Members, node: Member): readonly Member[] {
  const spare = members.all.length < MEMBERS ? [] : learnersOf(members)
  return members.all.filter(one => one.id !== node.id && (one.name === node.name || spare.includes(one)))
}

/**
 * Decides whether a node can be added. A dead learner gives way if it has the node's name or address, or if it takes up
 * the last place.
 * @returns the learners to remove first, or the reason to refuse the node
 */
export function planAddition(
  members: Members,
  node: Member,
  isUnresponsive: IsUnresponsive,
): readonly bigint[] | 'member-name' | 'members-full' {
  const hasSameEndpoint = (one: Member): boolean => one.address === node.address && one.port === node.port
  // The node itself has just answered at its address, so no other member runs there.
  const isDead = (one: Member): boolean => hasSameEndpoint(one) || isUnresponsive(one.id)
  const dead = learnersOf(members).filter(one => one.id !== node.id && isDead(one))
  const displaced = dead.filter(one => one.name === node.name || hasSameEndpoint(one))
  const staying = members.all.filter(one => one.id !== node.id && !displaced.includes(one))
  const isFormerIdentity = (one: Member): boolean => one.address === node.address && isDead(one)
  if (staying.some(one => one.name === node.name && !isFormerIdentity(one))) return 'member-name'
  if (staying.length < MEMBERS) return displaced.map(({ id }) => id)
  return dead[0] === undefined ? 'members-full' : [dead[0].id]
}
