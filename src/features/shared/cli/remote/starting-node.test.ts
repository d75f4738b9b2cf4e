import { expect, it } from 'vitest'
import { StackError } from '../../../../stack/base/errors.ts'
import { retryDuringStartup } from './starting-node.ts'

const { signal } = new AbortController()
const missing = new StackError('ERR_NOT_FOUND', 'nobody has joined')

/** Is there from the third look on. */
function appearing(): { poll: () => Promise<string>; looks: () => number } {
  let looks = 0
  const poll = async (): Promise<string> => {
    if (++looks < 3) throw missing
    return 'there'
  }
  return { poll, looks: () => looks }
}

it('what a young node does not have yet is looked for again', async () => {
  const { poll, looks } = appearing()
  expect(await retryDuringStartup({ uptimeSeconds: 0, signal }, poll)).toBe('there')
  expect(looks()).toBe(3)
})

it('an old node is asked once, unless it is about to join', async () => {
  const { poll, looks } = appearing()
  await expect(retryDuringStartup({ uptimeSeconds: 60, signal }, poll)).rejects.toBe(missing)
  expect(looks()).toBe(1)
  expect(await retryDuringStartup({ uptimeSeconds: 60, signal, minMs: 10_000 }, poll)).toBe('there')
})

it('other errors are told at once, and so is what is missing when the user gives up', async () => {
  const refused = new StackError('ERR_CONN_REFUSED', 'no store')
  await expect(retryDuringStartup({ uptimeSeconds: 0, signal }, () => Promise.reject(refused))).rejects.toBe(
    refused,
  )
  const { poll } = appearing()
  await expect(retryDuringStartup({ uptimeSeconds: 0, signal: AbortSignal.abort() }, poll)).rejects.toBe(
    missing,
  )
})
