import { expect, it } from 'vitest'
import { StoreRefusal } from './refusal.ts'

it.each([
  ['disk-full', 'the disk of the store is full', '; what was under way may have been done'],
  [
    'leader-lost',
    'this member stopped leading its store meanwhile',
    '; what was under way may have been done',
  ],
  ['session-lost', 'the session has ended', ', so it is not known whether the change was done before'],
])('%s says that a change may have been done, unless the caller knows better', (reason, text, suffix) => {
  expect(new StoreRefusal(reason).message).toBe(text + suffix)
  expect(new StoreRefusal(reason, false).message).toBe(text)
})
