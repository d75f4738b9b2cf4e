// @module-tag long
import { describe, expect, it } from 'vitest'
import { Prng } from '../../../stack/base/prng.ts'
import { XdrBytes } from '../../rpc/xdr/bytes.ts'
import { FULL_RANGE } from '../protocol/requests.ts'
import {
  CommandKind,
  type Compare,
  CompareTarget,
  Comparison,
  type KeyValue,
  type Operation,
  OperationKind,
  PartKind,
  type Range,
  type SavedPart,
  SortTarget,
  savedPartXdr,
} from '../protocol/store-types.ts'
import { type SavedState, savedParts } from './saved.ts'
import { type OneCommand, StoreState } from './state.ts'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const NOTHING = new Uint8Array(0)

const put = (key: string, value = 'v', more = {}): Operation => ({
  kind: OperationKind.PUT,
  put: { key, value: bytes(value), lease: 0n, previous: true, keepValue: false, keepLease: false, ...more },
})
const remove = (key: string, end = ''): Operation => ({
  kind: OperationKind.REMOVE,
  remove: { key, end, previous: true },
})
const range = (key: string, end = '', more: Partial<Range> = {}): Operation => ({
  kind: OperationKind.RANGE,
  range: {
    ...FULL_RANGE,
    key,
    end,
    ...more,
  },
})
const compare = (key: string, target: CompareTarget, result: Comparison, number = 0n, end = ''): Compare => ({
  key,
  end,
  target,
  result,
  number,
  value: NOTHING,
})
const change = (success: Operation[], compares: Compare[] = [], failure: Operation[] = []): OneCommand => ({
  kind: CommandKind.CHANGE,
  change: { txn: { compares, success, failure }, holder: null, request: null },
})
const COOKIE = new Uint8Array(16).fill(7)
const grant = (lease: bigint): OneCommand => ({
  kind: CommandKind.GRANT,
  grant: { lease, ttlMs: 1_000, cookie: COOKIE, savepoint: false },
})

const savepoint = (lease: bigint): OneCommand => ({
  kind: CommandKind.GRANT,
  grant: { lease, ttlMs: 1_000, cookie: COOKIE, savepoint: true },
})
const under = (lease: bigint, success: Operation[]): OneCommand => ({
  kind: CommandKind.CHANGE,
  change: { txn: { compares: [], success, failure: [] }, holder: { lease, cookie: COOKIE }, request: null },
})

function* partsOf(saved: SavedState): Generator<SavedPart> {
  for (const part of savedParts(saved, null)) yield new XdrBytes().decode(savedPartXdr, part.slice())
}

/** All that it holds. */
const textOf = (state: StoreState): string =>
  JSON.stringify([...partsOf(state.save())], (_, value) =>
    value instanceof Uint8Array
      ? Buffer.from(value).toString('latin1')
      : typeof value === 'bigint'
        ? `${value}`
        : value,
  )

function restoredFrom(state: StoreState): StoreState {
  const restored = new StoreState()
  for (const part of partsOf(state.save())) restored.load(part)
  return restored
}

/** Keys and values of the first operation's range. */
function found(state: StoreState, operation: Operation): string[] {
  const [result] = state.read({ compares: [], success: [operation], failure: [] }).results
  if (result?.kind !== OperationKind.RANGE) throw new Error('no range')
  return result.range.values.map(({ key, value }) => `${key}=${Buffer.from(value)}`)
}

it('a snapshot has what was there when it was begun, whatever changes while it is written', () => {
  const state = new StoreState()
  state.apply(grant(1n))
  for (let i = 0; i < 3_000; i++) state.apply(change([put(`k${i % 2_500}`, `${i}`)]))
  const before = textOf(state)
  const parts = partsOf(state.save())
  const taken = [parts.next().value!, parts.next().value!]
  state.apply({ kind: CommandKind.REVOKE, revoked: 1n })
  for (let i = 0; i < 3_000; i += 7) state.apply(change([put(`k${i}`, 'later'), remove(`k${i + 1}`)]))
  const restored = new StoreState()
  for (const part of [...taken, ...parts]) restored.load(part)
  expect(textOf(restored)).toBe(before)
})

it('a compaction while a snapshot is written takes nothing from it, and answers as one that forgets at once', () => {
  const held = new StoreState()
  const other = new StoreState()
  const both = (command: OneCommand): void => void [held, other].map(state => state.apply(command))
  for (let i = 0; i < 300; i++) both(change([put(`k${i % 30}`, `${i}`)]))
  both(change([remove('k7')]))
  both(change([put('k1', 'last')]))
  const before = textOf(held)
  const release = held.history.hold()
  const parts = partsOf(held.save())
  const taken = [parts.next().value!]
  both({ kind: CommandKind.COMPACT, compacted: held.history.revision })
  for (const end of ['', 'k8'])
    expect(held.history.lastChangeIn('k7', end)).toBe(other.history.lastChangeIn('k7', end))
  const restored = new StoreState()
  for (const part of [...taken, ...parts]) restored.load(part)
  expect(textOf(restored)).toBe(before)
  release()
  expect(textOf(held)).toBe(textOf(other))
})

it('a snapshot has each value, while an earlier compaction still moves and drops versions', () => {
  const state = new StoreState()
  const { history } = state
  state.apply(change([put('z')]))
  state.apply(change([remove('z')]))
  const filler = (i: number): Operation => put('filler', `${i}`.padEnd(3_000))
  for (let i = 0; i < 300; i++) state.apply(change([filler(i), put(`k${i}`, 'x'.repeat(i))]))
  const compacted = history.revision
  // These share a page with what is dropped, and the first part ends among them.
  for (let i = 0; i < 20; i++) state.apply(change([put('b', `${i}`.padEnd(2_001))]))
  state.apply(change([put('a', 'x'.repeat(250_000)), put('y', 'x'.repeat(120_000))]))
  let compaction: Iterable<unknown> = []
  history.run = steps => (compaction = steps)
  state.apply({ kind: CommandKind.COMPACT, compacted })
  const wanted = [...history.values()]
  history.hold()
  const values: KeyValue[] = []
  for (const part of partsOf(state.save())) {
    if (part.kind !== PartKind.VALUES) continue
    values.push(...part.values)
    Array.from(compaction)
  }
  expect(history.isCompacting).toBe(false)
  const textsOf = (all: KeyValue[]): string[] =>
    all.map(({ value, ...rest }) => `${Object.values(rest)} ${Buffer.from(value)}`)
  expect(textsOf(values)).toEqual(textsOf(wanted))
})

it('a snapshot has the order of changes within a revision, and what a large lease changed in parts of moderate size', () => {
  const state = new StoreState()
  state.apply(savepoint(1n))
  const value = 'x'.repeat(100_000)
  for (let i = 0; i < 60; i++) state.apply(change([put(`k${i}`, value)]))
  for (let i = 0; i < 60; i++) state.apply(under(1n, [put(`k${i}`, 'new')]))
  state.apply(change([put('c'), put('a'), put('b')]))
  const parts = [...partsOf(state.save())]
  const xdr = new XdrBytes()
  expect(Math.max(...parts.map(part => xdr.encode(savedPartXdr, part).length))).toBeLessThan(500_000)
  const restored = restoredFrom(state)
  expect(textOf(restored)).toBe(textOf(state))
  expect(restored.history.changesAt(restored.history.revision).map(({ now }) => now.key)).toEqual([
    'c',
    'a',
    'b',
  ])
  restored.apply({ kind: CommandKind.REVOKE, revoked: 1n })
  expect(found(restored, range('k', 'l'))).toHaveLength(60)
  expect(found(restored, range('k59'))).toEqual([`k59=${value}`])
})

it('what changed at the compacted revision is still known, deletions too; what was before is not', () => {
  const state = new StoreState()
  state.apply(change([put('a')]))
  const { revision } = state.apply(change([remove('a'), put('b')]))
  state.apply(change([put('c')]))
  state.apply({ kind: CommandKind.COMPACT, compacted: revision })
  for (const { history } of [state, restoredFrom(state)]) {
    const [a, b] = history.changesAt(revision)
    expect([a, b]).toMatchObject([
      { now: { key: 'a', changes: 0n }, before: null },
      { now: { key: 'b', changes: 1n }, before: null },
    ])
    expect(history.changesAt(revision - 1n)).toEqual([])
  }
  state.apply({ kind: CommandKind.COMPACT, compacted: revision + 1n })
  expect([...state.history.values()].map(({ key }) => key)).toEqual(['b', 'c'])
})

it('what a holder changed under a savepoint is changed by nobody else until its lease ends', () => {
  const state = new StoreState()
  state.apply(change([put('a', '0')]))
  state.apply(savepoint(1n))
  state.apply(savepoint(2n))
  state.apply(under(1n, [put('a', '1'), put('b', '1')]))
  const claimed = expect.objectContaining({ reason: 'key-claimed' })
  for (const command of [change([put('a', '9')]), change([remove('0', 'z')]), under(2n, [put('b', '9')])])
    for (const one of [state, restoredFrom(state)]) expect(() => one.apply(command)).toThrow(claimed)
  state.apply(under(1n, [put('a', '2')]))
  state.apply({ kind: CommandKind.REVOKE, revoked: 1n })
  expect(found(state, range('a', 'z'))).toEqual(['a=0'])
  state.apply(change([put('a', '9')]))
  state.apply(under(2n, [put('b', '9')]))
})

it('counts the bytes of what keys were, and forgets them with a compaction', () => {
  const state = new StoreState()
  for (const value of ['12345', '123', '1']) state.apply(change([put('a', value)]))
  state.apply(change([remove('a')]))
  expect(state.history.pastBytes).toBe(9)
  expect(restoredFrom(state).history.pastBytes).toBe(9)
  state.apply({ kind: CommandKind.COMPACT, compacted: 3n })
  expect(state.history.pastBytes).toBe(4)
  state.apply(change([put('b')]))
  state.apply({ kind: CommandKind.COMPACT, compacted: 6n })
  expect(state.history.pastBytes).toBe(0)
})

describe('store: transactions', () => {
  it('have one revision, read their own writes, and see values as of any revision', () => {
    const state = new StoreState()
    state.apply(change([put('a', '1'), put('b', '1')]))
    const { revision, txn } = state.apply(
      change([put('a', '2'), range('a', 'z'), remove('b'), range('a', 'z')]),
    )
    expect(revision).toBe(3n)
    const ranges = txn!.results.flatMap(result =>
      result.kind === OperationKind.RANGE ? [result.range.count] : [],
    )
    expect(ranges).toEqual([2n, 1n])
    expect(found(state, range('a', '\0'))).toEqual(['a=2'])
    expect(found(state, range('a', '\0', { revision: 2n }))).toEqual(['a=1', 'b=1'])
  })

  it.each([
    ['key-twice', [put('a'), put('a')]],
    ['key-twice', [put('b'), remove('a', 'c')]],
    ['key-empty', [put('')]],
    ['key-missing', [put('x', '', { keepValue: true })]],
    ['lease-missing', [put('a', 'v', { lease: 9n })]],
    ['future', [put('a'), range('a', '', { revision: 99n })]],
  ])('refused for %s, one changes nothing', (reason, operations) => {
    const state = new StoreState()
    state.apply(change([put('q')]))
    const before = textOf(state)
    expect(() => state.apply(change([put('first'), ...operations]))).toThrow(
      expect.objectContaining({ reason }),
    )
    expect(textOf(state)).toBe(before)
    expect(state.history.changesAt(state.apply(change([put('q')])).revision)).toHaveLength(1)
  })

  it('compare an empty range, and sort without an order, as etcd does', () => {
    const state = new StoreState()
    const holds = (...wanted: Parameters<typeof compare>): boolean =>
      state.apply(change([], [compare(...wanted)])).txn!.succeeded
    expect(holds('a', CompareTarget.COMPARE_CREATE, Comparison.GREATER, 0n, 'z')).toBe(false)
    expect(holds('a', CompareTarget.COMPARE_CREATE, Comparison.EQUAL, 0n, 'z')).toBe(true)
    expect(holds('a', CompareTarget.COMPARE_VALUE, Comparison.NOT_EQUAL, 0n, 'z')).toBe(false)
    for (const key of ['c', 'a', 'b']) state.apply(change([put(key)]))
    const byCreation = range('a', 'z', { target: SortTarget.SORT_CREATE })
    expect(found(state, byCreation)).toEqual(['c=v', 'a=v', 'b=v'])
  })

  it('compare keys and ranges; COMPARE_CHANGED sees deletions and what compaction forgot', () => {
    const state = new StoreState()
    state.apply(change([put('a')]))
    const since = state.history.revision
    const unchanged = (number: bigint): boolean =>
      state.apply(
        change([], [compare('a', CompareTarget.COMPARE_CHANGED, Comparison.LESS, number + 1n, 'c')]),
      ).txn!.succeeded
    expect(unchanged(since)).toBe(true)
    state.apply(change([put('b')]))
    expect(unchanged(since)).toBe(false)
    const later = state.history.revision
    state.apply(change([remove('b')]))
    expect(unchanged(later)).toBe(false)
    state.apply({ kind: CommandKind.COMPACT, compacted: state.history.revision })
    expect(unchanged(later)).toBe(false)
    expect(unchanged(state.history.revision)).toBe(true)
    const missing = compare('x', CompareTarget.COMPARE_CREATE, Comparison.EQUAL)
    expect(state.apply(change([], [missing])).txn!.succeeded).toBe(true)
  })
})

describe('store: leases', () => {
  it('end with their keys, in order, as one revision; then their cookie is worth nothing', () => {
    const state = new StoreState()
    state.apply(grant(5n))
    for (const key of ['c', 'a', 'b']) state.apply(change([put(key, 'v', { lease: 5n })]))
    state.apply(change([put('b', 'kept')]))
    const held = {
      txn: { compares: [], success: [put('d')], failure: [] },
      holder: { lease: 5n, cookie: COOKIE, savepoint: false },
      request: null,
    }
    state.apply({ kind: CommandKind.CHANGE, change: held })
    const wrong = {
      ...held,
      holder: { lease: 5n, cookie: Uint8Array.from(COOKIE, (byte, i) => (i === 15 ? byte ^ 1 : byte)) },
      request: null,
    }
    expect(() => state.apply({ kind: CommandKind.CHANGE, change: wrong })).toThrow('has ended')
    const { revision } = state.apply({ kind: CommandKind.REVOKE, revoked: 5n })
    expect(state.history.changesAt(revision).map(({ now }) => [now.key, now.changes])).toEqual([
      ['a', 0n],
      ['c', 0n],
    ])
    expect(() => state.apply({ kind: CommandKind.CHANGE, change: held })).toThrow('has ended')
    expect(found(state, range('a', '\0'))).toEqual(['b=kept', 'd=v'])
  })
})

describe('store: savepoints', () => {
  const start = (state: StoreState, lease: bigint): void => {
    const cookie = COOKIE
    state.apply({ kind: CommandKind.GRANT, grant: { lease, ttlMs: 1_000, cookie, savepoint: true } })
  }
  const under = (lease: bigint, success: Operation[]): OneCommand => ({
    kind: CommandKind.CHANGE,
    change: { txn: { compares: [], success, failure: [] }, holder: { lease, cookie: COOKIE }, request: null },
  })

  it.each([false, true])(
    'an unfinished lease leaves no change; a finished one all (saved between: %s)',
    isSaved => {
      let state = new StoreState()
      state.apply(grant(1n))
      state.apply(change([put('a', 'old'), put('b', 'old', { lease: 1n }), put('c', 'old')]))
      start(state, 2n)
      start(state, 3n)
      state.apply(under(2n, [put('a', 'new'), put('d', 'new', { lease: 2n }), remove('b')]))
      state.apply(under(2n, [put('a', 'newer'), put('b', 'again')]))
      state.apply(under(3n, [put('e', 'kept')]))
      if (isSaved) {
        state = restoredFrom(state)
      }
      state.apply({ kind: CommandKind.REVOKE, revoked: 2n })
      state.apply({ kind: CommandKind.FINISH, finished: 3n })
      expect(found(state, range('a', '\0'))).toEqual(['a=old', 'b=old', 'c=old', 'e=kept'])
      // The key is the other lease's again, and ends with it.
      state.apply({ kind: CommandKind.REVOKE, revoked: 1n })
      expect(found(state, range('a', '\0'))).toEqual(['a=old', 'c=old', 'e=kept'])
    },
  )
})

/** A store as simple as it can be: what all keys were at each revision. */
class Model {
  readonly revisions: Map<string, KeyValue>[] = [new Map(), new Map()]

  apply(operations: readonly Operation[]): void {
    const revision = BigInt(this.revisions.length)
    const now = new Map(this.revisions.at(-1)!)
    let isChanged = false
    for (const operation of operations) {
      if (operation.kind === OperationKind.PUT) {
        const { key, value, lease } = operation.put
        const before = now.get(key)
        const createRevision = before?.createRevision ?? revision
        now.set(key, {
          key,
          value,
          lease,
          createRevision,
          modRevision: revision,
          changes: (before?.changes ?? 0n) + 1n,
        })
        isChanged = true
      } else if (operation.kind === OperationKind.REMOVE)
        for (const key of [...now.keys()])
          if (key >= operation.remove.key && key < operation.remove.end) isChanged = now.delete(key)
    }
    if (isChanged) this.revisions.push(now)
  }

  at(revision: bigint): KeyValue[] {
    return [...this.revisions[Number(revision)]!.values()].sort((a, b) => (a.key < b.key ? -1 : 1))
  }
}

describe('store: random histories', () => {
  it.each([1, 2, 3, 4, 5, 6, 7, 8])(
    'seed %i: the same as a simple model, at every revision, compacted, saved and restored',
    seed => {
      const random = new Prng(seed)
      const model = new Model()
      let state = new StoreState()
      const values = (of: StoreState, revision: bigint): KeyValue[] => {
        const seen: KeyValue[] = []
        of.history.visit('', '\0', revision, value => seen.push(value) > 0)
        return seen
      }
      const key = (): string => `k${random.below(40)}`
      for (let step = 0; step < 400; step++) {
        const operations =
          random.below(5) === 0
            ? [remove(key(), `k${random.below(40)}`)]
            : [...new Set([key(), key(), key()])].map(name => put(name, `${step}`))
        state.apply(change(operations))
        model.apply(operations)
        const { history } = state
        if (random.below(40) === 0 && history.revision > history.compacted + 5n)
          state.apply({ kind: CommandKind.COMPACT, compacted: history.revision - BigInt(random.below(5)) })
        if (random.below(40) === 0) {
          const restored = restoredFrom(state)
          for (let at = history.compacted + 1n; at <= history.revision; at++)
            expect(
              restored.history
                .changesAt(at)
                .map(({ now }) => now)
                .sort(byKey),
            ).toEqual(
              history
                .changesAt(at)
                .map(({ now }) => now)
                .sort(byKey),
            )
          state = restored
        }
      }
      const { revision, compacted, count } = state.history
      expect(revision).toBe(BigInt(model.revisions.length - 1))
      expect(count).toBe(model.revisions.at(-1)!.size)
      for (let at = compacted > 0n ? compacted : 1n; at <= revision; at++)
        expect(values(state, at)).toEqual(model.at(at))
    },
  )
})

const byKey = (a: KeyValue, b: KeyValue): number => (a.key < b.key ? -1 : 1)

it('a change that comes again after its client has finished with it is refused, also when the store has been restored', () => {
  const numbered = (number: number, settled: number, value: string): OneCommand => ({
    kind: CommandKind.CHANGE,
    change: {
      txn: { compares: [], success: [put('k', value)], failure: [] },
      holder: null,
      request: { session: 1n, number, settled },
    },
  })
  const state = new StoreState()
  state.apply(grant(1n))
  const { revision } = state.apply(numbered(1, 1, 'old'))
  expect(state.apply(numbered(1, 1, 'old')).revision).toBe(revision)
  state.apply(numbered(2, 2, 'new'))
  for (const one of [state, restoredFrom(state)]) {
    expect(() => one.apply(numbered(1, 1, 'old'))).toThrow('not done again')
    expect(found(one, range('k'))).toEqual(['k=new'])
  }
})
