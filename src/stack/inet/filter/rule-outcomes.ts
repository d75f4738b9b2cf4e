/**
 * Reads a rule for a whole class of packets, of which only some fields are known. A match on any other field, a limit
 * and a dynamic set stay open, as conditions.
 */
import { elementsOf, type FilterRule, type FilterTable, type RuleStatement } from './rules/rule-set.ts'
import { type RuleVerdict, type SetElement, verdictText } from './rules/set-element.ts'

/** The lowest and highest value of each known field, by its position. */
export type KnownFields = ReadonlyMap<number, readonly [low: number | bigint, high: number | bigint]>

/** A verdict that a rule gives if all the conditions hold. Equal texts mean equal conditions. */
export interface RuleOutcome {
  readonly verdict: RuleVerdict
  readonly conditions: readonly string[]
  /** A statement that adds to a set, and so changes the verdicts of other rules. The verdict is then `continue`. */
  readonly addition?: string
}

export type SetLookup = Extract<RuleStatement, { kind: 'match' | 'vmap' }>

export const isLookup = (one: RuleStatement): one is SetLookup => one.kind === 'match' || one.kind === 'vmap'

/** A statement's text, with its ports named in a way that suits any protocol. */
export const forAnyProtocol = (text: string): string => text.replace(/\b(?:tcp|udp) (?=[sd]port)/g, 'th ')

/** @returns true if an element holds all packets of the class, false if none, and null if some */
function covers({ key }: SetLookup, { ranges }: SetElement, known: KnownFields): boolean | null {
  const parts = key.map(({ word, mask }, i): boolean | null => {
    const [low, high] = known.get(word)?.map(BigInt) ?? []
    const [from, to] = ranges[i]!
    if (low === undefined || high === undefined || (mask !== undefined && low !== high)) return null
    const [least, most] = mask === undefined ? [low, high] : [low & mask, high & mask]
    return most < from || to < least ? false : (from <= least && most <= to) || null
  })
  return parts.includes(false) ? false : parts.includes(null) ? null : true
}

/** The elements that hold some packets of the class. `isCertain`: one of them holds all. */
export function lookUp(table: FilterTable, one: SetLookup, known: KnownFields) {
  const isDynamic = typeof one.set === 'string' && table.sets.get(one.set)!.dynamic !== null
  const elements = elementsOf(table, one.set).filter(element => covers(one, element, known) !== false)
  const isCertain = !isDynamic && elements.some(element => covers(one, element, known) === true)
  return { elements, isCertain, isNever: !isDynamic && elements.length === 0 }
}

/** The known parts of a combined key choose its elements, so their values belong to the condition. */
function formatCondition({ text, key }: SetLookup, known: KnownFields): string {
  const values = key.length > 1 ? key.map(({ word }) => known.get(word) ?? '') : []
  // A match that another implies has no text.
  return `${forAnyProtocol(text) || key[0]!.word} ${values.join(' ')}`
}

const isLookedUp = ({ chains }: FilterTable, set: string): boolean =>
  [...chains.values()].some(({ rules }) =>
    rules.some(rule => rule.statements.some(one => isLookup(one) && one.set === set)),
  )

/** @returns no outcome if the rule matches none of the packets, or has no effect on verdicts */
export function ruleOutcomes(
  table: FilterTable,
  { statements }: FilterRule,
  known: KnownFields,
): RuleOutcome[] {
  const conditions: string[] = []
  const additions: RuleOutcome[] = []
  for (const one of statements) {
    if (one.kind === 'verdict') return [...additions, { verdict: one.verdict, conditions }]
    if (one.kind === 'reject') return [...additions, { verdict: { kind: 'drop' }, conditions }]
    if ((one.kind === 'add' || one.kind === 'update') && isLookedUp(table, one.set))
      additions.push({
        verdict: { kind: 'continue' },
        conditions: [...conditions],
        addition: forAnyProtocol(one.text),
      })
    if ('limiter' in one && one.limiter !== null) conditions.push(forAnyProtocol(one.text))
    if (!isLookup(one)) continue
    const { elements, isCertain, isNever } = lookUp(table, one, known)
    if (one.kind === 'vmap') {
      const verdicts = new Map(elements.map(({ verdict }) => [verdictText(verdict!), verdict!]))
      const mapped = [...verdicts].map(([text, verdict]) => ({
        verdict,
        conditions: isCertain ? conditions : [...conditions, `${formatCondition(one, known)}: ${text}`],
      }))
      return [...additions, ...mapped]
    }
    if (one.not ? isCertain : isNever) return additions
    if (!isCertain && !isNever) conditions.push(formatCondition(one, known))
  }
  return additions
}
