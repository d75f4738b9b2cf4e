import { existsSync, readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { ROUTER_RULES, SPELLINGS } from '../../../../../test/support/inet/filter/samples.ts'
import type { StackError } from '../../../base/errors.ts'
import { titleWithSkipReason } from '../../../host/testing/requirements.ts'
import { ruleSetText } from './print.ts'
import { readCommands } from './read-commands.ts'

const EXAMPLES = '/usr/share/doc/nftables/examples'
const BASE = `table inet t {
  set s { type ipv4_addr; elements = { 10.0.0.1 } }
  chain c { type filter hook input priority 0; ip saddr @s jump d; }
  chain d { counter; }
}`

const listed = (text: string): string => ruleSetText(readCommands(text, 'f').rules, 0, false)

function refusalOf(text: string): string {
  const { rules } = readCommands(BASE, 'base')
  const before = ruleSetText(rules, 0, true)
  try {
    readCommands(text, 'f', rules)
  } catch (error) {
    expect(ruleSetText(rules, 0, true)).toBe(before)
    expect(error).toMatchObject({ code: 'ERR_BAD_CONFIG' })
    return `${(error as Error).message.split('\n')[0]}; ${(error as StackError).hint}`
  }
  return 'accepted'
}

describe('filter/rules', () => {
  it("reads a router's rules, and reads its own listing back", () => {
    const text = listed(ROUTER_RULES)
    expect(text).toContain('tcp dport { 22, 80, 443, 8000-8010 } counter name "web" accept')
    expect(listed(text)).toBe(text)
  })

  it
    .skipIf(!existsSync(EXAMPLES))
    .each(
      'workstation inet-filter ipv4-filter ipv6-filter ipv4-mangle ipv6-mangle ipv4-raw ipv6-raw overview sets_and_maps'.split(
        ' ',
      ),
    )(titleWithSkipReason("reads Debian's example %s", existsSync(EXAMPLES) ? '' : 'no nft'), name => {
    // One example begins by deleting this table.
    const text = listed(`table filter\n${readFileSync(`${EXAMPLES}/${name}.nft`, 'utf8')}`)
    expect(text).toContain('chain')
    expect(listed(text)).toBe(text)
  })

  it.each(SPELLINGS)('reads spelling %# of nft, and its own listing of that', (text, part) => {
    expect(listed(text)).toContain(part)
    expect(listed(listed(text))).toBe(listed(text))
  })

  it('destroys what exists, and passes over what does not', () => {
    const text = `destroy table inet t; ${BASE}; destroy set inet t other; destroy chain ip t c`
    expect(listed(`${text}; destroy table inet t; ${text}`)).toBe(listed(BASE))
  })

  it('reads the elements of sets with counters and limits, as nft lists them', () => {
    const set = (properties: string, element: string): string =>
      `table t { set s { type ipv4_addr; ${properties}; elements = { 10.0.0.1 ${element} }; }; }`
    const { deferred } = readCommands(
      set('timeout 1m', 'limit rate over 9/minute timeout 1m expires 5s'),
      'f',
    )
    expect(deferred).toHaveLength(1)
    expect(listed(set('counter', 'counter packets 1 bytes 2'))).toContain('elements = { 10.0.0.1 }')
  })

  it('places rules as nft does, and keeps their handles', () => {
    const { rules } = readCommands(
      `add table t; add chain t c; add rule t c tcp dport 1; add rule t c tcp dport 2; insert rule t c tcp dport 3
      add rule t c handle 2 tcp dport 4; insert rule t c index 1 tcp dport 5; replace rule t c handle 3 tcp dport 6
      delete rule t c handle 2`,
      'f',
    )
    expect(ruleSetText(rules, 0, true).match(/\d # handle \d/g)).toEqual([
      '3 # handle 4',
      '5 # handle 6',
      '4 # handle 5',
      '6 # handle 3',
    ])
  })

  it('shows the place of a mistake', () => {
    expect(() => readCommands('table t {\r\n\tchain c { tcp dport 99999; }\r\n}', 'a.nft')).toThrow(
      'a.nft:2:22: unexpected "99999"\n  chain c { tcp dport 99999; }\n                      ^',
    )
  })

  it.each([
    [
      'table ip n { chain p { type nat hook prerouting priority 0; } }',
      /f:1:29: "nat" is not supported; .* translates no/,
    ],
    ['add rule inet t c masquerade', /f:1:19: "masquerade" is not supported/],
    ['table netdev n', /"netdev" is not supported; .*ip, ip6 or inet/],
    ['add rule inet t c meta mark set 1', /"mark" is not supported/],
    ['add rule inet t c ip daddr set 10.0.0.1', /changes no packets/],
    ['include "/etc/x.nft"', /--file FILE/],
    ['add rule inet t c ip saddr example.org', /host names are not looked up/],
    ['add rule inet t c tcp dport 022', /unexpected "022"/],
    ['add rule inet t c tcp dport 22,80', /needs braces/],
    ['add rule inet t c tcp dport 9-1', /ends before it begins/],
    ['add rule inet t c tcp dport 1 udp dport 1', /another protocol/],
    ['add rule inet t c ip saddr 10.0.0.1 icmpv6 type 1', /needs IPv6/],
    ['add rule inet t c accept counter', /no effect after "accept"/],
    ['add rule inet t c tcp flags & syn|ack == syn', /f:1:34: .* parentheses/],
    ['add rule inet t c tcp dport @s', /holds ipv4_addr, but the key is inet_service/],
    [
      'add set inet t r { type ipv4_addr; flags interval; }; add rule inet t c add @r { ip saddr }',
      /cannot change r/,
    ],
    [
      'add set inet t r { type ipv4_addr; flags interval; elements = { 10.0.0.0/8 timeout 1h } }',
      /r has no timeouts/,
    ],
    [
      'add set inet t r { type ipv4_addr; flags interval; timeout 1h; elements = { 10.0.0.0/8, 10.1.0.0/16 } }',
      /overlap; give each key one timeout/,
    ],
    ['add set inet t r { type ipv4_addr; elements = { 10.0.0.1 limit rate 1/second } }', /only a rule/],
    ['create chain inet t d', /exists already/],
    ['define a = 1; table t { define a = 2; }', /defined already/],
    ['add rule inet t c tcp dport { }', /this set is empty/],
    ['add rule inet t c iif 2', /name of a link/],
    ['table t { set s { type ipv4_addr; }', /the table t has no end/],
    ['add rule inet t c tcp dport vmap { 1-5 : drop, 5 : accept }', /1-5 and 5 overlap/],
    ['add rule inet t c tcp dport $x', /\$x is not defined/],
    ['add rule inet t c jump e', /f:1:24: there is no chain e/],
    ['add rule inet t d jump d', /a loop: c -> d -> d/],
    ['add chain inet t e; add rule inet t e goto c', /c has a hook/],
    ['add element inet t s { 10.0.0.0/8 }', /flags interval/],
    ['delete element inet t s { 10.0.0.2 }', /is not in s/],
    ['delete set inet t s', /a rule uses the set s/],
    ['delete chain inet t d', /there is no chain d/],
    ['flush ruleset; add rule inet t c drop', /there is no table inet t/],
    [
      'flush chain inet t c; add element inet t s { 10.0.0.2 }; table t { chain c {',
      /the chain c has no end/,
    ],
    [`define a = { 1, 1 }\n${'redefine a = { $a, $a }\n'.repeat(30)}`, /variables are too large/],
    [
      `table t { ${Array.from({ length: 18 }, (_, i) => `chain c${i} { jump c${i + 1}; }`).join('; ')} }`,
      /nest deeper/,
    ],
    [
      `table t { ${Array.from({ length: 9 }, (_, i) => `chain c${i} { ${`jump c${i + 1};`.repeat(9)} }`).join('; ')}; chain c9 }`,
      /could meet more than/,
    ],
  ])('refuses mistake %#, and changes nothing', (text, message) => {
    expect(refusalOf(text)).toMatch(message)
  })
})

it.each([
  ['size 7', 7],
  ['', 65_535],
])('a set with "%s" that a rule fills holds %d elements', (size, expected) => {
  const text = `table inet t { set s { type ipv4_addr; ${size} }; chain c { add @s { ip saddr }; }; }`
  const [table] = readCommands(text, 'f').rules.values()
  expect(table!.sets.get('s')!.size).toBe(expected)
})
