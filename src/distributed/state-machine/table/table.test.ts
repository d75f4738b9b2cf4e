import assert from 'node:assert/strict'
import { describe, expect, it, vi } from 'vitest'
import { Prng } from '../../../stack/base/prng.ts'
import { digestState } from '../values/state-writers.ts'
import { PlainStateReader, savePlainState } from './saved.ts'
import { Table } from './table.ts'
import { withReadTransaction, withWriteTransaction } from './transaction.ts'

type Rows = Table<number | string, { count: number }>

function restored<State>(parts: Iterable<Uint8Array>): State {
  const reader = new PlainStateReader()
  for (const part of parts) reader.add(part)
  return reader.state as State
}

const hashOf = (state: unknown): number => digestState(state).hash
const textOf = (rows: Iterable<unknown>): string => withReadTransaction(() => JSON.stringify([...rows]))
const filled = (count: number): Rows =>
  withWriteTransaction(() => new Table(Array.from({ length: count }, (_, key) => [key, { count: key }])))

/** Changes a Table or a Map in a way that follows from the seed. */
function change(rows: Rows | Map<number | string, { count: number }>, seed: number): void {
  const random = new Prng(seed)
  for (let left = 1 + random.below(400); left > 0; left--) {
    const number = random.below(6_000)
    const key = [number, `${number}`, number + 0.5][number % 3]!
    const kind = random.below(4)
    if (kind === 0) rows.delete(key)
    else if (kind === 1) rows.delete(rows.keys().next().value!)
    else if (kind === 2 && rows.has(key)) rows.get(key)!.count++
    else rows.set(key, { count: seed })
  }
  if (seed % 25 === 24) rows.clear()
  if (seed % 10 === 3) for (const key of rows.keys()) if (random.below(8) > 0) rows.delete(key)
}

describe('a table', () => {
  it('keeps the rows and the order of a Map through changes, undos and snapshots', () => {
    let table = filled(5_000)
    const twin = filled(5_000)
    const model = withReadTransaction(() => new Map(table))
    for (let seed = 1; seed <= 40; seed++) {
      const [before, frozen] = [textOf(model), savePlainState(table)]
      const halfway = (): never => {
        change(table, seed + 1)
        throw new Error('halfway')
      }
      expect(() => withWriteTransaction(halfway)).toThrow('halfway')
      for (const rows of [table, twin, model]) withWriteTransaction(() => change(rows, seed))
      expect(textOf(table)).toBe(textOf(model))
      expect([table.size, hashOf(table)]).toEqual([model.size, hashOf(twin)])
      expect(textOf(restored<Rows>(frozen))).toBe(before)
      if (seed % 7 === 0) table = restored(savePlainState(table))
    }
  })

  it('keeps rows of any length, whether they are packed or not', () => {
    const rows = Array.from(
      { length: 600 },
      (_, key) => [key, 'é'.repeat(key >> 1) + 'x'.repeat(key & 1)] as const,
    )
    const table = withWriteTransaction(() => new Table(rows))
    expect([[...table], [...restored<typeof table>(savePlainState(table))]]).toEqual([rows, rows])
  })

  it('has a digest that shows a changed row, key or order', () => {
    const hashes = [
      [
        ['a', 1],
        ['b', 2],
      ],
      [
        ['b', 2],
        ['a', 1],
      ],
      [
        ['a', 2],
        ['b', 1],
      ],
      [
        ['a', 1],
        ['c', 2],
      ],
    ].map(entries => hashOf(new Table(entries as [string, number][])))
    expect(new Set(hashes).size).toBe(4)
    // Logs hold these hashes.
    expect(hashes[0]).toMatchInlineSnapshot(`14894681`)
  })

  it('separates a row from other references to it when the command ends', () => {
    const state = { one: filled(1), other: filled(0), kept: { count: -1 } }
    withWriteTransaction(() => {
      state.kept = state.one.get(0)!
      state.other.set(0, state.kept)
      state.kept.count = 5
    })
    withWriteTransaction(() => state.one.get(0)!.count++)
    expect([state.one.get(0), state.other.get(0), state.kept]).toEqual([
      { count: 6 },
      { count: 5 },
      { count: 5 },
    ])
  })

  it('may stand in a Map, in an array, and in two places', () => {
    const shared = filled(2)
    const state = { byName: new Map([['a', shared]]), list: [filled(1), shared] }
    const copy = restored<typeof state>(savePlainState(state))
    assert.deepEqual(copy, state)
    expect(copy.list[1]).toBe(copy.byName.get('a'))
  })

  it('acts as a Map in a unit test, and is compared by its rows', () => {
    const table: Rows = new Table()
    const row = table.getOrInsert('a', { count: 0 })
    row.count++
    expect(table.get('a')).toBe(row)
    expect(table).toEqual(new Table([['a', { count: 1 }]]))
    expect(table).not.toEqual(new Table([['a', { count: 2 }]]))
    assert.notDeepEqual(table, new Table([['a', { count: 2 }]]))
  })

  it('refuses other keys, rows that are not plain, and properties', () => {
    const table = new Table<number, unknown>()
    expect(() => table.set(Number.NaN, 1)).toThrow('a string or a finite number, and this one is NaN')
    expect(() => withWriteTransaction(() => table.set(1, { inner: new Table() }))).toThrow(
      'the key 1: row.inner is an instance of Table',
    )
    expect(() => Object.assign(table, { 1: 'row' })).toThrow(TypeError)
    expect(() => new (class extends Table<number, number> {})()).toThrow('cannot extend Table')
    expect([table.size, filled(5_000).has(1n as never)]).toEqual([0, false])
  })

  it('may come from another copy of the package', async () => {
    vi.resetModules()
    const { Table: Foreign } = await import('./table.ts')
    expect(Foreign).not.toBe(Table)
    const table = withWriteTransaction(() => new Foreign([[0, { count: 0 }]]))
    withReadTransaction(() => table.get(0)!.count++)
    expect(hashOf(table)).toBe(hashOf(filled(1)))
    expect(restored(savePlainState(table))).toBeInstanceOf(Foreign)
  })
})
