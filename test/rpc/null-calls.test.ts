import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import type { Allocation } from '../heap/allocation.ts'
import { bundled } from '../support/bundled.ts'

it('10^6 null calls and replies, as messages and records, allocate nothing', async () => {
  const input = await bundled(join(import.meta.dirname, 'null-calls.ts'))
  const output = execFileSync(process.execPath, ['--single-threaded', '--input-type=module'], { input })
  const { bytesPerRun, collections, kept } = JSON.parse(output.toString()) as Allocation
  expect(bytesPerRun).toBeLessThan(2)
  expect(collections).toBe(0)
  expect(kept).toBeLessThan(512 * 1024)
})
