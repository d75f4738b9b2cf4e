/**
 * Emulates the comparison "nothing in this range has changed since revision R", which etcd lacks because it forgets
 * when a key was deleted. Every key that existed at R must still exist, and no key may be newer than R.
 */

import { refuseIf } from '../../../../distributed/store/protocol/refusal.ts'
import { FULL_RANGE } from '../../../../distributed/store/protocol/requests.ts'
import {
  type Compare,
  CompareTarget,
  Comparison,
  type KeyValue,
  type Operation,
  OperationKind,
  type TxnResult,
} from '../../../../distributed/store/protocol/store-types.ts'

export const isHistoric = ({ target }: Compare): boolean => target === CompareTarget.COMPARE_CHANGED

/**
 * For each comparison with a past revision, reads the keys that existed at that revision. @throws StoreRefusal
 * `etcd-compare`
 */
export const comparedReads = (compares: readonly Compare[]): readonly Operation[] =>
  compares.map(({ key, end, result, number }) => {
    refuseIf(result !== Comparison.LESS || number < 2n, 'etcd-compare')
    const range = { ...FULL_RANGE, key, end, revision: number - 1n, keysOnly: true }
    return { kind: OperationKind.RANGE, range }
  })

/** Builds the equivalent etcd comparisons. @param found - the results of {@link comparedReads} */
export const comparesFrom = (compares: readonly Compare[], found: TxnResult): readonly Compare[] =>
  compares.flatMap((compare, i) => {
    const result = found.results[i]
    const values = result?.kind === OperationKind.RANGE ? result.range.values : []
    const others = compare.end === '' && values.length > 0 ? [] : [{ ...compare, ...isNoNewer(compare) }]
    return [...others, ...values.map(value => ({ ...compare, ...isSame(value) }))]
  })

/**
 * Compares that no key is newer than the given revision. A missing key counts as 0 and passes; one created later fails.
 */
const isNoNewer = ({ number }: Compare) => ({
  target: CompareTarget.COMPARE_MOD,
  result: Comparison.LESS,
  number,
})

const isSame = ({ key, modRevision }: KeyValue) => ({
  key,
  end: '',
  target: CompareTarget.COMPARE_MOD,
  result: Comparison.EQUAL,
  number: modRevision,
})
