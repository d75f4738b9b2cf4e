/** Prints a rule set as text that both nft(8) and this filter read. */
import { PRIORITIES } from './read-chain.ts'
import type { FilterChain, FilterRule, FilterTable, NamedSet, RuleSet } from './rule-set.ts'
import { type ListingState, listingState, type RuleCounts, type RuleTally } from './tally.ts'
import { elementText } from './values.ts'

/** Longest list of elements that is printed on one line, in characters. */
const LINE_CHARACTERS = 80

const countsText = ({ packets, bytes }: RuleCounts): string => `packets ${packets} bytes ${bytes}`
const commentLines = (comment: string | undefined): string[] =>
  comment === undefined ? [] : [`comment "${comment}"`]
const block = (head: string, lines: readonly string[]): string[] => [
  `${head} {`,
  ...lines.map(line => (line === '' ? '' : `\t${line}`)),
  '}',
]

/** @param state - adds the values of counters */
export function ruleText({ statements, comment }: FilterRule, state?: ListingState): string {
  const words = statements.map(one =>
    state !== undefined && one.kind === 'counter' && one.name === undefined
      ? `counter ${countsText(state.counts(one.counter))}`
      : one.text,
  )
  return [...words.filter(text => text !== ''), ...commentLines(comment)].join(' ')
}

function setLines(set: NamedSet, state: ListingState): string[] {
  const texts = state.elements(set).map(elementText)
  const line = texts.join(', ')
  const elements =
    line.length <= LINE_CHARACTERS
      ? [`elements = { ${line} }`]
      : block(
          'elements =',
          texts.map(text => `${text},`),
        )
  return block(
    `${set.data === null ? 'set' : 'map'} ${set.name}`,
    set.declaration.concat(line === '' ? [] : elements),
  )
}

function chainLines(
  { name, base, policy, comment, rules }: FilterChain,
  state: ListingState,
  hasHandles: boolean,
): string[] {
  const priority = base?.priority === PRIORITIES.filter ? 'filter' : base?.priority
  return block(`chain ${name}`, [
    ...commentLines(comment),
    ...(base === null ? [] : [`type ${base.type} hook ${base.hook} priority ${priority}; policy ${policy};`]),
    ...rules.map(rule => ruleText(rule, state) + (hasHandles ? ` # handle ${rule.handle}` : '')),
  ])
}

function tableLines(table: FilterTable, state: ListingState, hasHandles: boolean): string[] {
  const parts = [
    [...commentLines(table.comment), ...(table.isDormant ? ['flags dormant'] : [])],
    ...[...table.counters].map(([name, counter]) =>
      block(`counter ${name}`, [countsText(state.counts(counter))]),
    ),
    ...[...table.limits].map(([name, { text }]) => block(`limit ${name}`, [text])),
    ...[...table.sets.values()].map(set => (set.isMeter ? [] : setLines(set, state))),
    ...[...table.chains.values()].map(chain => chainLines(chain, state, hasHandles)),
  ]
  const lines = parts.flatMap(part => (part.length === 0 ? [] : ['', ...part]))
  return block(`table ${table.family} ${table.name}`, lines.slice(1))
}

export interface ListedChain {
  /** Family and name. */
  readonly table: string
  readonly chain: string
  readonly hook: string | null
  readonly rules: readonly { readonly handle: number; readonly rule: string }[]
}

export const listedChains = (tables: RuleSet): ListedChain[] =>
  [...tables].flatMap(([table, { chains }]) =>
    [...chains.values()].map(({ name, base, rules }) => ({
      table,
      chain: name,
      hook: base?.hook ?? null,
      rules: rules.map(rule => ({ handle: rule.handle, rule: ruleText(rule) })),
    })),
  )

export function ruleSetText(
  rules: RuleSet,
  nowUs: number,
  hasHandles: boolean,
  otherTallies: readonly RuleTally[] = [],
): string {
  const state = listingState(rules, nowUs, otherTallies)
  return [...rules.values()].map(table => `${tableLines(table, state, hasHandles).join('\n')}\n`).join('')
}
