/** Values of the built-in reducers. None is ever rounded. */
import { StackError } from '../../../../../stack/base/errors.ts'
import type { Value } from '../task/writer.ts'

export type Fold = 'sum' | 'min' | 'max'

/** A string is a number that a double would round, such as a time in nanoseconds. Only min and max accept those. */
export type FoldNumber = number | string

/** A double represents any decimal with this many digits without loss. */
const EXACT_DIGITS = 15
const TEXT_SHOWN = 80

export const notNumber = (fold: Fold, text: string): StackError =>
  new StackError(
    'ERR_BAD_ARGUMENT',
    `${fold} needs numbers, and got ${JSON.stringify(text.slice(0, TEXT_SHOWN))}`,
    {
      hint: 'emit a number with each key, or write a reduce function',
    },
  )

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function foldNumber(fold: Fold, value: Value): FoldNumber {
  if (typeof value === 'number' && (fold === 'sum' ? Number.isSafeInteger(value) : Number.isFinite(value)))
    return value
  return parseNumber(fold, value)
}

function parseNumber(fold: Fold, value: Value): FoldNumber {
  const given = value instanceof Uint8Array ? Buffer.from(value).toString() : String(value)
  const text = given.trim()
  const number = text === '' ? Number.NaN : Number(text)
  if (!Number.isFinite(number)) throw notNumber(fold, given)
  const isExact =
    (text.length <= EXACT_DIGITS && !/e-/i.test(text)) || compareTexts(text, String(number)) === 0
  if (fold !== 'sum') return isExact ? number : text
  if (isExact && Number.isSafeInteger(number)) return number
  throw new StackError(
    'ERR_BAD_ARGUMENT',
    `sum adds whole numbers up to 2^53, and got ${text.slice(0, TEXT_SHOWN)}`,
    {
      hint: 'the order of additions would change other sums: write a reduce function',
    },
  )
}

/**
 * Adds, but freezes a sum beyond the safe integer range, so that {@link foldNumber} refuses it. Otherwise it could
 * return into range with a rounding error.
 */
export const add = (sum: number, value: number): number =>
  Math.abs(sum) <= Number.MAX_SAFE_INTEGER ? sum + value : sum

export function foldTwo(fold: Fold, a: FoldNumber, b: FoldNumber): FoldNumber {
  if (fold === 'sum') return add(a as number, b as number)
  const order = typeof a === 'number' && typeof b === 'number' ? b - a : compareTexts(`${b}`, `${a}`)
  // Equal numbers may be spelled differently, and the result must not depend on their order.
  if (order === 0) return typeof b === 'string' && b < `${a}` ? b : a
  return order < 0 === (fold === 'min') ? b : a
}

/** @returns below 0 if `a` is the smaller number, 0 if they are equal */
function compareTexts(a: string, b: string): number {
  const [left, right] = [parseDecimal(a), parseDecimal(b)]
  if (left.sign !== right.sign) return left.sign - right.sign
  const byDigits = left.digits < right.digits ? -1 : left.digits > right.digits ? 1 : 0
  return left.sign * (left.exponent - right.exponent || byDigits)
}

/** The number is sign × 0.digits × 10^exponent. @param text - what `Number` accepts */
function parseDecimal(text: string): { sign: number; digits: string; exponent: number } {
  const decimal = /^0[box]/i.test(text) ? `${BigInt(text)}` : text
  const [, minus, integerPart = '', fraction = '', power = '0'] = /^([+-]?)(\d*)\.?(\d*)(?:e(.+))?$/i.exec(
    decimal,
  )!
  const all = integerPart + fraction
  const first = all.search(/[1-9]/)
  if (first < 0) return { sign: 0, digits: '', exponent: 0 }
  let end = all.length
  while (all[end - 1] === '0') end--
  return {
    sign: minus === '-' ? -1 : 1,
    digits: all.slice(first, end),
    exponent: integerPart.length - first + Number(power),
  }
}
