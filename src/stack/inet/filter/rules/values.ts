/** Reads and prints the values of rules: numbers, names, addresses, ranges, durations, and the elements of sets. */
import { formatV4Word, formatV6Words, parseAddress } from '../../../base/address/address.ts'
import { linkNameWords } from '../fields.ts'
import { type RuleVerdict, type SetElement, type ValueRange, verdictText } from './set-element.ts'
import { type RuleTokens, unquoted } from './tokens.ts'
import {
  INTERFACE_INDEX,
  INTERFACE_NAME,
  maxValue,
  type RuleValueType,
  SERVICE,
  wordCount,
} from './value-types.ts'

/** Deepest nesting of braces and parentheses in a value. */
const DEPTH_MAX = 16
const UNITS_MS = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 } as const
const DURATION = /^(?:(\d{1,5})d)?(?:(\d{1,6})h)?(?:(\d{1,8})m)?(?:(\d{1,9})s)?(?:(\d{1,9})ms)?$/
export const VERDICTS = ['accept', 'drop', 'continue', 'return', 'jump', 'goto'] as const

export const joinWords = (words: Iterable<number>): bigint =>
  [...words].reduce((value, word) => (value << 32n) | BigInt(word >>> 0), 0n)

/** A value as int32 words, the most significant first. */
export function splitWords(value: bigint, count: number): number[] {
  const words = new Array<number>(count)
  for (let i = count - 1, rest = value; i >= 0; i--, rest >>= 32n) words[i] = Number(rest & 0xffff_ffffn) | 0
  return words
}

function literal(text: string, type: RuleValueType): bigint | null {
  // For nft, a number behind `iif` is the index of a link.
  if (type === INTERFACE_INDEX && /^\d+$/.test(text)) return null
  if (type.isInterface) return /^\w[\w.@+-]{0,14}$/.test(text) ? joinWords(linkNameWords(text)) : null
  if (type.family !== undefined) {
    // The stack reads a mapped address as IPv4, but a rule for IPv6 means all 128 bits.
    const address =
      text.includes(':') === (type.family === 6) ? parseAddress(text.replace(/^\[(.*)\]$/, '$1')) : null
    return address === null ? null : joinWords(address.words.slice(-wordCount(type)))
  }
  // A leading zero is refused, since nft reads such a number as octal.
  const value = /^(0|[1-9]\d{0,9}|0x[0-9a-f]{1,8})$/i.test(text) ? Number(text) : type.names?.get(text)
  return value === undefined || value > maxValue(type) ? null : BigInt(value)
}

/** Reads one value. Flags may be joined by `|`. */
export function readValue(tokens: RuleTokens, type: RuleValueType, depth = 0): bigint {
  let value = readOperand(tokens, type, depth)
  while (type.isFlags && tokens.take('|')) value |= readOperand(tokens, type, depth)
  return value
}

/** Reads a literal, a value in parentheses, or that of a variable, whose tokens all have one position. */
export function readOperand(tokens: RuleTokens, type: RuleValueType, depth = 0): bigint {
  const { at } = tokens.token
  let value = 0n
  do {
    if (depth < DEPTH_MAX && tokens.take('(')) {
      value |= readValue(tokens, type, depth + 1)
      tokens.expect(')')
    } else {
      value |= literal(unquoted(tokens.peek()), type) ?? tokens.unexpected(type.example)
      tokens.next()
    }
  } while (type.isFlags && tokens.token.at === at && tokens.take('|'))
  return value
}

export function valueText(value: bigint, type: RuleValueType): string {
  const words = splitWords(value, wordCount(type)) as [number, number, number, number]
  if (type.family !== undefined) return type.family === 4 ? formatV4Word(words[0]) : formatV6Words(...words)
  if (type.isInterface) {
    const codes = words.flatMap(word => [24, 16, 8, 0].map(shift => (word >>> shift) & 0xff))
    return `"${String.fromCharCode(...codes.filter(code => code !== 0))}"`
  }
  const names = type === SERVICE ? [] : [...(type.names ?? [])]
  if (!type.isFlags) return names.find(([, number]) => number === words[0])?.[0] ?? String(value)
  const set = names.filter(([, bit]) => (words[0] & bit) !== 0)
  const isNamed = value !== 0n && set.reduce((sum, [, bit]) => sum | bit, 0) === words[0]
  return isNamed ? set.map(([name]) => name).join(' | ') : `0x${value.toString(16)}`
}

/** Reads a value, a prefix, a range, or a link's name that ends with `*`. */
export function readRange(tokens: RuleTokens, type: RuleValueType): { range: ValueRange; text: string } {
  const { token } = tokens
  const prefix = (value: bigint, bits: number): ValueRange => {
    const rest = maxValue(type) >> BigInt(bits)
    return [value & ~rest, value | rest]
  }
  const stem = type === INTERFACE_NAME ? /^(.+)\*$/.exec(unquoted(token.text))?.[1] : undefined
  if (stem !== undefined) {
    const value = literal(stem, type) ?? tokens.unexpected(type.example)
    tokens.next()
    return { range: prefix(value, 8 * stem.length), text: `"${stem}*"` }
  }
  const low = readValue(tokens, type)
  if (type.family !== undefined && tokens.take('/')) {
    const bits = tokens.integer(0, type.bits)
    const range = prefix(low, bits)
    return { range, text: valueText(range[0], type) + (bits === type.bits ? '' : `/${bits}`) }
  }
  if (type.isInterface || type.isFlags || !tokens.take('-'))
    return { range: [low, low], text: valueText(low, type) }
  const high = readValue(tokens, type)
  if (high < low) tokens.fail('this range ends before it begins', 'write the lower value first', token)
  const ends = [low, high].map(value => (type.family === undefined ? String(value) : valueText(value, type)))
  return { range: [low, high], text: low === high ? valueText(low, type) : ends.join('-') }
}

/** Reads the values of a key, joined by dots. */
export function readKey(tokens: RuleTokens, types: readonly RuleValueType[]): SetElement {
  const parts = types.map((type, i) => {
    if (i > 0) tokens.expect('.')
    return readRange(tokens, type)
  })
  return { ranges: parts.map(({ range }) => range), text: parts.map(({ text }) => text).join(' . ') }
}

export function readDuration(tokens: RuleTokens): number {
  const parts = DURATION.exec(/^\d+$/.test(tokens.peek()) ? `${tokens.peek()}s` : tokens.peek())
  const ms = Object.values(UNITS_MS).reduce(
    (sum: number, unit, i) => sum + unit * Number(parts?.[i + 1] ?? 0),
    0,
  )
  if (ms === 0 || ms > 10_000 * UNITS_MS.d) tokens.unexpected('a duration, as 30s or 1h30m')
  tokens.next()
  return ms
}

export function durationText(ms: number): string {
  let [text, rest] = ['', Math.ceil(ms)]
  for (const [name, unit] of Object.entries(UNITS_MS)) {
    if (rest >= unit) text += `${Math.floor(rest / unit)}${name}`
    rest %= unit
  }
  return text
}

/** @param onTarget - called before the name of a chain is read */
export function readVerdict(tokens: RuleTokens, onTarget: () => void): RuleVerdict {
  const kind = tokens.expect(...VERDICTS)
  if (kind !== 'jump' && kind !== 'goto') return { kind }
  onTarget()
  return { kind, chain: tokens.name('a chain') }
}

export interface ElementSyntax {
  readonly types: readonly RuleValueType[]
  /** Present for a verdict map. */
  readonly verdict?: (() => RuleVerdict | undefined) | undefined
  readonly hasTimeouts?: boolean
  /** Reads the counter and the limit of an element, which nft lists before or behind its timeout. */
  readonly state?: (element: SetElement) => SetElement
  /** Returns the mistake in an element and its remedy, or null. */
  readonly check?: (element: SetElement) => readonly [string, string] | null
}

/** Reads `{ a, b }`. Sets inside it, which come from variables, are flattened. */
export function readElements(tokens: RuleTokens, syntax: ElementSyntax, depth = 0): SetElement[] {
  const parts: SetElement[][] = []
  tokens.expect('{')
  do {
    tokens.skip('\n')
    if (tokens.peek() === '}') break
    const isNested = tokens.peek() === '{' && depth < DEPTH_MAX
    const part = isNested ? readElements(tokens, syntax, depth + 1) : [readElement(tokens, syntax)]
    // A verdict follows an element, or an inner set for all its elements.
    const isDue = tokens.peek() === ':' || (depth === 0 && part.some(one => one.verdict === undefined))
    const verdict = isDue ? syntax.verdict?.() : undefined
    parts.push(verdict === undefined ? part : part.map(one => ({ verdict, ...one })))
    tokens.skip('\n')
  } while (tokens.take(','))
  if (!tokens.take('}')) tokens.unexpected('"," or "}"')
  return parts.flat()
}

function readElement(tokens: RuleTokens, syntax: ElementSyntax): SetElement {
  const { token } = tokens
  let element = readKey(tokens, syntax.types)
  element = syntax.state?.(element) ?? element
  if (tokens.peek() === 'timeout' && !syntax.hasTimeouts)
    tokens.fail('this set has no timeouts', 'declare it with "flags timeout"')
  if (tokens.take('timeout')) element = { ...element, timeoutMs: readDuration(tokens) }
  if (syntax.hasTimeouts && tokens.take('expires')) element = { ...element, expiresMs: readDuration(tokens) }
  element = syntax.state?.(element) ?? element
  if (tokens.take('comment')) element = { ...element, comment: tokens.string() }
  const error = syntax.check?.(element) ?? null
  return error === null ? element : tokens.fail(...error, token)
}

export function elementText({ text, timeoutMs, expiresMs, comment, verdict }: SetElement): string {
  return (
    text +
    (timeoutMs === undefined ? '' : ` timeout ${durationText(timeoutMs)}`) +
    (expiresMs === undefined ? '' : ` expires ${durationText(expiresMs)}`) +
    (comment === undefined ? '' : ` comment "${comment}"`) +
    (verdict === undefined ? '' : ` : ${verdictText(verdict)}`)
  )
}

const order = (a: bigint, b: bigint): number => (a < b ? -1 : a > b ? 1 : 0)

/** Whether an element has a range before its last part, so that it is no single range of the whole key. */
export const isBox = ({ ranges }: SetElement): boolean =>
  ranges.slice(0, -1).some(([low, high]) => low !== high)

/** Elements that are no boxes, each as one range of the whole key, lowest first. */
export function sortedRanges(
  elements: readonly SetElement[],
  types: readonly RuleValueType[],
): { low: bigint; high: bigint; index: number }[] {
  const end = ({ ranges }: SetElement, side: 0 | 1): bigint =>
    ranges.reduce((key, range, i) => (key << BigInt(32 * wordCount(types[i]!))) | range[side], 0n)
  return elements
    .flatMap((element, index) =>
      isBox(element) ? [] : { low: end(element, 0), high: end(element, 1), index },
    )
    .sort((a, b) => order(a.low, b.low))
}

/** Most elements of a set that have a range before their last part. They are searched one by one. */
const BOXES_MAX = 1_024

/** The reason why elements cannot be one set or map, and the remedy; null if they can. */
export function findConflict(
  elements: readonly SetElement[],
  types: readonly RuleValueType[],
): readonly [string, string] | null {
  if (elements.filter(isBox).length > BOXES_MAX)
    return [`more than ${BOXES_MAX} elements have a range before their last part`, 'use a set for each part']
  const isMap = elements[0]?.verdict !== undefined
  if (!isMap && elements.every(({ endsUs }) => endsUs === undefined)) return null
  const sorted = sortedRanges(elements, types)
  const at = sorted.findIndex(({ low }, i) => i > 0 && low <= sorted[i - 1]!.high)
  if (at < 0) return null
  const [first, second] = [at - 1, at].map(i => elements[sorted[i]!.index]!.text)
  return [
    `${first} and ${second} overlap`,
    isMap ? 'give each key of a map one verdict' : 'give each key one timeout',
  ]
}
