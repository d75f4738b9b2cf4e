import { expect, it } from 'vitest'
import { buildProfile } from './profile.ts'
import { formatProfile } from './profile-text.ts'
import type { CountedRow } from './table.ts'

/** The report for a payload of 100 MB, with so many MB copied by each native function. */
function report(copies: Readonly<Record<string, number>>): string {
  const rows = Object.entries(copies).map(
    ([name, mb]): CountedRow => ({ key: ['within', name], bytes: mb * 1e6, calls: 1 }),
  )
  const profile = buildProfile(rows, {
    shortestBytes: 256,
    payloadBytes: 100e6,
    originOf: key => ({ kind: 'native', name: key[1]!, file: null, line: null }),
  })
  return formatProfile(profile, '/', false)
}

const NAMES = 'v8::internal::FactoryBase::NewOneByteInternalizedString'
const COLLECTOR = 'v8::internal::Scavenger::ScavengeObject'

it('explains the large places without a line', () => {
  const text = report({ Builtins_CreateTypedArray: 65, unattributed: 35, 'node::Buffer::Copy': 1 })
  expect(text).toContain('Builtins_CreateTypedArray: typed-array constructors, such as new Uint8Array(other)')
  expect(text).toContain('unattributed: code that V8 has optimized')
  expect(text).not.toContain('HTTP parser')
  expect(report({ unknown: 100 })).not.toContain('without a line')
})

it.each([
  [{ [NAMES]: 8, [COLLECTOR]: 3 }, '0.11'],
  [{ [NAMES]: 2 }, '0.02'],
  [{ [NAMES]: 2, 'node::Buffer::Copy': 100 }, undefined],
  [{ [NAMES]: 6, [COLLECTOR]: 100 }, '0.06'],
])("of %j, the program's start has %s copies per byte", (copies, perByte) => {
  expect(/About (\S+) copies per byte .* start.*\nUse a larger payload/.exec(report(copies))?.[1]).toBe(
    perByte,
  )
})

it("shows the compiler's copies beside the total", () => {
  const text = report({ 'v8::internal::ZoneVector::Grow': 30, 'node::Buffer::Copy': 100 })
  expect(text).toContain('copied 1.00 times in user space')
  expect(text).toMatch(/0\.30 +30\.0 MB +not in the total: housekeeping/)
})
