/** Finds the rules for traffic that bypasses a filter: what "ether" handles below it, and WireGuard's datagrams. */
import { DHCP_CLIENT_PORT, DHCP_SERVER_PORT } from '../../base/dhcp.ts'
import type { OwnTraffic } from '../../base/own-traffic.ts'
import { ETHERTYPE_IPV4, ETHERTYPE_IPV6, IPPROTO_ICMPV6, IPPROTO_IGMP, IPPROTO_UDP } from '../../base/wire.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { type FilterProgram, PATH_INPUT, PATH_OUTPUT } from './compile.ts'
import * as field from './fields.ts'
import { isLookup, type KnownFields, ruleOutcomes } from './rule-outcomes.ts'
import { ruleText } from './rules/print.ts'
import type { FilterChain, FilterRule, FilterTable, RuleStatement } from './rules/rule-set.ts'
import { joinWords } from './rules/values.ts'

/** A link as rules name it, and the write queue by which packets leave the filter for it. */
export type LinkBelow = readonly [name: string, out: AnyQueue]

/** Why a rule cannot act, and what to do instead. */
export interface UnseenRule {
  readonly text: string
  readonly advice: string
}

type Field = readonly [word: number, low: number | bigint, high?: bigint]

interface Traffic {
  readonly name: string
  readonly path: number
  /** A rule is about this traffic if it reads one of these fields. */
  readonly marks: readonly number[]
  readonly fields: readonly Field[]
}

const BELOW_ETHER =
  'The module "ether" handles that traffic below this filter. To filter it, put the module "filter" below "ether" on the link. Otherwise accept it in an earlier rule, with no counter, log or limit.'
const ON_MACHINE =
  "WireGuard's encrypted datagrams use a socket of the machine. To filter them, use the machine's firewall."
/** Most ports of one link's peers that are checked. */
const PEER_PORTS_MAX = 8
const PROTOCOL_WORDS = [field.F_PROTOCOL, field.F_NEXT_HEADER]
const FROM_LINK_LOCAL: Field = [field.F_SOURCE, 0xfe80n << 112n, (0xfe80n << 112n) + (1n << 64n) - 1n]
const CONTINUE_STATEMENT: RuleStatement = { kind: 'verdict', verdict: { kind: 'continue' }, text: '' }

const protocol = (number: number, isV4: boolean): Field[] => [
  [field.F_NF_PROTOCOL, isV4 ? field.NF_IPV4 : field.NF_IPV6],
  [field.F_ETHER_TYPE, isV4 ? ETHERTYPE_IPV4 : ETHERTYPE_IPV6],
  [field.F_PROTOCOL, number],
]

function* etherTraffic(hasDhcp: boolean): Generator<Traffic> {
  for (const path of [PATH_INPUT, PATH_OUTPUT]) {
    const isIn = path === PATH_INPUT
    const icmp6 = (name: string, types: number[], ...more: Field[]): Traffic[] =>
      types.map(type => ({
        name,
        path,
        marks: [field.F_ICMP_TYPE],
        fields: [
          ...protocol(IPPROTO_ICMPV6, false),
          [field.F_ICMP_TYPE, type],
          [field.F_ICMP_CODE, 0],
          ...more,
        ],
      }))
    const discovery: Field[] = [
      [field.F_HOP_LIMIT, 255],
      [field.F_NEXT_HEADER, IPPROTO_ICMPV6],
    ]
    yield* icmp6('router discovery', [isIn ? 134 : 133], ...discovery, FROM_LINK_LOCAL)
    yield* icmp6('neighbour discovery', [135, 136], ...discovery)
    const listener: Field[] = [[field.F_HOP_LIMIT, 1], [field.F_NEXT_HEADER, 0], FROM_LINK_LOCAL]
    yield* icmp6('MLD', [...(isIn ? [130] : []), 131, 132, 143], ...listener)
    yield { name: 'IGMP', path, marks: PROTOCOL_WORDS, fields: protocol(IPPROTO_IGMP, true) }
    const ports: Field[] = [
      [field.F_SOURCE_PORT, isIn ? DHCP_SERVER_PORT : DHCP_CLIENT_PORT],
      [field.F_DESTINATION_PORT, isIn ? DHCP_CLIENT_PORT : DHCP_SERVER_PORT],
    ]
    const marks = ports.map(([word]) => word)
    if (hasDhcp) yield { name: 'DHCP', path, marks, fields: [...protocol(IPPROTO_UDP, true), ...ports] }
  }
}

function* tunnelTraffic({ own, peers }: OwnTraffic & { kind: 'tunnel' }): Generator<Traffic> {
  for (const path of [PATH_INPUT, PATH_OUTPUT]) {
    const words = [field.F_SOURCE_PORT, field.F_DESTINATION_PORT]
    const [near, remote] = path === PATH_INPUT ? words.reverse() : words
    const ports: Field[] = [
      [near!, own],
      ...peers.slice(0, PEER_PORTS_MAX).map((port): Field => [remote!, port]),
    ]
    for (const port of ports)
      for (const isV4 of [true, false])
        yield {
          name: 'encrypted datagrams',
          path,
          marks: [port[0]],
          fields: [...protocol(IPPROTO_UDP, isV4), port],
        }
  }
}

/**
 * Reports the rules on the way of the traffic that name it, unless they accept all of it, as "ether" does. A rule that
 * names only its protocol is reported if it drops.
 * @param walked - the result for each chain that has been read
 * @returns whether the chain gives all of the traffic a final verdict
 */
function walk(
  table: FilterTable,
  chain: FilterChain,
  traffic: Pick<Traffic, 'marks'> & { readonly known: KnownFields; report(rule: FilterRule): void },
  walked: Map<string, boolean>,
): boolean {
  const enter = (name: string): boolean =>
    walked.getOrInsertComputed(name, () => walk(table, table.chains.get(name)!, traffic, walked))
  let mayHaveLeft = false
  for (const rule of chain.rules) {
    const { statements } = rule
    const reads = (words: readonly number[]): boolean =>
      statements.some(
        one => isLookup(one) && one.text !== '' && one.key.some(({ word }) => words.includes(word)),
      )
    const outcomes = ruleOutcomes(
      table,
      { ...rule, statements: [...statements, CONTINUE_STATEMENT] },
      traffic.known,
    )
    const isObserved = statements.some(({ kind }) => kind === 'log' || kind === 'counter')
    for (const { verdict, conditions } of outcomes) {
      const isCertain = conditions.length === 0
      const isAsEther = verdict.kind === 'accept' && isCertain && !isObserved
      if (reads(traffic.marks) ? !isAsEther : verdict.kind === 'drop' && reads(PROTOCOL_WORDS))
        traffic.report(rule)
      const isFinal = 'chain' in verdict ? enter(verdict.chain) : /accept|drop/.test(verdict.kind)
      if (isCertain && isFinal) return !mayHaveLeft
      if (verdict.kind !== 'return' && verdict.kind !== 'goto') continue
      if (isCertain) return false
      mayHaveLeft = true
    }
  }
  return false
}

/** Most rules that one message names. */
const NAMED_RULES_MAX = 8

export function summarize(found: readonly UnseenRule[]): UnseenRule {
  const more = found.length - NAMED_RULES_MAX
  const lines = found.slice(0, NAMED_RULES_MAX).map(({ text }) => text)
  return {
    text: [...lines, ...(more > 0 ? [`and ${more} more rules`] : [])].join('\n  '),
    advice: [...new Set(found.map(({ advice }) => advice))].join(' '),
  }
}

/** @returns the reason for each such rule */
export function rulesForUnseen(
  program: FilterProgram,
  links: readonly LinkBelow[],
): Map<FilterRule, UnseenRule> {
  const unseen = new Map<FilterRule, UnseenRule>()
  /** @param via - the link on which a rule would expect the traffic of `link` */
  const check = ({ name, path, marks, fields }: Traffic, link: string, via: string, advice: string): void => {
    const side = path === PATH_INPUT ? field.F_IN_LINK : field.F_OUT_LINK
    const all: Field[] = [...fields, [side, joinWords(field.linkNameWords(via))]]
    const known = new Map(all.map(([word, low, high = low]) => [word, [low, high] as const]))
    const report = (rule: FilterRule): void => {
      const text = `${rule.place}: "${ruleText(rule)}" does not act on the ${name} of ${link}`
      if (!unseen.has(rule)) unseen.set(rule, { text, advice })
    }
    for (const { compiled } of [...program.untracked[path]!, ...program.tracked[path]!]) {
      const { table, chain } = compiled
      const isV4 = known.get(field.F_NF_PROTOCOL)![0] === field.NF_IPV4
      if (table.family !== (isV4 ? 'ip6' : 'ip')) walk(table, chain, { marks, known, report }, new Map())
    }
  }
  for (const [link, out] of links) {
    let below: AnyQueue | null = out
    while (below !== null && below.info.ownTraffic === undefined) below = below.next
    const own = below?.info.ownTraffic?.(below.state)
    if (own?.kind === 'ethernet')
      for (const traffic of etherTraffic(own.hasDhcp)) check(traffic, link, link, BELOW_ETHER)
    if (own?.kind !== 'tunnel') continue
    // A rule for the tunnel's own link is about the packets inside. The empty name stands for a link of the machine.
    for (const via of ['', ...links.map(([name]) => name).filter(name => name !== link)])
      for (const traffic of tunnelTraffic(own)) check(traffic, link, via, ON_MACHINE)
  }
  return unseen
}
