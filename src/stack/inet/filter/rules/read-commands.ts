/** Reads a text of nft(8) commands, and applies it to a copy of a rule set. */
import { readCounts, readLimit } from './read-actions.ts'
import { findJumpError, readChainBody, readVariable } from './read-chain.ts'
import { readRule } from './read-rule.ts'
import { changeElements, readSet, type SetContext } from './read-set.ts'
import {
  copyRuleSet,
  type FilterChain,
  type FilterTable,
  makeTable,
  type RuleSet,
  type TableFamily,
} from './rule-set.ts'
import { refuseWord } from './selectors.ts'
import { type RuleToken, RuleTokens, unquoted } from './tokens.ts'

/** Most rules in all chains together. */
export const RULES_MAX = 20_000
/** Most tables; and most chains, sets, counters and limits together in one table. */
const OBJECTS_MAX = 4_096
/** Most elements that all dynamic sets together may hold. */
const DYNAMIC_ELEMENTS_MAX = 2 ** 22
const DECLARATIONS = ['chain', 'set', 'map', 'counter', 'limit'] as const
const OBJECTS = { chain: 'chains', set: 'sets', map: 'sets', counter: 'counters', limit: 'limits' } as const
const FAMILIES = ['ip', 'ip6', 'inet'] as const

export interface RuleChange {
  readonly rules: RuleSet
  /** Changes to dynamic sets and counters, which both rule sets share. To be run when the new one takes effect. */
  readonly deferred: readonly ((nowUs: number) => void)[]
}

/**
 * @param source - name of the text in messages
 * @param nowUs - the time from which the timeouts of elements count
 * @throws StackError `ERR_BAD_CONFIG` with line and column; `rules` is never changed
 */
export function readCommands(
  text: string,
  source: string,
  rules: RuleSet = new Map(),
  nowUs = 0,
): RuleChange {
  return new CommandReader(new RuleTokens(text, source), copyRuleSet(rules, nowUs), nowUs).read()
}

class CommandReader {
  private readonly tokens: RuleTokens
  private readonly rules: RuleSet
  private readonly nowUs: number
  private readonly deferred: ((nowUs: number) => void)[] = []
  /** The last mention of each chain as a target, by `FAMILY TABLE CHAIN`, for the place of an error. */
  private readonly mentions = new Map<string, RuleToken>()

  constructor(tokens: RuleTokens, rules: RuleSet, nowUs: number) {
    this.nowUs = nowUs
    this.tokens = tokens
    this.rules = rules
  }

  read(): RuleChange {
    const { tokens, rules, deferred } = this
    for (tokens.skip('\n', ';'); tokens.peek() !== ''; tokens.skip('\n', ';')) {
      this.command()
      if (!tokens.isAtEndOfStatement || tokens.peek() === '}') tokens.unexpected('";" or a new line')
    }
    let [count, elements] = [0, 0]
    for (const [key, table] of rules) {
      dropUnusedMeters(table)
      for (const chain of table.chains.values()) count += chain.rules.length
      for (const set of table.sets.values()) elements += set.dynamic === null ? 0 : set.size
      if (count > RULES_MAX)
        tokens.fail(`there are more than ${RULES_MAX} rules`, 'put addresses and ports into sets')
      const error = findJumpError(table)
      if (error !== null) tokens.fail(error.message, error.hint, this.mentions.get(`${key} ${error.target}`))
    }
    if (elements > DYNAMIC_ELEMENTS_MAX)
      tokens.fail(
        `the dynamic sets hold more than ${DYNAMIC_ELEMENTS_MAX} elements`,
        'give them a smaller "size"',
      )
    return { rules, deferred }
  }

  private command(): void {
    const { tokens } = this
    if (readVariable(tokens)) return
    if (tokens.take('flush')) return this.flush()
    if (tokens.take('delete')) return this.delete()
    if (tokens.take('destroy')) return this.exists() ? this.delete() : tokens.skipStatement()
    if (tokens.take('create') && this.exists()) tokens.fail('this exists already', 'use "add"')
    const verb = ['insert', 'replace'].find(word => tokens.take(word))
    if (verb !== undefined) {
      tokens.take('rule')
      return this.rule(verb)
    }
    const isAdded = tokens.take('add')
    if (tokens.take('table')) return this.declareTable()
    if (tokens.take('element')) return this.elements(true)
    const kind = DECLARATIONS.find(word => tokens.take(word))
    if (kind !== undefined) return this.declaration(kind, this.table())
    const isRule = tokens.take('rule') || FAMILIES.some(word => word === tokens.peek())
    if (isRule || this.rules.has(`ip ${tokens.peek()}`)) return this.rule('add')
    refuseWord(
      tokens,
      isAdded ? 'table, chain, rule, set or element' : 'a command, as "table inet filter { … }"',
    )
  }

  /** Whether the object that the next words name exists. */
  private exists(): boolean {
    const { tokens } = this
    return tokens.lookAhead(() => {
      const kind = tokens.expect('table', ...DECLARATIONS)
      const table = this.rules.get(`${this.family() ?? 'ip'} ${tokens.name('a table')}`)
      return table !== undefined && (kind === 'table' || table[OBJECTS[kind]].has(tokens.name(`a ${kind}`)))
    })
  }

  private context(table: FilterTable): SetContext {
    const { tokens, nowUs } = this
    const onTarget = (): void => this.mention(table)
    return { tokens, table, onTarget, nowUs, defer: change => void this.deferred.push(change) }
  }

  private mention({ family, name }: FilterTable): void {
    this.mentions.set(`${family} ${name} ${unquoted(this.tokens.peek())}`, this.tokens.token)
  }

  private family(): TableFamily | undefined {
    if (['arp', 'bridge', 'netdev'].includes(this.tokens.peek())) refuseWord(this.tokens, 'a family')
    return FAMILIES.find(word => this.tokens.take(word))
  }

  private table(): FilterTable {
    const { token } = this.tokens
    const key = `${this.family() ?? 'ip'} ${this.tokens.name('a table')}`
    const hint = `add it first; tables: ${[...this.rules.keys()].join(', ') || 'none'}`
    return this.rules.get(key) ?? this.tokens.fail(`there is no table ${key}`, hint, token)
  }

  private find<T>(kind: string, among: ReadonlyMap<string, T>): T {
    const { token } = this.tokens
    const name = this.tokens.name(`a ${kind}`)
    const found = among.get(name)
    if (found !== undefined) return found
    const hint = `this table has: ${[...among.keys()].slice(0, 20).join(', ') || 'none'}`
    return this.tokens.fail(`there is no ${kind} ${name}`, hint, token)
  }

  private declareTable(): void {
    const { tokens, rules } = this
    const family = this.family() ?? 'ip'
    const name = tokens.name('a table')
    const table = rules.get(`${family} ${name}`) ?? makeTable(family, name)
    if (rules.set(`${family} ${name}`, table).size > OBJECTS_MAX)
      tokens.fail('too many tables', 'join some of them')
    const start = tokens.token
    table.isDormant = false
    if (!tokens.take('{')) return
    // Rules may use the sets, counters and limits that are declared behind them.
    tokens.lookAhead(() => this.tableBody(table, false))
    if (!tokens.inBlock(() => this.tableBody(table, true)))
      tokens.fail(`the table ${name} has no end`, 'close it with "}"', start)
  }

  /** Reads either the chains or the other declarations. @returns false if the text ends before the table */
  private tableBody(table: FilterTable, readsChains: boolean): boolean {
    const { tokens } = this
    for (tokens.skip('\n', ';'); !tokens.take('}'); tokens.skip('\n', ';')) {
      const kind = DECLARATIONS.find(word => tokens.take(word))
      if (kind !== undefined && (kind === 'chain') === readsChains) this.declaration(kind, table)
      else if (kind !== undefined) tokens.skipStatement()
      else if (tokens.take('comment')) table.comment = tokens.string()
      else if (tokens.take('flags')) table.isDormant = tokens.expect('dormant') === 'dormant'
      else if (tokens.peek() === '') return false
      else if (tokens.take('ct') || !readVariable(tokens))
        refuseWord(tokens, `${DECLARATIONS.join(', ')} or "}"`)
    }
    return true
  }

  private declaration(kind: (typeof DECLARATIONS)[number], table: FilterTable): void {
    const { tokens } = this
    const { chains, sets, counters, limits } = table
    if (chains.size + sets.size + counters.size + limits.size >= OBJECTS_MAX)
      tokens.fail(
        `a table holds at most ${OBJECTS_MAX} chains, sets, counters and limits`,
        'use a second table',
      )
    if (kind === 'set' || kind === 'map') return readSet(this.context(table), kind === 'map')
    const name = tokens.name(`a ${kind}`)
    if (kind === 'chain') {
      if (!chains.has(name))
        chains.set(name, { name, handle: ++table.lastHandle, base: null, policy: 'accept', rules: [] })
      if (tokens.peek() === '{') tokens.inBlock(() => readChainBody(this.context(table), chains.get(name)!))
      return
    }
    const hasBraces = tokens.take('{')
    const skipComment = (): void => {
      if (!hasBraces) return
      tokens.skip('\n', ';')
      if (tokens.take('comment')) tokens.string()
      tokens.skip('\n', ';')
    }
    // Rules hold the objects themselves, so a second declaration keeps the first, as in nft.
    const keep = <T>(among: Map<string, T>, created: T): void =>
      void among.set(name, among.get(name) ?? created)
    skipComment()
    if (kind === 'counter') keep(counters, readCounts(tokens))
    else keep(limits, readLimit(tokens))
    skipComment()
    if (hasBraces) tokens.expect('}')
  }

  /** Reads `handle N` or `index N`. @returns the position of that rule */
  private position({ name, rules }: FilterChain): number {
    const { tokens } = this
    const isIndex = tokens.expect('handle', 'position', 'index') === 'index'
    const { token } = tokens
    const number = tokens.integer(0, Number.MAX_SAFE_INTEGER)
    const at = rules.findIndex(({ handle }, i) => (isIndex ? i : handle) === number)
    if (at < 0)
      tokens.fail(
        `the chain ${name} has no such rule`,
        '"list --handles" shows the handle of each rule',
        token,
      )
    return at
  }

  private rule(verb: string): void {
    const table = this.table()
    const chain = this.find('chain', table.chains)
    const { rules } = chain
    const hasPosition = verb === 'replace' || ['handle', 'position', 'index'].includes(this.tokens.peek())
    const at = hasPosition ? this.position(chain) : verb === 'add' ? rules.length - 1 : 0
    const context = this.context(table)
    if (verb === 'replace') rules[at] = readRule(context, rules[at]!.handle)
    else rules.splice(verb === 'add' ? at + 1 : at, 0, readRule(context, ++table.lastHandle))
  }

  private elements(isAdded: boolean): void {
    const table = this.table()
    changeElements(this.context(table), this.find('set', table.sets), isAdded)
  }

  private flush(): void {
    const kind = this.tokens.expect('ruleset', 'table', 'chain', 'set', 'map')
    if (kind === 'ruleset') {
      const family = this.family()
      for (const [key, table] of this.rules)
        if ((family ?? table.family) === table.family) this.rules.delete(key)
      return
    }
    const table = this.table()
    if (kind === 'table') for (const chain of table.chains.values()) chain.rules = []
    else if (kind === 'chain') this.find(kind, table.chains).rules = []
    else {
      const set = this.find(kind, table.sets)
      set.elements = new Map()
      this.deferred.push(() => set.dynamic?.clear())
    }
    dropUnusedMeters(table)
  }

  private delete(): void {
    const { tokens } = this
    const kind = tokens.expect('table', 'rule', 'element', ...DECLARATIONS)
    if (kind === 'element') return this.elements(false)
    const table = this.table()
    if (kind === 'table') return void this.rules.delete(`${table.family} ${table.name}`)
    if (kind === 'rule') {
      const chain = this.find('chain', table.chains)
      chain.rules.splice(this.position(chain), 1)
      return dropUnusedMeters(table)
    }
    const among: Map<string, unknown> = table[OBJECTS[kind]]
    const { token } = tokens
    const name = unquoted(token.text)
    if (kind === 'chain') this.mention(table)
    this.find(kind, among)
    if (namesInUse(table).has(`${kind === 'map' ? 'set' : kind} ${name}`))
      tokens.fail(`a rule uses the ${kind} ${name}`, 'delete that rule first', token)
    among.delete(name)
  }
}

/** The sets, counters and limits that rules use, as `KIND NAME`. */
function namesInUse(table: FilterTable): Set<string> {
  const names = new Set<string>()
  for (const { rules } of table.chains.values())
    for (const one of rules.flatMap(({ statements }) => statements)) {
      if ('set' in one && typeof one.set === 'string') names.add(`set ${one.set}`)
      if ('name' in one) names.add(`${one.kind} ${one.name}`)
    }
  return names
}

function dropUnusedMeters(table: FilterTable): void {
  const meters = [...table.sets.values()].filter(({ isMeter }) => isMeter)
  const used = meters.length === 0 ? null : namesInUse(table)
  for (const { name } of meters) if (!used!.has(`set ${name}`)) table.sets.delete(name)
}
