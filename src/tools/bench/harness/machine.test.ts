import { expect, it } from 'vitest'
import { stolenTimeWarnings } from './machine.ts'

it('warns of stolen time by its share of the time in which the processors had work', () => {
  const before = 'cpu  100 0 100 100 0 0 0 100 0 0\ncpu0 1 2 3'
  expect(stolenTimeWarnings(before, 'cpu  160 0 120 9000 0 0 0 120 0 0')[0]).toMatch(/withheld 20 %/)
  expect(stolenTimeWarnings(before, 'cpu  160 0 139 100 0 0 0 101 0 0')).toEqual([])
  expect([stolenTimeWarnings(before, before), stolenTimeWarnings('', '')]).toEqual([[], []])
})
