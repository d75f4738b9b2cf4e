import { expect, it } from 'vitest'
import type { JobState } from '../../service/mapreduce/mapreduce-types.ts'
import { foldNumber } from '../../service/mapreduce/steps/numbers.ts'
import { jobError } from './mapreduce.ts'

const failed = (reason: string) =>
  jobError({ problem: `map 1 fails at byte 7 of sales.csv, "C1,188.04": ${reason}` } as JobState)

const refusalOf = (fold: 'sum' | 'max', value: unknown): string => {
  try {
    foldNumber(fold, value as string)
  } catch (error) {
    return (error as Error).message
  }
  return ''
}

it('a job that fails at a record: who emits what sum does not take is not told to skip it', () => {
  expect(failed('Unexpected end of JSON input').hint).toContain('--skip 10')
  for (const reason of [refusalOf('sum', '188.04'), refusalOf('sum', 'EUR'), refusalOf('max', '')])
    expect(failed(reason).hint).toMatch(/^emit .*, or write a reduce function$/)
})
