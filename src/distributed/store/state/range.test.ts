// @module-tag long
import { describe, expect, it } from 'vitest'
import { Prng } from '../../../stack/base/prng.ts'
import { keyAfter } from '../protocol/bytes.ts'
import { FULL_RANGE } from '../protocol/requests.ts'
import { type Range, type RangeResult, SortOrder } from '../protocol/store-types.ts'
import { History } from './history.ts'
import { rangeInSteps, readRange } from './range.ts'

const VALUE = Uint8Array.of(1)
const { SORT_ASCENDING, SORT_DESCENDING } = SortOrder
const keyOf = (i: number): string => `k${String(i).padStart(6, '0')}`
const read = (history: History, range: Partial<Range>): RangeResult =>
  readRange(history, { ...FULL_RANGE, key: 'k', end: 'l', ...range })
const keysOf = ({ values }: RangeResult): string[] => values.map(({ key }) => key)

function filled(size: number): History {
  const history = new History()
  for (let i = 0; i < size; i++) history.put(keyOf((i * 7_919) % size), VALUE, 0n)
  history.commit()
  return history
}

function reloaded(history: History): History {
  const copy = new History()
  copy.begin(history.revision, history.compacted)
  for (const value of history.values()) copy.load(value)
  return copy
}

it.each([1, 2, 3])('seed %i: reads agree with a list of the keys of each revision', seed => {
  const random = new Prng(seed)
  const size = 1_000
  let history = filled(size)
  let now = keysOf(read(history, {}))
  const model = new Map([[history.revision, now]])
  const check = (revision: bigint, keys: string[]): void => {
    const [key, end] = [keyOf(random.below(size)), random.below(3) ? keyOf(random.below(size)) : '\0']
    const [limit, countOnly] = [random.below(20), random.below(5) === 0]
    const order = random.below(2) ? SORT_ASCENDING : SORT_DESCENDING
    const all = keys.filter(one => one >= key && (end === '\0' || one < end))
    if (order === SORT_DESCENDING) all.reverse()
    const wanted = countOnly ? [] : all.slice(0, limit || size)
    const found = read(history, { key, end, revision, order, countOnly, limit: BigInt(limit) })
    expect([keysOf(found), found.more, found.count]).toEqual([
      wanted,
      !countOnly && wanted.length < all.length,
      BigInt(all.length),
    ])
  }
  for (let step = 0; step < 300; step++) {
    const from = random.below(size)
    const some = Array.from({ length: Math.min(size - from, 1 + random.below(200)) }, (_, i) =>
      keyOf(from + i),
    )
    const isPut = random.below(2) === 0
    if (isPut) for (const key of some) history.put(key, VALUE, 0n)
    else history.removeRange(some[0]!, keyAfter(some.at(-1)!), () => {})
    now = [...new Set(now)[isPut ? 'union' : 'difference'](new Set(some))].sort()
    // A transaction reads its own changes.
    check(0n, now)
    history.commit()
    model.set(history.revision, now)
    const retained = [...model.keys()].filter(revision => revision >= history.compacted)
    const past = retained[random.below(retained.length)]!
    for (const revision of [past, past, retained[0]!]) check(revision, model.get(revision)!)
    if (random.below(20) === 0 && past > history.compacted) history.compact(past)
    if (random.below(40) === 0) history = reloaded(history)
    expect(history.count).toBe(now.length)
  }
})

it('a descending read in steps keeps its revision while keys come and go', () => {
  const history = filled(10_000)
  const range = { ...FULL_RANGE, key: 'k', end: '\0', order: SORT_DESCENDING, limit: 9_000n }
  const steps = rangeInSteps(history, range, history.revision)
  let step = steps.next()
  for (let i = 0; step.done !== true; i++, step = steps.next()) {
    history.removeRange(keyOf(i * 2_000), keyOf(i * 2_000 + 1_500), () => {})
    history.put(`${keyOf(1_200 + i)}+`, VALUE, 0n)
    history.commit()
  }
  expect(history.revision).toBeGreaterThan(3n)
  expect(keysOf(step.value)).toEqual(Array.from({ length: 9_000 }, (_, i) => keyOf(9_999 - i)))
  expect(step.value.count).toBe(10_000n)
})

describe('the keys that a read examines, of 30,000', () => {
  const SIZE = 30_000
  /** A few leaves of the index. */
  const FEW = 300

  /** To know whether a key exists, a read has to ask for its number of changes. */
  function examined(history: History, action: () => void): number {
    const { versions } = history
    const { changes } = versions
    let count = 0
    versions.changes = position => {
      count++
      return changes.call(versions, position)
    }
    action()
    versions.changes = changes
    return count
  }

  it.each<[string, Partial<Range>]>([
    ['the first ten', { limit: 10n }],
    ['the last ten', { limit: 10n, order: SORT_DESCENDING }],
    ['one key without its value', { limit: 1n, keysOnly: true }],
    ['the count', { countOnly: true }],
  ])('%s: few, also at a past revision and between deleted keys', (_, range) => {
    const history = filled(SIZE)
    const expectFew = (revision: bigint, count: number): void =>
      expect(
        examined(history, () => expect(read(history, { ...range, revision }).count).toBe(BigInt(count))),
      ).toBeLessThan(FEW)
    expectFew(0n, SIZE)
    for (let i = 0; i < SIZE; i += 10) history.put(keyOf(i), VALUE, 0n)
    history.remove(keyOf(20_000))
    history.commit()
    expectFew(2n, SIZE)
    history.removeRange('k', keyOf(14_000), () => {})
    history.removeRange(keyOf(15_000), 'l', () => {})
    history.commit()
    expectFew(0n, 1_000)
  })

  it('pages at a revision since which keys were deleted everywhere: each key a few times', () => {
    const history = filled(SIZE)
    for (let i = 0; i < SIZE; i += 10) history.remove(keyOf(i))
    history.commit()
    const count = examined(history, () => {
      for (let i = 0; i < SIZE; i += 100)
        expect(read(history, { key: keyOf(i), limit: 100n, revision: 2n }).count).toBe(BigInt(SIZE - i))
    })
    expect(count).toBeLessThan(5 * SIZE)
  })
})
