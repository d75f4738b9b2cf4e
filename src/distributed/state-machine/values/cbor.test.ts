import { runInNewContext } from 'node:vm'
import { describe, expect, it } from 'vitest'
import { Prng } from '../../../stack/base/prng.ts'
import { DEPTH_MAX } from '../limits.ts'
import { decodeValue } from './reader.ts'
import { digestState, encodeState } from './state-writers.ts'
import { CborWriter, NotPlain, TooLarge } from './writer.ts'

function encode(value: unknown, limitBytes = 1 << 20): Uint8Array {
  const writer = new CborWriter(limitBytes)
  writer.value(value)
  return writer.take()
}

const hexOf = (value: unknown): string => Buffer.from(encode(value)).toString('hex')
const fromHex = (hex: string): unknown => decodeValue(Buffer.from(hex, 'hex'))
const nested = (depth: number): unknown => (depth === 0 ? 0 : [nested(depth - 1)])

function refusalOf(write: (value: unknown) => unknown, value: unknown): string {
  try {
    write(value)
  } catch (error) {
    if (error instanceof NotPlain) return error.describe('x')
    throw error
  }
  return 'accepted'
}

describe('RFC 8949, appendix A', () => {
  it.each<[unknown, string]>([
    [0, '00'],
    [23, '17'],
    [24, '1818'],
    [100, '1864'],
    [1000, '1903e8'],
    [1000000, '1a000f4240'],
    [1000000000000, '1b000000e8d4a51000'],
    [18446744073709551616n, 'c249010000000000000000'],
    [-18446744073709551617n, 'c349010000000000000000'],
    [-1, '20'],
    [-100, '3863'],
    [-1000, '3903e7'],
    [1.1, 'fb3ff199999999999a'],
    [1.0e300, 'fb7e37e43c8800759c'],
    [-4.1, 'fbc010666666666666'],
    [Number.NaN, 'f97e00'],
    [Number.POSITIVE_INFINITY, 'fb7ff0000000000000'],
    [false, 'f4'],
    [true, 'f5'],
    [null, 'f6'],
    [undefined, 'f7'],
    [new Date(1363896240000), 'c11a514b67b0'],
    [new Date(1363896240500), 'c1fb41d452d9ec200000'],
    [Buffer.of(), '40'],
    [Buffer.of(1, 2, 3, 4), '4401020304'],
    ['', '60'],
    ['IETF', '6449455446'],
    ['"\\', '62225c'],
    ['\u00fc', '62c3bc'],
    ['\u6c34', '63e6b0b4'],
    ['\ud800\udd51', '64f0908591'],
    [[], '80'],
    [[1, [2, 3], [4, 5]], '8301820203820405'],
    [
      Array.from({ length: 25 }, (_, i) => i + 1),
      '98190102030405060708090a0b0c0d0e0f101112131415161718181819',
    ],
    [{}, 'a0'],
    [{ a: 1, b: [2, 3] }, 'a26161016162820203'],
    [['a', { b: 'c' }], '826161a161626163'],
  ])('writes and reads %s as %s', (value, hex) => {
    expect(hexOf(value)).toBe(hex)
    expect(fromHex(hex)).toStrictEqual(value)
  })

  it.each<[number, string]>([
    [-0, 'f98000'],
    [1.5, 'f93e00'],
    [65504, 'f97bff'],
    [2 ** -24, 'f90001'],
    [-4, 'f9c400'],
    [100000, 'fa47c35000'],
    [Number.NEGATIVE_INFINITY, 'f9fc00'],
  ])('reads the short float %s from %s', (value, hex) => expect(fromHex(hex)).toBe(value))
})

describe('plain values', () => {
  const holes = Object.assign(new Array(4), { 1: undefined })
  const values = [
    -0,
    2 ** 53,
    Number.MAX_SAFE_INTEGER,
    Number.MIN_SAFE_INTEGER,
    0n,
    -1n,
    255n,
    '\ufeffbom',
    'ü'.repeat(40),
    'a\ud83d',
    '\ude00\ud83d\ud83d\ude00\ud7ff',
    Uint8Array.of(1),
    Buffer.of(1),
    holes,
    new Date(8.64e15 - 1),
    new Date(-8.64e15 + 3),
    new Date(-1),
    new Map<unknown, unknown>([
      [2, 'b'],
      [{ a: 1 }, new Set([3, 1])],
    ]),
  ]

  it('come back the same, as arguments and in a state', () => {
    expect(decodeValue(encode(values))).toStrictEqual(values)
    expect(decodeValue(encodeState(values))).toStrictEqual(values)
    expect(Number(decodeValue(encode(new Date(Number.NaN))))).toBeNaN()
  })

  it('keep the order of keys, a key __proto__, and the lack of a prototype', () => {
    const read = decodeValue(encode(JSON.parse('{"z":1,"__proto__":{"isAdmin":true},"a":2}'))) as object
    expect(Object.keys(read)).toEqual(['z', '__proto__', 'a'])
    expect('isAdmin' in read).toBe(false)
    expect(Object.getPrototypeOf(decodeValue(encode(Object.create(null))))).toBeNull()
  })

  it('may come from another realm', () => {
    const foreign = runInNewContext('({ a: [new Map([[1, new Date(5)]]), new Uint8Array(1)] })')
    expect(hexOf(foreign)).toBe(hexOf({ a: [new Map([[1, new Date(5)]]), new Uint8Array(1)] }))
  })

  it('share no memory with the bytes that they were read from', () => {
    const bytes = Buffer.from(encode([Uint8Array.of(7), Buffer.of(7)]))
    const read = decodeValue(bytes)
    bytes.fill(0)
    expect(read).toStrictEqual([Uint8Array.of(7), Buffer.of(7)])
  })

  it.each<[unknown, string]>([
    [{ a: [0, { 'b c': () => {} }] }, 'x.a[1]["b c"] is a function'],
    [new Map([['k', new Set([Symbol()])]]), 'x.get("k")[0] is a symbol'],
    [{ at: new (class Point {})() }, 'x.at is an instance of Point'],
    [new (class Lru extends Map {})(), 'x is an instance of Lru'],
    [Object.create({ inherited: 1 }), 'x is an instance of a class'],
    [new Float64Array(1), 'x is an instance of Float64Array'],
  ])('exclude %s', (value, text) => expect(refusalOf(encode, value)).toBe(text))

  it('have a bounded depth and size', () => {
    expect(decodeValue(encodeState(nested(DEPTH_MAX)))).toEqual(nested(DEPTH_MAX))
    expect(refusalOf(encode, nested(DEPTH_MAX + 1))).toContain('nested more than 256 deep')
    expect(encode(Buffer.alloc(1_997), 2_000)).toHaveLength(2_000)
    expect(() => encode(Buffer.alloc(1_998), 2_000)).toThrow(TooLarge)
    expect(() => encode(new Array(2 ** 31))).toThrow(TooLarge)
  })

  it('are read from any bytes with ERR_PROTOCOL at worst', () => {
    for (const hex of [
      '81'.repeat(50_000),
      'd81c'.repeat(50_000),
      'c1'.repeat(50_000),
      '9affffffff',
      '0000',
      '',
    ])
      expect(() => fromHex(hex)).toThrow(expect.objectContaining({ code: 'ERR_PROTOCOL' }))
    const random = new Prng(1)
    const valid = encodeState(values)
    for (let round = 0; round < 2_000; round++) {
      try {
        decodeValue(valid.with(random.below(valid.length), random.below(256)))
      } catch (error) {
        expect(error).toMatchObject({ code: 'ERR_PROTOCOL' })
      }
    }
  })
})

describe('a state', () => {
  it('keeps shared references and cycles', () => {
    const user = { born: new Date(1), key: Buffer.of(1), friends: new Set<unknown>() }
    user.friends.add(user)
    const state = { list: [user, user.born, user.key], byId: new Map([[1, user]]) }
    const read = decodeValue(encodeState(state)) as typeof state
    const copy = read.byId.get(1)!
    for (const [i, shared] of [copy, copy.born, copy.key].entries()) expect(read.list[i]).toBe(shared)
    expect(copy.friends.has(copy)).toBe(true)
    expect(digestState(read)).toEqual(digestState(state))
  })

  it('has the same digest whether an object is shared or copied', () => {
    const free = { kind: ['free'] }
    const { hash, sizeBytes } = digestState([free, structuredClone(free)])
    expect(digestState([free, free])).toMatchObject({ hash, sizeBytes })
  })

  it('has another digest after any change', () => {
    const states = [
      { a: [1], b: [2] },
      { a: [2], b: [1] },
      { b: [2], a: [1] },
      { a: [1n], b: [2] },
      { a: [[1]], b: [2] },
    ]
    expect(new Set(states.map(state => digestState(state).hash)).size).toBe(states.length)
  })

  it.each<[object, string]>([
    [
      {
        get total() {
          return 1
        },
      },
      'x.total is a getter or setter',
    ],
    [{ a: Object.assign([1], { '-1': 2 }) }, 'x.a has the property -1, which would be lost'],
    [Object.assign(new Map(), { bob: 1 }), 'x has the property bob, which would be lost'],
    [Object.defineProperty({}, 'hidden', { value: 1 }), 'x has the property hidden, which would be lost'],
    [{ [Symbol('s')]: 1 }, 'x has the property Symbol(s), which would be lost'],
  ])('is refused if a snapshot would change it: %#', (state, text) => {
    expect(refusalOf(encodeState, state)).toBe(text)
    expect(refusalOf(digestState, state)).toBe(text)
  })
})
