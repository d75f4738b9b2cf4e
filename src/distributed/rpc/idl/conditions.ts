/** Evaluates `#if` expressions: numbers, `#define` names, `defined`, and C's operators except assignment. */

type Macros = ReadonlyMap<string, string>

/** Deeper nesting is refused: the evaluation is recursive. */
const MAX_NESTING = 50

const TOKEN =
  /\s*(?:(0[xX][0-9a-fA-F]+|\d+)[uUlL]*|([A-Za-z_]\w*)|(\|\||&&|[=!<>]=|<<|>>|[-+*/%<>!~&|^()?:]|'[ -&(-[\]-~]'))/y

const LEVELS: readonly (readonly string[])[] = [
  ['||'],
  ['&&'],
  ['|'],
  ['^'],
  ['&'],
  ['==', '!='],
  ['<', '>', '<=', '>='],
  ['<<', '>>'],
  ['+', '-'],
  ['*', '/', '%'],
]

const BINARY: Readonly<Record<string, (a: number, b: number) => number>> = {
  '||': (a, b) => Number(a !== 0 || b !== 0),
  '&&': (a, b) => Number(a !== 0 && b !== 0),
  '|': (a, b) => a | b,
  '^': (a, b) => a ^ b,
  '&': (a, b) => a & b,
  '==': (a, b) => Number(a === b),
  '!=': (a, b) => Number(a !== b),
  '<': (a, b) => Number(a < b),
  '>': (a, b) => Number(a > b),
  '<=': (a, b) => Number(a <= b),
  '>=': (a, b) => Number(a >= b),
  '<<': (a, b) => a << b,
  '>>': (a, b) => a >> b,
  '+': (a, b) => a + b,
  '-': (a, b) => a - b,
  '*': (a, b) => a * b,
  '/': (a, b) => Math.trunc(a / b),
  '%': (a, b) => a % b,
}

const UNARY: Readonly<Record<string, (a: number) => number>> = {
  '!': a => Number(a === 0),
  '-': a => -a,
  '+': a => a,
  '~': a => ~a,
}

/**
 * @param macros - the definition text of each macro name
 * @returns the value, or `null` if the expression is invalid or unsupported
 */
export function evaluateCondition(text: string, macros: Macros): number | null {
  const words = tokenize(text)
  if (words === null || words.length === 0) return null
  const reader = new ConditionReader(words, macros)
  const value = reader.expression(0)
  return reader.isAtEnd && Number.isFinite(value) ? value : null
}

function tokenize(text: string): string[] | null {
  const words: string[] = []
  TOKEN.lastIndex = 0
  for (let at = 0; text.slice(at).trim() !== ''; at = TOKEN.lastIndex) {
    TOKEN.lastIndex = at
    const match = TOKEN.exec(text)
    if (match === null) return null
    words.push(match[1] ?? match[2] ?? match[3]!)
  }
  return words
}

/** Recursive descent evaluator. Invalid input yields NaN, which every operator propagates. */
class ConditionReader {
  readonly #tokens: readonly string[]
  readonly #macros: Macros
  #at = 0

  constructor(words: readonly string[], macros: Macros) {
    this.#tokens = words
    this.#macros = macros
  }

  get isAtEnd(): boolean {
    return this.#at === this.#tokens.length
  }

  /** Evaluates a full expression, including `a ? b : c`. */
  expression(nesting: number): number {
    const value = this.binary(0, nesting)
    if (this.#tokens[this.#at] !== '?') return value
    this.#at++
    const [one, colon, other] = [
      this.expression(nesting + 1),
      this.#tokens[this.#at++],
      this.expression(nesting + 1),
    ]
    return colon !== ':' || Number.isNaN(value) ? Number.NaN : value !== 0 ? one : other
  }

  binary(level: number, nesting: number): number {
    const operators = LEVELS[level]
    if (operators === undefined) return this.unary(nesting)
    let left = this.binary(level + 1, nesting)
    for (let word = this.#tokens[this.#at]; operators.includes(word ?? ''); word = this.#tokens[this.#at]) {
      this.#at++
      const right = this.binary(level + 1, nesting)
      left = Number.isNaN(left + right) ? Number.NaN : BINARY[word!]!(left, right)
    }
    return left
  }

  unary(nesting: number): number {
    const word = this.#tokens[this.#at++]
    if (word === undefined || nesting > MAX_NESTING) return Number.NaN
    if (word === '(') {
      const value = this.expression(nesting + 1)
      return this.#tokens[this.#at++] === ')' ? value : Number.NaN
    }
    if (word === 'defined') return this.#defined()
    if (Object.hasOwn(UNARY, word)) {
      const value = this.unary(nesting + 1)
      return Number.isNaN(value) ? value : UNARY[word]!(value)
    }
    if (/^\d/.test(word)) return parseNumber(word)
    if (word.startsWith("'")) return word.charCodeAt(1)
    return this.#macro(word)
  }

  #defined(): number {
    const bracket = this.#tokens[this.#at] === '('
    if (bracket) this.#at++
    const name = this.#tokens[this.#at++] ?? ''
    if (bracket && this.#tokens[this.#at++] !== ')') return Number.NaN
    return /^[A-Za-z_]/.test(name) ? Number(this.#macros.has(name)) : Number.NaN
  }

  /** Returns a macro's numeric value, following macros that name other macros. An undefined name is 0, as in C. */
  #macro(name: string): number {
    for (let hops = 0; hops < MAX_NESTING; hops++) {
      const text = this.#macros.get(name)?.trim()
      if (text === undefined) return /^[A-Za-z_]/.test(name) ? 0 : Number.NaN
      if (/^(0[xX][0-9a-fA-F]+|\d+)$/.test(text)) return parseNumber(text)
      name = text
    }
    return Number.NaN
  }
}

function parseNumber(word: string): number {
  return /^0\d/.test(word) ? Number.parseInt(word, 8) : Number(word)
}
