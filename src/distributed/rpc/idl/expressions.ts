/** Parses constant expressions. RFC 4506 allows only numbers and names, but real files also use sums and shifts. */
import type { Expression } from './ast.ts'
import type { SourceSpan } from './source.ts'
import { shown, type TokenReader } from './token-reader.ts'

const LEVELS: readonly (readonly string[])[] = [['|'], ['&'], ['<<', '>>'], ['+', '-'], ['*', '/']]
const MAX_NESTING = 60
/** Maximum digits in a number: more than any XDR number has. */
const MAX_DIGITS = 40

/** Parses an expression. There are no comparison operators, since `>` may close a size bound. */
export function parseExpression(reader: TokenReader, level = 0, nesting = 0): Expression {
  const operators = LEVELS[level]
  if (operators === undefined) return unary(reader, nesting)
  let left = parseExpression(reader, level + 1, nesting)
  for (let terms = 0; operators.some(operator => reader.is(operator)); terms++) {
    const { text, span } = reader.take()
    // Evaluation recurses once per term.
    if (terms > MAX_NESTING) reader.fail(span, 'this expression is too long')
    const right = parseExpression(reader, level + 1, nesting)
    left = { kind: 'binary', operator: text, left, right, span: joinSpans(left.span, right.span) }
  }
  return left
}

function unary(reader: TokenReader, nesting: number): Expression {
  const token = reader.peek()
  const { span } = token
  if (nesting > MAX_NESTING) return reader.fail(span, 'this expression is nested too deeply')
  if (reader.is('-') || reader.is('~') || reader.is('+')) {
    reader.take()
    const operand = unary(reader, nesting + 1)
    return { kind: 'unary', operator: token.text, operand, span: joinSpans(span, operand.span) }
  }
  if (reader.accept('(')) {
    const inner = parseExpression(reader, 0, nesting + 1)
    reader.expect(')', 'behind the expression')
    return inner
  }
  if (token.kind === 'number') return { kind: 'number', value: parseNumber(reader), span }
  if (token.kind === 'string') {
    reader.take()
    return { kind: 'string', value: token.text, span }
  }
  const { text } = reader.name('a constant')
  return { kind: 'name', name: text, span }
}

function parseNumber(reader: TokenReader): bigint {
  const { text, span } = reader.take()
  if (text.startsWith("'"))
    return parseCharacter(text) ?? reader.fail(span, `${text} is not a character of ASCII`)
  const digits = text.replace(/[uUlL]+$/, '')
  if (digits.length > MAX_DIGITS) return reader.fail(span, 'no number of XDR is that long')
  if (/^0[xX][0-9a-fA-F]+$/.test(digits) || /^(0|[1-9]\d*)$/.test(digits)) return BigInt(digits)
  if (/^0[0-7]+$/.test(digits)) return BigInt(`0o${digits.slice(1)}`)
  const hint = /^0\d/.test(digits)
    ? 'a number that begins with 0 is octal'
    : 'numbers are written 10, 0xa or 012'
  return reader.fail(span, `${shown({ kind: 'number', text } as never)} is not a number`, hint)
}

const ESCAPES: Readonly<Record<string, number>> = { a: 7, b: 8, t: 9, n: 10, v: 11, f: 12, r: 13 }

/** @param text - with its quotes */
function parseCharacter(text: string): bigint | null {
  const inner = text.slice(1, -1)
  const code = inner.startsWith('\\') ? parseEscape(inner.slice(1)) : inner.charCodeAt(0)
  return inner === '' || Number.isNaN(code) || code > 0x7f ? null : BigInt(code)
}

function parseEscape(text: string): number {
  if (/^[0-7]{1,3}$/.test(text)) return Number.parseInt(text, 8)
  if (/^x[0-9a-fA-F]{1,2}$/.test(text)) return Number.parseInt(text.slice(1), 16)
  if (text.length > 1) return Number.NaN
  return ESCAPES[text] ?? (/[\\'"?]/.test(text) ? text.charCodeAt(0) : Number.NaN)
}

function joinSpans(first: SourceSpan, last: SourceSpan): SourceSpan {
  if (first.file !== last.file || last.offset < first.offset) return first
  return { ...first, length: last.offset + last.length - first.offset }
}
