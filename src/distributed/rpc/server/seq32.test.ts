import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { seqAdd, seqDiff, seqGeq, seqGt, seqLt } from './seq32.ts'

const LAST = 0x7fffffff
const FIRST = -0x80000000
/** Any number, often one close to where it wraps: as int32 that is in the middle of a space and at its end. */
const seq = fc.oneof(
  fc.integer(),
  fc.integer({ min: -300, max: 300 }),
  fc.integer({ min: LAST - 300, max: LAST }),
  fc.integer({ min: FIRST, max: FIRST + 300 }),
)
/** Less than half the space. */
const step = fc.oneof(fc.integer({ min: 1, max: LAST }), fc.integer({ min: 1, max: 70_000 }))
const wrapped = (value: bigint): number => Number(BigInt.asIntN(32, value))

describe('base/seq32', () => {
  it('RFC 9293 §3.4: sums and differences are those of whole numbers modulo 2^32', async () => {
    await fc.assert(
      fc.property(seq, fc.integer(), (a, n) => {
        expect(seqAdd(a, n)).toBe(wrapped(BigInt(a) + BigInt(n)))
        expect(seqDiff(a, n)).toBe(wrapped(BigInt(a) - BigInt(n)))
        expect(seqDiff(seqAdd(a, n), a)).toBe(n)
      }),
    )
  })

  it('RFC 9293 §3.4: what lies less than 2^31 ahead is greater, wherever the numbers wrap', async () => {
    await fc.assert(
      fc.property(seq, step, (a, n) => {
        const b = seqAdd(a, n)
        expect([seqLt(a, b), seqGt(b, a), seqGeq(b, a)]).toEqual([true, true, true])
        expect([seqLt(b, a), seqGt(a, b), seqGeq(a, b)]).toEqual([false, false, false])
      }),
    )
  })

  it('RFC 9293 §3.4: a number is neither before nor behind itself', async () => {
    await fc.assert(
      fc.property(seq, a => {
        expect([seqLt(a, a), seqGt(a, a), seqGeq(a, a)]).toEqual([false, false, true])
      }),
    )
  })

  it('the ends of the space meet', () => {
    expect(seqAdd(LAST, 1)).toBe(FIRST)
    expect(seqLt(LAST, FIRST)).toBe(true)
    expect(seqLt(-1, 0)).toBe(true)
  })

  it('every result is an int32', async () => {
    await fc.assert(
      fc.property(seq, fc.integer(), (a, n) => {
        for (const value of [seqAdd(a, n), seqDiff(a, n)]) expect(value | 0).toBe(value)
      }),
    )
  })
})
