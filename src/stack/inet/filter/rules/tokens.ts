/** Splits rules in the syntax of nft(8) into tokens, expands variables, and reports errors with line and column. */
import { StackError } from '../../../base/errors.ts'

export interface RuleToken {
  /** The token as written, a string with its quotes. `\n` for the end of a line, empty for the end of the text. */
  readonly text: string
  /** Position in the text, in characters. */
  readonly at: number
}

/** Most tokens that the variables of one text may expand to. Variables of variables grow exponentially. */
const EXPANDED_MAX = 1_000_000
/** Characters of the faulty line that an error shows on each side of the mistake. */
const EXCERPT_CHARACTERS = 60

const BLANK = /(?:[ \t\r]|\\\r?\n|#[^\n]*){1,1000}/y
const TOKEN = new RegExp(
  [
    /"[^"\p{Cc}]*"/u,
    /[0-9a-fA-F]{0,4}:[0-9a-fA-F]{0,4}:[0-9a-fA-F:.]*|\[[0-9a-fA-F:.]+\]/,
    /\d[\w.]*/,
    /[$@]?[A-Za-z_][\w.-]*\*?/,
    /==|!=|<=|>=|[\n{}(),;:./&|=<>!+*@-]/,
  ]
    .map(part => part.source)
    .join('|'),
  'uy',
)

export const isName = (text: string): boolean => /^[A-Za-z_][\w.-]{0,254}$/.test(text)
export const unquoted = (text: string): string => (text.startsWith('"') ? text.slice(1, -1) : text)

const STATEMENT_ENDS = ['\n', ';', '}', '']
const nestingDelta = (text: string): number => (text === '{' ? 1 : text === '}' ? -1 : 0)

export class RuleTokens {
  private readonly text: string
  private readonly source: string
  private readonly variables = new Map<string, readonly RuleToken[]>()
  /** For each definition in the open blocks, the value that it hides. */
  private readonly shadowed: [name: string, value: readonly RuleToken[] | undefined][] = []
  /** Variables whose block has ended. They may be defined again, and keep their value until then. */
  private readonly outOfScope = new Set<string>()
  /** Tokens that were read ahead or come from a variable, the next one last. */
  private pending: RuleToken[] = []
  private position = 0
  private expanded = 0
  private lineCursor = { at: 0, line: 1, lineAt: 0 }

  /** @param source - name of the text in messages, such as its file */
  constructor(text: string, source: string) {
    this.text = text
    this.source = source
  }

  /** The next token, which stays unread. */
  get token(): RuleToken {
    const token = this.pending.pop() ?? this.scan()
    if (!token.text.startsWith('$')) {
      this.pending.push(token)
      return token
    }
    const value = this.variables.get(token.text.slice(1))
    if (value === undefined)
      this.fail(
        `${token.text} is not defined`,
        `write "define ${token.text.slice(1)} = …" before its use`,
        token,
      )
    this.expanded += value.length
    if (this.expanded > EXPANDED_MAX) this.fail('the variables are too large', 'use a named set', token)
    for (let i = value.length - 1; i >= 0; i--) this.pending.push({ text: value[i]!.text, at: token.at })
    return this.pending.at(-1)!
  }

  peek(): string {
    return this.token.text
  }

  next(): RuleToken {
    const { token } = this
    this.pending.pop()
    return token
  }

  /** Reads the next token if it is one of these. */
  take(...words: readonly string[]): boolean {
    return words.includes(this.peek()) && this.next() !== undefined
  }

  /** Reads one of these tokens. */
  expect<Word extends string>(...words: readonly Word[]): Word {
    if (!words.includes(this.peek() as Word)) this.unexpected(words.map(word => `"${word}"`).join(' or '))
    return this.next().text as Word
  }

  name(kind: string): string {
    if (!isName(unquoted(this.peek()))) this.unexpected(`the name of ${kind}`)
    return unquoted(this.next().text)
  }

  /** As in nft, a leading 0 makes it octal. */
  integer(min: number, max: number): number {
    const text = this.peek()
    const value = /^\d+$/.test(text) ? Number.parseInt(text, /^0[0-7]+$/.test(text) ? 8 : 10) : Number.NaN
    if (!(value >= min && value <= max)) this.unexpected(`a number from ${min} to ${max}`)
    this.next()
    return value
  }

  /** Reads a text in quotes, or a single word. */
  string(): string {
    if (!/^["\w]/.test(this.peek()) || this.peek().length > 130)
      this.unexpected('a text in quotes, of at most 128 characters')
    return unquoted(this.next().text)
  }

  get isAtEndOfStatement(): boolean {
    return STATEMENT_ENDS.includes(this.peek())
  }

  skip(...words: readonly string[]): void {
    while (this.take(...words));
  }

  /** Skips the rest of a statement, with its block. Variables are not expanded. */
  skipStatement(): void {
    for (let depth = 0; ;) {
      const token = this.pending.pop() ?? this.scan()
      if (token.text === '' || (depth === 0 && STATEMENT_ENDS.includes(token.text)))
        return void this.pending.push(token)
      depth += nestingDelta(token.text)
      if (depth === 0 && token.text === '}') return
    }
  }

  /** Reads ahead, and goes back. */
  lookAhead<Result>(read: () => Result): Result {
    const [position, pending] = [this.position, [...this.pending]]
    const result = this.inBlock(read)
    this.position = position
    this.pending = pending
    return result
  }

  /** Reads a block, whose definitions end with it. */
  inBlock<Result>(read: () => Result): Result {
    const { length } = this.shadowed
    const result = read()
    for (const [name, value] of this.shadowed.splice(length).reverse())
      if (value === undefined) this.outOfScope.add(name)
      else this.variables.set(name, value)
    return result
  }

  /** Reads `NAME = VALUE`. */
  define(mayExist: boolean): void {
    const { token } = this
    const name = this.name('a variable')
    if (this.shadow(name) && !mayExist) this.fail(`$${name} is defined already`, 'use "redefine"', token)
    this.expect('=')
    const value: RuleToken[] = []
    for (let depth = 0; depth > 0 ? this.peek() !== '' : !this.isAtEndOfStatement; value.push(this.next()))
      depth += nestingDelta(this.peek())
    if (value.length === 0) this.unexpected('a value')
    this.variables.set(name, value)
  }

  undefine(): void {
    const name = this.name('a variable')
    this.shadow(name)
    this.variables.delete(name)
  }

  /** @returns whether the variable is in force */
  private shadow(name: string): boolean {
    const value = this.outOfScope.delete(name) ? undefined : this.variables.get(name)
    this.shadowed.push([name, value])
    return value !== undefined
  }

  /** Replaces each `$NAME` in a text by its value. */
  expand(text: string): string {
    const expandVariable = (all: string, name: string): string =>
      this.variables
        .get(name)
        ?.map(one => one.text)
        .join('')
        .replace(/["\n]/g, '') ?? all
    return text.replace(/\$(\w+)/g, expandVariable).slice(0, 128)
  }

  unexpected(expected: string): never {
    const text = this.peek()
    const found = text === '' ? 'end of the rules' : text === '\n' ? 'end of the line' : `"${unquoted(text)}"`
    return this.fail(`unexpected ${found}`, `write ${expected} here`)
  }

  /** `SOURCE:LINE:COLUMN`. Counting goes on from the last call, so that a long text is read only once. */
  locationOf({ at }: RuleToken): string {
    if (at < this.lineCursor.at) this.lineCursor = { at: 0, line: 1, lineAt: 0 }
    const { lineCursor: counted, text } = this
    for (; counted.at < at; counted.at++) {
      if (text[counted.at] !== '\n') continue
      counted.line++
      counted.lineAt = counted.at + 1
    }
    return `${this.source}:${counted.line}:${at - counted.lineAt + 1}`
  }

  /** @throws StackError `ERR_BAD_CONFIG` that shows the place */
  fail(message: string, hint: string, token: RuleToken = this.token): never {
    const { at } = token
    const location = this.locationOf(token)
    const before = this.text.slice(this.lineCursor.lineAt, at)
    const lead = before.slice(-EXCERPT_CHARACTERS).trimStart()
    const line = (lead + this.text.slice(at, at + EXCERPT_CHARACTERS).split('\n')[0]).replace(/\p{Cc}/gu, ' ')
    const excerpt = `  ${line.trimEnd()}\n  ${' '.repeat(lead.length)}^`
    throw new StackError('ERR_BAD_CONFIG', `${location}: ${message}\n${excerpt}`, { hint })
  }

  private scan(): RuleToken {
    for (BLANK.lastIndex = this.position; BLANK.test(this.text);) this.position = BLANK.lastIndex
    const at = this.position
    if (at === this.text.length) return { text: '', at }
    TOKEN.lastIndex = at
    const text = TOKEN.exec(this.text)?.[0]
    if (text === undefined && this.text[at] === '"')
      this.fail('this text has no end', 'close it with " on the same line', { text: '', at })
    if (text === undefined)
      this.fail(`unexpected character ${JSON.stringify(this.text[at])}`, 'remove it', { text: '', at })
    this.position += text.length
    return { text, at }
  }
}
