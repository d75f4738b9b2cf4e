// @module-tag long
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { parseLab } from '../../../entry/lab.ts'
import { parseNodeConfig } from '../../../entry/node.ts'

const directory = mkdtempSync(join(tmpdir(), 'extent-'))
afterAll(() => rmSync(directory, { recursive: true }))
const write = (name: string, text: string): void => writeFileSync(join(directory, name), text)
write('long.trace', '2900000\n')

const lines = (count: number, line: (i: number) => string): string =>
  Array.from({ length: count }, (_, i) => `  ${line(i)}\n`).join('')
const lab = (rest: string, variables = {}) =>
  parseLab('l.yaml', `version: 1\nname: x\nmode: sim\n${rest}`, { directory, variables })
const PAIR = 'nodes: {a: , b: }\nlinks: [a -- b]\n'
const MANY = 'nodes: {a: , n1..1000: }\n'
const LONG = 'x'.repeat(200_000)

describe('the budget of a file', () => {
  it.each([
    [
      'the variable v5',
      `${PAIR}variables:\n  v0: xxxxxxxxxx\n${lines(9, i => `v${i + 1}: ${`$v${i}`.repeat(10)}`)}`,
    ],
    ['this alias', `${PAIR}variables: {v: ${LONG}}\nx-a: &a $v$v\nx-b: [${'*a,'.repeat(400)}]`],
    ['these settings for each node', `${MANY}defaults: {node: {kind: linux, exec: [${LONG}]}}`],
    ['these settings for each node', `nodes: {n1..1000: {kind: linux, exec: [${LONG}]}}`],
    [
      'the events up to here',
      `${MANY}events:\n${lines(50, () => '- at 0s: flows n1..1000 n1..1000 pairs=all')}`,
    ],
    ...['count=1000000 every=1ms', 'arrivals=1000/s for=900s', 'load=8mbit for=900s'].map(options => [
      'the flows up to here',
      `${PAIR}events:\n${lines(50, () => `- at 0s: flows a b size=1KB ${options}`)}`,
    ]),
    ['the traces up to here', `${MANY}links: [{endpoints: [a, n1..300], impair: {trace: long.trace}}]`],
    [
      'the traces up to here',
      `${MANY}links: [a -- n1..300]\ndefaults: {link: {impair: {trace: long.trace}}}`,
    ],
    ['the traces up to here', `${MANY}links: [{segment: s, members: [n1..30], impair: {trace: long.trace}}]`],
    ['the traces up to here', `${PAIR}events:\n${lines(300, () => '- at 0s: impair a--b trace=long.trace')}`],
  ])('ends with %s: %#', (what, rest) => {
    expect(() => lab(rest)).toThrow(new RegExp(`^l\\.yaml:\\d+:\\d+: .*with ${what}.* 4 million values`))
  })

  it('counts given values, and refuses long chains and many links before it expands them', () => {
    expect(() => lab(`${PAIR}variables: {v: x}\nx-a: ${'$v'.repeat(21)}`, { v: LONG })).toThrow(
      'l.yaml:7:6: with',
    )
    expect(() => lab(`${PAIR}variables:\n${lines(600, i => `v${i}: $v${i + 1}`)}`)).toThrow(
      'l.yaml:507:9: more than 500',
    )
    expect(() => lab(`${MANY}links:\n${lines(400, () => '- a -- n1..1000')}`)).toThrow(
      '4096 links, not 400000',
    )
  })

  it("weighs a node file's traces before it reads one", () => {
    for (let i = 0; i < 40; i++) {
      write(`${i}.trace`, '')
      truncateSync(join(directory, `${i}.trace`), 30e6)
    }
    const links = lines(40, i => `- {name: t${i}, driver: tun, modules: [{impair: {trace: ${i}.trace}}]}`)
    expect(() => parseNodeConfig(`version: 1\nname: a\nlinks:\n${links}`, 'a.yaml', { directory })).toThrow(
      /^a\.yaml:38:\d+: .*with the traces up to here/,
    )
  })

  it('has room for a long trace on 100 links, and reads a table once', () => {
    write('web.txt', '1000 1\n')
    const { links, events } = lab(
      'nodes: {a: , n1..100: }\nlinks: [{endpoints: [a, n1..100], impair: {trace: long.trace}}]\n' +
        'events: [at 0s: flows a n1 sizes=web.txt, at 1s: flows a n2 sizes=./web.txt]',
    )
    expect(links.filter(({ impair }) => impair?.traceData)).toHaveLength(100)
    expect(events![0]!.sizes).toBe(events![1]!.sizes)
  })

  it('refuses a trace whose header names another unit', () => {
    const withHeader = (header: string) => () => {
      write('a.trace', `${header}\r\n1\r\n2\r\n`)
      lab(`${PAIR}defaults: {link: {impair: {trace: a.trace}}}`)
    }
    for (const header of ['# time (s)', '# time_us', '# Times are in seconds.'])
      expect(withHeader(header)).toThrow('a.trace:1:1: the header says')
    for (const header of ['# time (ms)', '# a drive of 140 seconds', '# recorded in the US', '# times'])
      expect(withHeader(header)).not.toThrow()
  })
})
