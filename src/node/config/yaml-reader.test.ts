// @module-tag long
import * as v from 'valibot'
import { describe, expect, it } from 'vitest'
import { ConfigError, ConfigFile } from './yaml-reader.ts'

function read(text: string): unknown {
  return new ConfigFile('f.yaml', text).check(v.unknown())
}

function refusal(text: string): string {
  try {
    read(text)
  } catch (error) {
    if (error instanceof ConfigError) return error.message
    throw error
  }
  return 'taken'
}

describe('node/yaml-reader: values', () => {
  it('of every kind', () => {
    expect(read('a: 1\nb: [yes, 0x10, 1.5, ~, "5", true]\nc: {e: }\n7: g\n007: h\nnull: i\n')).toEqual({
      a: 1,
      b: ['yes', 16, 1.5, null, '5', true],
      c: { e: null },
      7: 'g',
      '007': 'h',
      null: 'i',
    })
  })

  it('an x- key is a comment beside fixed keys, and a name among names unless it defines an anchor', () => {
    const file = new ConfigFile('f.yaml', 'x-why: a\nnames: {x-usual: &u {x-why: b}, x-ray: *u}')
    const schema = v.strictObject({ names: v.record(v.string(), v.strictObject({})) })
    expect(file.check(schema)).toEqual({ names: { 'x-ray': {} } })
  })

  it('a date is text, also in a file that asks for YAML 1.1', () => {
    const file = new ConfigFile('f.yaml', '%YAML 1.1\n---\nday: 2026-01-02')
    expect(file.check(v.strictObject({ day: v.string() }))).toEqual({ day: '2026-01-02' })
  })

  it('a word that YAML would change is text where text is expected, and a number where a number is', () => {
    const schema = v.strictObject({
      text: v.string(),
      number: v.number(),
      flag: v.union([v.boolean(), v.string()]),
    })
    const file = new ConfigFile('f.yaml', '{text: 1.10, number: 1.10, flag: True}')
    expect(file.check(schema)).toEqual({ text: '1.10', number: 1.1, flag: true })
    expect(refusal('key: !secret')).toContain('begins with ! as a tag: put the text in quotes')
  })

  it('a number that cannot hold its digits is text where the schema does not say', () => {
    const file = new ConfigFile('f.yaml', '[12345678901234567890, 12e3456, 0.10, 1e21, .inf]')
    expect(file.check(v.unknown())).toEqual(['12345678901234567890', '12e3456', 0.1, 1e21, Infinity])
  })

  it('merge keys: own keys win wherever they stand, earlier sources win over later ones, order stays', () => {
    const text = 'x-a: &a {p: 1, q: 1}\nx-b: &b {q: 2, r: 2}\nc: {o: 0, <<: [*a, *b], p: 3}\n"<<": word\n'
    const value = read(text) as { c: object }
    expect(value).toEqual({ c: { o: 0, p: 3, q: 1, r: 2 }, '<<': 'word' })
    expect(Object.keys(value.c)).toEqual(['o', 'p', 'q', 'r'])
    expect(refusal('a: {<<: 5}')).toBe('f.yaml:1:9: << takes a mapping, or a list of them')
  })

  it('an anchor may be used as often as there are nodes, and be given anew', () => {
    const names = Array.from({ length: 256 }, (_, i) => `n${i}`)
    const text = `x-usual: &usual { services: [echo] }\n${names.map(name => `${name}: *usual\n`).join('')}`
    expect(read(text)).toEqual(Object.fromEntries(names.map(name => [name, { services: ['echo'] }])))
    expect(read('[&a 1, *a, &a 2, *a]')).toEqual([1, 1, 2, 2])
  })
})

describe('node/yaml-reader: what is refused, with its limit', () => {
  it.each([
    ['lists in lists', `x-a: ${'['.repeat(1_000)}${']'.repeat(1_000)}`],
    ['lists that never end', '['.repeat(500_000)],
    ['lists of lines', '- '.repeat(500_000)],
    ['keys of keys', '? '.repeat(500_000)],
    [
      'aliases of aliases',
      `- &a0 []\n${Array.from({ length: 200 }, (_, i) => `- &a${i + 1} [*a${i}]\n`).join('')}`,
    ],
  ])('%s, nested too deeply', (_, text) => {
    expect(refusal(text)).toMatch(/^f\.yaml:\d+:\d+: nested too deeply: at most 100 levels/)
  })

  it('100 levels are not too deep', () => {
    // The parser counts the document, its list and what stands in the last one, too.
    expect(refusal(`${'['.repeat(97)}${']'.repeat(97)}`)).toBe('taken')
  })

  it('aliases that multiply', () => {
    const lines = ['a: &a [x, x, x, x, x, x, x, x, x]']
    for (const [last, next] of ['ab', 'bc', 'cd', 'de', 'ef', 'fg', 'gh'])
      lines.push(`${next}: &${next} [${Array(9).fill(`*${last}`).join(', ')}]`)
    expect(refusal(lines.join('\n'))).toMatch(/too much is repeated by aliases: at most 250000 values/)
  })

  it.each([
    ['a fence of Markdown', '```yaml\na: 1\n```\n', 'f.yaml:1:3: this line is Markdown'],
    ['a tab', 'a:\n  b: 1\n\tc: 2\n', 'f.yaml:3:1: the indentation contains a tab'],
    ['a blank of a web page', 'a: 1\nb:\u00A02\nc: 3\n', 'f.yaml:2:3: this is a special space character'],
  ])('%s is told as the cause', (_, text, message) => {
    expect(refusal(text)).toContain(message)
  })

  it('what follows from a tab is not told beside it; a mistake in front of it is', () => {
    expect(refusal('links:\n\t- name: a\n    driver: tun\n    mtu: 9\nx: 1\n')).toBe(
      'f.yaml:2:1: the indentation contains a tab: YAML allows only spaces',
    )
    expect(refusal('a: "x" y\nlinks:\n\t- name: a\n').split('\n')).toHaveLength(2)
  })

  it('an alias of nothing, and one within itself', () => {
    expect(refusal('a: *b\nb: &b 1')).toBe('f.yaml:1:4: there is no anchor &b in front of this')
    expect(refusal('a: &a [*a]')).toBe('f.yaml:1:8: *a is inside the value that it refers to')
  })

  it('a key twice, and a key that is a mapping', () => {
    expect(refusal('1: a\n"1": b')).toBe('f.yaml:2:1: keys must be unique: "1" is here already')
    expect(refusal('name: {{ name }}')).toBe('f.yaml:1:8: a key must be a word or a number')
  })

  it('under a key that begins with x-, any key is left out, until an alias uses it', () => {
    const text = 'x-notes: &n {[a, b]: 1, c: {{ d }}}\ne: 2'
    expect(new ConfigFile('f.yaml', text).check(v.strictObject({ e: v.number() }))).toEqual({ e: 2 })
    expect(refusal(`${text}\nf: *n`)).toContain('a key must be a word or a number')
  })

  it('a wrong value behind an alias is reported where it is used', () => {
    const file = new ConfigFile('f.yaml', 'x-a: &a 1\nb: *a')
    expect(() => file.check(v.object({ b: v.string() }))).toThrow('f.yaml:2:4: b: must be string')
  })

  it('more words than any honest file has', () => {
    expect(refusal('[a, '.concat('a, '.repeat(340_000)))).toMatch(/too long: at most 500000 tokens$/)
  })

  it('50 mistakes of a file are told, the others counted', () => {
    const keys = Array.from({ length: 5_000 }, (_, i) => `k${i}: 1\n`).join('')
    const file = new ConfigFile('f.yaml', keys)
    const check = (): unknown => file.check(v.record(v.string(), v.string()))
    expect(check).toThrow(
      'f.yaml:50:6: k49: must be string, not 1; put it in quotes\nf.yaml: 4950 more problems',
    )
    expect(refusal(']'.repeat(100_000)).split('\n').length).toBeLessThanOrEqual(50)
  })
})

it('an error lists its problems without positions, and counts the rest', () => {
  const problems = [
    { line: 2, column: 1, where: 'mtu', message: 'is too large' },
    { line: 1, column: 1, where: '', message: 'is no mapping' },
  ]
  expect(new ConfigError('a.yaml', problems, 3).withoutPositions()).toBe(
    'is no mapping\nmtu: is too large\n3 more problems',
  )
})
