/** A helper that waits must not let a wrong value pass. */
import { expect, it } from 'vitest'
import { isTimeout } from '../../scripts/project/test/verdict.mjs'
import { eventually, untilPasses } from '../support/eventually.ts'

it('reads again until the matcher holds, also a negated one', async () => {
  let reads = 0
  await eventually(() => ++reads).toBe(3)
  expect(reads).toBe(3)
  await eventually(async () => ++reads).not.toBeLessThan(6)
  expect(reads).toBe(6)
})

it('ends in a time-out that the runner recognises, and that quotes the last failure', async () => {
  const error: Error = await untilPasses(() => expect('a\nb').toBe('c'), 0).catch(reason => reason)
  expect(error.message).toContain("to be 'c'")
  expect(isTimeout([error])).toBe(true)
})
