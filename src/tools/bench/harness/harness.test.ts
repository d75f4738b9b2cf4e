import { expect, it } from 'vitest'
import { drain } from './harness.ts'

it('waits for the last byte, and fails if it does not come', async () => {
  let pending = 3
  await drain(() => --pending)
  expect(pending).toBe(0)
  await expect(drain(() => 7, 0)).rejects.toThrow('7 bytes were sent, but did not arrive')
})
