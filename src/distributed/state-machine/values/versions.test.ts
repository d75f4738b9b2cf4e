/**
 * Members on different versions of Node.js must write the same bytes for a value, and read each other's. So the
 * digests here are fixed.
 */
import { createHash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { expect, it } from 'vitest'
import { Prng } from '../../../stack/base/prng.ts'
import { decodeValue } from './reader.ts'
import { digestState, encodeState } from './state-writers.ts'
import { CborWriter } from './writer.ts'

/** The first code point and the size of ASCII, Latin-1, Cyrillic, Arabic, CJK, surrogates, marks and emoji. */
const SCRIPTS = [
  [0, 0x80],
  [0x80, 0x80],
  [0x410, 0x40],
  [0x621, 0x2a],
  [0x4e00, 0x5000],
  [0xd800, 0x800],
  [0xfeff, 1],
  [0x1f600, 0x50],
] as const

function randomValues(count: number): unknown[] {
  const random = new Prng(1)
  const pick = <T>(all: readonly T[]): T => all[random.below(all.length)]!
  const some = <T>(max: number, make: () => T): T[] => Array.from({ length: random.below(max) }, make)
  const text = (): string => {
    const scripts = [pick(SCRIPTS), pick(SCRIPTS)]
    const points = some(pick([4, 70, 1_000, 5_000]), () => pick(scripts))
    return String.fromCodePoint(...points.map(([first, size]) => first + random.below(size)))
  }
  const leaves = [
    text,
    () => pick([-0, Number.NaN, 2 ** 53, 1 / 3, Number.NEGATIVE_INFINITY, null, undefined, true]),
    () => random.below(2 ** 30) * pick([1, -1, 2 ** 20]),
    () => BigInt(random.below(2 ** 30)) ** BigInt(random.below(5)) * pick([1n, -1n]),
    () => new Date((random.below(2e9) - 1e9) * 8.6e6 + random.below(1_000)),
    () => Buffer.from(some(100, () => random.below(256))),
  ]
  const value = (depth: number): unknown => {
    const inner = (): unknown => value(depth + 1)
    const branches = [
      () => some(5, inner),
      () => new Set(some(5, text)),
      () => new Map(some(5, () => [inner(), inner()] as const)),
      () => Object.fromEntries(some(5, () => [text(), inner()])),
    ]
    return pick<() => unknown>(depth < 3 ? [...leaves, ...branches] : leaves)()
  }
  return Array.from({ length: count }, () => value(0))
}

it('random values come back unchanged, and have the same bytes and digests everywhere', () => {
  const hash = createHash('sha256')
  const writer = new CborWriter(1 << 24)
  const changed = randomValues(500).filter(value => {
    writer.value(value)
    const forms = [writer.take(), encodeState(value)]
    for (const bytes of forms) hash.update(bytes)
    hash.update(`${digestState(value).hash}`)
    return forms.some(bytes => !isDeepStrictEqual(decodeValue(bytes), value))
  })
  expect(changed.length).toBe(0)
  // From release 0.7.0 on Node.js 24.
  expect(hash.digest('hex')).toBe('98b264ba9dc2800efb15073c661d31203d62038b11402c611bc19f475e189753')
})

it.each(['#123 Your order has shipped, Пётр', 'Ваш заказ принят. ', 'تم قبول طلبك. ', 'ההזמנה התקבלה. '])(
  '"%s" is written whole at each length',
  words => {
    const writer = new CborWriter(1 << 20)
    for (let length = 0; length < 1_000; length++) {
      const text = words.repeat(100).slice(0, length)
      writer.value(text)
      expect(decodeValue(writer.take())).toBe(text)
    }
  },
)
