import { expect, it } from 'vitest'
import { StackError } from '../../../../stack/base/errors.ts'
import { findSoon } from './young-node.ts'

const { signal } = new AbortController()
const missing = new StackError('ERR_NOT_FOUND', 'nobody has joined')

/** Is there from the third look on. */
function appearing(): { look: () => Promise<string>; looks: () => number } {
  let looks = 0
  const look = async (): Promise<string> => {
    if (++looks < 3) throw missing
    return 'there'
  }
  return { look, looks: () => looks }
}

it('what a young node does not have yet is looked for again', async () => {
  const { look, looks } = appearing()
  expect(await findSoon({ uptimeSeconds: 0, signal }, look)).toBe('there')
  expect(looks()).toBe(3)
})

it('an old node is asked once, unless it is about to join', async () => {
  const { look, looks } = appearing()
  await expect(findSoon({ uptimeSeconds: 60, signal }, look)).rejects.toBe(missing)
  expect(looks()).toBe(1)
  expect(await findSoon({ uptimeSeconds: 60, signal, leastMs: 10_000 }, look)).toBe('there')
})

it('other errors are told at once, and so is what is missing when the user gives up', async () => {
  const refused = new StackError('ERR_CONN_REFUSED', 'no store')
  await expect(findSoon({ uptimeSeconds: 0, signal }, () => Promise.reject(refused))).rejects.toBe(refused)
  const { look } = appearing()
  await expect(findSoon({ uptimeSeconds: 0, signal: AbortSignal.abort() }, look)).rejects.toBe(missing)
})
