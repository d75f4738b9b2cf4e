/** Marks of a quorum device, and the names that it shares with the members that ask it. */
import type { Mark } from '../../../stack/base/mark.ts'
import { type Answer, type Question, QuestionKind, Verdict } from './witness-types.ts'

type Request = Exclude<Question, { readonly kind: typeof QuestionKind.LOOK }>

/** Name of the mark with which a member asks for votes. */
export const candidacyName = (candidate: bigint, term: number, isReal: boolean): string =>
  `${candidate} ${isReal ? 'stands' : 'tries'} ${term}`

export const deviceVoteName = (request: Request): string =>
  request.kind === QuestionKind.VOTE
    ? `device answers ${candidacyName(request.vote.candidate, request.vote.term, !request.vote.isTrial)}`
    : `device answers ${request.hold.leader} holds ${request.hold.last.subterm}`

export function formatVerdict({ verdict, term }: Answer): string {
  if (verdict === Verdict.EMPTY) return 'it is new, or has lost its state'
  if (verdict === Verdict.OLD_TERM) return `it is in term ${term} already`
  return verdict === Verdict.HAS_VOTED ? 'it has given its vote already' : 'another member has a later log'
}

/** @param member - address of the member that asked */
export function deviceMark(request: Request, reply: Answer, member: string): Mark {
  const mark = { kind: 'vote', name: deviceVoteName(request) } as const
  const isYes = reply.verdict === Verdict.YES
  if (request.kind === QuestionKind.HOLD) {
    const { isWhole: isComplete, last } = request.hold
    const yes = isComplete
      ? `notes that all voters have the log of ${member}`
      : `lets ${member} go on with half of the voters in term ${last.term}`
    return { ...mark, text: isYes ? yes : `refuses to let ${member} go on: ${formatVerdict(reply)}` }
  }
  const { candidate, term, isTrial } = request.vote
  const whom = `${member} in term ${term}`
  const yes = isTrial ? `would vote for ${whom} (pre-vote)` : `votes for ${whom}`
  const text = isYes
    ? yes
    : `refuses its ${isTrial ? 'pre-vote' : 'vote'} to ${whom}: ${formatVerdict(reply)}`
  return { ...mark, text, because: [candidacyName(candidate, term, !isTrial)] }
}
