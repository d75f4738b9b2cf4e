import { describe, expect, it } from 'vitest'
import type { ChosenTransport } from '../../transport/rpc-transport.ts'
import { FilterProgram } from './compile.ts'
import { readCommands } from './rules/read-commands.ts'
import { transportGap } from './transport-gap.ts'

const IP: ChosenTransport = {
  name: 'sr',
  over: { ip: 253 },
  served: new Set([7379]),
  called: [7382],
  forwards: false,
}
const UDP: ChosenTransport = { ...IP, over: { udp: 1021 } }

interface Setting {
  readonly policy?: string
  readonly hook?: string
  readonly more?: string
  readonly transport?: ChosenTransport
}

function gapOf(
  rules: readonly string[],
  { policy = 'accept', hook = 'input', more = '', transport = IP }: Setting,
) {
  const chain = `chain c { type filter hook ${hook} priority 0; policy ${policy}\n${rules.join('\n')}\n}`
  return transportGap(
    new FilterProgram(readCommands(`table inet t {\n${more}\n${chain}\n}`, '').rules),
    transport,
  )
}
const adviceOf = (text: string): string[] =>
  text.split('\n  ').filter((line, at) => at > 0 && !line.startsWith('or,'))
const TH = 'meta l4proto 253 th dport 7379'

describe('a switch that gets around a rule is found, and the advice closes the gap', () => {
  it.each<[string[], string[], Setting?]>([
    [['tcp dport 7379 drop'], [`${TH} drop`]],
    [['tcp dport 7379 drop'], ['udp dport 1021 drop'], { transport: UDP }],
    [['th dport 7379 drop'], ['udp dport 1021 drop'], { transport: UDP }],
    [['tcp dport { 22, 7000-8000 } counter reject with tcp reset'], [`${TH} counter reject`]],
    [['tcp dport != 22 drop'], ['meta l4proto 253 drop']],
    [['meta l4proto tcp drop'], ['meta l4proto 253 drop']],
    [['ip saddr 10.0.0.0/8 tcp dport 7379 drop'], [`${TH} ip saddr 10.0.0.0/8 drop`]],
    [['ip6 saddr != fd00::/16 tcp dport 7379 drop'], [`${TH} ip6 saddr != fd00::/16 drop`]],
    [['iifname "eth*" tcp dport 7379 drop'], [`${TH} iifname "eth*" drop`]],
    [['ip saddr . tcp dport { 10.0.0.9 . 7379 } drop'], [`${TH} ip saddr 10.0.0.9 drop`]],
    [['tcp dport vmap { 22 : accept, 7379 : drop }'], [`${TH} drop`]],
    [
      ['tcp flags syn limit rate over 9/second drop'],
      ['meta l4proto 253 ct state new limit rate over 9/second burst 5 packets drop'],
    ],
    [
      ['ip saddr 10.0.0.1 tcp dport 7379 accept', 'tcp dport 80 drop', 'tcp dport 7379 drop'],
      [`${TH} ip saddr 10.0.0.1 accept`, `${TH} drop`],
    ],
    [
      ['tcp dport 7379 jump guard'],
      [`${TH} jump guard`],
      { more: 'chain guard { ip saddr 10.0.0.9 drop; }' },
    ],
    [
      ['ip saddr @bad tcp dport 7379 drop'],
      [`${TH} ip saddr @bad drop`],
      { more: 'set bad { type ipv4_addr; flags dynamic; }' },
    ],
    [['tcp dport 7382 drop'], ['meta l4proto 253 th dport 7382 drop'], { hook: 'output' }],
    [['tcp sport 7379 drop'], ['meta l4proto 253 th sport 7379 drop'], { hook: 'output' }],
    [
      ['tcp dport 7382 drop'],
      ['meta l4proto 253 th dport 7382 drop'],
      { hook: 'forward', transport: { ...IP, forwards: true } },
    ],
    [
      ['ct state established accept', 'meta l4proto udp accept'],
      ['udp dport 1021 drop'],
      { policy: 'drop', transport: UDP },
    ],
    [['meta l4proto 253 accept', 'tcp dport 7379 drop'], [`${TH} drop`]],
  ])('%j', (rules, advice, setting = {}) => {
    const gap = gapOf(rules, setting)
    expect(gap).toMatchObject({ isBypass: true, text: expect.stringContaining('the transport sr') })
    expect(adviceOf(gap!.text)).toEqual(advice)
    expect(gapOf([...advice, ...rules], setting)?.isBypass ?? false).toBe(false)
  })

  it.each<[string[], Setting?]>([
    [['ip saddr { 10.0.0.1, 10.0.0.5 } tcp dport 7379 drop', `${TH} ip saddr 10.0.0.1 drop`]],
    [['iifname "eth1" jump guard'], { more: 'chain guard { tcp dport 7379 drop; }' }],
    [['meta l4proto != tcp accept', 'ip saddr 10.0.0.9 drop']],
    [['tcp dport 7379 limit rate 5/second accept', 'tcp dport 7379 drop']],
  ])('%j', (rules, setting = {}) => expect(gapOf(rules, setting)?.isBypass).toBe(true))
})

it.each<[string[], Setting?]>([
  [['tcp dport 22 drop']],
  [['tcp dport 7382 drop']],
  [['tcp dport 7382 drop'], { hook: 'forward' }],
  [['th dport 7379 drop']],
  [['ip saddr 10.0.0.9 drop']],
  [['tcp flags & (fin | syn) == fin | syn drop', 'tcp flags & syn != syn ct state new drop']],
  [['tcp dport 7379 drop'], { policy: 'drop' }],
  [['tcp dport 7379 drop', 'meta l4proto 253 drop']],
  [[`${TH} accept`, 'tcp dport 7379 drop']],
  [['meta l4proto 253 accept', 'meta l4proto tcp drop']],
  [['tcp dport 22 accept', 'meta l4proto 253 accept'], { policy: 'drop' }],
  [['udp dport 1021 accept', 'tcp dport 7379 drop'], { transport: UDP }],
])('no gap in %j', (rules, setting = {}) => expect(gapOf(rules, setting)).toBeNull())

it('says so if there are too many rules to compare', () => {
  const rules = Array.from({ length: 250 }, (_, i) => `ip saddr 10.0.${i}.0/24 drop`)
  expect(gapOf(rules.slice(0, 60), {})).toBeNull()
  expect(gapOf(rules, {})).toEqual({ isBypass: false, text: expect.stringContaining('too large') })
})

it('names the rule that admits only TCP', () => {
  const rules = ['ct state established accept', 'ip saddr 10.0.0.0/8 tcp dport 7379 accept']
  const gap = gapOf(rules, { policy: 'drop' })!
  expect([gap.isBypass, adviceOf(gap.text)]).toEqual([false, [`${TH} ip saddr 10.0.0.0/8 accept`]])
  expect(gapOf([...rules, ...adviceOf(gap.text)], { policy: 'drop' })).toBeNull()
})
