/** Prints a rule set as text that both nft(8) and this filter read. */
import { PRIORITIES } from './read-chain.ts'
import type { FilterChain, FilterRule, FilterTable, NamedSet, RuleCounter, RuleSet } from './rule-set.ts'
import { elementText } from './values.ts'

/** Longest list of elements that is printed on one line, in characters. */
const LINE_CHARACTERS = 80

const countsText = ({ packets, bytes }: RuleCounter): string => `packets ${packets} bytes ${bytes}`
const commentLines = (comment: string | undefined): string[] =>
  comment === undefined ? [] : [`comment "${comment}"`]
const block = (head: string, lines: readonly string[]): string[] => [
  `${head} {`,
  ...lines.map(line => (line === '' ? '' : `\t${line}`)),
  '}',
]

export function ruleText({ statements, comment }: FilterRule, hasCounts = false): string {
  const words = statements.map(one =>
    hasCounts && one.kind === 'counter' && one.name === undefined
      ? `counter ${countsText(one.counter)}`
      : one.text,
  )
  return [...words.filter(text => text !== ''), ...commentLines(comment)].join(' ')
}

function setLines(set: NamedSet, nowUs: number): string[] {
  const texts = (set.dynamic?.elements(nowUs) ?? [...set.elements.values()]).map(elementText)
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

function chainLines({ name, base, policy, comment, rules }: FilterChain, hasHandles: boolean): string[] {
  const priority = base?.priority === PRIORITIES.filter ? 'filter' : base?.priority
  return block(`chain ${name}`, [
    ...commentLines(comment),
    ...(base === null ? [] : [`type ${base.type} hook ${base.hook} priority ${priority}; policy ${policy};`]),
    ...rules.map(rule => ruleText(rule, true) + (hasHandles ? ` # handle ${rule.handle}` : '')),
  ])
}

function tableLines(table: FilterTable, nowUs: number, hasHandles: boolean): string[] {
  const parts = [
    [...commentLines(table.comment), ...(table.isDormant ? ['flags dormant'] : [])],
    ...[...table.counters].map(([name, counter]) => block(`counter ${name}`, [countsText(counter)])),
    ...[...table.limits].map(([name, { text }]) => block(`limit ${name}`, [text])),
    ...[...table.sets.values()].map(set => (set.isMeter ? [] : setLines(set, nowUs))),
    ...[...table.chains.values()].map(chain => chainLines(chain, hasHandles)),
  ]
  const lines = parts.flatMap(part => (part.length === 0 ? [] : ['', ...part]))
  return block(`table ${table.family} ${table.name}`, lines.slice(1))
}

export function ruleSetText(rules: RuleSet, nowUs: number, hasHandles: boolean): string {
  return [...rules.values()].map(table => `${tableLines(table, nowUs, hasHandles).join('\n')}\n`).join('')
}
