// @module-tag long
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { UnintendedDrops } from '../../streams/health/drops.ts'
import type { ChosenTransport } from '../../transport/rpc-transport.ts'
import { ACCEPT, FilterProgram, PATH_INPUT } from './compile.ts'
import { makeFilterCounters } from './counters.ts'
import { Evaluation } from './evaluate.ts'
import * as field from './fields.ts'
import { readCommands } from './rules/read-commands.ts'
import { transportGap } from './transport-gap.ts'

const USE = { served: new Set([7379]), called: new Set([7382]), forwards: false }
const IP: ChosenTransport = { name: 'sr', over: { ip: 253 }, ...USE }
const UDP = { transport: { ...IP, over: { udp: 1021 } } }
const ROUTER = { transport: { ...IP, forwards: true } }
const DROP = { policy: 'drop' }

interface Setting {
  readonly policy?: string
  readonly hook?: string
  readonly more?: string
  readonly transport?: ChosenTransport
  readonly isOnLink?: boolean
}

function programOf(rules: readonly string[], { policy = 'accept', hook = 'input', more = '' }: Setting) {
  const chain = `chain c { type filter hook ${hook} priority 0; policy ${policy}\n${rules.join('\n')}\n}`
  return new FilterProgram(readCommands(`table inet t {\n${more}\n${chain}\n}`, '').rules)
}

function gapOf(rules: readonly string[], setting: Setting) {
  const { transport = IP, isOnLink = false } = setting
  return transportGap(programOf(rules, setting), transport, transport, isOnLink)
}

const adviceOf = (text: string): string[] =>
  text.split('\n  ').filter((line, at) => at > 0 && line[0] !== '(')
const SR = 'meta l4proto 253'
const TH = `${SR} th dport 7379`
const TCP = 'tcp dport 7379'
const BAD = 'set bad { type ipv4_addr; flags dynamic; }'
const BAN = 'add @bad { ip saddr }'
const PAIRS = `{ ${Array.from({ length: 99 }, (_, i) => `10.0.0.${i} . ${7281 + i}`).join(', ')} }`

it.each<[string[], string[], Setting?]>([
  [[`${TCP} drop`], [`${TH} drop`]],
  [[`${TCP} drop`], ['udp dport 1021 drop'], UDP],
  [['th dport 7379 drop'], ['udp dport 1021 drop'], UDP],
  [
    ['tcp dport { 22, 7000-8000 } counter reject with tcp reset'],
    [`${SR} th dport { 22, 7000-8000 } counter reject`],
  ],
  [['tcp dport != 22 drop'], [`${SR} th dport != 22 drop`]],
  [['meta l4proto tcp drop'], [`${SR} drop`]],
  [[`ip saddr 10.0.0.0/8 ${TCP} drop`], [`${SR} ip saddr 10.0.0.0/8 th dport 7379 drop`]],
  [[`ip6 saddr != fd00::/16 ${TCP} drop`], [`${SR} ip6 saddr != fd00::/16 th dport 7379 drop`]],
  [[`tcp sport 1-1023 ${TCP} drop`], [`${SR} th sport 1-1023 th dport 7379 drop`]],
  [[`ip saddr . tcp dport ${PAIRS} drop`], [`${SR} ip saddr . th dport ${PAIRS} drop`]],
  [['meta l4proto . th dport { tcp . 7379 } drop'], [`${SR} drop`]],
  [['tcp dport vmap { 22 : accept, 7379 : drop }'], [`${SR} th dport vmap { 22 : accept, 7379 : drop }`]],
  [['tcp dport vmap { 22 : accept, 7379 : drop }'], ['udp dport 1021 drop'], UDP],
  [
    ['tcp flags syn limit rate over 9/second drop'],
    [`${SR} ct state new limit rate over 9/second burst 5 packets drop`],
  ],
  [
    [`${TCP} ip saddr 10.0.0.1 accept`, 'tcp dport 80 drop', `${TCP} drop`],
    [`${TH} ip saddr 10.0.0.1 accept`, `${TH} drop`],
  ],
  [
    [`${TCP} limit rate 5/second accept`, `${TCP} drop`],
    [`${TH} limit rate 5/second burst 5 packets accept`, `${TH} drop`],
  ],
  [
    [`${TCP} jump guard`],
    [`${TH} jump guard`],
    { more: 'chain guard { iif lo accept; ip saddr 10.0.0.9 drop; }' },
  ],
  [[`${TCP} ip saddr @bad drop`], [`${TH} ip saddr @bad drop`], { more: BAD }],
  [[`${TCP} ${BAN}`, 'ip saddr @bad drop'], [`${TH} ${BAN}`], { more: BAD }],
  [[`${TCP} ${BAN}`, 'ip saddr @bad drop'], [`udp dport 1021 ${BAN}`], { more: BAD, ...UDP }],
  [
    ['ip saddr @bad drop', `${TCP} jump guard`],
    [`${TH} jump guard`],
    { more: `${BAD}\nchain guard { limit rate over 3/minute ${BAN}; }` },
  ],
  [[`${TCP} ct state established drop`], [`${TH} ct state established drop`]],
  [['ct state new accept', `${TCP} drop`], [`${TH} drop`]],
  [['ip saddr != 10.0.0.0/8 drop', 'ip6 saddr != fd00::/8 drop', `${TCP} drop`], [`${TH} drop`]],
  [['iifname != "wan" accept', `${TCP} drop`], [`${TH} drop`]],
  [[`${TCP} ip saddr 10.0.0.9 drop`, 'iifname "lan" accept'], [`${TH} ip saddr 10.0.0.9 drop`], DROP],
  [[`${TH} ip saddr 10.0.0.1 drop`, `${TCP} ip saddr 10.0.0.0/8 drop`], [`${TH} ip saddr 10.0.0.0/8 drop`]],
  [[`${TCP} drop`, 'iifname "lan" accept', `${TH} drop`], [`${TH} drop`]],
  [[`${TCP} return`, 'accept'], [`${TH} return`], DROP],
  [
    ['meta l4proto != tcp accept', 'ip saddr 10.0.0.9 drop'],
    [`${TH} drop`],
    { transport: { ...IP, called: new Set() } },
  ],
  [['ct state established accept', 'meta l4proto udp accept'], ['udp dport 1021 drop'], { ...DROP, ...UDP }],
  [['udp dport 1000-2000 accept', `${TCP} drop`], ['udp dport 1021 drop'], { ...DROP, ...UDP }],
  [[`${SR} accept`, `${TCP} drop`], [`${TH} drop`]],
  [
    ['tcp dport 32768-50000 drop'],
    [`${SR} th dport 32768-50000 drop`],
    { transport: { ...IP, served: new Set([0]) } },
  ],
  [['tcp dport 7382 drop'], [`${SR} th dport 7382 drop`], { hook: 'output' }],
  [['tcp sport 7379 drop'], [`${SR} th sport 7379 drop`], { hook: 'output' }],
  [['tcp dport 9000 drop'], [`${SR} th dport 9000 drop`], { hook: 'forward', ...ROUTER }],
  [['tcp dport 9000 drop'], [`${SR} th dport 9000 drop`], { isOnLink: true, ...ROUTER }],
])('the transport gets around %j, and the advice closes the gap', (rules, advice, setting = {}) => {
  const gap = gapOf(rules, setting)
  expect(gap).toMatchObject({ isBypass: true, text: expect.stringContaining('the transport sr') })
  expect(adviceOf(gap!.text)).toEqual(advice)
  expect(gapOf([...advice, ...rules], setting)?.isBypass ?? false).toBe(false)
})

it('finds a rule in a chain that only some packets reach', () => {
  const gapWith = (guard: string) =>
    gapOf(['iifname "eth1" jump guard'], { more: `chain guard { ${guard} }` })
  expect(gapWith(`${TCP} drop;`)?.text).toContain('in chain guard')
  expect(gapWith(`${TH} drop; ${TCP} drop;`)).toBeNull()
  const skipping = (rules: string) =>
    gapOf(['jump guard', 'drop'], { more: `chain guard { ${rules}; accept; }` })
  expect(skipping(`${TCP} return`)?.isBypass).toBe(true)
  expect(skipping(`${TH} return; ${TCP} return`)?.isBypass ?? false).toBe(false)
})

it.each<[string[], Setting?]>([
  [['tcp dport 22 drop']],
  [['tcp dport 7382 drop']],
  [['tcp dport 50000 drop'], { hook: 'output' }],
  [['tcp dport 7382 drop'], { hook: 'forward' }],
  [['tcp dport 22 drop'], { hook: 'forward', ...ROUTER }],
  [['th dport 7379 drop']],
  [[`${TCP} ${BAN}`], { more: BAD }],
  [[`tcp dport 22 ${BAN}`, `th dport 7379 ${BAN}`, 'ip saddr @bad drop'], { more: BAD }],
  [['iif lo accept', 'ip saddr 10.0.0.9 drop']],
  [['iif lo accept', 'ct state vmap { established : accept, invalid : drop }'], DROP],
  [['tcp flags & (fin | syn) == fin | syn drop', 'tcp flags & syn != syn ct state new drop']],
  [[`${TCP} drop`], DROP],
  [['iif lo accept', `${TCP} drop`, `${SR} drop`]],
  [[`${TCP} drop`], { more: `chain d { type filter hook input priority 9; ${SR} drop; }` }],
  [[`${TH} accept`, `${TCP} drop`]],
  [[`${SR} accept`, 'meta l4proto tcp drop']],
  [['tcp dport 22 accept', `${SR} accept`], DROP],
  [['udp dport { 53, 1021 } accept', `${TCP} drop`], UDP],
])('there is no gap in %j', (rules, setting = {}) => expect(gapOf(rules, setting)).toBeNull())

it('names the rule that admits only TCP', () => {
  const rules = ['ct state established accept', `${TCP} ip saddr 10.0.0.0/8 accept`]
  const gap = gapOf(rules, DROP)!
  expect([gap.isBypass, adviceOf(gap.text)]).toEqual([false, [`${TH} ip saddr 10.0.0.0/8 accept`]])
  expect(gapOf([...rules, ...adviceOf(gap.text)], DROP)).toBeNull()
})

it('overlooks no packet that the real filter drops as TCP and accepts as the transport', async () => {
  const some = (...texts: string[]) => fc.constantFrom('', ...texts)
  const ruleWith = (...verdicts: string[]) =>
    fc
      .tuple(
        some('', TCP, 'tcp dport != 22', 'meta l4proto tcp', 'meta l4proto != tcp', 'th dport 7379'),
        some('ip saddr 0.0.0.1', 'ip saddr != 0.0.0.2', 'ip saddr 0.0.0.2-0.0.0.3'),
        some('', 'ip daddr 0.0.0.1'),
        fc.constantFrom(...verdicts),
      )
      .map(words => words.join(' '))
  const chainWith = (...verdicts: string[]) =>
    fc.array(
      fc.oneof(
        ruleWith('accept', 'drop', 'return', ...verdicts),
        fc.constantFrom(`${TH} drop`, `${TH} return`),
      ),
      {
        maxLength: 4,
      },
    )
  const transport = { ...IP, called: new Set<number>() }
  let bypasses = 0
  const check = (rules: string[], inner: string[], policy: string): void => {
    const setting = { policy, transport, more: `chain inner {\n${inner.join('\n')}\n}` }
    const program = programOf(rules, setting)
    const evaluation = new Evaluation(
      new Float64Array(1),
      makeFilterCounters(new UnintendedDrops(() => 0)),
      () => {},
    )
    const accepts = (protocol: number, source: number, destination: number): boolean => {
      const { fields } = evaluation
      fields[field.F_NF_PROTOCOL] = field.NF_IPV4
      fields[field.F_PROTOCOL] = protocol
      fields[field.F_DESTINATION_PORT] = 7379
      fields[field.F_SOURCE + 3] = source
      fields[field.F_DESTINATION + 3] = destination
      return (
        evaluation.run(program, program.tracked[PATH_INPUT]!, PATH_INPUT, 4, new Int32Array(4)) === ACCEPT
      )
    }
    if (![1, 2, 3, 4].some(from => [1, 2].some(to => !accepts(6, from, to) && accepts(253, from, to)))) return
    bypasses++
    expect(gapOf(rules, setting)?.isBypass).toBe(true)
  }
  const policies = fc.constantFrom('accept', 'drop')
  await fc.assert(fc.property(chainWith('jump inner', 'goto inner'), chainWith(), policies, check), {
    numRuns: 2_000,
  })
  expect(bypasses).toBeGreaterThan(50)
})
