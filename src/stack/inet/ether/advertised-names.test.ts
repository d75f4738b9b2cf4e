import { describe, expect, it } from 'vitest'
import { AdvertisedNames } from './advertised-names.ts'

const SECOND = 1_000_000

describe('ether/advertised-names', () => {
  it('RFC 8106 §5.1: each is good for its time, until it is told anew or taken back', () => {
    const names = new AdvertisedNames()
    names.update([{ name: 'fd00::1', seconds: 10 }], 0)
    names.update([{ name: 'fd00::2', seconds: Number.POSITIVE_INFINITY }], 0)
    expect(names.at(9 * SECOND)).toEqual(['fd00::1', 'fd00::2'])
    expect(names.at(10 * SECOND)).toEqual(['fd00::2'])
    names.update([{ name: 'fd00::1', seconds: 10 }], 9 * SECOND)
    names.update([{ name: 'fd00::2', seconds: 0 }], 9 * SECOND)
    expect(names.at(18 * SECOND)).toEqual(['fd00::1'])
  })

  it('has eight at the most, those that last longest', () => {
    const names = new AdvertisedNames()
    names.update(
      Array.from({ length: 20 }, (_, i) => ({ name: `fd00::${i}`, seconds: i + 1 })),
      0,
    )
    expect(names.at(0)).toEqual(Array.from({ length: 8 }, (_, i) => `fd00::${i + 12}`))
  })
})
