/** A rule set as it was written: tables, chains, rules and sets. A change works on a copy, which shares live state. */
import type { Family } from '../../../base/address/address.ts'
import type { DynamicSet } from '../dynamic-set.ts'
import type { RateLimiter } from '../rate-limiter.ts'
import { elementsAt, type RuleVerdict, type SetElement } from './set-element.ts'
import type { RuleValueType } from './value-types.ts'

export const FILTER_HOOKS = ['prerouting', 'input', 'forward', 'output', 'postrouting'] as const
export type FilterHook = (typeof FILTER_HOOKS)[number]
export type TableFamily = 'ip' | 'ip6' | 'inet'

export class RuleCounter {
  packets: number
  bytes: number
  /** The values that the text of the rules gave it. */
  readonly given: { readonly packets: number; readonly bytes: number }

  constructor(packets = 0, bytes = 0) {
    this.packets = packets
    this.bytes = bytes
    this.given = { packets, bytes }
  }
}

/** A field of the packet, as part of a key. */
export interface KeyPart {
  readonly text: string
  /** Position of its first word among the fields. */
  readonly word: number
  readonly type: RuleValueType
  readonly mask?: bigint
  /** The family and the protocol of packets that have this field, unless all have it. */
  readonly family?: Family
  readonly protocol?: number
}

/** The name of a set, or the elements of an anonymous one. */
export type SetReference = string | readonly SetElement[]

/** The answer of `reject`: a TCP reset, or the code of a Destination Unreachable in each family. */
export type Rejection = 'reset' | { readonly code4: number; readonly code6: number }

/** `text` is empty for a match that another statement implies. */
export type RuleStatement = { readonly text: string } & (
  | {
      readonly kind: 'match'
      readonly key: readonly KeyPart[]
      readonly set: SetReference
      readonly not: boolean
    }
  | { readonly kind: 'vmap'; readonly key: readonly KeyPart[]; readonly set: SetReference }
  | { readonly kind: 'verdict'; readonly verdict: RuleVerdict }
  | { readonly kind: 'reject'; readonly rejection: Rejection }
  | { readonly kind: 'counter'; readonly counter: RuleCounter; readonly name?: string }
  | { readonly kind: 'limit'; readonly limiter: RateLimiter; readonly name?: string }
  | { readonly kind: 'log'; readonly prefix: string; readonly level: 'info' | 'warn' | 'error' }
  | {
      readonly kind: 'add' | 'update' | 'delete'
      readonly key: readonly KeyPart[]
      readonly set: string
      readonly timeoutMs: number | undefined
      readonly limiter: RateLimiter | null
    }
)

export interface FilterRule {
  readonly handle: number
  readonly statements: readonly RuleStatement[]
  readonly comment: string | undefined
  /** Where it was written, as `SOURCE:LINE:COLUMN`. */
  readonly place: string
}

export interface ChainBase {
  readonly type: string
  readonly hook: FilterHook
  readonly priority: number
}

export interface FilterChain {
  readonly name: string
  readonly handle: number
  base: ChainBase | null
  policy: 'accept' | 'drop'
  comment?: string
  rules: FilterRule[]
}

export interface NamedSet {
  readonly name: string
  readonly types: readonly RuleValueType[]
  /** Type of a map's values. Null for a set. */
  readonly data: string | null
  readonly isInterval: boolean
  /** Lines of the declaration, without the elements. */
  readonly declaration: readonly string[]
  readonly size: number
  /** Whether the declaration gives the size. */
  readonly isSized: boolean
  /** Timeout of elements that name none: 0 for never, and null if the set has no timeouts. */
  readonly timeoutMs: number | null
  /** Elements by their text. Empty if the set is dynamic. */
  elements: ReadonlyMap<string, SetElement>
  /** The elements of a set of single values that rules or timeouts change. */
  readonly dynamic: DynamicSet | null
  /** Declared by a `meter` statement, and so not listed by itself. */
  readonly isMeter: boolean
}

export interface FilterTable {
  readonly family: TableFamily
  readonly name: string
  comment?: string
  isDormant: boolean
  readonly chains: Map<string, FilterChain>
  readonly sets: Map<string, NamedSet>
  readonly counters: Map<string, RuleCounter>
  readonly limits: Map<string, RateLimiter>
  lastHandle: number
}

/** Tables by `FAMILY NAME`. */
export type RuleSet = Map<string, FilterTable>

export function makeTable(family: TableFamily, name: string): FilterTable {
  const [chains, sets, counters, limits] = [new Map(), new Map(), new Map(), new Map()]
  return { family, name, isDormant: false, chains, sets, counters, limits, lastHandle: 0 }
}

function copySet(set: NamedSet, nowUs: number): NamedSet {
  const left = set.timeoutMs === null ? null : elementsAt(set.elements.values(), nowUs)
  const isSame = left === null || left.length === set.elements.size
  return { ...set, elements: isSame ? set.elements : new Map(left.map(one => [one.text, one])) }
}

/** Leaves out the elements that have expired. */
export function copyRuleSet(rules: RuleSet, nowUs: number): RuleSet {
  const copyMap = <T>(map: Map<string, T>, copy: (value: T) => T): Map<string, T> =>
    new Map([...map].map(([name, value]) => [name, copy(value)]))
  return copyMap(rules, table => ({
    ...table,
    chains: copyMap(table.chains, chain => ({ ...chain, rules: [...chain.rules] })),
    sets: copyMap(table.sets, set => copySet(set, nowUs)),
    counters: new Map(table.counters),
    limits: new Map(table.limits),
  }))
}

export function elementsOf(table: FilterTable, set: SetReference): readonly SetElement[] {
  return typeof set === 'string' ? [...table.sets.get(set)!.elements.values()] : set
}

/** Names of the chains that a chain jumps or goes to. */
export function jumpTargets(table: FilterTable, chain: FilterChain): Set<string> {
  const targets = new Set<string>()
  for (const { statements } of chain.rules)
    for (const one of statements)
      for (const { verdict } of one.kind === 'vmap'
        ? elementsOf(table, one.set)
        : one.kind === 'verdict'
          ? [one]
          : [])
        if (verdict !== undefined && 'chain' in verdict) targets.add(verdict.chain)
  return targets
}
