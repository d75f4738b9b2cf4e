import { describe, expect, it } from 'vitest'
import { readDomainNames } from './domain-names.ts'

const read = (text: string): string[] => readDomainNames(Buffer.from(text, 'latin1'))
const LONG = `\x3f${'a'.repeat(63)}`

describe('wire/domain-names', () => {
  it('RFC 1035 §4.1.4: names, whole and by pointers, with zeros behind them', () => {
    expect(read('\x03lab\x07example\x00\x01b\xc0\x00\xc0\x04\x00\x00')).toEqual([
      'lab.example',
      'b.lab.example',
      'example',
    ])
  })

  it.each([
    ['a pointer to itself', '\x01a\x00\xc0\x03'],
    ['two that point in a circle', '\x01a\x00\x01b\xc0\x03'],
    ['a pointer forwards', '\x01a\x00\xc0\x06\x00\x01b\x00'],
    ['a label beyond the end', '\x01a\x00\x09b'],
    ['no end', '\x01a\x00\x01b'],
    ['a sign that no domain has', '\x01a\x00\x02\x1b[\x00'],
    ['more than 253 characters', `\x01a\x00${LONG.repeat(4)}\x00`],
  ])('%s ends the list', (_what, text) => {
    expect(read(text)).toEqual(['a'])
  })

  it('has 32 names at the most', () => {
    expect(read('\x01a\x00'.repeat(40))).toHaveLength(32)
  })
})
