import { expect, it } from 'vitest'
import { runStepsSync } from '../../stack/base/steps.ts'
import { Encoder } from './encode.ts'
import { bool, bytes, int64, latin1, message, messageType, repeated } from './fields.ts'
import { encodeInSteps, isLarge, jsonInSteps } from './in-steps.ts'
import { toJson } from './json.ts'

const item = messageType('Item', { key: latin1(1), number: int64(2), value: bytes(3) })
const list = messageType('List', {
  first: message(1, () => item),
  items: repeated(message(2, () => item)),
  more: bool(3),
})
const lists = messageType('Lists', {
  none: int64(1),
  lists: repeated(message(2, () => list)),
  count: int64(3),
})

const itemOf = (number: number, size: number) => ({
  key: `k${number}`,
  number: BigInt(number),
  value: Buffer.alloc(size, number),
})
const items = Array.from({ length: 6_000 }, (_, i) => itemOf(i, i % 2_000 === 7 ? 600_000 : i % 50))
const small = { first: item.none, items: [], more: false }
const large = { none: 0n, lists: [small, { first: itemOf(1, 700_000), items, more: true }, small], count: 3n }

it('a large message is written in several steps, with the bytes of one that is written at once', () => {
  expect([isLarge(lists, large), isLarge(list, small)]).toEqual([true, false])
  const { chunks, size } = runStepsSync(encodeInSteps(lists, large))
  const whole = new Encoder().encode(lists, large)
  expect(size).toBe(whole.length)
  expect(Buffer.concat(chunks).equals(whole)).toBe(true)
  expect([...encodeInSteps(lists, large)].length).toBeGreaterThan(1)
})

it('the same as JSON', () => {
  let text = ''
  const steps = [...jsonInSteps(lists, large, part => void (text += part))]
  expect(text === JSON.stringify(toJson(lists, large))).toBe(true)
  expect(steps.length).toBeGreaterThan(1)
})
