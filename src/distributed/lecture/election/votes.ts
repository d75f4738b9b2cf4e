/** The wire format of members' messages. */
import { unreachable } from '../../../stack/base/errors.ts'
import type { ElectionMessage } from './election.ts'
import { type Vote, VoteKind } from './election-types.ts'

type VoteBody = Omit<Vote, 'group' | 'election' | 'from' | 'to' | 'time'>

export const NO_MEMBER = -1
const EMPTY_VOTE = { round: 0, who: NO_MEMBER, agreedRound: 0, hears: 0, isOver: false }

export function writeVote(message: ElectionMessage): VoteBody {
  switch (message.kind) {
    case 'nominate': {
      const { round, nominee, hears, isFinished } = message
      return {
        ...EMPTY_VOTE,
        kind: VoteKind.NOMINATE,
        round,
        who: nominee ?? NO_MEMBER,
        hears,
        isOver: isFinished,
      }
    }
    case 'acknowledge': {
      const { round, agreed } = message
      const before = agreed === null ? {} : { agreedRound: agreed.round, who: agreed.winner }
      return { ...EMPTY_VOTE, kind: VoteKind.ACKNOWLEDGE, round, ...before }
    }
    case 'announce':
      return { ...EMPTY_VOTE, kind: VoteKind.ANNOUNCE, round: message.round, who: message.winner }
    case 'agree':
      return { ...EMPTY_VOTE, kind: VoteKind.AGREE, round: message.round }
    case 'elected':
      return { ...EMPTY_VOTE, kind: VoteKind.ELECTED, who: message.winner }
    default:
      return unreachable(message)
  }
}

/** @param count - number of members @returns null for an invalid vote */
export function readVote(
  { kind, round, who, agreedRound, hears, isOver: isFinished }: VoteBody,
  count: number,
): ElectionMessage | null {
  const isSomebody = who >= 0 && who < count
  if (!isSomebody && who !== NO_MEMBER) return null
  if (round === 0 && kind !== VoteKind.ELECTED) return null
  switch (kind) {
    case VoteKind.NOMINATE:
      return { kind: 'nominate', round, nominee: isSomebody ? who : null, hears, isFinished }
    case VoteKind.ACKNOWLEDGE:
      if (isSomebody !== agreedRound > 0) return null
      return { kind: 'acknowledge', round, agreed: isSomebody ? { round: agreedRound, winner: who } : null }
    case VoteKind.ANNOUNCE:
      return isSomebody ? { kind: 'announce', round, winner: who } : null
    case VoteKind.AGREE:
      return { kind: 'agree', round }
    case VoteKind.ELECTED:
      return isSomebody ? { kind: 'elected', winner: who } : null
    default:
      return unreachable(kind)
  }
}
