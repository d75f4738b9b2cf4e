/** Rebuilds the lost response of a change that took effect, by reading the history. */

import { refuseIf } from '../../../../distributed/store/protocol/refusal.ts'
import { FULL_RANGE } from '../../../../distributed/store/protocol/requests.ts'
import {
  type Operation,
  OperationKind,
  type OperationResult,
  type Range,
  type TxnResult,
} from '../../../../distributed/store/protocol/store-types.ts'
import type { PriorAttempt } from './guard.ts'

/**
 * Returns the reads that rebuild a lost response: one per operation of the transaction. @throws StoreRefusal
 * `answer-lost`
 */
export function lostResponseReads({ txn, revision, succeeded }: PriorAttempt): readonly Operation[] {
  const done = succeeded ? txn.success : txn.failure
  const isChange = ({ kind }: Operation): boolean => kind !== OperationKind.RANGE
  const [first, last] = [done.findIndex(isChange), done.findLastIndex(isChange)]
  const before = revision - 1n
  const rangeAt = (range: Partial<Range>): Operation => ({
    kind: OperationKind.RANGE,
    range: { ...FULL_RANGE, ...range },
  })
  return done.map((operation, i) => {
    switch (operation.kind) {
      case OperationKind.PUT:
        return rangeAt({ key: operation.put.key, revision: before, countOnly: !operation.put.previous })
      case OperationKind.REMOVE: {
        const { key, end, previous } = operation.remove
        return rangeAt({ key, end, revision: before, countOnly: !previous })
      }
      case OperationKind.RANGE:
        // A read between two writes of the transaction saw a state that no revision has.
        refuseIf(operation.range.revision === 0n && first < i && i < last, 'answer-lost')
        return rangeAt({ revision: i < first ? before : revision, ...omitZeroRevision(operation.range) })
      default:
        refuseIf(true, 'answer-lost')
        return operation
    }
  })
}

function omitZeroRevision({ revision, ...range }: Range): Partial<Range> {
  return revision === 0n ? range : { ...range, revision }
}

/** Builds the lost response. @param found - the results of {@link lostResponseReads} */
export function rebuildResponse({ txn, succeeded }: PriorAttempt, found: TxnResult): TxnResult {
  const done = succeeded ? txn.success : txn.failure
  const results = found.results.map((result, i): OperationResult => {
    const { kind } = done[i]!
    if (result.kind !== OperationKind.RANGE || kind === OperationKind.RANGE) return result
    const { values, count } = result.range
    return kind === OperationKind.PUT
      ? { kind, put: { previous: values[0] ?? null } }
      : { kind: OperationKind.REMOVE, remove: { removed: count, previous: values } }
  })
  return { succeeded, results }
}
