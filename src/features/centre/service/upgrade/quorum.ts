/** Judges the members of replicated stores by what their leaders report. Pure: `store-survey.ts` asks them. */
import {
  type MemberInfo,
  MemberStage,
  type MembersReply,
} from '../../../../distributed/store/protocol/store-types.ts'
import { namesText } from './upgrade.ts'

/** Most entries that a member may lack and still count. It would hold up the first write that needs it. */
const BEHIND_MAX = 10_000

/** The outcome of the centre's questions to one address. */
export interface MemberObservation {
  /** The last answer; null if there has been none. */
  readonly answer: MembersReply | null
  /** The reason why the last question failed; null if it did not, or has not ended. */
  readonly failure: string | null
}

export interface StoreObservations {
  /** Of the nodes that use the package and have a replicated store, by the node's name. */
  readonly byNode: ReadonlyMap<string, MemberObservation>
  /** Of all addresses, also those of members that the centre does not manage. */
  readonly all: readonly MemberObservation[]
}

export const NO_OBSERVATIONS: StoreObservations = { byNode: new Map(), all: [] }

function leaderOf({ all }: StoreObservations, { cluster }: MembersReply): MembersReply | undefined {
  return all
    .flatMap(({ answer, failure }) =>
      failure === null && answer?.stage === MemberStage.LEADING ? answer : [],
    )
    .filter(answer => answer.cluster === cluster)
    .sort((a, b) => b.term - a.term)[0]
}

/** @returns why the store cannot rely on a member; null if it can */
function unavailableReason({ all }: StoreObservations, { id, silent, behind }: MemberInfo): string | null {
  if (silent) return 'does not answer its leader'
  if (behind > BEHIND_MAX) return 'has not caught up'
  // A leader notices a death only after an election timeout.
  const seen = all.filter(({ answer }) => answer?.self === id)
  return seen.length > 0 && seen.every(({ failure }) => failure !== null)
    ? 'does not answer the centre'
    : null
}

/** Whether the centre has ever had an answer from this node's member. */
export const hasResponded = ({ byNode }: StoreObservations, node: string): boolean =>
  (byNode.get(node)?.answer ?? null) !== null

/** Whether a node's member answers the centre, and its leader can rely on it. */
export function isWorking(stores: StoreObservations, node: string): boolean {
  const answer = stores.byNode.get(node)?.answer ?? null
  const member = answer && leaderOf(stores, answer)?.members.find(({ id }) => id === answer.self)
  return member != null && unavailableReason(stores, member) === null
}

/** @returns the fault that clients or the leader find with a node's member; an election is none */
export function memberFault(stores: StoreObservations, node: string): string | null {
  const { answer = null, failure = null } = stores.byNode.get(node) ?? {}
  if (failure !== null) return `its store does not answer the centre: ${failure}`
  const member = answer && leaderOf(stores, answer)?.members.find(({ id }) => id === answer.self)
  const unavailability = member == null ? null : unavailableReason(stores, member)
  return unavailability && `its store ${unavailability}`
}

/**
 * Finds out whether the stores of these nodes keep a quorum while the nodes restart together. A store of one or two
 * members without a quorum device never does, so there it is enough that the other member works.
 * @returns what is lacking; null if nothing is, or the centre cannot reach those stores
 */
export function quorumShortfall(stores: StoreObservations, nodes: readonly string[]): string | null {
  const answers: MembersReply[] = []
  for (const node of nodes) {
    const sighting = stores.byNode.get(node)
    if (sighting?.answer === null && sighting.failure === null) return `${node}'s store has not answered yet`
    if (sighting?.answer?.stage === MemberStage.FOLLOWING || sighting?.answer?.stage === MemberStage.LEADING)
      answers.push(sighting.answer)
  }
  const leaving = new Set(answers.map(({ self }) => self))
  for (const answer of answers) {
    const leader = leaderOf(stores, answer)
    const reason = leader === undefined ? 'the store has no leader' : shortfallIn(stores, leader, leaving)
    if (reason !== null) return reason
  }
  return null
}

function shortfallIn(
  stores: StoreObservations,
  leader: MembersReply,
  leaving: ReadonlySet<bigint>,
): string | null {
  const voters = leader.members.filter(({ votes }) => votes)
  const working = voters.filter(member => unavailableReason(stores, member) === null)
  const left = working.filter(({ id }) => !leaving.has(id)).length
  const hasDevice = leader.witness !== ''
  const isHalf = 2 * left === voters.length
  const isSmall = voters.length === 1 || (voters.length === 2 && !hasDevice)
  if (left === working.length || 2 * left > voters.length) return null
  if (isSmall ? left === voters.length - 1 : isHalf && hasDevice && !leader.witnessSilent) return null
  const absent = voters.flatMap(one =>
    working.includes(one) ? [] : `${one.name} ${unavailableReason(stores, one)}`,
  )
  if (isHalf && hasDevice) absent.push('the quorum device does not answer')
  return absent.length === 0 ? 'too many members would restart together' : namesText(absent)
}
