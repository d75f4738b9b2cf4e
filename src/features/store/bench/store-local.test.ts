import { expect, it } from 'vitest'
import { spread } from './store-local.ts'

it.each([1, 500, 10_000])('the load visits each of %i keys', keys => {
  expect(new Set(Array.from({ length: keys }, spread(keys))).size).toBe(keys)
})
