import { describe, expect, it } from 'vitest'
import { formatBytes, makeAxis } from '../../plot/axis.ts'
import { escapeText, wrap } from '../../plot/svg.ts'
import { COPIES_ARMS } from '../copies/copies-steps.ts'
import { styleOf } from './marks.ts'
import { digits, formatRange, narrowRange } from './numbers.ts'

const texts = (...given: Parameters<typeof makeAxis>): string[] =>
  makeAxis(...given).ticks.map(({ text }) => text)

describe('bench/report/axis', () => {
  it('is linear from 0 unless that hides the small ones', () => {
    expect(texts([3, 20], [0, 300])).toEqual(['0', '5', '10', '15', '20'])
    expect(makeAxis([3, 20], [0, 100]).position(0)).toBe(0)
    expect(makeAxis([3, 20], [0, 100]).position(20)).toBe(100)
    const log = makeAxis([1, 10, 100], [0, 100])
    expect([1, 10, 100].map(value => Math.round(log.position(value)))).toEqual([0, 50, 100])
  })

  it('a log axis has a place for 0, before all others', () => {
    const axis = makeAxis([0, 10, 1_000], [100, 400], { log: true })
    expect(axis.position(0)).toBe(100)
    expect(axis.position(10)).toBeGreaterThan(120)
    expect(axis.position(1_000)).toBeCloseTo(400)
    expect(axis.ticks[0]).toEqual({ at: 100, text: '0' })
    const upwards = makeAxis([0, 10, 1_000], [400, 100], { log: true })
    expect(upwards.position(0)).toBe(400)
    expect(upwards.position(10)).toBeLessThan(380)
  })

  it('one value alone, none above 0, or none that has a place still has an axis', () => {
    const odd = [null as never, Number.NaN, undefined as never, Number.POSITIVE_INFINITY, -Infinity]
    for (const values of [
      [5],
      [0],
      [-1, 0],
      [1, 1],
      [],
      odd,
      [1, ...odd, 10],
      [5e-324, 1],
      [1, Number.MAX_VALUE],
    ])
      for (const log of [undefined, true, false]) {
        const { position, ticks } = makeAxis(values, [0, 100], log === undefined ? {} : { log })
        expect(ticks.length).toBeGreaterThan(0)
        expect(ticks.length).toBeLessThan(1_000)
        for (const { at } of ticks) expect(Number.isFinite(at)).toBe(true)
        expect(Number.isFinite(position(1))).toBe(true)
      }
  })

  it('texts of ticks do not run into each other, and decades have theirs', () => {
    const sizes = [64, 256, 1_024, 4_096, 16_384, 65_536, 262_144, 1_048_576]
    const reported = texts(sizes, [0, 170], { log: true, at: sizes, text: formatBytes })
    expect(reported).toHaveLength(8)
    expect(reported.filter(text => text !== '').length).toBeLessThan(6)
    expect(texts([0.02, 90], [90, 0], { log: true }).filter(text => text !== '')).toEqual([
      '0.1',
      '1',
      '10',
      '100',
    ])
  })

  it('sizes are powers of two', () => {
    expect([64, 1_024, 65_536, 1_048_576].map(formatBytes)).toEqual(
      ['64 B', '1 KiB', '64 KiB', '1 MiB'].map(text => text.replace(' ', '\u00a0')),
    )
  })

  it('all arms differ without colour, by shape and filling', () => {
    const looks = [...COPIES_ARMS, 'write'].map(id => `${styleOf(id).shape} ${styleOf(id).hollow}`)
    expect(new Set(looks.slice(0, -1)).size).toBe(COPIES_ARMS.length)
    expect(looks.at(-1)).not.toBe(`${styleOf('sendOwned').shape} ${styleOf('sendOwned').hollow}`)
  })
})

describe('bench/numbers', () => {
  it('three digits, whole ones whole', () => {
    expect([0, 3, 2.7, 0.08214, 21.149, 3_190.4, 1_684_651, -0.25, 0.00001].map(digits)).toEqual([
      '0',
      '3',
      '2.70',
      '0.0821',
      '21.1',
      '3,190',
      '1,680,000',
      '-0.250',
      '1.00e-5',
    ])
    expect(digits(Number.NaN)).toBe('?')
  })

  it('ranges', () => {
    expect(formatRange(1.2, 1.3)).toBe('1.20 to 1.30')
    expect(formatRange(1.2001, 1.2002)).toBe('1.20')
    expect(formatRange(0.9999, 1)).toBe('1.00')
    expect(narrowRange(0.9999, 1)).toBe('')
    expect(narrowRange(1.2, null as never)).toBe('1.20–?')
    expect(narrowRange(1.2, 1.3)).toBe('1.20–1.30')
    expect(narrowRange(-0.2, 0.3)).toBe('-0.200 to 0.300')
  })
})

describe('bench/report/svg', () => {
  it('escapes and wraps', () => {
    expect(escapeText('<a & "b">')).toBe('&lt;a &amp; &quot;b&quot;&gt;')
    expect(wrap('chains, segmentation offload', 17)).toEqual(['chains,', 'segmentation', 'offload'])
    expect(wrap('incomprehensibilities', 5)).toEqual(['incomprehensibilities'])
  })
})
