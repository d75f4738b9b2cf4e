import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { NameMemory } from '../names/name-cache.ts'
import { isAllowed, matchesName, parseRule, type RuleTarget } from './rules.ts'
import { formatRulesFile, openRulesFile, parseRulesFile, readAllowed } from './rules-file.ts'
import { DestinationList } from './rules-list.ts'

const TARGET: RuleTarget = { protocol: 'tcp', address: '192.0.2.1', port: 443, names: ['a.example.org'] }
const allows = (rules: string[] | null, change: Partial<RuleTarget> = {}): boolean =>
  isAllowed(rules?.map(text => parseRule(text)) ?? null, { ...TARGET, ...change })
const words = (text: string): string[] => text.split(/\s+/)

describe('gateway: rules', () => {
  it.each<[string, Partial<RuleTarget>, boolean]>([
    ['*.Example.ORG.:443', {}, true],
    ['*.example.org', { names: ['example.org', 'badexample.org'] }, false],
    ['*.example.org', { names: ['other.example', 'b.a.example.org'] }, true],
    ['*.Bücher.example', { names: ['a.xn--bcher-kva.example'] }, true],
    ['a.example.org', { names: [] }, false],
    ['a.example.org', { protocol: 'icmp', port: 0 }, true],
    ['a.example.org:443', { protocol: 'udp' }, false],
    ['a.example.org:443/UDP', { protocol: 'udp' }, true],
    ['a.example.org:440-442', {}, false],
    ['a.example.org/dns', {}, false],
    ['192.0.2.0/24:440-443', {}, true],
    ['192.0.2.128/25', {}, false],
    ['0.0.0.0/0', {}, true],
    ['2001:db8::/32/tcp', { address: '2001:db8::1' }, true],
    ['[2001:DB8::/32]:443', { address: '2001:db8::1' }, true],
    ['[64:ff9b::/96]:443', { address: '64:ff9b::c000:201' }, true],
    ['64:ff9b::/96', { address: '64:ff9b::c000:201' }, true],
    ['64:ff9b::/96', {}, false],
    ['192.0.2.1', { address: '64:ff9b::c000:201' }, true],
    ['192.0.2.0/24', { address: '::ffff:192.0.2.1' }, true],
    ['192.0.2.0/24', { address: '2002:c000:201::1' }, true],
    ['192.0.2.0/24', { address: '2001:db8::c000:201' }, false],
    ['*:443', { names: [] }, true],
    ['*', { port: 53 }, false],
    ['192.0.2.1:1-1000', { port: 853 }, false],
    ['192.0.2.1:53', { port: 53 }, true],
  ])('%s for %j: %s', (rule, change, expected) => expect(allows([rule], change)).toBe(expected))

  it.each([
    '',
    'a b',
    ...words(`https://a.example a.example/path a.*.example *a.example a..example a.example: a:0 a:65536 a:9-1 a:https
      a:1/sctp a:1/icmp 192.0.2.256 192.0.2.0/33 127.1 192.0.2.1/dns localhost 127.0.0.1 ::ffff:192.0.2.1 ü/x a,b`),
  ])('refuses %j', text => expect(() => parseRule(text)).toThrow(`the rule "${text}"`))

  it.each(
    words('[64:ff9b::/96] [2002::/16] [::/96] [::/8] [::/127] [64:ff9b::7f00:0/104] 0.0.0.0/1 126.0.0.0/7'),
  )('does not open the loopback for the prefix %s', host => {
    for (const address of ['127.0.0.1', '::1', '64:ff9b::7f00:1'])
      expect(allows([`${host}:443`], { address })).toBe(false)
  })

  it.each(
    words(
      '0.0.0.0 0.0.0.0/8 127.0.0.2 127.1.0.0/16 [::] [::ffff:0:0/96] [64:ff9b::127.0.0.1] [2002:7f00:1::]',
    ),
  )('refuses %s, which is not localhost', host =>
    expect(() => parseRule(`${host}:443`)).toThrow(/only localhost:PORT|in IPv6 form/),
  )

  it.each(words('localhost 127.0.0.1 127.0.0.0/8 [::1] [::ffff:127.0.0.1]'))(
    'opens the loopback for %s',
    host => expect(allows([`${host}:443`], { address: '127.0.0.1' })).toBe(true),
  )

  it('does not read a dot inside a label as a boundary', () => {
    expect(matchesName([parseRule('*.example.org')], 'a\\046example.org')).toBe(false)
  })

  it.each(
    words(`127.0.0.1 127.9.9.9 0.0.0.0 0.1.2.3 :: ::1 ::ffff:127.0.0.1 ::ffff:0.0.0.0 ::127.0.0.1 64:ff9b::127.0.0.1
      64:ff9b:: 64:ff9b:1::127.0.0.1 2002:7f00:1::`),
  )('closes %s unless a port of the loopback is named', address => {
    expect(allows(null, { address })).toBe(false)
    expect(allows(words('* a.example.org:443 *.internal 0.0.0.0/0 ::/0 localhost:80'), { address })).toBe(
      false,
    )
    expect(allows(['127.0.0.1:443'], { address })).toBe(true)
  })

  it.each(
    words(`10.1.2.3 172.31.0.1 192.168.0.1 100.64.0.1 169.254.1.1 224.0.0.251 255.255.255.255 fe80::1 fd00::1 fec0::1
      ff02::1 64:ff9b::10.0.0.1 64:ff9b:1::1 2002:a00:1::`),
  )('opens %s only by its address', address => {
    expect([null, ['*', 'a.example.org'], [address]].map(rules => allows(rules, { address }))).toEqual([
      true,
      false,
      true,
    ])
  })

  it.each(words('172.32.0.1 100.128.0.1 64:ff9b::192.0.2.1 2001:db8::1'))('opens %s by name', address => {
    expect(allows(['a.example.org'], { address })).toBe(true)
  })
})

describe('gateway: the list and its file', () => {
  it('gives rules that allow each call again', () => {
    const calls: Partial<RuleTarget>[] = [
      {},
      { protocol: 'icmp', port: 0, names: [], address: '2001:db8::1' },
      { protocol: 'udp', port: 53, names: [], address: '2001:db8::1' },
      { address: '10.0.0.1', names: ['db'] },
      { address: '::1', names: [] },
      { names: ['b.example', 'parallel.example'] },
    ]
    const list = new DestinationList(16)
    for (const name of words('a.example.org only.example parallel.example')) list.addLookup(name)
    for (const call of calls) list.addCall({ ...TARGET, ...call })
    list.addLookup('ads.example')
    list.addDeclined('ads.example', TARGET)
    expect(list.refused()).toEqual([{ rule: 'ads.example:443', count: 1 }])
    const rules = parseRulesFile(formatRulesFile(list.rules()), 'list')
    expect(rules).toEqual(
      words(`10.0.0.1:443 2001:db8::1/icmp [2001:db8::1]:53/udp a.example.org:443 b.example:443 db:443
        host.putnext.internal:443 only.example/dns parallel.example:443`),
    )
    expect(calls.filter(call => !allows(rules, call))).toEqual([])
  })

  it('reports a refusal once, and counts those beyond its bound', () => {
    const list = new DestinationList(1)
    expect(words('a a b').map(rule => list.addRefusal(rule))).toEqual([true, false, false])
    expect([list.refused(), list.omitted]).toEqual([[{ rule: 'a', count: 2 }], 1])
  })

  it.each(['utf8', 'utf16le'] as const)('reads and extends a file that Windows saved as %s', encoding => {
    const folder = mkdtempSync(join(tmpdir(), 'putnext-rules-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const file = join(folder, 'rules')
    writeFileSync(file, '\uFEFFversion 1\r\n\r\n\ta.example:1 # why\r\n"*.b.example"', encoding)
    expect(readAllowed([file, 'c'])).toEqual(['a.example:1', '*.b.example', 'c'])
    expect(openRulesFile(file)(['a.example:1', 'd'])).toBe(1)
    expect(readAllowed([file])).toEqual(['a.example:1', '*.b.example', 'd'])
  })

  it('says where a file is wrong, and does not guess that a rule is a file', () => {
    expect(() => parseRulesFile('a\n  b:0', 'list')).toThrow('list:2:3: the rule "b:0"')
    expect(() => parseRulesFile('version 2', 'list')).toThrow('list:1:9: version 2 is unknown')
    for (const start of ['', 'version '])
      expect(() => parseRulesFile(start + 'x'.repeat(9999), 'list')).toThrow(/^.{300,400}$/)
    expect(() => readAllowed(['package.json'])).toThrow('could be a file or a rule')
  })
})

describe('gateway: the memory of names', () => {
  it('forgets the pair that was given longest ago', () => {
    const memory = new NameMemory(2)
    expect(words('a b a c').map(name => memory.add('192.0.2.1', name))).toEqual([false, false, false, true])
    expect(memory.namesOf('192.0.2.1')).toEqual(['c', 'a'])
  })

  it('never gives an invented address to a second name', () => {
    const memory = new NameMemory(2)
    expect(words('a b c a').map(name => memory.synthesize(name, 4))).toEqual([
      '198.18.0.1',
      '198.18.0.2',
      null,
      '198.18.0.1',
    ])
    expect(memory.namesOf(memory.synthesize('b', 6)!)).toEqual(['b'])
  })
})
