import { expect, it } from 'vitest'
import type { Prepare } from '../protocol/store-types.ts'
import { Decisions } from './decisions.ts'

const id = new Uint8Array(16)
const decide = { id, participant: 1n, isCommitted: true, byHand: false }
const prepared = {
  coordinator: { cluster: 2n, name: 'n2', address: '', port: 1 },
  atMs: 5,
} as unknown as Prepare

it('what a person decided is not forgotten for what is decided later, and is still compared', () => {
  const decisions = new Decisions()
  decisions.add('mine', { ...decide, byHand: true }, prepared)
  decisions.add('first', decide, null)
  for (let i = 0; i < 10_000; i++) decisions.add(`${i}`, decide, null)
  expect([decisions.has('first'), decisions.has('0'), decisions.outcomeOf('mine')]).toEqual([
    false,
    true,
    null,
  ])
  decisions.add('mine', { ...decide, isCommitted: false }, null)
  expect(decisions.get('mine')?.byHand?.isContradicted).toBe(true)
  expect(decisions.all()).toHaveLength(10_001)
  decisions.add('agreed', { ...decide, byHand: true }, prepared)
  decisions.add('agreed', decide, null)
  expect(decisions.outcomeOf('agreed')).toBe(true)
  expect(decisions.all().filter(({ byHand }) => byHand !== null)).toHaveLength(1)
})
