/** Questions to a quorum device, in short. */
import type { QuorumDevice } from '../../../src/distributed/store/device/device.ts'
import {
  type Answer,
  type LogEnd,
  type Question,
  QuestionKind,
  Verdict,
} from '../../../src/distributed/store/device/witness-types.ts'

export const CLUSTER = 77n

/** `3.1`: term 3, subterm 1. */
export function end(text: string): LogEnd {
  const [term, subterm] = text.split('.').map(Number)
  return { term: term!, subterm: subterm! }
}

export const vote = (term: number, candidate: bigint, last: string, votes = [candidate]): Question => ({
  kind: QuestionKind.VOTE,
  vote: { term, candidate, last: end(last), votes, isTrial: false },
})

export const hold = (leader: bigint, last: string, holders = [leader], isWhole = false): Question => ({
  kind: QuestionKind.HOLD,
  hold: { leader, last: end(last), holders, isWhole },
})

export const LOOK: Question = { kind: QuestionKind.LOOK }

/** @param seen - as in `Ask` */
export const ask = (device: QuorumDevice, question: Question, seen = 0): Promise<Answer> =>
  device.request({ cluster: CLUSTER, number: 1, seen, question })

const NAMES = Object.fromEntries(Object.entries(Verdict).map(([name, value]) => [value, name]))

export const verdictOf = async (device: QuorumDevice, question: Question, seen = 0): Promise<string> =>
  NAMES[(await ask(device, question, seen)).verdict]!
