import { expect, it } from 'vitest'
import { SparseBytes } from './sparse-bytes.ts'

function sparse(length: number, ...first: number[]): SparseBytes {
  const bytes = new SparseBytes()
  bytes.length = length
  bytes.write(Uint8Array.from(first), 0)
  return bytes
}

function contentOf(bytes: SparseBytes): number[] {
  const into = new Uint8Array(bytes.length).fill(9)
  bytes.read(into, 0)
  return [...into]
}

it('zeros that are not stored are read, compared, copied and flipped like others', () => {
  const bytes = sparse(6, 1, 2, 3)
  expect(contentOf(bytes.slice(2, 99))).toEqual([3, 0, 0, 0])
  const others = [sparse(3, 3), sparse(3, 3, 0, 0), sparse(3), sparse(3, 3, 0, 1), sparse(5, 3)]
  expect(others.map(other => bytes.has(other, 2))).toEqual([true, true, false, false, false])
  bytes.set(sparse(2, 7), 0)
  bytes.flip(4, 8)
  expect(contentOf(bytes)).toEqual([7, 0, 3, 0, 8, 0])
})

it('zeros at the end take no memory', () => {
  const bytes = sparse(2 ** 50, 1)
  bytes.write(new Uint8Array(100_000), 2 ** 49)
  expect(contentOf(bytes.slice(2 ** 49, 2 ** 49 + 2))).toEqual([0, 0])
})
