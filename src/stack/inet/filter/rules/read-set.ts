/** Reads the declarations of named sets and maps, and changes to their elements. */
import { DYNAMIC_SET_SIZE, DynamicSet } from '../dynamic-set.ts'
import { readElementState } from './read-actions.ts'
import { type RuleContext, readMapped } from './read-rule.ts'
import type { NamedSet } from './rule-set.ts'
import { checkKeyLength, readSelector, refuseWord, selectorText } from './selectors.ts'
import type { SetElement } from './set-element.ts'
import type { RuleTokens } from './tokens.ts'
import { type RuleValueType, SET_TYPES } from './value-types.ts'
import { durationText, findConflict, readDuration, readElements } from './values.ts'

const ELEMENTS_MAX = 2 ** 20

export interface SetContext extends RuleContext {
  readonly nowUs: number
}

class SetDraft {
  types: RuleValueType[] = []
  data: string | null = null
  readonly flags = new Set<string>()
  timeoutMs = 0
  size = 0
  /** Lines for `list`, by their keyword. */
  readonly lines = new Map<string, string>()
}

function readType(tokens: RuleTokens): RuleValueType {
  const name = tokens.expect(...SET_TYPES.map(type => type.name))
  return SET_TYPES.find(type => type.name === name)!
}

function readKeyType(tokens: RuleTokens, draft: SetDraft, isMap: boolean): string {
  let text: string
  if (tokens.expect('type', 'typeof') === 'typeof') {
    const key = readSelector(tokens)
    draft.types = key.map(({ type }) => type)
    text = `typeof ${selectorText(key)}`
  } else {
    draft.types = []
    do {
      draft.types.push(readType(tokens))
      checkKeyLength(tokens, draft.types)
    } while (tokens.take('.'))
    text = `type ${draft.types.map(({ name }) => name).join(' . ')}`
  }
  if (!isMap) return text
  tokens.expect(':')
  draft.data = tokens.take('verdict') ? 'verdict' : readType(tokens).name
  return `${text} : ${draft.data}`
}

function readProperty(tokens: RuleTokens, draft: SetDraft, isMap: boolean): void {
  const { lines, flags } = draft
  const word = tokens.peek()
  if (word === 'type' || word === 'typeof') lines.set('type', readKeyType(tokens, draft, isMap))
  else if (tokens.take('flags')) {
    do flags.add(tokens.expect('interval', 'timeout', 'dynamic', 'constant'))
    while (tokens.take(','))
    lines.set(word, `flags ${[...flags].join(',')}`)
  } else if (tokens.take('timeout')) {
    draft.timeoutMs = readDuration(tokens)
    lines.set(word, `timeout ${durationText(draft.timeoutMs)}`)
  } else if (tokens.take('size')) {
    draft.size = tokens.integer(1, ELEMENTS_MAX)
    lines.set(word, `size ${draft.size}`)
  } else if (tokens.take('comment')) lines.set(word, `comment "${tokens.string()}"`)
  else if (tokens.take('auto-merge', 'counter')) lines.set(word, word)
  else if (tokens.take('policy')) tokens.expect('performance', 'memory')
  else if (tokens.take('gc-interval')) readDuration(tokens)
  else refuseWord(tokens, 'type, flags, timeout, size, elements or "}"')
}

/** Reads `NAME { … }`. Declaring a set again with the same properties adds its elements. */
export function readSet(context: SetContext, isMap: boolean): void {
  const { tokens, table } = context
  const { token } = tokens
  const name = tokens.name('a set')
  const draft = new SetDraft()
  const declare = (): NamedSet => {
    const { types, data, flags, timeoutMs } = draft
    if (types.length === 0)
      tokens.fail(`${name} has no type`, 'begin it with "type ipv4_addr" or another', token)
    const hasTimeouts = timeoutMs > 0 || flags.has('timeout')
    const isInterval = flags.has('interval')
    const isDynamic = flags.has('dynamic') || (hasTimeouts && !isInterval && !isMap)
    if (isDynamic && (isInterval || isMap))
      tokens.fail('a dynamic set holds single values', 'put ranges or verdicts into a second set', token)
    const declaration = [...draft.lines.values()]
    const known = table.sets.get(name)
    if (known !== undefined && known.declaration.toSorted().join() !== declaration.toSorted().join())
      tokens.fail(`${name} is declared differently already`, 'delete it first, or choose another name', token)
    if (known !== undefined) return known
    const size = draft.size || (isDynamic ? DYNAMIC_SET_SIZE : ELEMENTS_MAX)
    const dynamic = isDynamic ? new DynamicSet(types, size, timeoutMs) : null
    const declared = {
      name,
      types,
      data,
      isInterval,
      declaration,
      size,
      isSized: draft.size > 0,
      timeoutMs: hasTimeouts ? timeoutMs : null,
    }
    return { ...declared, elements: new Map(), dynamic, isMeter: false }
  }
  // Flags may follow the elements, so these are checked at the end.
  let elements: SetElement[] = []
  tokens.expect('{')
  for (tokens.skip('\n', ';'); !tokens.take('}'); tokens.skip('\n', ';')) {
    if (draft.types.length > 0 && tokens.take('elements')) {
      tokens.expect('=')
      const verdict = isMap ? () => readMapped(context) : undefined
      elements = readElements(tokens, {
        types: draft.types,
        verdict,
        hasTimeouts: true,
        state: one => (readElementState(tokens) === null ? one : { ...one, hasLimit: true }),
      })
    } else if (elements.length > 0 && tokens.peek().startsWith('type')) tokens.unexpected('"}"')
    else readProperty(tokens, draft, isMap)
  }
  const set = declare()
  table.sets.set(name, set)
  const error =
    elements.map(one => elementError(set, one)).find(Boolean) ?? addElements(context, set, elements)
  if (error !== null) tokens.fail(...error, token)
}

type ElementError = readonly [message: string, hint: string] | null

function elementError(
  set: NamedSet,
  { ranges, text, timeoutMs, expiresMs, hasLimit }: SetElement,
): ElementError {
  if (set.data !== null && set.data !== 'verdict')
    return ['only maps of verdicts can have elements', 'remove them']
  if (!set.isInterval && ranges.some(([low, high]) => low !== high))
    return [`${set.name} cannot hold the range ${text}`, 'declare it with "flags interval"']
  if ((timeoutMs ?? expiresMs) !== undefined && set.timeoutMs === null)
    return [`${set.name} has no timeouts`, 'declare it with "flags timeout"']
  if (hasLimit && set.dynamic === null)
    return ['only a rule can give an element a limit', 'use "update @SET { KEY limit … }"']
  return null
}

function addElements(
  { defer, nowUs }: SetContext,
  set: NamedSet,
  elements: readonly SetElement[],
): ElementError {
  const { dynamic } = set
  const full: ElementError = [
    `${set.name} holds at most ${set.size} elements`,
    'declare it with a larger "size"',
  ]
  if (dynamic !== null) {
    const added = elements.filter(one => !dynamic.hasElement(one, nowUs))
    if (dynamic.count + added.length > set.size) return full
    for (const one of elements) defer(atUs => dynamic.addElement(one, atUs))
    return null
  }
  const all = new Map(set.elements)
  for (const one of elements) {
    const known = all.get(one.text)
    if (known !== undefined && JSON.stringify(known.verdict) !== JSON.stringify(one.verdict))
      return [`${one.text} has another verdict already`, 'delete that element first']
    const timeoutMs = one.timeoutMs ?? set.timeoutMs ?? 0
    const leftMs = one.expiresMs ?? timeoutMs
    const timed = { ...one, timeoutMs: timeoutMs || leftMs, endsUs: nowUs + leftMs * 1_000 }
    all.set(one.text, leftMs === 0 ? one : timed)
  }
  set.elements = all
  return all.size > set.size ? full : findConflict([...all.values()], set.types)
}

/** Reads the `{ … }` of `add element` or `delete element`. */
export function changeElements(context: SetContext, set: NamedSet, isAdded: boolean): void {
  const { tokens, defer } = context
  const { token } = tokens
  const { types, dynamic } = set
  const exists = (one: SetElement): boolean =>
    dynamic === null ? set.elements.has(one.text) : dynamic.hasElement(one, context.nowUs)
  const elements = readElements(tokens, {
    types,
    hasTimeouts: true,
    verdict: () =>
      set.data !== null && (isAdded || tokens.peek() === ':') ? readMapped(context) : undefined,
    check: one =>
      elementError(set, one) ??
      (isAdded || exists(one) ? null : [`${one.text} is not in ${set.name}`, 'write it as "list" shows it']),
  })
  if (isAdded) {
    const error = addElements(context, set, elements)
    if (error !== null) tokens.fail(...error, token)
  } else if (dynamic !== null) for (const one of elements) defer(() => dynamic.deleteElement(one))
  else {
    const deleted = new Set(elements.map(({ text }) => text))
    set.elements = new Map([...set.elements].filter(([text]) => !deleted.has(text)))
  }
}
