/** Reads a range of keys, as of a revision, sorted and filtered. */
import { unreachable } from '../../../stack/base/errors.ts'
import { runStepsSync, type Steps, sortInSteps } from '../../../stack/base/steps.ts'
import { refuseCompacted, refuseIf } from '../protocol/refusal.ts'
import {
  type KeyValue,
  type Range,
  type RangeResult,
  SortOrder,
  SortTarget,
} from '../protocol/store-types.ts'
import { weightOf } from '../protocol/weight.ts'
import { type History, type KeyScan, owned } from './history.ts'
import type { VersionPosition } from './versions.ts'

const EMPTY_BYTES = new Uint8Array(0)
/** Keys examined per step: more if they are only counted. */
const STEP_KEYS = { read: 4_096, counted: 65_536 } as const

/** @throws StoreRefusal */
export function checkRange(history: History, range: Range): void {
  refuseIf(range.key === '' && range.end === '', 'key-empty')
  refuseIf(range.revision > history.revision, 'future')
  refuseCompacted(range.revision > 0n && range.revision < history.compacted, history.compacted)
}

/** @param range - must have passed {@link checkRange} */
export function readRange(history: History, range: Range): RangeResult {
  const result = runStepsSync(rangeInSteps(history, range, history.next))
  return range.keysOnly ? result : { ...result, values: result.values.map(owned) }
}

/**
 * Like `readRange`, without copies: values share the store's memory. Call `history.hold()` if the history can change
 * between steps.
 * @param currentRevision - the revision to read if the range names none
 */
export function* rangeInSteps(history: History, range: Range, currentRevision: bigint): Steps<RangeResult> {
  const revision = range.revision > 0n ? range.revision : currentRevision
  if (range.countOnly)
    return { values: [], more: false, count: yield* countInSteps(history, range, revision) }
  const found: KeyValue[] = []
  let [visited, bytes, isFull] = [0, 0, false]
  // When sorting by key, values arrive in order, so the scan ends with the first one beyond the limit.
  const isInOrder = range.target === SortTarget.SORT_KEY
  const isDescending = range.order === SortOrder.SORT_DESCENDING
  const limit = range.limit > 0n ? Number(range.limit) : Number.POSITIVE_INFINITY
  const maxValues = isInOrder ? limit + 1 : Number.POSITIVE_INFINITY
  const visit = (position: VersionPosition): boolean => {
    visited++
    const value = history.valueOf(position)
    if (!passesFilters(value, range)) return true
    found.push(range.keysOnly && range.target !== SortTarget.SORT_VALUE ? withoutValue(value) : value)
    bytes += weightOf(value, range.keysOnly)
    isFull = isByKey(range) && range.bytes > 0 && bytes >= range.bytes && found.length < limit
    return !isFull && found.length < maxValues
  }
  let rest: KeyScan | null = { key: range.key, end: range.end, isDescending: isInOrder && isDescending }
  while (rest !== null) {
    rest = history.scan(rest, revision, STEP_KEYS.read, visit)
    if (rest !== null) yield
  }
  const count = found.length < maxValues ? BigInt(visited) : yield* countInSteps(history, range, revision)
  const sign = isDescending ? -1 : 1
  const values = isInOrder ? found : yield* sortInSteps(found, (a, b) => sign * compare(a, b, range.target))
  const isCut = values.length > limit
  if (isCut) values.length = limit
  const wasCompared = range.keysOnly && range.target === SortTarget.SORT_VALUE
  return {
    values: wasCompared ? values.map(withoutValue) : values,
    more: isCut || isFull,
    count,
  }
}

function* countInSteps(history: History, { key, end }: Range, revision: bigint): Steps<bigint> {
  let count = 0
  for (let start: string | null = key; start !== null;) {
    const part = history.countIn(start, end, revision, STEP_KEYS.counted)
    count += part.count
    start = part.next
    if (start !== null) yield
  }
  return BigInt(count)
}

const withoutValue = (value: KeyValue): KeyValue => ({ ...value, value: EMPTY_BYTES })

/**
 * Whether a range's values come in ascending key order. Without an explicit order, a sort by another field is ascending, as in
 * etcd.
 */
export const isByKey = ({ order, target }: Range): boolean =>
  target === SortTarget.SORT_KEY && order !== SortOrder.SORT_DESCENDING

function passesFilters({ modRevision, createRevision }: KeyValue, range: Range): boolean {
  return (
    isWithin(modRevision, range.minModRevision, range.maxModRevision) &&
    isWithin(createRevision, range.minCreateRevision, range.maxCreateRevision)
  )
}

const isWithin = (revision: bigint, min: bigint, max: bigint): boolean =>
  revision >= min && (max === 0n || revision <= max)

function compare(a: KeyValue, b: KeyValue, target: SortTarget): number {
  switch (target) {
    case SortTarget.SORT_KEY:
      return a.key < b.key ? -1 : 1
    case SortTarget.SORT_CHANGES:
      return Number(a.changes - b.changes)
    case SortTarget.SORT_CREATE:
      return Number(a.createRevision - b.createRevision)
    case SortTarget.SORT_MOD:
      return Number(a.modRevision - b.modRevision)
    case SortTarget.SORT_VALUE:
      return Buffer.compare(a.value, b.value)
    default:
      return unreachable(target)
  }
}
