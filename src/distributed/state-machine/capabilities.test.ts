import { expect, it } from 'vitest'
import { nextCapabilities } from './capabilities.ts'

const both = { format: 2, commands: ['add', 'expire'] }
const fewer = { format: 2, commands: ['add'] }
const members = (...answers: (typeof both)[]) => answers.map(answer => ({ name: '', answer }))

it('a command that is scheduled stays until no member has it', () => {
  expect(nextCapabilities(both, members(both, fewer), [])).toEqual(fewer)
  expect(nextCapabilities(both, members(both, fewer), ['expire'])).toBeNull()
  expect(nextCapabilities(both, members(fewer, fewer), ['expire'])).toEqual(fewer)
})
