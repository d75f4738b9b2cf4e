import { expect, it } from 'vitest'
import { isHousekeeping } from './housekeeping.ts'

it.each([
  ['v8::internal::ZoneVector::Grow', true, true],
  ['v8::internal::Scavenger::ScavengeObject', true, false],
  ['v8::internal::Scavenger::EvacuateInPlaceInternalizableString', true, false],
  ['uv_write2', true, false],
  ['v8::internal::String::WriteToFlat', false, false],
  ['v8::internal::ValueSerializer::WriteRawBytes', false, false],
  ['Builtins_CreateTypedArray', false, false],
  ['node::Buffer::Copy', false, false],
  ['an_addon_function', false, false],
])('%s is housekeeping if short: %s, and if long: %s', (name, ifShort, ifLong) => {
  expect([isHousekeeping(name, true), isHousekeeping(name, false)]).toEqual([ifShort, ifLong])
})
