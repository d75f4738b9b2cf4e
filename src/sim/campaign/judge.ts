/** Checks that a history from `work.ts` is correct. */
import { type HistoryEvent, type Operation, operationsOf } from '../checkers/history.ts'
import { COUNTER, findNoOrder, GUARDED, REGISTER, type SequentialModel } from '../checkers/linearizable.ts'
import { findDisorder } from '../checkers/serializable.ts'

/** Sequential models, by operation name. */
const MODELS: Readonly<Record<string, SequentialModel<never>>> = {
  read: REGISTER as SequentialModel<never>,
  write: REGISTER as SequentialModel<never>,
  cas: REGISTER as SequentialModel<never>,
  add: COUNTER as SequentialModel<never>,
  use: GUARDED as SequentialModel<never>,
}

const describe = ({ process, f, argument, result }: Operation): string =>
  `client ${process} ${f} ${JSON.stringify(argument)} gave ${result === undefined ? 'no answer' : JSON.stringify(result.value)}`

/** @returns what is wrong, one text for each key */
export function judgeHistory(history: readonly HistoryEvent[]): string[] {
  const operations = operationsOf(history)
  const disorder = findDisorder(operations.filter(({ f }) => f === 'txn'))
  const problems = disorder === null ? [] : [`transactions: ${disorder.text}`]
  for (const key of new Set(operations.map(one => one.key)))
    if (key !== undefined) {
      const own = operations.filter(one => one.key === key)
      const found = findNoOrder(own, MODELS[own[0]!.f]!)
      if (found === null) continue
      const last = found.order.slice(-3).map(describe).join(', ')
      problems.push(
        `${key}: nothing fits behind ${last || 'the start'}; next: ${found.next.map(describe).join(', ')}`,
      )
    }
  return problems
}
