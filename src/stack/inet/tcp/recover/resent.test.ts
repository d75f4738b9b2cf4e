import { describe, expect, it } from 'vitest'
import { RESENT_RANGES_MAX, ResentRanges } from './resent.ts'

describe.each([0, 0x7fffffff - 25, -25])('tcp/resent, from sequence number %i', first => {
  const at = (n: number): number => (first + n) | 0

  it('gives each resent byte away once, in any order', () => {
    const resent = new ResentRanges()
    resent.add(at(0), at(20))
    resent.add(at(20), at(50))
    expect(resent.take(at(40), at(60))).toBe(false)
    for (const n of [10, 40, 20, 0, 30]) {
      expect(resent.overlaps(at(0), at(50))).toBe(true)
      expect([resent.take(at(n), at(n + 10)), resent.take(at(n), at(n + 10))]).toEqual([true, false])
    }
    expect(resent.overlaps(at(0), at(50))).toBe(false)
  })

  it('drops the oldest range when it is full, and those outside the window', () => {
    const resent = new ResentRanges()
    for (let i = 0; i <= RESENT_RANGES_MAX; i++) resent.add(at(20 * i), at(20 * i + 10))
    const kept = (): boolean[] => [0, 20, 40, 60].map(n => resent.overlaps(at(n), at(n + 10)))
    expect(kept()).toEqual([false, true, true, true])
    resent.pruneOutside(at(35), at(55))
    expect(kept()).toEqual([false, false, true, false])
  })
})
