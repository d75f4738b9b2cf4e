import { describe, expect, it } from 'vitest'
import { readHttpDate } from './http-date.ts'

const NOW = Date.UTC(2026, 11, 21)
const read = (text: string): string | null => {
  const ms = readHttpDate(text, NOW)
  return ms === null ? null : new Date(ms).toISOString()
}

describe('service/files/http-date, RFC 9110 §5.6.7', () => {
  it.each([
    ['Sun, 06 Nov 1994 08:49:37 GMT', '1994-11-06T08:49:37.000Z'],
    ['Sunday, 06-Nov-94 08:49:37 GMT', '1994-11-06T08:49:37.000Z'],
    ['Sun Nov  6 08:49:37 1994', '1994-11-06T08:49:37.000Z'],
    ['Tue Dec 15 11:00:00 2026', '2026-12-15T11:00:00.000Z'],
    ['Friday, 01-Jan-76 00:00:00 GMT', '2076-01-01T00:00:00.000Z'],
    ['Saturday, 01-Jan-77 00:00:00 GMT', '1977-01-01T00:00:00.000Z'],
    ['Sat, 31 Dec 2016 23:59:60 GMT', '2017-01-01T00:00:00.000Z'],
  ])('%s', (text, iso) => {
    expect(read(text)).toBe(iso)
  })

  it.each([
    '',
    '2027',
    'yesterday',
    '2026-12-15T11:00:00Z',
    'Sun, 06 Nov 1994 08:49:37',
    'Sun, 06 Nov 1994 08:49:37 EST',
    'Sun, 31 Nov 1994 08:49:37 GMT',
    'Sun, 06 Nov 1994 24:49:37 GMT',
    'Sun, 6 Nov 1994 08:49:37 GMT',
    'Sun, 06 nov 1994 08:49:37 GMT',
  ])('%j is no date', text => {
    expect(read(text)).toBeNull()
  })
})
