import { execFileSync } from 'node:child_process'
import { describe, expect, it } from 'vitest'
import { chainOf, flat } from '../../../stack/checks/testing/messages.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { Arena } from '../../../stack/streams/mblk/arena.ts'
import { decodeMessage, encodeMessage, type XdrCodec, XdrDecoder, XdrEncoder, xdr } from './index.ts'
import { UNROLL_AFTER } from './table.ts'

const arena = new Arena({ sizeBytes: 4 * 1024 * 1024 })
const [encoder, decoder] = [new XdrEncoder(arena), new XdrDecoder({ maxDepth: 3 })]

function encode(codec: XdrCodec<unknown>, value: unknown): number[] {
  const mp = encodeMessage(encoder, codec, value, 'args')
  const bytes = Buffer.from(flat(mp))
  freemsg(mp)
  return Array.from({ length: bytes.length / 4 }, (_, at) => bytes.readInt32BE(at * 4))
}

function decode(codec: XdrCodec<unknown>, words: readonly number[]): unknown {
  const bytes = Buffer.alloc(words.length * 4)
  for (const [at, word] of words.entries()) bytes.writeInt32BE(word, at * 4)
  const mp = chainOf(arena, bytes)
  try {
    return decodeMessage(decoder, codec, mp, 'args')
  } finally {
    freemsg(mp)
  }
}

describe.each([
  { how: 'by the loop', uses: 0 },
  { how: 'unrolled', uses: UNROLL_AFTER },
])('rpc/xdr: tables, $how', ({ uses }) => {
  function used(codec: XdrCodec<unknown>, words: readonly number[]): XdrCodec<unknown> {
    for (let i = 0; i < uses; i++) decode(codec, words)
    return codec
  }

  function expectBothWays(codec: XdrCodec<unknown>, value: unknown, words: readonly number[]): void {
    expect(encode(codec, value)).toEqual(words)
    expect(decode(codec, words)).toStrictEqual(value)
  }

  it('a struct may contain itself, as deep as the limit allows', () => {
    const link: XdrCodec<unknown> = xdr.struct(() => ({ value: xdr.int, next: xdr.optional(link) }))
    const loop = link.decode
    used(link, [0, 0])
    expect(link.decode === loop).toBe(uses === 0)
    expectBothWays(link, { value: 5, next: { value: 6, next: null } }, [5, 1, 6, 0])
    expect(() => decode(link, new Array(12).fill(1))).toThrow(
      'args.next.next.next.next: nested deeper than 3',
    )
    expect(() => encode(link, { value: 5, next: { value: 'x' } })).toThrow(
      'args.next.value: "x" is not an int',
    )
    expect(() => encode(link, null)).toThrow('args: null is not a value')
  })

  it('an array keeps its limit, and an error names the element', () => {
    const item = xdr.struct(() => ({ flag: xdr.bool }))
    const list = used(
      xdr.struct(() => ({ items: xdr.array(item, 2), last: xdr.int })),
      [1, 0, 0],
    )
    expectBothWays(list, { items: [{ flag: true }, { flag: false }], last: 9 }, [2, 1, 0, 9])
    expect(() => decode(list, [3, 0, 0, 0, 9])).toThrow('args.items: 3 elements, at most 2')
    expect(() => decode(list, [2, 0, 5, 9])).toThrow('args.items[1].flag: 5 is not a boolean')
    expect(() => encode(list, { items: [{ flag: true }, null] })).toThrow(
      'args.items[1]: null is not a value',
    )
    expect(() => encode(list, { items: [], last: 'x' })).toThrow('args.last: "x" is not an int')
  })

  it('a union takes the arm of its discriminant, or the default', () => {
    const table = () => ({ [-1]: { size: xdr.uint }, 2: {}, default: { flag: xdr.bool } })
    const union = used(xdr.union('kind', xdr.int, table), [2])
    expectBothWays(union, { kind: -1, size: 7 }, [-1, 7])
    expectBothWays(union, { kind: 2 }, [2])
    expectBothWays(union, { kind: 9, flag: true }, [9, 1])
    expect(() => decode(union, [9, 2])).toThrow('args.flag: 2 is not a boolean')
  })

  it('a union refuses a discriminant without an arm', () => {
    const union = used(
      xdr.union('isSet', xdr.bool, () => ({ true: { size: xdr.uint } })),
      [1, 0],
    )
    expectBothWays(union, { isSet: true, size: 7 }, [1, 7])
    expect(() => decode(union, [0])).toThrow('args.isSet: 0 is not a discriminant of this union')
    expect(() => encode(union, { isSet: false })).toThrow('args.isSet: false is not a discriminant')
  })

  it.each(['__proto__', '"]);\n throw 1 //\\'])('%j is a field like any other', name => {
    const inner = xdr.struct(() => ({ size: xdr.uint }))
    const struct = used(
      xdr.struct(() => ({ [name]: inner })),
      [0],
    )
    expectBothWays(struct, { [name]: { size: 7 } }, [7])
  })
})

it('rpc/xdr: tables work where code generation is disallowed', () => {
  const program = `
    import { Arena, freemsg } from 'putnext/streams'
    import { decodeMessage, encodeMessage, XdrDecoder, XdrEncoder, xdr } from 'putnext/xdr'
    const [encoder, decoder] = [new XdrEncoder(new Arena()), new XdrDecoder()]
    const counter = xdr.struct(() => ({ count: xdr.uint }))
    let count = 0
    for (let i = 0; i < ${UNROLL_AFTER}; i++) {
      const mp = encodeMessage(encoder, counter, { count: count + 1 })
      count = decodeMessage(decoder, counter, mp).count
      freemsg(mp)
    }
    console.log(String(count))`
  const flags = ['--disallow-code-generation-from-strings', '--input-type=module', '--eval', program]
  expect(execFileSync(process.execPath, flags, { encoding: 'utf8' })).toBe(`${UNROLL_AFTER}\n`)
})
