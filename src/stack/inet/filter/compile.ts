/** Turns a rule set into the steps that `evaluate.ts` runs. */
import type { DynamicSet } from './dynamic-set.ts'
import { F_CT_DIRECTION, F_CT_STATE, F_LENGTH, F_PAYLOAD_LENGTH, F_TCP_FLAGS, F_VOLATILE } from './fields.ts'
import { RangeTable } from './range-table.ts'
import type { RateLimiter } from './rate-limiter.ts'
import { INDEX_RULES, RuleIndex } from './rule-index.ts'
import {
  elementsOf,
  type FilterChain,
  type FilterHook,
  type FilterRule,
  type FilterTable,
  type KeyPart,
  type RuleCounter,
  type RuleSet,
  type RuleStatement,
  type SetReference,
} from './rules/rule-set.ts'
import type { RuleVerdict } from './rules/set-element.ts'
import { maxValue, wordCount } from './rules/value-types.ts'
import { splitWords } from './rules/values.ts'

/** The ways of a packet through a node, each a sequence of hooks. */
export const PATH_INPUT = 0
export const PATH_FORWARD = 1
export const PATH_OUTPUT = 2
const HOOKS_OF_PATHS: readonly (readonly FilterHook[])[] = [
  ['prerouting', 'input'],
  ['prerouting', 'forward', 'postrouting'],
  ['output', 'postrouting'],
]
/** Priority at which Linux looks a connection up, in the hooks prerouting and output. */
const TRACKING_PRIORITY = -200

/** Kinds of steps. The first five are also the results of rules and chains. */
export const ACCEPT = 0
export const DROP = 1
export const REJECT = 2
export const RETURN = 3
export const CONTINUE = 4
export const JUMP = 5
export const GOTO = 6
export const MATCH = 7
export const VMAP = 8
export const COUNT = 9
export const LIMIT = 10
export const LOG = 11
export const ADD = 12
export const UPDATE = 13
export const DELETE = 14
const KINDS = {
  accept: ACCEPT,
  drop: DROP,
  reject: REJECT,
  return: RETURN,
  continue: CONTINUE,
  jump: JUMP,
  goto: GOTO,
  match: MATCH,
  vmap: VMAP,
  counter: COUNT,
  limit: LIMIT,
  log: LOG,
  add: ADD,
  update: UPDATE,
  delete: DELETE,
} as const

const NO_WORDS = new Int32Array(0)

/** One statement. All kinds have the same shape, so that the loop over them stays fast. */
export class FilterStep {
  readonly kind: number
  readonly statement: RuleStatement | null
  /** Its result may differ between the packets of a connection, or it has an effect other than counting. */
  isVolatile = false
  /** Position among the fields and mask of each word of the key. */
  key: Int32Array = NO_WORDS
  not = false
  ranges: RangeTable | null = null
  dynamic: DynamicSet | null = null
  limiter: RateLimiter | null = null
  /** Position in {@link FilterProgram.counters}. */
  counter = 0
  timeoutMs = 0
  target: CompiledChain | null = null
  /** The verdict of each element of a map. */
  verdicts: readonly FilterStep[] = []

  constructor(kind: number, statement: RuleStatement | null) {
    this.kind = kind
    this.statement = statement
  }
}

export interface CompiledRule {
  readonly rule: FilterRule
  readonly steps: readonly FilterStep[]
}

export interface CompiledChain {
  readonly table: FilterTable
  readonly chain: FilterChain
  readonly blocks: readonly { readonly index: RuleIndex; readonly rules: readonly CompiledRule[] }[]
}

export interface HookedChain {
  readonly compiled: CompiledChain
  /** The family of packets that the chain sees; 0 for both. */
  readonly family: number
  readonly policy: number
  readonly isBeforeRouting: boolean
  readonly isBeforeTracking: boolean
}

/** Tables of named sets by their elements, so that a change of rules does not sort a large set again. */
const rangeTables = new WeakMap<object, RangeTable>()

export class FilterProgram {
  /** The chains of each path in their order: those that run before a connection is looked up, and the others. */
  readonly untracked: readonly (readonly HookedChain[])[]
  readonly tracked: readonly (readonly HookedChain[])[]
  /** Counters by number, from 1 on. */
  readonly counters: (RuleCounter | null)[] = [null]
  readonly isEmpty: boolean
  readonly hasUntracked: boolean
  /** The TCP flags that rules look at. */
  flagMask = 0
  isStateful = false
  /** Whether a verdict may depend on the length of a packet. */
  readsLength = false
  private readonly compiled = new Map<FilterChain, CompiledChain>()

  constructor(rules: RuleSet) {
    const bases = [...rules.values()]
      .flatMap(table => (table.isDormant ? [] : [...table.chains.values()].map(chain => ({ table, chain }))))
      .flatMap(({ table, chain }) => (chain.base === null ? [] : { table, chain, ...chain.base }))
      // As in Linux, the later of two chains with one priority runs first.
      .reverse()
      .sort((a, b) => a.priority - b.priority)
    this.isEmpty = bases.length === 0
    const paths = HOOKS_OF_PATHS.map(hooks =>
      hooks
        .flatMap(name => bases.filter(({ hook }) => hook === name))
        .map(({ table, chain, hook, priority }) => ({
          compiled: this.chain(table, chain),
          family: { ip: 4, ip6: 6, inet: 0 }[table.family],
          policy: KINDS[chain.policy],
          isBeforeRouting: hook === 'prerouting',
          isBeforeTracking: hook === hooks[0] && priority <= TRACKING_PRIORITY,
        })),
    )
    this.untracked = paths.map(chains => chains.filter(({ isBeforeTracking }) => isBeforeTracking))
    this.hasUntracked = this.untracked.some(chains => chains.length > 0)
    this.tracked = paths.map(chains => chains.filter(({ isBeforeTracking }) => !isBeforeTracking))
  }

  /** The steps of a rule that is in no chain. */
  rule(table: FilterTable, rule: FilterRule): CompiledRule {
    return { rule, steps: rule.statements.map(statement => this.step(table, statement)) }
  }

  private chain(table: FilterTable, chain: FilterChain): CompiledChain {
    const known = this.compiled.get(chain)
    if (known !== undefined) return known
    const blocks = Array.from({ length: Math.ceil(chain.rules.length / INDEX_RULES) }, (_, i) => {
      const rules = chain.rules.slice(i * INDEX_RULES, (i + 1) * INDEX_RULES)
      return { index: new RuleIndex(table, rules), rules: rules.map(rule => this.rule(table, rule)) }
    })
    const compiled = { table, chain, blocks }
    this.compiled.set(chain, compiled)
    return compiled
  }

  private verdict(table: FilterTable, verdict: RuleVerdict): FilterStep {
    const step = new FilterStep(KINDS[verdict.kind], null)
    if ('chain' in verdict) step.target = this.chain(table, table.chains.get(verdict.chain)!)
    return step
  }

  private step(table: FilterTable, statement: RuleStatement): FilterStep {
    if (statement.kind === 'verdict') return this.verdict(table, statement.verdict)
    const step = new FilterStep(KINDS[statement.kind], statement)
    step.isVolatile = step.kind >= LIMIT
    if ('key' in statement) this.lookUp(step, table, statement.key, statement.set)
    if ('not' in statement) step.not = statement.not
    if ('limiter' in statement) step.limiter = statement.limiter
    if (step.limiter?.isBytes) this.readsLength = true
    if ('timeoutMs' in statement) step.timeoutMs = statement.timeoutMs ?? 0
    if (statement.kind === 'counter') step.counter = this.counters.push(statement.counter) - 1
    if (statement.kind === 'vmap')
      step.verdicts = elementsOf(table, statement.set).map(({ verdict }) => this.verdict(table, verdict!))
    return step
  }

  private lookUp(step: FilterStep, table: FilterTable, key: readonly KeyPart[], set: SetReference): void {
    for (const { word, mask = 0xffn } of key) {
      if (word >= F_VOLATILE) step.isVolatile = true
      if (word === F_TCP_FLAGS) this.flagMask |= Number(mask)
      if (word === F_LENGTH || word === F_PAYLOAD_LENGTH) this.readsLength = true
      if (word === F_CT_STATE || word === F_CT_DIRECTION) this.isStateful = true
    }
    step.key = Int32Array.from(
      key.flatMap(({ word, type, mask = maxValue(type) }) =>
        splitWords(mask, wordCount(type)).flatMap((bits, i) => [word + i, bits]),
      ),
    )
    const named = typeof set === 'string' ? table.sets.get(set)! : null
    step.dynamic = named?.dynamic ?? null
    if (step.dynamic !== null) step.isVolatile = true
    else {
      const types = key.map(({ type }) => type)
      step.ranges =
        (named && rangeTables.get(named.elements)) ?? new RangeTable(elementsOf(table, set), types)
      if (step.ranges.endsUs !== null) step.isVolatile = true
      if (named !== null) rangeTables.set(named.elements, step.ranges)
    }
  }
}
