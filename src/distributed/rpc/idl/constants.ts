/** The values of constants, of members of enums, and of the expressions over them. */
import type { EnumMember, Expression, Identifier } from './ast.ts'
import type { IdlEnumMember } from './model.ts'
import type { Problems, SourceSpan } from './source.ts'

type Value = bigint | string

interface Entry {
  readonly name: Identifier
  readonly compute: () => Value | null
  /** `undefined` until first requested; `computing` during evaluation. */
  value: Value | null | undefined | 'computing'
  readonly passedThrough: boolean
}

/** Bound on values: no XDR number is larger, and big numbers are slow to compute. */
const LIMIT = 1n << 70n
/** Maximum length of a chain of constants defined by other constants. Evaluation is recursive. */
const MAX_CHAIN = 1_000

/** All named constants. Each is evaluated on first use, so the order in the file does not matter. */
export class Constants {
  readonly #problems: Problems
  readonly #entries = new Map<string, Entry>()
  /** Enum members that are declared but not evaluated yet. */
  #members: string[] = []
  #others: string[] = []
  #chain = 0
  #isQuiet = false

  constructor(problems: Problems) {
    this.#problems = problems
    for (const [text, value] of [
      ['FALSE', 0n],
      ['TRUE', 1n],
    ] as const) {
      const span = { file: { name: '', text: '', marks: [] }, offset: 0, length: 1 }
      this.#entries.set(text, { name: { text, span }, compute: () => value, value, passedThrough: true })
    }
  }

  /**
   * @returns false if the name is already declared. That is reported, unless either declaration is passed through to C
   */
  declare(name: Identifier, expression: Expression, passedThrough: boolean): boolean {
    return this.#add(name, passedThrough, () => this.#evaluate(expression))
  }

  /** Declares the members of an enum, each with a value of its own or one more than the one before. */
  declareMembers(members: readonly EnumMember[]): void {
    members.forEach((member, at) => {
      const before = members[at - 1]
      this.#members.push(member.name.text)
      this.#add(member.name, false, () => {
        if (member.value !== null) return this.#evaluate(member.value)
        if (before === undefined) return 0n
        const value = this.valueOf(before.name.text)
        return typeof value === 'bigint' ? value + 1n : null
      })
    })
  }

  /**
   * Computes the constants declared since the last call; enum members first and in order, since each may depend on the
   * one before. Constants passed through to C are computed on demand.
   */
  evaluatePending(): void {
    const names = [...this.#members, ...this.#others]
    this.#members = []
    this.#others = []
    for (const name of names) if (!this.#entries.get(name)!.passedThrough) this.valueOf(name)
  }

  /** Returns the value of a name defined for C, without reporting a problem if it cannot be evaluated. */
  tryValueOf(name: string): Value | null {
    this.#isQuiet = true
    const value = this.valueOf(name)
    this.#isQuiet = false
    return value
  }

  #add(name: Identifier, passedThrough: boolean, compute: () => Value | null): boolean {
    const there = this.#entries.get(name.text)
    if (there !== undefined && !there.passedThrough) {
      if (!passedThrough)
        this.#problems.error(
          name.span,
          `"${name.text}" is declared already`,
          'all constants and members of enums share one space of names',
        )
      return false
    }
    this.#entries.set(name.text, { name, compute, value: undefined, passedThrough })
    this.#others.push(name.text)
    return true
  }

  /** @returns `null` if there is no such constant, or its expression has an error, which has been reported */
  valueOf(name: string): Value | null {
    const entry = this.#entries.get(name)
    if (entry === undefined) return null
    if (entry.value === 'computing') {
      if (entry.name.span.file.text !== '')
        this.#report(entry.name.span, `the value of "${name}" is made of itself`)
      entry.value = null
    }
    if (entry.value === undefined) {
      entry.value = 'computing'
      const value = ++this.#chain > MAX_CHAIN ? this.#tooLong(entry.name.span) : entry.compute()
      this.#chain--
      entry.value = value
    }
    return entry.value === 'computing' ? null : entry.value
  }

  #report(span: SourceSpan, message: string, hint: string | null = null): void {
    if (!this.#isQuiet) this.#problems.error(span, message, hint)
  }

  #tooLong(span: SourceSpan): null {
    this.#report(span, `more than ${MAX_CHAIN} constants are made of each other`)
    return null
  }

  /** @returns an integer within the bounds, or `null` after reporting an error */
  number(expression: Expression, label: string, min: bigint, max: bigint): number | null {
    const value = this.#evaluate(expression)
    if (value === null) return null
    if (typeof value === 'string') {
      this.#report(expression.span, `${label} is a number, not a string`)
      return null
    }
    if (value >= min && value <= max) return Number(value)
    this.#report(expression.span, `${label} cannot be ${value}`, `it is from ${min} to ${max}`)
    return null
  }

  /** Returns an enum's members with their values, omitting invalid ones. */
  members(members: readonly EnumMember[]): IdlEnumMember[] {
    return members.flatMap(({ name, doc }) => {
      const value = this.valueOf(name.text)
      if (value === null) return []
      if (typeof value === 'bigint' && BigInt.asIntN(32, value) === value)
        return [{ name: name.text, value: Number(value), doc }]
      const description = typeof value === 'string' ? 'a string' : `${value}`
      this.#report(
        name.span,
        `"${name.text}" is ${description}, out of the range of an enum`,
        `it is from ${-(2 ** 31)} to ${2 ** 31 - 1}`,
      )
      return []
    })
  }

  #evaluate(expression: Expression): Value | null {
    switch (expression.kind) {
      case 'number':
      case 'string':
        return expression.value
      case 'name':
        return this.#lookUp(expression.name, expression.span)
      case 'unary':
        return this.#unary(expression)
      case 'binary':
        return this.#binary(expression)
    }
  }

  #lookUp(name: string, span: SourceSpan): Value | null {
    if (this.#entries.has(name)) return this.valueOf(name)
    const near = this.#problems.isFull ? null : suggestName(name, [...this.#entries.keys()])
    const hint =
      near === null
        ? `declare it by const, enum or #define, read its file by --with, or give its value: -D ${name}=1`
        : `"${near}" is one`
    this.#report(span, `there is no constant "${name}"`, hint)
    return null
  }

  #unary({ operator, operand, span }: Extract<Expression, { kind: 'unary' }>): Value | null {
    const value = this.#evaluate(operand)
    if (typeof value === 'bigint') return operator === '-' ? -value : operator === '~' ? ~value : value
    if (value !== null) this.#report(span, `a string has no ${operator}`)
    return null
  }

  #binary({ operator, left, right, span }: Extract<Expression, { kind: 'binary' }>): Value | null {
    const [a, b] = [this.#evaluate(left), this.#evaluate(right)]
    if (a === null || b === null) return null
    if (typeof a === 'string' || typeof b === 'string') {
      this.#report(span, 'strings cannot be computed with')
      return null
    }
    const value = applyOperator(operator, a, b)
    if (value !== null && value < LIMIT && value > -LIMIT) return value
    this.#report(span, value === null ? 'this cannot be computed' : 'this number is beyond all that XDR has')
    return null
  }
}

function applyOperator(operator: string, a: bigint, b: bigint): bigint | null {
  switch (operator) {
    case '|':
      return a | b
    case '&':
      return a & b
    case '+':
      return a + b
    case '-':
      return a - b
    case '*':
      return a * b
    case '/':
      return b === 0n ? null : a / b
    default:
      if (b < 0n || b > 64n) return null
      return operator === '<<' ? a << b : a >> b
  }
}

/** Maximum number of names searched for a spelling suggestion. */
const MAX_CANDIDATES = 2_000

/** Suggests the name that was probably meant: one that differs by case, one character, or two swapped characters. */
export function suggestName(name: string, candidates: readonly string[]): string | null {
  const searched = candidates.slice(0, MAX_CANDIDATES)
  const lower = name.toLowerCase()
  return (
    searched.find(one => one.toLowerCase() === lower) ??
    searched.find(one => name.length > 2 && one.length > 2 && differByOne(one, name)) ??
    null
  )
}

function differByOne(a: string, b: string): boolean {
  if (Math.abs(a.length - b.length) > 1) return false
  let at = 0
  while (at < a.length && a[at] === b[at]) at++
  const [x, y] = [a.slice(at), b.slice(at)]
  const areSwapped = x.slice(2) === y.slice(2) && x[0] === y[1] && x[1] === y[0]
  return areSwapped || x.slice(1) === y.slice(1) || x.slice(1) === y || x === y.slice(1)
}
