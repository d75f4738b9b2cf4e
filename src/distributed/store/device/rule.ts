/**
 * The answers and state changes of a quorum device: the witness of extended Raft
 * (github.com/joshuazh-x/extended-raft-paper).
 * Half of the members plus the device are a majority. That half may continue only if it has all acknowledged entries,
 * but the device cannot see the log. So before a leader acknowledges anything without a majority of the members, it
 * sends the device the list of members that will have those entries (the holders). The list is valid for a period
 * called a subterm, during which the leader need not contact the device again.
 */
import { unreachable } from '../../../stack/base/errors.ts'
import {
  type Answer,
  type Ask,
  type Candidacy,
  type DeviceState,
  type Holding,
  type LogEnd,
  type Question,
  QuestionKind,
  Verdict,
} from './witness-types.ts'

/** The stored state of a device. `state` is null if the revision is unreadable. */
export interface DeviceReading {
  readonly revision: number
  readonly state: DeviceState | null
}

export const NOTHING: DeviceReading = { revision: 0, state: null }

/** A new state to store, provided that the old one is still unchanged; or an answer. */
export type Decision = { readonly next: DeviceState } | { readonly answer: Answer }

export function decide(found: DeviceReading, { cluster, number, seen, question }: Ask): Decision {
  // Ignore a state older than one already seen: it was restored from a copy, and may lack a vote or an entry.
  const counts = found.revision >= seen && found.state?.number === number
  const state = counts ? found.state : null
  const result = judge(state, question)
  if (typeof result === 'number')
    return { answer: { verdict: result, revision: found.revision, term: found.state?.term ?? 0 } }
  return { next: { ...result, cluster, number, revision: Math.max(found.revision, seen) + 1 } }
}

type StateUpdate = Omit<DeviceState, 'cluster' | 'number' | 'revision'>

function judge(state: DeviceState | null, request: Question): Verdict | StateUpdate {
  switch (request.kind) {
    case QuestionKind.LOOK:
      return state === null ? Verdict.EMPTY : Verdict.YES
    case QuestionKind.VOTE:
      return state === null ? Verdict.EMPTY : judgeCandidate(state, request.vote)
    case QuestionKind.HOLD:
      return judgeLeader(state, request.hold)
    default:
      return unreachable(request)
  }
}

function judgeCandidate(
  state: DeviceState,
  { term, candidate, last, votes, isTrial }: Candidacy,
): Verdict | StateUpdate {
  if (term < state.term) return Verdict.OLD_TERM
  if (term === state.term && state.vote !== 0n && state.vote !== candidate) return Verdict.HAS_VOTED
  const order = compareEnds(last, state.last)
  if (order < 0 || (order === 0 && !votes.every(id => state.holders.includes(id)))) return Verdict.OLD_LOG
  if (isTrial || (term === state.term && state.vote === candidate)) return Verdict.YES
  return { ...state, term, vote: candidate }
}

function judgeLeader(
  state: DeviceState | null,
  { leader, last, holders, isWhole: isComplete }: Holding,
): Verdict | StateUpdate {
  const reported = { term: last.term, vote: leader, last, holders }
  if (state === null) return isComplete ? reported : Verdict.EMPTY
  if (last.term < state.term) return Verdict.OLD_TERM
  const order = compareEnds(last, state.last)
  if (order > 0) return reported
  // An identical request is a retry after a lost answer.
  return order === 0 && isSameIds(holders, state.holders) ? Verdict.YES : Verdict.OLD_LOG
}

/** @returns below 0 if `a` is older */
export const compareEnds = (a: LogEnd, b: LogEnd): number => a.term - b.term || a.subterm - b.subterm

const isSameIds = (a: readonly bigint[], b: readonly bigint[]): boolean =>
  a.length === b.length && a.every(id => b.includes(id))
