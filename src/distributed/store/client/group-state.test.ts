import { expect, it } from 'vitest'
import { STORE_GROUP } from '../protocol/group-wording.ts'
import type { MemberInfo } from '../protocol/store-types.ts'
import { notJoinedReason } from './group-state.ts'

it.each([
  [1, 'it is 1 entry behind'],
  [2, 'it is 2 entries behind'],
])('counts a lag of %i', (behind, message) => {
  const member = { id: 4n, behind, votes: false, silent: false } as MemberInfo
  expect(notJoinedReason(member, STORE_GROUP).message).toBe(message)
})
