/** Reads the body of a chain, and checks the jumps between the chains of a table. */
import { type RuleContext, readRule } from './read-rule.ts'
import { type ChainBase, FILTER_HOOKS, type FilterChain, type FilterTable, jumpTargets } from './rule-set.ts'
import { refuseWord } from './selectors.ts'
import type { RuleTokens } from './tokens.ts'

export const PRIORITIES = {
  raw: -300,
  mangle: -150,
  dstnat: -100,
  filter: 0,
  security: 50,
  srcnat: 100,
} as const
/** Deepest nesting of jumps, as in Linux. */
const JUMPS_MAX = 16
/** Most rules that one packet can meet from a chain on. Chains that each jump twice to the next would double it. */
const VISITS_MAX = 1_000_000

function readPriority(tokens: RuleTokens): number {
  const isNamed = Object.hasOwn(PRIORITIES, tokens.peek())
  const base = isNamed ? PRIORITIES[tokens.next().text as keyof typeof PRIORITIES] : 0
  if (tokens.take('-')) return base - tokens.integer(0, 2 ** 30)
  return tokens.take('+') || !isNamed ? base + tokens.integer(0, 2 ** 30) : base
}

function readBase(tokens: RuleTokens): ChainBase {
  if (tokens.peek() === 'nat') refuseWord(tokens, '"filter"')
  const type = tokens.expect('filter', 'route')
  tokens.expect('hook')
  const hook = FILTER_HOOKS.find(name => tokens.take(name)) ?? refuseWord(tokens, FILTER_HOOKS.join(', '))
  tokens.expect('priority')
  return { type, hook, priority: readPriority(tokens) }
}

/** Reads `{ … }`. */
export function readChainBody(context: RuleContext, chain: FilterChain): void {
  const { tokens, table } = context
  const start = tokens.token
  tokens.expect('{')
  for (tokens.skip('\n', ';'); !tokens.take('}'); tokens.skip('\n', ';')) {
    const { token } = tokens
    if (token.text === '') tokens.fail(`the chain ${chain.name} has no end`, 'close it with "}"', start)
    if (tokens.take('type')) {
      const base = readBase(tokens)
      if (chain.base !== null && JSON.stringify(base) !== JSON.stringify(chain.base))
        tokens.fail(`${chain.name} has another hook or priority already`, 'delete the chain first', token)
      chain.base = base
    } else if (tokens.take('policy')) chain.policy = tokens.expect('accept', 'drop')
    else if (tokens.take('comment')) chain.comment = tokens.string()
    else if (!readVariable(tokens)) chain.rules.push(readRule(context, ++table.lastHandle))
    if (!tokens.isAtEndOfStatement) tokens.unexpected('";" or a new line')
  }
  if (chain.base === null && chain.policy === 'drop')
    tokens.fail('only a chain with a hook has a policy', 'add "type filter hook input priority 0;"', start)
}

/** Reads a `define`, `redefine` or `undefine`, if one follows. */
export function readVariable(tokens: RuleTokens): boolean {
  const word = tokens.peek()
  if (!tokens.take('define', 'redefine', 'undefine')) return false
  if (word === 'undefine') tokens.undefine()
  else tokens.define(word === 'redefine')
  return true
}

export interface JumpError {
  /** The chain that is jumped to. */
  readonly target: string
  readonly message: string
  readonly hint: string
}

/** Finds a jump to a chain that is missing or has a hook, a loop, or jumps that nest too deeply. */
export function findJumpError(table: FilterTable): JumpError | null {
  const known = new Map<string, { depth: number; visits: number }>()
  const visit = (chain: FilterChain, path: readonly string[]): JumpError | null => {
    const own = { depth: 1, visits: chain.rules.length }
    for (const rule of chain.rules) {
      let most = 0
      for (const target of jumpTargets(table, { ...chain, rules: [rule] })) {
        const jumpError = (message: string, hint: string): JumpError => ({ target, message, hint })
        const next = table.chains.get(target)
        if (next === undefined)
          return jumpError(`there is no chain ${target}`, 'declare it in this table, or remove the jump')
        if (next.base !== null) return jumpError(`${target} has a hook`, 'jump only to chains without one')
        if (path.includes(target))
          return jumpError(`a loop: ${[...path, target].join(' -> ')}`, 'remove one of these jumps')
        if (path.length + (known.get(target)?.depth ?? 1) > JUMPS_MAX)
          return jumpError(`jumps nest deeper than ${JUMPS_MAX} chains`, 'join some of the chains')
        const error = known.has(target) ? null : visit(next, [...path, target])
        if (error !== null) return error
        own.depth = Math.max(own.depth, known.get(target)!.depth + 1)
        most = Math.max(most, known.get(target)!.visits)
        if (own.visits + most > VISITS_MAX)
          return jumpError(
            `a packet could meet more than ${VISITS_MAX} rules`,
            'use fewer jumps, or a verdict map',
          )
      }
      own.visits += most
    }
    known.set(chain.name, own)
    return null
  }
  for (const chain of table.chains.values()) {
    const error = known.has(chain.name) ? null : visit(chain, [chain.name])
    if (error !== null) return error
  }
  return null
}
