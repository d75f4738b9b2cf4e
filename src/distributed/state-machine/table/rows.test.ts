import { expect, it } from 'vitest'
import { EncodedRows } from './rows.ts'

it('the shards of the index differ in size by a factor of two, so that they grow at different times', () => {
  const rows = new EncodedRows(0)
  for (let key = 0; key < 100_000; key++) rows.write(key, 'row', undefined)
  const sizes = (Reflect.get(rows, 'shards') as Map<unknown, unknown>[]).map(({ size }) => size)
  const sumOf = (some: number[]): number => some.reduce((sum, size) => sum + size)
  expect([sizes.length, sumOf(sizes), sizes.includes(0)]).toEqual([1_024, 100_000, false])
  expect(sumOf(sizes.slice(0, 64)) / sumOf(sizes.slice(-64))).toBeCloseTo(1.9, 0.5)
})
