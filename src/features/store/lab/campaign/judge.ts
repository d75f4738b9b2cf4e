/** Checks that a history from `work.ts` is correct. */

import { type HistoryEvent, type Operation, operationsOf } from '../../../../distributed/campaign/history.ts'
import {
  COUNTER,
  findNoOrder,
  GUARDED,
  REGISTER,
  type SequentialModel,
} from '../../../../distributed/campaign/linearizable.ts'
import { findDisorder } from '../../../../distributed/campaign/serializable.ts'

/** Sequential models, by operation name. */
const MODELS: Readonly<Record<string, SequentialModel<never>>> = {
  read: REGISTER as SequentialModel<never>,
  write: REGISTER as SequentialModel<never>,
  cas: REGISTER as SequentialModel<never>,
  add: COUNTER as SequentialModel<never>,
  use: GUARDED as SequentialModel<never>,
}

function describe({ process, f, argument, result }: Operation): string {
  const operation = `client ${process} ${f}${f === 'read' ? '' : ` ${JSON.stringify(argument)}`}`
  if (result === undefined) return `${operation} gave no answer`
  return `${operation} ${result.value === undefined ? 'was done' : `gave ${JSON.stringify(result.value)}`}`
}

export interface HistoryProblem {
  readonly text: string
  /** The key that the text names first; a cycle of transactions may have more. */
  readonly key: string | undefined
  /** Index of the event of the history at which the problem shows. */
  readonly at: number
}

/** The index of an operation's last event. */
const lastOf = ({ start, end }: Operation): number => (Number.isFinite(end) ? end : start)

function transactionProblems(operations: readonly Operation[]): HistoryProblem[] {
  const disorder = findDisorder(operations.filter(({ f }) => f === 'txn'))
  if (disorder === null) return []
  const { text, key, transactions } = disorder
  return [{ text: `transactions: ${text}`, key, at: Math.max(...transactions.map(lastOf)) }]
}

/** @returns one problem for each key that has any */
export function historyProblems(history: readonly HistoryEvent[]): HistoryProblem[] {
  const operations = operationsOf(history)
  const problems = transactionProblems(operations)
  for (const key of new Set(operations.map(one => one.key)))
    if (key !== undefined) {
      const own = operations.filter(one => one.key === key)
      const found = findNoOrder(own, MODELS[own[0]!.f]!)
      if (found === null) continue
      const last = found.order.slice(-3).map(describe).join(', ')
      const text = `${key}: nothing fits behind ${last || 'the start'}; next: ${found.next.map(describe).join(', ')}`
      problems.push({ text, key, at: Math.min(...found.next.map(({ end }) => end)) })
    }
  return problems
}

/** @returns what is wrong, one text for each key */
export const judgeHistory = (history: readonly HistoryEvent[]): string[] =>
  historyProblems(history).map(({ text }) => text)
