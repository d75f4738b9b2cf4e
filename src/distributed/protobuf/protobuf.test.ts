import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { decode } from './decode.ts'
import { Encoder } from './encode.ts'
import {
  bool,
  bytes,
  enumeration,
  int32,
  int64,
  latin1,
  make,
  message,
  messageType,
  repeated,
  string,
  uint32,
  uint64,
} from './fields.ts'
import { fromJson, JsonFault, toJson } from './json.ts'

const inner = messageType('test.Inner', { number: int32(1), texts: repeated(string(2)) })
const outer = messageType('test.Outer', {
  long: int64(1),
  big: uint64(2),
  small: uint32(3),
  yes: bool(4),
  choice: enumeration(5, ['NO', 'YES']),
  someText: string(6),
  key: latin1(7),
  value: bytes(8),
  inner: message(9, () => inner),
  numbers: repeated(int64(10)),
  inners: repeated(message(16, () => inner)),
  far: bool(2_000),
})

const hex = (given: Uint8Array): string => Buffer.from(given).toString('hex')
const of = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex')
const encoder = new Encoder()

const someInner = fc.record({
  number: fc.integer(),
  texts: fc.array(fc.string({ unit: 'grapheme' }), { maxLength: 3 }),
})
const someOuter = fc.record({
  long: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
  big: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
  small: fc.nat({ max: 2 ** 32 - 1 }),
  yes: fc.boolean(),
  choice: fc.constantFrom(0, 1),
  someText: fc.string({ unit: 'grapheme' }),
  key: fc.uint8Array().map(key => Buffer.from(key).toString('latin1')),
  value: fc.uint8Array({ maxLength: 300 }).map(value => Buffer.from(value)),
  inner: fc.option(someInner),
  numbers: fc.array(fc.bigInt({ min: -5n, max: 2n ** 40n }), { maxLength: 5 }),
  inners: fc.array(someInner, { maxLength: 4 }),
  far: fc.boolean(),
})

describe('service/protobuf', () => {
  it.each([
    // The examples of the description of the encoding.
    ['a number', { long: 150n }, '08 9601'],
    ['a text', { someText: 'testing' }, '32 07 74657374696e67'],
    ['a message in a message', { inner: { number: 150, texts: [] } }, '4a 03 08 9601'],
    ['numbers of a list, packed', { numbers: [3n, 270n, 86_942n] }, '52 06 03 8e02 9ea705'],
    ['a negative number, with all its bits', { long: -2n }, '08 feffffffffffffffff01'],
    [
      'a negative number of 32 bits, the same',
      { inner: { number: -2, texts: [] } },
      '4a 0b 08 feffffffffffffffff01',
    ],
    ['the largest number', { big: 2n ** 64n - 1n }, '10 ffffffffffffffffff01'],
    ['an empty message that is there', { inner: { number: 0, texts: [] } }, '4a 00'],
    ['an empty text in a list', { inner: { number: 0, texts: ['', 'a'] } }, '4a 05 1200 120161'],
    ['nothing for what counts as nothing', { long: 0n, value: Buffer.alloc(0), numbers: [] }, ''],
    ['a field with a large number', { far: true }, '807d 01'],
  ])('writes and reads %s', (_, given, bytes) => {
    expect(hex(encoder.encode(outer, given))).toBe(bytes.replaceAll(' ', ''))
    const read = decode(outer, of(bytes))
    expect(hex(encoder.encode(outer, read as never))).toBe(bytes.replaceAll(' ', ''))
  })

  it('what is written is read again', async () => {
    await fc.assert(
      fc.property(someOuter, value => {
        expect(decode(outer, encoder.encode(outer, value))).toEqual({
          ...value,
          value: value.value.length === 0 ? new Uint8Array(0) : value.value,
        })
        expect(toJson(outer, fromJson(outer, JSON.parse(JSON.stringify(toJson(outer, value)))))).toEqual(
          toJson(outer, value),
        )
      }),
    )
  })

  it('leaves room in front, and writes more than its memory had', () => {
    const value = new Uint8Array(3_000_000).fill(7)
    const written = encoder.encode(outer, { value }, 5)
    expect(written.length).toBe(5 + 1 + 4 + value.length)
    const read = decode(outer, written.subarray(5)) as { readonly value: Uint8Array }
    expect(Buffer.compare(read.value, value)).toBe(0)
  })

  it('numbers of a list may come one by one, and a message in parts', () => {
    expect(decode(outer, of('50 03 50 04'))).toEqual(make(outer, { numbers: [3n, 4n] }))
    expect(decode(outer, of('4a 02 0801 4a 03 120161'))).toEqual(
      make(outer, { inner: { number: 1, texts: ['a'] } }),
    )
  })

  it('skips fields that it does not know, of every kind', () => {
    const unknown = 'f807 01  fa07 02 0000  f907 0000000000000000  fd07 00000000  fb07 0801 fc07'
    expect(decode(outer, of(`${unknown} 08 01`))).toEqual(make(outer, { long: 1n }))
  })

  it.each([
    ['a length beyond the end', '32 07 74', 'truncated'],
    ['half a number', '08 96', 'truncated'],
    ['a number without end', '08 ffffffffffffffffffffff01', 'malformed-number'],
    ['field 0', '00 01', 'bad-tag'],
    ['a text where a number stands', '0a 0161', 'wrong-type'],
    ['a group that ends and never began', 'fc07', 'wrong-type'],
    ['a group without end', 'fb07 0801', 'truncated'],
    ['groups in groups', 'fb07'.repeat(200), 'too-deep'],
    ['a length that a number of 32 bits does not hold', '32 ffffffffffff01', 'truncated'],
  ])('names what is wrong: %s', (_, bytes, reason) => {
    expect(decode(outer, of(bytes))).toBe(reason)
  })

  it('never throws, whatever comes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), given => void decode(outer, given)),
      { numRuns: 5_000 },
    )
  })

  it('JSON: both spellings of a name are read, and unknown names are left', () => {
    const json = { some_text: 'a', someText: 'a', other: 1, long: 3, choice: 'YES' }
    expect(fromJson(outer, json)).toEqual(make(outer, { someText: 'a', long: 3n, choice: 1 }))
  })

  it('refuses JSON of another kind', () => {
    for (const json of [
      [],
      'a',
      null,
      { long: true },
      { long: '1.5' },
      { big: '-1' },
      { value: '*' },
      { yes: 1 },
    ])
      expect(() => fromJson(outer, json), JSON.stringify(json)).toThrow(JsonFault)
  })
})
