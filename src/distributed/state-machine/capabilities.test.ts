import { expect, it } from 'vitest'
import { type MemberCapabilities, nextCapabilities } from './capabilities.ts'

const both = { format: 2, commands: ['add', 'expire'] }
const fewer = { format: 2, commands: ['add'] }
const members = (...answers: MemberCapabilities['answer'][]) => answers.map(answer => ({ name: '', answer }))

it('a command goes when one member lacks it, and comes only when all have answered', () => {
  expect(nextCapabilities(both, members(both, fewer, 'silent'))).toEqual(fewer)
  expect(nextCapabilities(fewer, members(both, both, 'silent'))).toBeNull()
  expect(nextCapabilities(fewer, members(both, both, both))).toEqual(both)
})
