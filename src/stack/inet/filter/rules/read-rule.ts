/** Reads one rule: its matches and statements, and the matches that they imply. */
import type { Family } from '../../../base/address/address.ts'
import { IPPROTO_TCP } from '../../../base/wire.ts'
import { DYNAMIC_SET_SIZE, DynamicSet } from '../dynamic-set.ts'
import { F_CT_DIRECTION, F_NF_PROTOCOL, F_PROTOCOL, NF_IPV4, NF_IPV6 } from '../fields.ts'
import { readCounts, readElementState, readLimit, readLog, readRejection } from './read-actions.ts'
import type { FilterRule, FilterTable, KeyPart, NamedSet, RuleStatement, SetReference } from './rule-set.ts'
import { isSelector, readSelector, refuseWord, selectorText } from './selectors.ts'
import { type RuleVerdict, type SetElement, type ValueRange, verdictText } from './set-element.ts'
import type { RuleToken, RuleTokens } from './tokens.ts'
import { maxValue, NF_PROTOCOL, PROTOCOL, type RuleValueType } from './value-types.ts'
import {
  durationText,
  elementText,
  findConflict,
  readDuration,
  readElements,
  readKey,
  readValue,
  readVerdict,
  VERDICTS,
  valueText,
} from './values.ts'

const STATEMENTS_MAX = 64
const OPERATORS = new Map(
  Object.entries({ eq: '==', ne: '!=', lt: '<', gt: '>', le: '<=', ge: '>=', not: '!' }).flatMap(
    ([word, sign]) => [
      [word, sign],
      [sign, sign],
    ],
  ),
)

export interface RuleContext {
  readonly tokens: RuleTokens
  readonly table: FilterTable
  /** Called when the next token names a chain, which may be declared later. */
  readonly onTarget: () => void
  /** Postpones a change of live state until the whole text is known to be right. */
  readonly defer: (change: (nowUs: number) => void) => void
}

const singletonSet = (...range: ValueRange): SetElement[] => [{ ranges: [range], text: '' }]
const typeNames = (types: readonly RuleValueType[]): string => types.map(({ name }) => name).join(' . ')

function impliedMatch(word: number, type: RuleValueType, low: number, high = low): RuleStatement {
  const set = singletonSet(BigInt(low), BigInt(high))
  return { kind: 'match', key: [{ word, type, text: '' }], set, not: false, text: '' }
}

export function readRule(context: RuleContext, handle: number): FilterRule {
  return new RuleReader(context).read(handle)
}

/** Reads the `: VERDICT` of a map's element. */
export function readMapped({ tokens, onTarget }: RuleContext): RuleVerdict {
  tokens.expect(':')
  return readVerdict(tokens, onTarget)
}

class RuleReader {
  private readonly context: RuleContext
  private readonly tokens: RuleTokens
  private readonly statements: RuleStatement[] = []
  /** Family and protocol that the table and the matches so far have fixed. */
  private family: Family | undefined
  private protocol: number | undefined

  constructor(context: RuleContext) {
    this.context = context
    this.tokens = context.tokens
    this.family = ({ ip: 4, ip6: 6, inet: undefined } as const)[context.table.family]
  }

  read(handle: number): FilterRule {
    const { tokens, statements } = this
    const location = tokens.locationOf(tokens.token)
    do {
      const last = statements.at(-1)
      if (last?.kind === 'verdict' || last?.kind === 'reject')
        tokens.fail(
          `this has no effect after "${last.text}"`,
          'put the verdict last, and each rule on its own line',
        )
      if (statements.length >= STATEMENTS_MAX) tokens.fail('this rule is too long', 'split it, with "jump"')
      statements.push(this.statement())
    } while (!tokens.isAtEndOfStatement && tokens.peek() !== 'comment')
    return {
      handle,
      place: location,
      statements,
      comment: tokens.take('comment') ? tokens.string() : undefined,
    }
  }

  private statement(): RuleStatement {
    const { tokens } = this
    const { table, onTarget } = this.context
    const { token } = tokens
    if (isSelector(token.text)) return this.match(this.selector())
    if ((VERDICTS as readonly string[]).includes(token.text)) {
      const verdict = readVerdict(tokens, onTarget)
      return { kind: 'verdict', verdict, text: verdictText(verdict) }
    }
    if (tokens.take('counter')) {
      if (!tokens.take('name')) return { kind: 'counter', counter: readCounts(tokens), text: 'counter' }
      const [name, counter] = this.readDeclared('counter', table.counters)
      return { kind: 'counter', counter, name, text: `counter name "${name}"` }
    }
    if (tokens.take('limit')) {
      const [name, limiter] = tokens.take('name')
        ? this.readDeclared('limit', table.limits)
        : [null, readLimit(tokens)]
      return name === null
        ? { kind: 'limit', limiter, text: `limit ${limiter.text}` }
        : { kind: 'limit', limiter, name, text: `limit name "${name}"` }
    }
    if (tokens.take('log')) return readLog(tokens)
    if (tokens.take('reject')) {
      const { family, ...statement } = readRejection(tokens)
      // As in nft, the match that a rejection implies comes first in the rule.
      const protocol = statement.rejection === 'reset' ? IPPROTO_TCP : undefined
      this.statements.unshift(...this.impliedMatches(family, protocol, token))
      return statement
    }
    if (['add', 'update', 'delete', 'meter'].includes(token.text)) return this.setChange()
    return refuseWord(tokens, 'a match, as "tcp dport 22", or a statement, as "accept"')
  }

  private readDeclared<T>(kind: string, among: ReadonlyMap<string, T>): [string, T] {
    const { token } = this.tokens
    const name = this.tokens.name(`a ${kind}`)
    const found = among.get(name)
    if (found === undefined)
      this.tokens.fail(
        `there is no ${kind} ${name}`,
        `declare "${kind} ${name} { … }" in the table first`,
        token,
      )
    return [name, found]
  }

  private selector(): KeyPart[] {
    const { token } = this.tokens
    const key = readSelector(this.tokens)
    if (this.context.table.family !== 'inet' && key.some(({ word }) => word === F_NF_PROTOCOL))
      this.tokens.fail(
        '"meta nfproto" is for tables of the family inet',
        'remove it: this table has one family',
        token,
      )
    for (const { family, protocol, word, type } of key) {
      this.statements.push(...this.impliedMatches(family, protocol, token))
      // A packet without a connection has no direction, and so fails even a test for "not equal".
      if (word === F_CT_DIRECTION) this.statements.push(impliedMatch(word, type, 0, 1))
    }
    return key
  }

  /** Matches that make sure that a packet has a header, unless earlier ones did. */
  private impliedMatches(
    family: Family | undefined,
    protocol: number | undefined,
    at: RuleToken,
  ): RuleStatement[] {
    const matches: RuleStatement[] = []
    if (family !== undefined && family !== this.family) {
      if (this.family !== undefined)
        this.tokens.fail(
          `this needs IPv${family}, but the rule is for IPv${this.family}`,
          'write a rule for each family, in a table of the family inet',
          at,
        )
      this.family = family
      matches.push(impliedMatch(F_NF_PROTOCOL, NF_PROTOCOL, family === 4 ? NF_IPV4 : NF_IPV6))
    }
    if (protocol !== undefined && protocol !== this.protocol) {
      if (this.protocol !== undefined)
        this.tokens.fail(
          'the rule is for another protocol already',
          'write a rule for each protocol, or "meta l4proto { tcp, udp } th dport PORT"',
          at,
        )
      this.protocol = protocol
      matches.push(impliedMatch(F_PROTOCOL, PROTOCOL, protocol))
    }
    return matches
  }

  private match(key: readonly KeyPart[]): RuleStatement {
    const { tokens } = this
    const left = selectorText(key)
    if (tokens.take('vmap')) {
      const { set, text } = this.set(key, true)
      return { kind: 'vmap', key, set, text: `${left} vmap ${text}` }
    }
    const operator = OPERATORS.get(tokens.peek()) ?? ''
    const [part] = key as [KeyPart]
    if (operator === '!' && (key.length > 1 || !part.type.isFlags)) tokens.unexpected('"!="')
    if (operator !== '') tokens.next()
    if (/^[<>]/.test(operator)) return this.comparison(key, operator)
    const not = operator === '!='
    const lead = not ? `${left} !=` : left
    if (operator !== '!' && (tokens.peek() === '{' || tokens.peek().startsWith('@'))) {
      const { set, text } = this.set(key, false)
      // nft drops the braces round a single element, so `{ established | related }` asks for either.
      const [one, more] = typeof set === 'string' || operator !== '' ? [] : set
      if (one !== undefined && more === undefined && left === 'ct state')
        return {
          kind: 'match',
          key: [{ ...part, mask: one.ranges[0]![0] }],
          set: singletonSet(0n, 0n),
          not: true,
          text: `${lead} ${text}`,
        }
      return { kind: 'match', key, set, not, text: `${lead} ${text}` }
    }
    if (key.length === 1 && part.type.isFlags) return this.flags(part, operator)
    const element = readKey(
      tokens,
      key.map(({ type }) => type),
    )
    if (tokens.peek() === ',') tokens.fail('a list needs braces', 'write it as { 22, 80 }')
    const [low, high] = element.ranges[0]!
    if (!not && low === high && part.mask === undefined) this.recordFixedField(part, Number(low))
    const right = key.length > 1 ? `{ ${element.text} }` : element.text
    return { kind: 'match', key, set: [element], not, text: `${lead} ${right}` }
  }

  private recordFixedField({ word }: KeyPart, value: number): void {
    if (word === F_PROTOCOL) this.protocol ??= value
    if (word === F_NF_PROTOCOL) this.family ??= value === NF_IPV4 ? 4 : value === NF_IPV6 ? 6 : undefined
  }

  private comparison(key: readonly KeyPart[], operator: string): RuleStatement {
    const { type, text } = key[0]!
    if (key.length > 1 || type.isInterface)
      this.tokens.fail(`"${operator}" needs a number`, 'use "==" or "!="')
    const value = readValue(this.tokens, type)
    const set =
      operator === '<=' || operator === '>' ? singletonSet(0n, value) : singletonSet(value, maxValue(type))
    return {
      kind: 'match',
      key,
      set,
      not: operator.length === 1,
      text: `${text} ${operator} ${valueText(value, type)}`,
    }
  }

  /** Without an operator or a mask, any of the flags must be set; with `!`, none. `a / a,b` compares under a mask. */
  private flags(part: KeyPart, operator: string): RuleStatement {
    const { tokens } = this
    const { type, mask = maxValue(type) } = part
    const list = (): bigint => {
      let bits = readValue(tokens, type)
      while (tokens.take(',')) bits |= readValue(tokens, type)
      return bits
    }
    const commas = (bits: bigint): string => valueText(bits, type).replaceAll(' | ', ',')
    const value = list()
    const not = operator === '!='
    if (operator !== '!' && tokens.take('/')) {
      const under = list()
      const text = `${part.text} ${not ? '!= ' : ''}${commas(value)} / ${commas(under)}`
      return {
        kind: 'match',
        key: [{ ...part, mask: mask & under }],
        set: singletonSet(value, value),
        not,
        text,
      }
    }
    if (operator === '!' || (operator === '' && part.mask === undefined)) {
      const text = `${part.text} ${operator === '' ? '' : '! '}${commas(value)}`
      return {
        kind: 'match',
        key: [{ ...part, mask: mask & value }],
        set: singletonSet(0n, 0n),
        not: operator === '',
        text,
      }
    }
    const text = `${part.text} ${operator || '=='} ${valueText(value, type)}`
    return { kind: 'match', key: [part], set: singletonSet(value, value), not, text }
  }

  private set(key: readonly KeyPart[], isMap: boolean): { set: SetReference; text: string } {
    const { tokens } = this
    const { token } = tokens
    if (token.text.startsWith('@')) {
      const found = this.namedSet()
      if (isMap && found.data !== 'verdict')
        tokens.fail(
          `${token.text} is not a verdict map`,
          'declare it as "map NAME { type KEY : verdict }"',
          token,
        )
      this.checkTypes(found, key, token)
      return { set: found.name, text: token.text }
    }
    const types = key.map(({ type }) => type)
    const set = readElements(tokens, { types, verdict: isMap ? () => readMapped(this.context) : undefined })
    if (set.length === 0) tokens.fail('this set is empty', 'give it an element, or use a named set', token)
    const conflict = findConflict(set, types)
    if (conflict !== null) tokens.fail(...conflict, token)
    return { set, text: `{ ${[...new Set(set.map(elementText))].join(', ')} }` }
  }

  private namedSet(): NamedSet {
    const { tokens } = this
    if (!tokens.peek().startsWith('@')) tokens.unexpected('the name of a set, as @blocked')
    const name = tokens.peek().slice(1)
    const found = this.context.table.sets.get(name)
    if (found === undefined || found.isMeter)
      return tokens.fail(`there is no set ${name}`, `declare "set ${name} { type … }" in the table first`)
    tokens.next()
    return found
  }

  private checkTypes(set: NamedSet, key: readonly KeyPart[], at: RuleToken): void {
    const types = key.map(({ type }) => type)
    if (typeNames(types) !== typeNames(set.types))
      this.tokens.fail(
        `${set.name} holds ${typeNames(set.types)}, but the key is ${typeNames(types)}`,
        'use a set of the same type as the key',
        at,
      )
  }

  /** A set that a rule changes needs no `flags dynamic`. */
  private makeDynamic(set: NamedSet): void {
    const size = set.isSized ? set.size : Math.max(DYNAMIC_SET_SIZE, set.elements.size)
    const dynamic = new DynamicSet(set.types, size, 0)
    for (const one of set.elements.values()) this.context.defer(nowUs => dynamic.addElement(one, nowUs))
    this.context.table.sets.set(set.name, { ...set, size, dynamic, elements: new Map() })
  }

  /** `add|update|delete @SET { KEY [timeout T] [limit …] }`, or the same with `meter NAME [size N]`. */
  private setChange(): RuleStatement {
    const { tokens } = this
    const { sets } = this.context.table
    const verb = tokens.expect('add', 'update', 'delete', 'meter')
    const { token } = tokens
    const name = verb === 'meter' ? tokens.name('a meter') : this.namedSet().name
    const size = verb === 'meter' && tokens.take('size') ? tokens.integer(1, 2 ** 20) : DYNAMIC_SET_SIZE
    tokens.expect('{')
    const key = this.selector()
    const timeoutMs = tokens.take('timeout') ? readDuration(tokens) : undefined
    const limiter = readElementState(tokens)
    if (tokens.take('ct') || !tokens.take('}')) refuseWord(tokens, '"timeout", "limit" or "}"')
    if (verb === 'meter') {
      if (sets.has(name)) tokens.fail(`the name ${name} is in use`, 'give each meter its own name', token)
      const types = key.map(({ type }) => type)
      const dynamic = new DynamicSet(types, size, 0)
      const fixed = { data: null, isInterval: false, declaration: [], elements: new Map(), isMeter: true }
      sets.set(name, { ...fixed, name, types, size, isSized: false, dynamic, timeoutMs: 0 })
    }
    const set = sets.get(name)!
    if (set.isInterval || set.data !== null)
      tokens.fail(`rules cannot change ${name}`, 'use a set of single values', token)
    if (set.dynamic === null) this.makeDynamic(set)
    if (timeoutMs !== undefined && set.timeoutMs === null)
      tokens.fail(`${name} has no timeouts`, 'declare it with "flags dynamic,timeout"', token)
    this.checkTypes(set, key, token)
    const lead = verb === 'meter' ? `meter ${name} size ${size}` : `${verb} @${name}`
    const timeout = timeoutMs === undefined ? '' : ` timeout ${durationText(timeoutMs)}`
    const text = `${lead} { ${selectorText(key)}${timeout}${limiter === null ? '' : ` limit ${limiter.text}`} }`
    const kind = verb !== 'meter' ? verb : timeoutMs === undefined ? 'add' : 'update'
    return { kind, key, set: name, timeoutMs, limiter, text }
  }
}
