/** Finds the rules for traffic that the module "ether" handles below a filter. They cannot act on it. */
import { DHCP_CLIENT_PORT, DHCP_SERVER_PORT } from '../../base/dhcp.ts'
import { ETHERTYPE_IPV4, ETHERTYPE_IPV6, IPPROTO_ICMPV6, IPPROTO_IGMP, IPPROTO_UDP } from '../../base/wire.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { type FilterProgram, PATH_INPUT, PATH_OUTPUT } from './compile.ts'
import * as field from './fields.ts'
import { isLookup, type KnownFields, outcomesOf } from './rule-outcomes.ts'
import { ruleText } from './rules/print.ts'
import type { FilterChain, FilterRule, FilterTable, RuleStatement } from './rules/rule-set.ts'
import { joinWords } from './rules/values.ts'

/** A link as rules name it, and the write queue by which packets leave the filter for it. */
export type LinkBelow = readonly [name: string, out: AnyQueue]

type Field = readonly [word: number, low: number | bigint, high?: bigint]

interface Traffic {
  readonly name: string
  readonly path: number
  /** A rule is about this traffic if it reads one of these fields. */
  readonly marks: readonly number[]
  readonly fields: readonly Field[]
}

const PROTOCOL_WORDS = [field.F_PROTOCOL, field.F_NEXT_HEADER]
const FROM_LINK_LOCAL: Field = [field.F_SOURCE, 0xfe80n << 112n, (0xfe80n << 112n) + (1n << 64n) - 1n]
const GO_ON: RuleStatement = { kind: 'verdict', verdict: { kind: 'continue' }, text: '' }

const protocol = (number: number, isV4: boolean): Field[] => [
  [field.F_NF_PROTOCOL, isV4 ? field.NF_IPV4 : field.NF_IPV6],
  [field.F_ETHER_TYPE, isV4 ? ETHERTYPE_IPV4 : ETHERTYPE_IPV6],
  [field.F_PROTOCOL, number],
]

function* trafficOf(hasDhcp: boolean): Generator<Traffic> {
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
  const enter = (name: string): boolean => {
    if (!walked.has(name)) walked.set(name, walk(table, table.chains.get(name)!, traffic, walked))
    return walked.get(name)!
  }
  let mayHaveLeft = false
  for (const rule of chain.rules) {
    const { statements } = rule
    const reads = (words: readonly number[]): boolean =>
      statements.some(
        one => isLookup(one) && one.text !== '' && one.key.some(({ word }) => words.includes(word)),
      )
    const outcomes = outcomesOf(table, { ...rule, statements: [...statements, GO_ON] }, traffic.known)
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

/** @returns a warning for each such rule */
export function rulesForUnseen(program: FilterProgram, links: readonly LinkBelow[]): Map<FilterRule, string> {
  const warnings = new Map<FilterRule, string>()
  for (const [link, out] of links) {
    let ether: AnyQueue | null = out
    while (ether !== null && ether.info.name !== 'ether') ether = ether.next
    if (ether === null) continue
    for (const { name, path, marks, fields } of trafficOf((ether.state as { dhcp: unknown }).dhcp !== null)) {
      const side = path === PATH_INPUT ? field.F_IN_LINK : field.F_OUT_LINK
      const all: Field[] = [...fields, [side, joinWords(field.linkNameWords(link))]]
      const known = new Map(all.map(([word, low, high = low]) => [word, [low, high] as const]))
      const report = (rule: FilterRule): void => {
        const text = `${rule.place}: "${ruleText(rule)}" does not act on the ${name} of ${link}`
        if (!warnings.has(rule)) warnings.set(rule, text)
      }
      for (const { compiled } of [...program.untracked[path]!, ...program.tracked[path]!]) {
        const { table, chain } = compiled
        const isV4 = known.get(field.F_NF_PROTOCOL)![0] === field.NF_IPV4
        if (table.family !== (isV4 ? 'ip6' : 'ip')) walk(table, chain, { marks, known, report }, new Map())
      }
    }
  }
  return warnings
}
